#include "operators/commit/lane_map_topic.h"
#include "operators/session/checked_group.h"
#include "operators/session/dead_letter_writer.h"
#include "operators/session/departed_producers.h"
#include "operators/session/family_source.h"
#include "operators/session/lane_stamps.h"
#include "operators/session/quarantine.h"
#include "operators/session/redrive_group.h"
#include "operators/session/session_calls.h"
#include "operators/session/session_changelog.h"
#include "operators/session/session_directory.h"
#include "operators/session/session_guards.h"
#include "operators/session/session_rows.h"
#include "operators/session/session_setup.h"
#include "operators/session/session_stalls.h"
#include "operators/session/session_transactions.h"
#include "operators/session/session_worker.h"
#include "operators/session/session_writer.h"
#include "operators/session/status_file.h"

#include <weir/operators/session.h>
#include <weir/operators/session_status.h>
#include <weir/runtime/cpu_meter.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/internal/session_poll_interval.h>
#include <weir/runtime/lease_keeper.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/memory_origin.h>
#include <weir/runtime/release_pacer.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir {
namespace internal {
namespace {

constexpr std::size_t kSpillPollBytes = 128U << 10U;
constexpr Duration kTransactionInterval = std::chrono::milliseconds(100);

class SessionProcessorImpl final : public HostOwned, public SessionProcessor {
 public:
  SessionProcessorImpl(Backend& backend, const Clock& clock, SessionProcessorOptions options,
                       SessionHandlers handlers, SessionHost host)
      : log_(pin(&backend)),
        memory_limit_(options.memory_max_bytes),
        backend_(backend),
        shared_(backend.admin(), clock) {
    shared_.handlers = std::move(handlers);
    shared_.host = std::move(host);
    shared_.options = std::move(options);
    if (!shared_.options.classify) {
      shared_.options.classify = retry_thrown;
    }
    SessionOptions& lanes = shared_.options.lanes;
    if (has_transactions()) {
      lanes.writes_lane_map = true;  // what is committed ahead must be named until it is passed
    }
    // A prefix would split batches, and make all tenants wait for the slowest.
    if (lanes.batch_records_max > 1 || lanes.tenant_rate_max > 0) {
      shared_.options.transaction = SessionTransaction::kBulk;
    }
    const bool has_default_interval = lanes.commit_interval == SessionOptions().commit_interval;
    if (is_exactly_once() && has_default_interval && shared_.host.application_id.empty()) {
      lanes.commit_interval = kTransactionInterval;
    }
    const bool may_commit_early = shared_.host.application_id.empty()
                                      ? has_default_interval
                                      : shared_.host.allows_early_commits;
    // Other outputs do not wait for a commit.
    if (may_commit_early && has_transactional_outputs() && !shared_.options.outputs.empty()) {
      release_pacer_.emplace(
          ReleasePacer::Options{.commits_early = true, .is_shared_log = backend.is_shared()});
    }
  }
  // Handlers that still run are waited for.
  ~SessionProcessorImpl() override {
    shared_.is_closing.store(true, std::memory_order_relaxed);
    metrics_handle_ = MetricsRegistry::Handle();
    stale_metric_ = MetricsRegistry::Handle();
    if (shared_.host.calls != nullptr) {
      shared_.host.calls->close();
    }
    engine_.reset();
    for (const std::shared_ptr<SessionPartition>& partition : shared_.partitions.with_state()) {
      partition->state->withdraw();
    }
  }
  SessionProcessorImpl(const SessionProcessorImpl&) = delete;
  SessionProcessorImpl& operator=(const SessionProcessorImpl&) = delete;

  Status start();
  Status run_once(Duration timeout) override {
    WEIR_TRY(check_process());
    const UserCodeScope scope;
    find_awaited_commits();
    families_->note_handled(shared_.counters.attempts);
    if (families_->holds_partitions()) {
      timeout = std::min(timeout, FamilyGroup::kHeldReviewInterval);
    }
    Status done = engine_->run_once(timeout);
    if (done.ok()) {
      done = maintain();
    }
    if (done.ok()) {
      watch_progress();
    } else {
      const MutexLock lock(mutex_);
      failure_ = done.error().to_string();
    }
    return done;
  }
  Status close(SessionEngine::Close mode, Duration deadline) override {
    WEIR_TRY(check_attended());
    const UserCodeScope scope;
    Status closed = engine_->close(mode, deadline);
    status_file_->write(status({.stuck_max = 0, .wait = Duration::zero()}));
    directory_.close().ignore("the changelog has the state");
    return closed;
  }
  void wake() override { engine_->wake(); }
  void announce_close(Duration deadline) override { engine_->announce_close(deadline); }
  std::size_t starting_partitions() const override { return engine_->starting_partitions(); }
  Duration hand_over_max() const override { return session_hand_over_max(options().lanes); }
  SessionCounts counts() const override;
  SessionStatus status(const SessionQuery& query) override;
  MetricsRegistry& metrics() override { return metrics_; }
  SessionSignals signals() const override { return engine_->signals(); }
  std::vector<StuckRecord> stuck(std::size_t count_max) const override {
    return engine_->stuck(count_max);
  }
  std::vector<std::pair<TopicPartition, Offset>> positions() const override {
    auto all = engine_->positions();
    std::erase_if(
        all, [this](const auto& one) { return redriven_input(options(), one.first).has_value(); });
    return all;
  }
  std::optional<MonotonicTime> next_due() const override { return engine_->next_due(); }
  Result<std::optional<std::string>> query_value(ByteView session, ByteView name,
                                                 std::string_view topic) const override {
    SessionRows rows;
    WEIR_TRY(rows.open(shared_, topic, name));
    return rows.value_of(session);
  }
  Status query_values(ByteView name, const SessionValueVisitor& visit,
                      std::string_view topic) const override {
    SessionRows rows;
    WEIR_TRY(rows.open(shared_, topic, name));
    return rows.scan({}, state::KeyOrder::kBytes,
                     [&](const SessionRows::Row& row) { return visit(row.key, row.value); });
  }

 private:
  Status check_value_type(ByteView name, LayoutFunction layout,
                          std::string_view topic) const override {
    const auto found = topic.empty() ? types_.begin() : types_.find(topic);
    return found == types_.end() ? Status() : found->second.check_query(name, layout);
  }
  Status open_types();
  const SessionProcessorOptions& options() const { return shared_.options; }
  bool is_exactly_once() const { return internal::is_exactly_once(options()); }
  bool has_transactional_outputs() const {
    return is_exactly_once() || options().has_transactional_outputs;
  }
  bool has_transactions() const { return has_store(options()) || has_transactional_outputs(); }
  bool reads_committed() const {
    return is_exactly_once() || options().isolation_level == "read_committed";
  }
  SourceOptions source_options() const;
  GroupOptions member_options() const;
  Result<std::unique_ptr<Group>> make_member(const std::vector<SessionInput>& inputs);
  Status make_group(const std::vector<SessionInput>& inputs);
  Status open_outputs();
  Status open_sources(SessionEngine::Parts& parts);
  Status open_partition(std::uint32_t number, const TopicPartition& partition);
  Result<RestoreStep> restore_partition(std::uint32_t number);
  void release_partition(std::uint32_t number);
  bool needs_commit(const SessionPartition& partition) const;
  void connect_partitions(SessionEngine::Parts& parts);
  void find_awaited_commits();
  void watch_progress();
  void add_metrics();
  Status maintain();
  Status maintain_stores();

  const Pin log_;
  const MemoryBudget::Limit memory_limit_;
  Backend& backend_;
  SessionDirectory directory_;  // unused within an application
  SessionGuards guards_;
  std::map<std::string, SessionTypes, std::less<>> types_;  // by topic; constant once it is open
  SessionShared shared_;
  SessionTransactions* transactions_ = nullptr;  // owned by group_; null without transactions
  FamilyGroup* families_ = nullptr;              // owned by group_
  std::unique_ptr<CheckedGroup> group_;
  std::unique_ptr<FamilySource> source_;
  std::unique_ptr<RedriveSource> redrives_;
  std::unique_ptr<RecordSource> spill_source_;  // null if nothing can spill
  std::unique_ptr<SessionWriter> writer_;       // until the engine takes it
  // By number, until they are restored; workers and queries do not see them.
  std::map<std::uint32_t, std::shared_ptr<SessionPartition>> restoring_;
  std::map<TopicPartition, std::uint32_t> numbers_;  // the engine's
  std::vector<std::uint32_t> awaited_;               // another partition waits for their commit
  std::atomic<std::uint64_t> restored_{0};
  MetricsRegistry metrics_;
  CpuMeter cpu_;
  std::optional<ReleasePacer> release_pacer_;
  std::optional<StatusFile> status_file_;
  SessionStalls stalls_;
  Mutex mutex_;
  std::string failure_ WEIR_GUARDED_BY(mutex_);                         // of run_once()
  std::map<std::string, std::int32_t> inputs_ WEIR_GUARDED_BY(mutex_);  // partition counts
  std::unique_ptr<SessionEngine> engine_;                               // its workers use the rest
  MetricsRegistry::Handle metrics_handle_;                              // uses the engine
  MetricsRegistry::Handle stale_metric_;
};

SourceOptions SessionProcessorImpl::source_options() const {
  SourceOptions reading{.read_committed = reads_committed()};
  for (const std::string& input : options().topics) {
    reading.read_committed_topics.push_back(redrive_topic_of(options().group, input));
  }
  return reading;
}

GroupOptions SessionProcessorImpl::member_options() const {
  GroupOptions member = member_options_of(options());
  member.prefers_cooperative = true;
  if (member.client_id.empty() && !shared_.host.process_id.empty()) {
    // Tells the other members which transactional id to fence if this process dies.
    member.client_id =
        DepartedProducers::process_id_prefix(options().group) + shared_.host.process_id;
  }
  return member;
}

Result<std::unique_ptr<Group>> SessionProcessorImpl::make_member(
    const std::vector<SessionInput>& inputs) {
  GroupOptions chosen = options().member.has_value() || backend_.is_shared()
                            ? member_options()
                            : member_options_of(options());
  if (chosen.max_poll_interval == GroupOptions().max_poll_interval) {
    chosen.max_poll_interval = kSessionMaxPollInterval;
  }
  if (backend_.is_shared() && options().lanes.drain_max >= chosen.max_poll_interval) {
    WEIR_WARN(
        "a call that outlasts max.poll.interval.ms in a rebalance can run twice at once; raise "
        "that setting above session.rebalance.drain.max.ms, or lower the latter group={}",
        options().group);
  }
  WEIR_TRY_ASSIGN(std::unique_ptr<Group> member,
                  backend_.make_group_member(options().group, chosen));
  // An application closes its lanes and moves their state itself.
  const auto refit = [this](const TopicDescription& topic, const FamilyLayout& layout) {
    return shared_.host.families > 0 ? Result<std::int32_t>(layout.families)
                                     : refit_session_families(backend_, options(), topic, layout);
  };
  auto group = std::make_unique<FamilyGroup>(
      std::move(member), backend_, shared_.clock,
      FamilyGroup::Options{
          .group = options().group,
          .replication_factor = options().replication_factor,
          .refit = refit,
          .is_stateless = !has_store(options()) && shared_.host.families == 0,
          .read_committed = reads_committed(),
          // Lanes that stamp their output must know a child before its records.
          .rests_when_idle = backend_.is_shared() && shared_.host.stamps == nullptr});
  families_ = group.get();
  for (const auto& [topic, families] : inputs) {
    families_->add_input(topic, families);
    WEIR_TRY(guards_.guard_of(topic.name, families_->layout(topic.name).families).status());
    const MutexLock lock(mutex_);
    inputs_[topic.name] = topic.partitions;
  }
  return std::unique_ptr<Group>(
      std::make_unique<RedriveGroup>(std::move(group), backend_, shared_));
}

Status SessionProcessorImpl::make_group(const std::vector<SessionInput>& inputs) {
  WEIR_TRY_ASSIGN(std::unique_ptr<Group> group, make_member(inputs));
  if (has_transactions()) {
    auto transactions = std::make_unique<SessionTransactions>(backend_, shared_, std::move(group));
    transactions_ = transactions.get();
    group = std::move(transactions);
  }
  WEIR_TRY_ASSIGN(auto source, backend_.make_source(source_options()));
  if (shared_.host.stamps != nullptr) {
    source = shared_.host.stamps->wrap(std::move(source));
  }
  source_ = std::make_unique<FamilySource>(std::move(source), backend_, *families_, shared_,
                                           GrowthGateOptions{.read_committed = reads_committed()});
  redrives_ = std::make_unique<RedriveSource>(*source_, backend_, shared_, source_options());
  group_ = std::make_unique<CheckedGroup>(std::move(group), backend_, shared_, *families_, *source_,
                                          *redrives_);
  return {};
}

Status SessionProcessorImpl::open_types() {
  // An application records the types of its lanes in its plan.
  if (options().has_state && shared_.host.application_id.empty()) {
    for (const std::string& topic : options().topics) {
      WEIR_TRY(types_.try_emplace(topic, backend_, options(), topic).first->second.open());
    }
  }
  return {};
}

Status SessionProcessorImpl::open_outputs() {
  if (!has_transactional_outputs() && !options().outputs.empty()) {
    // A record that the client could not send must expire before the partition has another owner.
    const Duration delivery_timeout =
        backend_.is_shared() ? delivery_timeout_within(member_options().session_timeout)
                             : Duration::zero();
    // The queue checks timestamps when it takes a record.
    WEIR_TRY_ASSIGN(auto sink, backend_.make_sink({.client_id = options().group,
                                                   .checks_timestamps = false,
                                                   .transactional_id = {},
                                                   .delivery_timeout = delivery_timeout}));
    shared_.output_queue = std::make_unique<OutputQueue>(
        std::move(sink), shared_.topics, shared_.lease,
        backend_.is_shared() ? OutputQueue::OnTimeout::kResend : OutputQueue::OnTimeout::kFail);
  }
  for (const std::string& topic : options().outputs) {
    WEIR_TRY_ASSIGN(const SinkTopicInfo output, shared_.topics.open(topic));
    shared_.outputs.push_back(output);
    if (shared_.output_queue != nullptr) {
      WEIR_TRY(shared_.output_queue->open_topic(output.handle));
    }
  }
  WEIR_TRY_ASSIGN(writer_, SessionWriter::open(backend_, shared_));
  return {};
}

Status SessionProcessorImpl::open_partition(std::uint32_t number, const TopicPartition& partition) {
  if (shared_.output_queue != nullptr) {
    shared_.output_queue->refresh_topics();
  }
  // Shared: a handler that outlives the hand-over still has it.
  auto opened = std::make_shared<SessionPartition>();
  numbers_[partition] = number;
  opened->source = redriven_input(options(), partition).value_or(partition);
  if (opened->source != partition) {
    opened->redrive = partition;
    restoring_[number] = std::move(opened);
    return {};
  }
  WEIR_TRY_ASSIGN(const TopicDescription topic, backend_.admin().describe_topic(partition.topic));
  opened->source_id = topic.id;
  opened->families = families_->layout(topic.name).families;
  {
    const MutexLock lock(mutex_);
    inputs_[topic.name] = topic.partitions;
  }
  WEIR_TRY(prepare_lane_maps(backend_, options(), topic.name));
  if (has_store(options()) && families_->lead_of(partition) == partition) {
    const TopicPartition changelog{changelog_of(options(), partition.topic), partition.partition};
    WEIR_TRY_ASSIGN(const SinkTopicInfo known, shared_.topics.open(changelog.topic));
    opened->changelog = known.handle;
    opened->types = types_.contains(topic.name) ? &types_.at(topic.name) : nullptr;
    WEIR_TRY_ASSIGN(opened->guard, guards_.guard_of(topic.name, opened->families));
    opened->state = std::make_shared<SessionStore>(options(), shared_.host, shared_.clock);
    WEIR_TRY(opened->state->open(backend_, changelog));
  }
  restoring_[number] = std::move(opened);
  return {};
}

Result<RestoreStep> SessionProcessorImpl::restore_partition(std::uint32_t number) {
  std::shared_ptr<SessionPartition> partition = restoring_.at(number);
  if (const TopicPartition name = families_->lead_of(partition->source);
      name != partition->read_from()) {
    const auto found = numbers_.find(name);
    auto lead = found == numbers_.end() ? nullptr : shared_.partitions.get(found->second);
    if (lead == nullptr || lead->is_retired) {
      return RestoreStep{.remaining = "it shares the state of " + name.to_string() +
                                      ", which has not started yet"};
    }
    partition = std::make_shared<SessionPartition>(partition->source, std::move(lead));
    partition->redrive = restoring_.at(number)->redrive;
  } else if (partition->state != nullptr) {
    const std::uint64_t before = partition->state->restored_records();
    WEIR_TRY_ASSIGN(RestoreStep step, partition->state->restore());
    restored_ += partition->state->restored_records() - before;
    if (!step.is_done) {
      return step;
    }
  }
  restoring_.erase(number);
  if (transactions_ != nullptr) {
    transactions_->own(partition);
  }
  shared_.partitions.set(number, partition);
  if (SessionCalls* const calls = shared_.calls_of(*partition)) {
    calls->own(partition->source.partition);
  }
  return RestoreStep{.is_done = true, .has_progress = true};
}

void SessionProcessorImpl::release_partition(std::uint32_t number) {
  if (restoring_.erase(number) > 0) {
    return;
  }
  const std::shared_ptr<SessionPartition> partition = shared_.partitions.get(number);
  if (transactions_ != nullptr) {
    transactions_->release(partition->read_from());
  }
  shared_.partitions.retire(number);
  if (SessionCalls* const calls = shared_.calls_of(*partition)) {
    calls->release(partition->source.partition);
  }
  if (partition->state != nullptr && partition->is_lead()) {
    partition->state->withdraw();
    partition->state->checkpoint();
  }
}

void SessionProcessorImpl::find_awaited_commits() {
  awaited_.clear();
  if (!source_->is_waiting_for_commit() && !families_->holds_partitions()) {
    return;
  }
  for (const auto& [partition, position] : positions()) {
    if (source_->awaits(partition, position) || families_->awaits(partition, position)) {
      awaited_.push_back(numbers_.at(partition));
    }
  }
}

void SessionProcessorImpl::watch_progress() {
  const MonotonicTime now = shared_.clock.monotonic();
  if (!stalls_.is_due(now)) {
    return;
  }
  const SessionSignals signals = engine_->signals();
  stalls_.observe(options().group,
                  {.is_joining = backend_.is_shared() && families_->metadata().generation < 0,
                   .is_unconfirmed = !shared_.lease.is_held() && !engine_->positions().empty(),
                   .starting_partitions = engine_->starting_partitions(),
                   .restored_records = restored_,
                   .commits = signals.commits,
                   .commit_failures = signals.commit_failures,
                   .commit_interval = options().lanes.commit_interval,
                   .lease = backend_.is_shared() ? shared_.lease.remaining() : Duration::max()},
                  now);
}

Status SessionProcessorImpl::maintain() {
  WEIR_TRY(transactions_ != nullptr ? transactions_->failure() : Status());
  WEIR_TRY(has_store(options()) ? maintain_stores() : Status());
  status_file_->step(*this);
  return {};
}

Status SessionProcessorImpl::maintain_stores() {
  const std::vector<std::shared_ptr<SessionPartition>> owned = shared_.partitions.with_state();
  for (const std::shared_ptr<SessionPartition>& partition : owned) {
    WEIR_TRY(partition->state->maintain());
  }
  WEIR_TRY(guards_.follow_peers(owned.size(), shared_.clock.monotonic()));
  return options().lanes.state_ttl > Duration::zero() ? transactions_->expire_state() : Status();
}

Status SessionProcessorImpl::open_sources(SessionEngine::Parts& parts) {
  LaneStamps* const stamps = shared_.host.stamps;
  parts.source = redrives_.get();
  parts.start_offset = [this](const TopicPartition& partition) -> Result<Offset> {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, backend_.admin().offsets(partition));
    return log.log_start;  // CheckedGroup has answered for all
  };
  parts.log_end = [this](const TopicPartition& partition) -> Result<Offset> {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, backend_.admin().offsets(partition));
    return log.high_watermark;
  };
  if (options().lanes.hot != HotSession::kPause || options().lanes.tenant_rate_max > 0) {
    // Of what it reads only one session's records are taken: small pieces.
    SourceOptions rereading = source_options();
    rereading.poll_bytes_max = rereading.partition_bytes_max = kSpillPollBytes;
    WEIR_TRY_ASSIGN(spill_source_, backend_.make_source(rereading));
    if (stamps != nullptr) {
      spill_source_ = stamps->wrap_rereading(std::move(spill_source_));
    }
    parts.spill_source = spill_source_.get();
    parts.log_start = parts.start_offset;
  }
  parts.topic_id = [this](const std::string& topic) -> Result<Uuid> {
    WEIR_TRY_ASSIGN(const TopicDescription found, backend_.admin().describe_topic(topic));
    return found.id;
  };
  return {};
}

// This pauses the partition. A call whose record no commit can cover yet, because an earlier one is
// unfinished and there is no lane map, therefore counts only until the next regular commit.
bool SessionProcessorImpl::needs_commit(const SessionPartition& partition) const {
  const SessionCalls* const calls = shared_.calls_of(partition);
  return (has_transactions() && partition.pending.is_full(options().pending_bytes_max)) ||
         (calls != nullptr &&
          calls->awaits_commit(partition.source.partition, options().lanes.commit_interval));
}

void SessionProcessorImpl::connect_partitions(SessionEngine::Parts& parts) {
  parts.on_assigned = [this](std::uint32_t number, const TopicPartition& partition) {
    return open_partition(number, partition);
  };
  parts.restore = [this](std::uint32_t number) { return restore_partition(number); };
  parts.on_epoch = [this](std::uint32_t number, std::uint32_t epoch) {
    shared_.partitions.get(number)->epoch = epoch;
  };
  parts.on_fence = [this](std::uint32_t number, FencingToken token) {
    shared_.partitions.get(number)->fence = token;
  };
  parts.fence_owner = [this](std::uint32_t number) {
    return numbers_.at(families_->lead_of(shared_.partitions.get(number)->source));
  };
  parts.group_offsets = [this] { return backend_.admin().group_offsets(options().group); };
  parts.on_released = [this](std::uint32_t number) { release_partition(number); };
  parts.while_draining = [this]() -> Status {
    find_awaited_commits();
    WEIR_TRY(maintain());
    return shared_.host.while_draining ? shared_.host.while_draining() : Status();
  };
  parts.commits_only_prefix =
      is_exactly_once() && options().transaction == SessionTransaction::kPrefix;
  // The engine commits a full partition without waiting for the interval.
  parts.is_full = [this](std::uint32_t number) {
    return std::ranges::count(awaited_, number) > 0 ||
           needs_commit(*shared_.partitions.get(number));
  };
  if (shared_.host.calls != nullptr) {
    shared_.host.calls->open([this] { redrives_->wakeup(); });
  }
}

void SessionProcessorImpl::add_metrics() {
  metrics_handle_ = metrics_.add(
      [this](std::vector<MetricSample>& samples) { collect_session_metrics(status({}), samples); });
  MetricsRegistry& registry = shared_.host.metrics != nullptr ? *shared_.host.metrics : metrics_;
  stale_metric_ = registry.add([this](std::vector<MetricSample>& samples) {
    samples.push_back(
        {"weir_stale_records_total", metric_labels({{"group", options().group}}),
         static_cast<double>(source_->stale_records()), MetricKind::kCounter,
         "Records that a producer placed with a partition count from before a growth."});
  });
}

Status SessionProcessorImpl::start() {
  WEIR_TRY(check_processor_options(options()));
  if (shared_.host.application_id.empty()) {  // otherwise the application has logged it
    WEIR_INFO("{}", describe_memory_budget());
  }
  shared_.serdes = {options().schema_registry, options().serde_settings};
  if (!shared_.handlers.blocking && !shared_.handlers.coroutine) {
    return Error(Errc::kInvalidConfig, "a session processor needs a handler");
  }
  WEIR_TRY_ASSIGN(const std::vector<SessionInput> inputs,
                  prepare_session_topics(backend_, options(), shared_.host));
  if (shared_.host.application_id.empty() && has_transactions()) {
    WEIR_TRY_ASSIGN(shared_.host, directory_.open(options()));
  }
  shared_.host.query_lease = backend_.is_shared() ? &shared_.lease : nullptr;
  WEIR_TRY(open_types());
  WEIR_TRY(guards_.open(backend_, options(), shared_.host));
  WEIR_TRY(make_group(inputs));
  WEIR_TRY(open_outputs());
  SessionEngine::Parts parts;
  WEIR_TRY(open_sources(parts));
  parts.clock = &shared_.clock;
  parts.group = group_.get();
  parts.make_worker = [this](std::uint32_t /*worker*/) {
    return std::make_unique<SessionWorker>(shared_);
  };
  parts.make_writer = [this] { return std::move(writer_); };
  parts.extractor = options().extractor;
  parts.tenant_of = options().tenant_of;
  connect_partitions(parts);
  parts.lease = &shared_.lease;
  parts.release_pacer = release_pacer_.has_value() ? &*release_pacer_ : nullptr;
  if (shared_.output_queue != nullptr) {
    parts.is_withholding = [this] { return shared_.output_queue->is_withholding(); };
  }
  if (!options().state_dir.empty()) {
    parts.files = options().files != nullptr ? options().files : &posix_file_system();
    parts.running_records =
        join_path(join_path(options().state_dir, state_folder_of(options().group)), "running");
  }
  if (has_transactions()) {
    parts.lane_map_bytes_max = kLaneMapBytesMax;
  }
  parts.cpu_share = [this] { return cpu_.share(); };
  WEIR_TRY_ASSIGN(
      engine_, SessionEngine::open(engine_options(options()), std::move(parts), options().topics));
  status_file_.emplace(options(), shared_.clock, shared_.host);
  add_metrics();
  return {};
}

SessionStatus SessionProcessorImpl::status(const SessionQuery& query) {
  SessionStatus status{.group = options().group,
                       .failure = {},
                       .counts = counts(),
                       .failures_by_error = {},
                       .report = {}};
  SessionQuery asked = query;
  {
    const MutexLock lock(mutex_);
    status.failure = failure_;
    status.inputs = inputs_;
  }
  status.serde_outages =
      shared_.serde_outages.problems(shared_.clock.monotonic() - (5 * kSessionSerdeBackoff));
  status.has_key_sessions = !options().extractor;
  status.dead_letter_topic = options().topics.size() == 1
                                 ? dead_letter_topic_of(options(), options().topics.front())
                                 : options().dead_letter_topic;
  if (!status.failure.empty()) {
    asked.wait = Duration::zero();  // nobody polls any more
  }
  status.report = engine_->report(asked);
  std::ranges::move(source_->waiting(), std::back_inserter(status.report.waiting));
  std::ranges::move(families_->waiting(), std::back_inserter(status.report.waiting));
  stalls_.report(status.report);
  Quarantine::report(shared_, query, status.report);
  const auto& by_code = shared_.counters.failures_by_code;
  for (std::size_t code = 0; code < by_code.size(); ++code) {
    if (by_code[code] > 0) {
      status.failures_by_error[std::string(errc_name(static_cast<Errc>(code)))] += by_code[code];
    }
  }
  return status;
}

SessionCounts SessionProcessorImpl::counts() const {
  const SessionCounters& counters = shared_.counters;
  return {.attempts = counters.attempts,
          .handled = counters.handled,
          .failures = counters.failures,
          .retries = counters.retries,
          .dead_letters = counters.dead_letters,
          .letter_failures = counters.letter_failures,
          .outputs = counters.outputs,
          .skipped_applied = counters.skipped_applied,
          .restored = restored_};
}

}  // namespace

Result<std::unique_ptr<SessionProcessor>> open_sessions(Backend& backend, const Clock& clock,
                                                        SessionProcessorOptions options,
                                                        SessionHandlers handlers,
                                                        SessionHost host) {
  WEIR_TRY(HostOwned::check_process_of(backend));
  if (options.isolation_level == "read_committed" && !may_have_transactions(backend)) {
    options.isolation_level = "read_uncommitted";  // it need not know a last stable offset
  }
  if (options.topics.size() > 1) {
    WEIR_WARN(
        "each topic has its own sessions, so a key that is in several topics has separate state in "
        "each and can be handled concurrently; for one session, merge the topics before in_lanes() "
        "group={} topics={}",
        options.group, fmt::join(options.topics, ","));
  }
  options.state_dir = absolute_path(options.files, options.state_dir);
  auto processor = std::make_unique<SessionProcessorImpl>(backend, clock, std::move(options),
                                                          std::move(handlers), std::move(host));
  WEIR_TRY(processor->start());
  return std::unique_ptr<SessionProcessor>(std::move(processor));
}

}  // namespace internal

Result<std::unique_ptr<SessionProcessor>> SessionProcessor::open(Backend& backend,
                                                                 const Clock& clock,
                                                                 SessionProcessorOptions options,
                                                                 SessionHandler handler) {
  return internal::open_sessions(backend, clock, std::move(options),
                                 {.blocking = std::move(handler)});
}

Result<std::unique_ptr<SessionProcessor>> open_async_sessions(Backend& backend, const Clock& clock,
                                                              SessionProcessorOptions options,
                                                              AsyncSessionHandler handler) {
  return internal::open_sessions(backend, clock, std::move(options),
                                 {.coroutine = std::move(handler)});
}

}  // namespace weir

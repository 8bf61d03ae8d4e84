#include "operators/commit/restorer.h"
#include "operators/session/checked_group.h"
#include "operators/session/lane_map_topic.h"
#include "operators/session/session_transactions.h"
#include "operators/session/session_worker.h"
#include "operators/session/state_topics.h"
#include "operators/session/status_file.h"
#include "operators/upgrade/session_changelog.h"

#include <weir/operators/session.h>
#include <weir/operators/session_status.h>
#include <weir/runtime/cpu_meter.h>
#include <weir/runtime/logger.h>

#include <fmt/core.h>

#include <array>
#include <utility>

namespace weir {
namespace internal {
namespace {

constexpr Duration kRestorePoll = std::chrono::milliseconds(100);
constexpr std::size_t kSpillPollBytes = 128U << 10U;
constexpr Duration kRestoreMax = std::chrono::minutes(5);
constexpr Duration kTransactionInterval = std::chrono::milliseconds(100);

class SessionProcessorImpl final : public SessionProcessor {
 public:
  SessionProcessorImpl(Backend& backend, const Clock& clock, SessionProcessorOptions options)
      : backend_(backend), topics_(backend.admin(), clock) {
    shared_.options = std::move(options);
    if (!shared_.options.classify) {
      shared_.options.classify = retry_thrown;
    }
    shared_.clock = &clock;
    SessionOptions& lanes = shared_.options.lanes;
    if (has_transactions()) {
      lanes.writes_lane_map = true;  // what is committed ahead must be named until it is passed
    }
    if (is_exactly_once() && lanes.commit_interval == SessionOptions().commit_interval) {
      lanes.commit_interval = kTransactionInterval;
    }
  }
  // Handlers that still run are waited for.
  ~SessionProcessorImpl() override { shared_.is_closing.store(true, std::memory_order_relaxed); }
  SessionProcessorImpl(const SessionProcessorImpl&) = delete;
  SessionProcessorImpl& operator=(const SessionProcessorImpl&) = delete;
  void set(SessionHandler handler) { shared_.handler = std::move(handler); }
  void set(AsyncSessionHandler handler) { shared_.async_handler = std::move(handler); }

  Status start();
  Status run_once(Duration timeout) override {
    Status done = engine_->run_once(timeout);
    if (done.ok() && transactions_ != nullptr) {
      done = transactions_->failure();
    }
    if (done.ok()) {
      status_file_->step(*this);
    } else {
      const MutexLock lock(mutex_);
      failure_ = done.error().to_string();
    }
    return done;
  }
  Status close(SessionEngine::Close mode, Duration deadline) override {
    shared_.is_closing.store(mode == SessionEngine::Close::kDrainRunning,
                             std::memory_order_relaxed);
    Status closed = engine_->close(mode, deadline);
    status_file_->write(status({.stuck_max = 0, .wait = Duration::zero()}));
    return closed;
  }
  void wake() override { engine_->wake(); }
  SessionCounts counts() const override;
  SessionStatus status(const SessionQuery& query) override;
  MetricsRegistry& metrics() override { return metrics_; }
  SessionSignals signals() const override { return engine_->signals(); }
  std::vector<StuckRecord> stuck(std::size_t count_max) const override {
    return engine_->stuck(count_max);
  }
  std::vector<std::pair<TopicPartition, Offset>> positions() const override {
    return engine_->positions();
  }
  std::optional<MonotonicTime> next_due() const override { return engine_->next_due(); }

 private:
  const SessionProcessorOptions& options() const { return shared_.options; }
  bool is_exactly_once() const { return internal::is_exactly_once(options()); }
  bool has_transactional_outputs() const {
    return is_exactly_once() || options().has_transactional_outputs;
  }
  bool has_transactions() const { return options().has_state || has_transactional_outputs(); }
  bool reads_committed() const {
    return is_exactly_once() || options().isolation_level == "read_committed";
  }
  Status check_options() const;
  // Makes dead-letter topics and changelogs that are missing; changelogs grow with their topic.
  Status make_topics();
  Status make_state_topics(const TopicDescription& input);
  Status make_group();
  Result<std::unique_ptr<SessionWorker>> make_worker();
  Status open_partition(std::uint32_t number, const TopicPartition& partition);
  Status restore(SessionPartition& partition);

  Backend& backend_;
  SessionShared shared_;
  SessionTopics topics_;
  SessionTransactions* transactions_ = nullptr;  // owned by group_; null without transactions
  std::unique_ptr<CheckedGroup> group_;
  std::unique_ptr<RecordSource> source_;
  std::unique_ptr<RecordSource> spill_source_;        // only with session.hot=spill
  std::vector<std::unique_ptr<SessionWorker>> made_;  // until the engine has them
  std::atomic<std::uint64_t> restored_{0};
  MetricsRegistry metrics_;
  CpuMeter cpu_;
  std::optional<StatusFile> status_file_;
  Mutex mutex_;
  std::string failure_ WEIR_GUARDED_BY(mutex_);  // of run_once()
  std::unique_ptr<SessionEngine> engine_;        // its workers use the rest
  MetricsRegistry::Handle metrics_handle_;       // uses the engine
};

Status SessionProcessorImpl::check_options() const {
  const SessionProcessorOptions& given = options();
  if (given.group.empty() || given.topics.empty()) {
    return Error(Errc::kInvalidConfig, "a session processor needs group.id and a topic");
  }
  if (!shared_.handler && !shared_.async_handler) {
    return Error(Errc::kInvalidConfig, "a session processor needs a handler");
  }
  if (given.has_state && given.lanes.dispatch == SessionDispatch::kSpread) {
    return Error(Errc::kInvalidConfig,
                 "session.dispatch=spread moves sessions between workers, their state stays with a "
                 "partition's: choose session.dispatch=local, or has_state=false");
  }
  if (given.skips_applied && (!given.has_state || given.lanes.has_unordered_null_sessions)) {
    return Error(Errc::kInvalidConfig,
                 given.has_state ? "skips_applied keeps a mark for each session, and "
                                   "session.null.session=unordered makes one of each record "
                                   "without a key: choose one of them"
                                 : "skips_applied looks into the state: it needs has_state");
  }
  const std::string& reset = given.auto_offset_reset;
  if (reset != "earliest" && reset != "latest" && reset != "none") {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("auto.offset.reset is \"{}\": earliest, latest and none are possible", reset));
  }
  if (given.isolation_level != "read_uncommitted" && given.isolation_level != "read_committed") {
    return Error(Errc::kInvalidConfig,
                 fmt::format("isolation.level is \"{}\"; use read_uncommitted or read_committed",
                             given.isolation_level));
  }
  for (const std::string& topic : given.topics) {
    if (dead_letter_topic_of(given, topic) == topic) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} is both an input and the dead-letter topic: choose another "
                               "errors.dead.letter.queue.topic.name",
                               topic));
    }
  }
  return {};
}

Status SessionProcessorImpl::make_topics() {
  for (const std::string& topic : options().topics) {
    WEIR_TRY_ASSIGN(const TopicDescription input, backend_.admin().describe_topic(topic));
    if ((options().skips_applied || is_exactly_once()) && may_lose_records(input)) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} relies on stable offsets of {}, but a power cut "
                               "can reassign them: the topic needs weir.durability=fsync",
                               is_exactly_once() ? "exactly_once_v2" : "skips_applied", topic));
    }
    WEIR_TRY(prepare_session_changelog(backend_, options(), input));
    WEIR_TRY(create_if_missing(
        backend_.admin(),
        {dead_letter_topic_of(options(), topic),
         input.partitions,
         {{"retention.ms", "-1"}, {"weir.durability", options().internal_durability}}}));
    WEIR_TRY(make_state_topics(input));
  }
  return {};
}

Status SessionProcessorImpl::make_state_topics(const TopicDescription& input) {
  WEIR_TRY(check_session_changelog(backend_, options(), input));
  return is_exactly_once() ? ensure_lane_map_topic(backend_.admin(), options().group, input.name)
                           : Status();
}

Status SessionProcessorImpl::make_group() {
  WEIR_TRY_ASSIGN(std::unique_ptr<Group> group, backend_.make_group(options().group));
  if (has_transactions()) {
    auto transactions =
        std::make_unique<SessionTransactions>(backend_, topics_, options(), std::move(group));
    transactions_ = transactions.get();
    group = std::move(transactions);
  }
  group_ = std::make_unique<CheckedGroup>(std::move(group), backend_, options());
  return {};
}

Result<std::unique_ptr<SessionWorker>> SessionProcessorImpl::make_worker() {
  SinkOptions sink_options{.client_id = options().group, .transactional_id = {}};
  std::unique_ptr<RecordSink> letters;
  LetterSink* pending_letters = nullptr;
  if (is_exactly_once()) {
    auto pending = std::make_unique<LetterSink>(topics_);
    pending_letters = pending.get();
    letters = std::move(pending);
  } else {
    WEIR_TRY_ASSIGN(letters, backend_.make_sink(sink_options));
  }
  std::unique_ptr<RecordSink> sink;
  if (!has_transactional_outputs()) {
    sink_options.checks_timestamps = false;  // SessionEffects does
    WEIR_TRY_ASSIGN(sink, backend_.make_sink(sink_options));
  }
  std::vector<SinkTopicInfo> outputs;
  for (const std::string& topic : options().outputs) {
    WEIR_TRY_ASSIGN(const SinkTopicInfo output,
                    sink != nullptr ? sink->open_topic(topic) : topics_.open(topic));
    outputs.push_back(output);
  }
  return std::make_unique<SessionWorker>(
      shared_,
      SessionEffects(std::move(sink), topics_, std::move(outputs), shared_.partitions,
                     *shared_.clock, options()),
      DeadLetterWriter(std::move(letters), options(), shared_.partitions, *shared_.clock),
      pending_letters);
}

Status SessionProcessorImpl::restore(SessionPartition& partition) {
  const TopicPartition changelog{changelog_of(options(), partition.source.topic),
                                 partition.source.partition};
  const state::StoreOptions store{
      .name = fmt::format("{}-{}", options().group, partition.source.topic),
      .mode = state::StoreMode::kMemory,
      .hot_bytes_max = options().state_bytes_max};
  WEIR_TRY_ASSIGN(partition.state,
                  StoreLifecycle::open({.store = store, .changelog = changelog}, *shared_.clock));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, topics_.open(changelog.topic));
  partition.changelog = topic.handle;
  Restorer restorer;
  WEIR_TRY(restorer.begin(backend_, std::array{partition.state.get()}));
  const MonotonicTime deadline = shared_.clock->monotonic() + kRestoreMax;
  for (bool is_done = false; !is_done;) {
    WEIR_TRY_ASSIGN(is_done, restorer.step(kRestorePoll));
    if (!is_done && shared_.clock->monotonic() >= deadline) {
      return Error(Errc::kTimedOut,
                   fmt::format("the state of {} was not read from {} in time",
                               partition.source.to_string(), changelog.to_string()));
    }
  }
  restored_ += restorer.restored_records();
  return {};
}

Status SessionProcessorImpl::open_partition(std::uint32_t number, const TopicPartition& partition) {
  // Shared: a handler that outlives the hand-over still has it.
  auto opened = std::make_shared<SessionPartition>();
  opened->source = partition;
  WEIR_TRY_ASSIGN(const TopicDescription topic, backend_.admin().describe_topic(partition.topic));
  opened->source_id = topic.id;
  WEIR_TRY(make_state_topics(topic));
  if (options().has_state) {
    WEIR_TRY(restore(*opened));
  }
  if (transactions_ != nullptr) {
    transactions_->own(opened);
  }
  shared_.partitions.set(number, std::move(opened));
  return {};
}

Status SessionProcessorImpl::start() {
  WEIR_TRY(check_options());
  WEIR_TRY(make_topics());
  WEIR_TRY(make_group());
  WEIR_TRY_ASSIGN(source_, backend_.make_source({.read_committed = reads_committed()}));
  for (std::uint32_t i = 0; i < options().lanes.workers; ++i) {
    WEIR_TRY_ASSIGN(std::unique_ptr<SessionWorker> worker, make_worker());
    made_.push_back(std::move(worker));
  }
  SessionEngine::Parts parts;
  parts.clock = shared_.clock;
  parts.group = group_.get();
  parts.source = source_.get();
  parts.make_worker = [this](std::uint32_t worker) { return std::move(made_[worker]); };
  parts.start_offset = [this](const TopicPartition& partition) -> Result<Offset> {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, backend_.admin().offsets(partition));
    return log.log_start;  // CheckedGroup has answered for all
  };
  parts.log_end = [this](const TopicPartition& partition) -> Result<Offset> {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, backend_.admin().offsets(partition));
    return log.high_watermark;
  };
  if (options().lanes.hot == HotSession::kSpill) {
    // Of what it reads only one session's records are taken: small pieces.
    WEIR_TRY_ASSIGN(spill_source_, backend_.make_source({.poll_bytes_max = kSpillPollBytes,
                                                         .partition_bytes_max = kSpillPollBytes,
                                                         .read_committed = reads_committed()}));
    parts.spill_source = spill_source_.get();
    parts.log_start = parts.start_offset;
  }
  parts.topic_id = [this](const std::string& topic) -> Result<Uuid> {
    WEIR_TRY_ASSIGN(const TopicDescription found, backend_.admin().describe_topic(topic));
    return found.id;
  };
  parts.extractor = options().extractor;
  parts.on_assigned = [this](std::uint32_t number, const TopicPartition& partition) {
    return open_partition(number, partition);
  };
  parts.on_released = [this](std::uint32_t number) {
    if (transactions_ != nullptr) {
      transactions_->release(shared_.partitions.get(number)->source);
    }
    shared_.partitions.retire(number);
  };
  if (!options().state_dir.empty()) {
    parts.files = options().files != nullptr ? options().files : &posix_file_system();
    parts.running_records =
        join_path(join_path(options().state_dir, state_folder_of(options().group)), "running");
  }
  if (has_transactions()) {
    parts.is_full = [this](std::uint32_t number) {
      return shared_.partitions.get(number)->pending.bytes() >= options().pending_bytes_max;
    };
    parts.lane_map_bytes_max = kLaneMapBytesMax;
  }
  parts.cpu_share = [this] { return cpu_.share(); };
  WEIR_TRY_ASSIGN(engine_,
                  SessionEngine::open(options().lanes, std::move(parts), options().topics));
  status_file_.emplace(options(), *shared_.clock);
  metrics_handle_ = metrics_.add(
      [this](std::vector<MetricSample>& samples) { collect_session_metrics(status({}), samples); });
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
  }
  if (!status.failure.empty()) {
    asked.wait = Duration::zero();  // nobody polls any more
  }
  status.report = engine_->report(asked);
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

template <class Handler>
Result<std::unique_ptr<SessionProcessor>> open_sessions(Backend& backend, const Clock& clock,
                                                        SessionProcessorOptions options,
                                                        Handler handler) {
  auto processor = std::make_unique<SessionProcessorImpl>(backend, clock, std::move(options));
  processor->set(std::move(handler));
  WEIR_TRY(processor->start());
  return std::unique_ptr<SessionProcessor>(std::move(processor));
}

}  // namespace
}  // namespace internal

Result<std::unique_ptr<SessionProcessor>> SessionProcessor::open(Backend& backend,
                                                                 const Clock& clock,
                                                                 SessionProcessorOptions options,
                                                                 SessionHandler handler) {
  return internal::open_sessions(backend, clock, std::move(options), std::move(handler));
}

Result<std::unique_ptr<SessionProcessor>> open_async_sessions(Backend& backend, const Clock& clock,
                                                              SessionProcessorOptions options,
                                                              AsyncSessionHandler handler) {
  return internal::open_sessions(backend, clock, std::move(options), std::move(handler));
}

}  // namespace weir

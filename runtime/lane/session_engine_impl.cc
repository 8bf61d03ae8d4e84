#include "runtime/lane/session_engine_impl.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/release_pacer.h>
#include <weir/runtime/session_settings.h>

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <utility>

namespace weir::internal {

namespace {

// Of a hot session's records that are read again at once.
constexpr std::size_t kRefillBytesMax = 1U << 20U;
// With tenants and session.hot=auto, the sessions of a partition that spill. Each rereads it.
constexpr std::uint32_t kTenantSpilledLanesMax = 32;
// Nothing wakes the polling thread when the membership is confirmed.
constexpr Duration kLeasePoll = std::chrono::milliseconds(5);
// Nor when a commit that records wait for can be repeated.
constexpr Duration kWaitingPoll = std::chrono::milliseconds(20);
// An early commit waits so long for unfinished records, so that those of one fetch share it.
constexpr Duration kUnfinishedWait = std::chrono::milliseconds(2);
constexpr std::uint64_t kUnfinishedRecordsMax = 100;

// Held records may take one half, and tenants' backlogs the other. Effects that wait for a
// transaction get what they leave.
std::uint64_t half_share() {
  constexpr std::size_t kBytesMin = 1U << 20U;
  return std::max(MemoryBudget::process().share(MemoryUse::kSessions) / 2, kBytesMin);
}

std::uint64_t held_bytes_max(const SessionOptions& options) {
  return std::min<std::uint64_t>(options.buffer_bytes_max, half_share());
}

bool spills_tenants(const SessionOptions& options, const SessionEngine::Parts& parts) {
  return options.tenant_rate_max > 0 && parts.spill_source != nullptr && parts.log_start;
}

// A limit on waiting records that has its default grows with the memory, for tenants' backlogs.
std::size_t backlog_limit(std::uint32_t given, bool has_tenants) {
  constexpr std::size_t kRecordBytes = 24;
  constexpr std::size_t kRecordsMax = 1U << 25U;  // every commit visits them
  const std::size_t fitting = half_share() / kRecordBytes;
  return has_tenants && given == SessionOptions().window_records_max
             ? std::clamp<std::size_t>(fitting, given, kRecordsMax)
             : given;
}

// The polling thread and the workers call it, but never at the same time. Copies share the mutex.
SessionEngine::Parts with_serial_tenant_of(SessionEngine::Parts parts) {
  if (parts.tenant_of) {
    parts.tenant_of = [tenant_of = std::make_shared<SessionEngine::TenantOf>(parts.tenant_of),
                       mutex = std::make_shared<Mutex>()](ByteView session) {
      const MutexLock lock(*mutex);
      return (*tenant_of)(session);
    };
  }
  return parts;
}

DispatchOptions dispatch_options(const SessionOptions& options, const SessionEngine::Parts& parts) {
  const std::size_t lane_map_bytes_max = parts.lane_map_bytes_max;
  const bool has_tenants = spills_tenants(options, parts);
  return {.has_unordered_null_sessions = options.has_unordered_null_sessions,
          .window_max = backlog_limit(options.window_records_max, has_tenants),
          .bytes_max = held_bytes_max(options),
          .spills_hot = options.hot == HotSession::kSpill,
          .spilled_max = backlog_limit(options.spilled_records_max, has_tenants),
          .refill_records = std::max(1U, options.lane_records_max / 2),
          .writes_lane_map = options.writes_lane_map,
          .lane_map_bytes_max = lane_map_bytes_max,
          .keeps_batches_whole = options.batch_records_max > 1 && lane_map_bytes_max > 0,
          .extractor = options.extractor_id,
          .commit_interval = options.commit_interval,
          .commit_records = options.commit_records_max,
          .gap_timeout = options.gap_timeout,
          .has_gap_guard = options.has_gap_guard,
          .spills_tenants = has_tenants,
          .tenant_of = parts.tenant_of,
          .lanes_max = options.lanes_max,
          .backlog_bytes_max = half_share()};
}

LaneOptions lane_options(const SessionOptions& options, const SessionEngine::Parts& parts) {
  LaneOptions lanes;
  lanes.retry = options.retry;
  lanes.lane_records_max = options.lane_records_max;
  lanes.backoff_records_max = options.backoff_records_max;
  lanes.stash_records_high = options.stash_records_high;
  lanes.stash_records_low = options.stash_records_low;
  lanes.running_max = options.running_max;
  lanes.lanes_max = options.lanes_max;
  lanes.quarantined_max = options.quarantine_sessions_max;
  lanes.lane_idle = options.lane_idle;
  lanes.handler_timeout = options.handler_timeout;
  lanes.crashes_max = options.crashes_max;
  lanes.spills_hot = options.hot == HotSession::kSpill;
  if (!lanes.spills_hot && spills_tenants(options, parts)) {
    lanes.spills_hot = true;  // a stash would make the tenants wait for each other
    lanes.spilled_lanes_max = options.hot == HotSession::kPause ? 0 : kTenantSpilledLanesMax;
  }
  lanes.rate_max = options.rate_max;
  lanes.tenant_rate_max = options.tenant_rate_max;
  lanes.tenant_of = parts.tenant_of;
  lanes.batch_records_max = options.batch_records_max;
  lanes.batch_wait = options.batch_wait;
  return lanes;
}

}  // namespace

SessionEngineImpl::SessionEngineImpl(const SessionOptions& options, Parts parts)
    : options_(options),
      parts_(with_serial_tenant_of(std::move(parts))),
      own_lease_(*parts_.clock),
      lease_(parts_.lease != nullptr ? *parts_.lease : own_lease_),
      lease_keeper_(lease_),
      dispatcher_(dispatch_options(options, parts_)),
      desk_(*parts_.clock) {
  open_running_records();
  if (parts_.spill_source != nullptr && parts_.log_start) {
    spill_reader_.emplace(*parts_.spill_source, parts_.log_start, kRefillBytesMax);
  }
  pool_ = make_pool();
}

std::unique_ptr<LanePool> SessionEngineImpl::make_pool() {
  const PoolOptions pool{
      .lanes = lane_options(options_, parts_),
      .seed = options_.seed,
      .workers_min = options_.workers,
      .workers_max = session_workers_max(options_),
      .worker_idle = options_.worker_idle,
      .has_threads = options_.has_threads,
      .running_slots = running_records_ != nullptr ? &running_records_->running() : nullptr,
      .lease = &lease_};
  std::vector<std::unique_ptr<LaneWorker>> workers;
  workers.reserve(pool.workers_max);
  for (std::uint32_t i = 0; i < pool.workers_max; ++i) {
    workers.push_back(parts_.make_worker(i));
  }
  return std::make_unique<LanePool>(pool, *parts_.clock, std::move(workers), parts_.make_writer(),
                                    [this](LaneOutbox::Urgency urgency) { notify(urgency); });
}

SessionEngineImpl::~SessionEngineImpl() {
  if (is_joined_ && !is_closed_) {
    abandon();  // no callback may come after this
  }
  pool_->stop();
}

Status SessionEngineImpl::start(std::vector<std::string> topics) {
  WEIR_TRY(pool_->start());
  topics_ = std::move(topics);
  WEIR_TRY(parts_.group->join(topics_, {}, *this));
  is_joined_ = true;
  return {};
}

void SessionEngineImpl::notify(LaneOutbox::Urgency urgency) {
  {
    const MutexLock lock(mutex_);
    has_reports_ = true;
  }
  condition_.notify_one();
  if (urgency == LaneOutbox::Urgency::kInterruptPoll ||
      wants_wakeup_.load(std::memory_order_acquire)) {
    parts_.source->wakeup();
  }
}

void SessionEngineImpl::wake() {
  pool_->scheduler().wake_all();
  notify(LaneOutbox::Urgency::kInterruptPoll);
}

void SessionEngineImpl::finish(RunId run, Outcome outcome) {
  pool_->scheduler().finish_external(run, std::move(outcome));
}

void SessionEngineImpl::answer_letter(RunId letter, bool ok) {
  pool_->scheduler().answer_letter(letter, ok);
}

void SessionEngineImpl::send_messages() {
  pool_->scheduler().send(dispatcher_.messages());
}

void SessionEngineImpl::renew_lease() {
  if (lease_keeper_.renew(*parts_.group, assignment_.size() + starting_.size())) {
    pool_->scheduler().resume();
  } else if (options_.gap_timeout > Duration::zero() && !assignment_.empty()) {
    gap_checks_from_ = now() + options_.gap_timeout;
  }
}

bool SessionEngineImpl::exchange() {
  renew_lease();
  {
    const MutexLock lock(mutex_);
    has_reports_ = false;
  }
  send_messages();
  const bool has_run = !options_.has_threads && pool_->run_round();
  pool_->outbox().take(outbox_);
  const bool has_worked = has_run || !outbox_.empty();
  for (ShardReport& report : outbox_.reports) {
    dispatcher_.take(report, now());
  }
  for (std::vector<Delivery>& records : outbox_.spare) {
    dispatcher_.recycle(std::move(records));
  }
  flushes_left_ -= outbox_.flushes;
  if (!outbox_.flush_error.ok() && flush_failure_.ok()) {
    ++commit_failures_;
    flush_failure_ = std::move(outbox_.flush_error);
  }
  dispatcher_.run_suspects(now());
  send_messages();
  return has_worked;
}

void SessionEngineImpl::apply_pauses() {
  paused_.resize(names_.size(), false);
  for (const std::uint32_t number : assignment_) {
    dispatcher_.hold(number, parts_.is_full && parts_.is_full(number), now());
  }
  for (const PauseChange& change : dispatcher_.pauses()) {
    set_paused(change.partition, change.is_paused);
    const auto at = std::find(assignment_.begin(), assignment_.end(), change.partition);
    if (at == assignment_.end()) {
      continue;
    }
    const auto index = static_cast<std::uint32_t>(at - assignment_.begin());
    if (change.is_paused) {
      parts_.source->pause(index);
    } else {
      parts_.source->resume(index);
    }
  }
  send_messages();
  // A report is worth a wake-up when the poll cannot find anything by itself.
  const bool may_commit_early =
      parts_.release_pacer != nullptr && parts_.release_pacer->is_trickle(now());
  wants_wakeup_.store(
      may_commit_early || std::find(paused_.begin(), paused_.end(), true) != paused_.end() ||
          !commit_.empty() || dispatcher_.spilled() > 0 || dispatcher_.holds_workers(),
      std::memory_order_release);
}

void SessionEngineImpl::snapshot_commit(std::span<const std::uint32_t> only) {
  is_commit_early_ = false;
  commit_ = dispatcher_.begin_commit(now(), only);
  for (PartitionCommit& commit : commit_) {
    if (parts_.lane_map_bytes_max > 0) {
      named_[commit.partition].keep(dispatcher_.tracker(commit.partition),
                                    parts_.lane_map_bytes_max, commit.offset.metadata);
    }
  }
}

void SessionEngineImpl::begin_commit(std::span<const std::uint32_t> only) {
  if (!flush_failure_.ok()) {
    return;
  }
  snapshot_commit(only);
  if (commit_.empty()) {
    return;
  }
  // Answers to flushes of a commit that was given up still come.
  ++flushes_left_;
  pool_->scheduler().request_flush();
}

CommitResult SessionEngineImpl::commit_result(const Status& status) const {
  if (status.ok()) {
    return CommitResult::kOk;
  }
  switch (status.error().code()) {
    case Errc::kFenced:
      return CommitResult::kFenced;
    case Errc::kInvalidArgument:
      return CommitResult::kMetadataTooLarge;
    default:
      return CommitResult::kRetry;
  }
}

Status SessionEngineImpl::step_commit() {
  WEIR_TRY(continue_commit());
  const std::uint64_t finished = dispatcher_.counters().terminal;
  if (parts_.release_pacer != nullptr && finished != finished_at_commit_) {
    parts_.release_pacer->observe(finished);
    finished_since_ = finished_since_.value_or(now());
  }
  if (!commit_.empty() || !lease_.is_held()) {
    return {};
  }
  const bool is_due = dispatcher_.is_commit_due(now());
  if (is_due || until_early_commit() == Duration::zero()) {
    begin_commit({});
    is_commit_early_ = !is_due;
    finished_at_commit_ = finished;
    finished_since_.reset();
  }
  return {};
}

// A few slow sessions do not delay the results of the others.
Duration SessionEngineImpl::until_early_commit() const {
  if (!finished_since_.has_value() || !commit_.empty() || !lease_.is_held()) {
    return Duration::max();
  }
  std::uint64_t unfinished = 0;
  for (std::uint32_t index = 0; index < assignment_.size(); ++index) {
    if (!dispatcher_.is_assigned(assignment_[index]) || !parts_.source->at_end(index)) {
      return Duration::max();
    }
    unfinished += dispatcher_.tracker(assignment_[index]).unfinished();
  }
  const PendingOutput output{.is_caught_up = unfinished <= kUnfinishedRecordsMax, .has_work = true};
  const Duration wait = parts_.release_pacer->next(output, now()).wait;
  return unfinished == 0 ? wait
                         : std::max<Duration>(wait, *finished_since_ + kUnfinishedWait - now());
}

Status SessionEngineImpl::continue_commit() {
  if (commit_.empty() || flushes_left_ > 0) {
    return {};
  }
  WrittenCommit written = write_commit();
  dispatcher_.run_suspects(now());  // one may have waited for this commit
  // What passes is tried again; a fenced member gets its partitions anew.
  const bool is_for_the_caller =
      !written.is_worth_repeating &&
      (written.status.ok() || written.status.error().code() != Errc::kFenced);
  return is_for_the_caller ? std::move(written.status) : Status();
}

SessionEngineImpl::WrittenCommit SessionEngineImpl::write_commit() {
  std::vector<PartitionCommit> commits = std::exchange(commit_, {});
  if (!flush_failure_.ok()) {
    dispatcher_.finish_commit(CommitResult::kRetry);
    return {flush_failure_, false};
  }
  // Given up since the snapshot: its next owner commits for it.
  std::erase_if(commits, [&](const PartitionCommit& commit) {
    return !dispatcher_.is_assigned(commit.partition) ||
           dispatcher_.epoch(commit.partition) != commit.epoch;
  });
  std::vector<PartitionOffset> offsets;
  offsets.reserve(commits.size());
  for (const PartitionCommit& commit : commits) {
    offsets.emplace_back(names_[commit.partition], commit.offset);
  }
  if (!offsets.empty() && parts_.is_withholding && parts_.is_withholding()) {
    dispatcher_.finish_commit(CommitResult::kRetry);
    return {Error(Errc::kTimedOut,
                  "outputs are not written yet, because the group membership is not confirmed or "
                  "the log is unreachable"),
            true};
  }
  const MonotonicTime began = now();
  Status status = offsets.empty() ? Status() : parts_.group->commit(offsets);
  const CommitResult result = commit_result(status);
  dispatcher_.finish_commit(result, now() - began);
  if (is_commit_early_) {
    parts_.release_pacer->released(began, now());
  } else if (parts_.release_pacer != nullptr) {
    parts_.release_pacer->committed();
  }
  ++(status.ok() ? commits_ : commit_failures_);
  bool is_worth_repeating = false;
  switch (result) {
    case CommitResult::kOk:
      settle_suspects(commits);
      break;
    case CommitResult::kMetadataTooLarge:
      is_worth_repeating =
          std::any_of(commits.begin(), commits.end(),
                      [](const PartitionCommit& commit) { return commit.may_have_map; });
      if (is_worth_repeating) {
        WEIR_WARN("retrying the commit without its lane map: {}", status.error().message());
      }
      break;
    case CommitResult::kFenced:
      lose_all();
      break;
    case CommitResult::kRetry:
      // A rebalance or a full disk passes.
      is_worth_repeating = is_retriable(status.error().code());
      break;
  }
  return {std::move(status), is_worth_repeating};
}

void SessionEngineImpl::release(std::uint32_t number) {
  dispatcher_.release(number);
  if (spill_reader_.has_value()) {
    spill_reader_->cancel(number);
  }
  set_paused(number, false);
  if (parts_.on_released) {
    parts_.on_released(number);
  }
}

void SessionEngineImpl::lose_all() {
  for (const std::uint32_t number : owned()) {
    release(number);
    given_up_.insert(number);
  }
  for (const std::uint32_t number : starting_.numbers()) {
    cancel_start(number);
    given_up_.insert(number);
  }
  callback_error_ = keep_first(assign_source());
  send_messages();
}

void SessionEngineImpl::report_gaps() {
  if (const std::uint64_t violations = dispatcher_.counters().order_violations;
      violations != reported_violations_) [[unlikely]] {
    reported_violations_ = violations;
    WEIR_ERROR("records of a session were handled out of order: {} so far", violations);
  }
  for (const SkippedGap& gap : dispatcher_.gaps()) {
    StuckRecord record{names_[gap.partition], gap.offset, gap.age};
    record.session = gap.session;
    WEIR_ERROR(
        "offset {} of {} was skipped after {} ms and written to the dead-letter topic "
        "(gap.timeout.ms) session={}",
        gap.offset.value(), record.partition.to_string(),
        std::chrono::duration_cast<std::chrono::milliseconds>(gap.age).count(),
        gap.session.has_value() ? json_bytes(ByteView(*gap.session).substr(0, 100)) : "null");
    if (parts_.on_gap_skipped) {
      parts_.on_gap_skipped(record);
    }
  }
}

Status SessionEngineImpl::poll_records(Duration timeout) {
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, parts_.source->poll(timeout));
  const MonotonicTime time = now();
  for (RecordBlock& block : blocks) {
    Status taken = take_block(block, time);
    // The source is past the block: whoever polls again would commit over it.
    if (!taken.ok() && poll_failure_.ok()) {
      poll_failure_ = std::move(taken);
    }
  }
  WEIR_TRY(commit_claims());
  return poll_failure_;
}

Result<std::vector<NullableBytes>> SessionEngineImpl::sessions_of(
    const RecordBlock& block, const TopicPartition& partition) const {
  std::vector<NullableBytes> sessions;
  if (parts_.extractor) {
    try {
      sessions = parts_.extractor(block);
    } catch (const std::exception& exception) {
      return Error(Errc::kHandlerThrew,
                   fmt::format("the session extractor threw: {}", exception.what()));
    } catch (...) {
      return Error(Errc::kHandlerThrew,
                   "the session extractor threw an exception that is not a std::exception");
    }
    if (sessions.size() != block.records.size()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("the session extractor returned {} sessions for {} records of {}",
                               sessions.size(), block.records.size(), partition.to_string()));
    }
  }
  return sessions;
}

Status SessionEngineImpl::take_block(RecordBlock& block, MonotonicTime time) {
  const std::uint32_t number = assignment_[block.assignment];
  PartitionWatch& watch = partition_watch(number);
  watch.end = std::max(watch.end, block.high_watermark);
  if (!block.status.ok()) {
    return std::move(block.status).error().with_context(names_[number].to_string());
  }
  WEIR_TRY_ASSIGN(std::vector<NullableBytes> sessions, sessions_of(block, names_[number]));
  dispatcher_.offer(number, std::move(block), std::move(sessions), time);
  demand_claim(number);
  return {};
}

Status SessionEngineImpl::run_once(Duration timeout) {
  if (is_closed_) {
    return Error(Errc::kClosed, "the session engine was closed");
  }
  held_charge_.set(dispatcher_.bytes() + dispatcher_.backlog_bytes());
  WEIR_TRY(Status(poll_failure_));
  WEIR_TRY(parts_.group->poll());
  WEIR_TRY(std::exchange(callback_error_, {}));
  WEIR_TRY(claim_given_up());
  WEIR_TRY_ASSIGN(const bool is_restoring, step_starts());
  const bool has_worked = exchange() || is_restoring;
  answer_question();
  WEIR_TRY(Status(flush_failure_));
  if (dispatcher_.stop_cause().has_value()) {
    return *dispatcher_.stop_cause();
  }
  if (now() >= gap_checks_from_) {
    dispatcher_.check_gaps(now());
  }
  report_gaps();
  follow_failing_peers();
  WEIR_TRY(step_commit());
  WEIR_TRY_ASSIGN(const bool has_spilled, read_spilled());
  if (watch_floods()) {
    timeout = std::min(timeout, FloodWatch::kInterval);
  }
  apply_pauses();
  const Duration wait = has_worked || has_spilled ? Duration::zero() : poll_timeout(timeout);
  if (assignment_.empty()) {
    const MutexLock lock(mutex_);
    if (wait > Duration::zero() && !has_reports_) {
      condition_.wait_for(mutex_, wait);
    }
    return {};
  }
  WEIR_TRY(poll_records(wait));
  send_messages();
  return {};
}

Duration SessionEngineImpl::poll_timeout(Duration wanted) {
  if (!options_.has_threads) {
    return Duration::zero();
  }
  Duration longest = std::min(options_.commit_interval, until_early_commit());
  if (dispatcher_.is_waiting()) {
    longest = std::min(longest, kWaitingPoll);
  }
  if (!lease_.is_held() && !(assignment_.empty() && starting_.empty())) {
    longest = std::min(longest, kLeasePoll);
  } else if (const Duration left = lease_.remaining(); left > Duration::zero()) {
    longest = std::min(longest, std::max(left / 4, kLeasePoll));  // only this thread renews it
  }
  if (const auto due = earlier_due(dispatcher_.next_due(), starting_.next_due(now()))) {
    longest = std::clamp<Duration>(*due - now(), Duration::zero(), longest);
  }
  const MutexLock lock(mutex_);
  return has_reports_ ? Duration::zero() : std::min(wanted, longest);
}

std::optional<MonotonicTime> SessionEngineImpl::next_due() const {
  if (options_.has_threads) {
    return std::nullopt;  // the lanes are their threads'
  }
  return earlier_due(earlier_due(dispatcher_.next_due(), starting_.next_due(now())),
                     pool_->next_due());
}

}  // namespace weir::internal

namespace weir {

Result<std::unique_ptr<SessionEngine>> SessionEngine::open(const SessionOptions& options,
                                                           Parts parts,
                                                           std::vector<std::string> topics) {
  WEIR_TRY(check_session_options(options));
  if (options.extractor_id >= internal::kExtractorsMax ||
      (parts.extractor && options.extractor_id == 0)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("a session extractor needs an id from 1 to {}; it has {}",
                             internal::kExtractorsMax - 1, options.extractor_id));
  }
  if (parts.clock == nullptr || parts.group == nullptr || parts.source == nullptr ||
      !parts.make_worker || !parts.make_writer || !parts.start_offset) {
    return Error(
        Errc::kInvalidConfig,
        "a session engine needs clock, group, source, make_worker, make_writer and start_offset");
  }
  if (options.hot == HotSession::kSpill && (parts.spill_source == nullptr || !parts.log_start)) {
    return Error(Errc::kInvalidConfig,
                 "session.hot=spill needs a spill_source to read records again, and log_start");
  }
  auto engine = std::make_unique<internal::SessionEngineImpl>(options, std::move(parts));
  WEIR_TRY(engine->start(std::move(topics)));
  return std::unique_ptr<SessionEngine>(std::move(engine));
}

}  // namespace weir

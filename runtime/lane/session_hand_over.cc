#include "runtime/lane/hand_over_time.h"
#include "runtime/lane/session_engine_impl.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <system_error>
#include <utility>

// What the group's callbacks and the end do with partitions.

namespace weir::internal {

namespace {

// A blocked wait looks at the clock again at least so often.
constexpr Duration kLookAgain = std::chrono::milliseconds(10);
// A drain that takes longer no longer delays commits and fetches.
constexpr Duration kShortDrain = std::chrono::milliseconds(20);
// Other sessions wait so long for running handlers, or longer if most calls take longer.
constexpr Duration kInterruptionMin = std::chrono::seconds(1);
constexpr Duration kUnexplainedWaitMax = std::chrono::seconds(10);
// Then the handover proceeds although long calls keep starting.
constexpr int kInterruptionsMax = 3;
// The long wait is for handlers, not for a log that is unreachable.
constexpr Duration kLastCommitRetriesMax = std::chrono::minutes(1);
// Between attempts at the last commit.
constexpr Duration kCommitAgainMin = std::chrono::milliseconds(10);
constexpr Duration kCommitAgainMax = std::chrono::milliseconds(500);
constexpr int kCommitsWithoutThreadsMax = 16;

// A callback of the group: what it waits for may not poll the group again.
class CallbackScope {
 public:
  explicit CallbackScope(bool& is_inside) : is_inside_(is_inside), before_(is_inside) {
    is_inside_ = true;
  }
  CallbackScope(const CallbackScope&) = delete;
  CallbackScope& operator=(const CallbackScope&) = delete;
  ~CallbackScope() { is_inside_ = before_; }

 private:
  bool& is_inside_;
  bool before_;
};

// Bounds of the message about handlers that outlast a drain.
constexpr std::size_t kBlockedSearchedMax = 100'000;
constexpr std::size_t kBlockedNamedMax = 10;
constexpr std::size_t kBlockedNameBytesMax = 100;

std::string name_running_sessions(std::span<const StuckRecord> unfinished) {
  std::string names;
  std::size_t count = 0;
  for (const StuckRecord& record : unfinished) {
    if (record.state == RecordState::kRunning && ++count <= kBlockedNamedMax) {
      const std::string session = record.session.value_or("").substr(0, kBlockedNameBytesMax);
      names += fmt::format("{}{} ({} offset {})", count == 1 ? "" : ", ",
                           record.session.has_value() ? json_bytes(ByteView(session)) : "null",
                           record.partition.to_string(), record.offset.value());
    }
  }
  if (count > kBlockedNamedMax) {
    names += fmt::format(" and {} more", count - kBlockedNamedMax);
  }
  return names;
}

void log_blocked_sessions(const std::string& names, std::size_t partitions, bool is_closing) {
  if (is_closing && !names.empty()) {
    WEIR_ERROR(
        "handlers are still running at the deadline, in sessions {}: the next owner may run their "
        "records concurrently, and closing waits for those that block a thread; make them return "
        "when is_stop_requested() is true, or raise the deadline (session.rebalance.drain.max.ms)",
        names);
  } else {
    WEIR_WARN(
        "{} partitions are revoked while handlers are still running: the next owner may run "
        "their records concurrently; raise session.rebalance.drain.max.ms{}{}",
        partitions, names.empty() ? "" : "; sessions: ", names);
  }
}

}  // namespace

std::uint32_t SessionEngineImpl::number_of(const TopicPartition& partition) {
  const auto [entry, is_new] =
      numbers_.emplace(partition, static_cast<std::uint32_t>(names_.size()));
  if (is_new) {
    names_.push_back(partition);
    running_ids_.push_back(0);
    paused_.push_back(false);
  }
  return entry->second;
}

std::vector<std::uint32_t> SessionEngineImpl::owned() const {
  std::vector<std::uint32_t> numbers;
  for (std::uint32_t number = 0; number < names_.size(); ++number) {
    if (dispatcher_.is_assigned(number)) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

Status SessionEngineImpl::keep_first(Status status) {
  return callback_error_.ok() ? std::move(status) : std::move(callback_error_);
}

Status SessionEngineImpl::assign_source() {
  std::vector<Offset> positions(names_.size(), kNoOffset);
  for (std::uint32_t index = 0; index < assignment_.size(); ++index) {
    positions[assignment_[index]] = parts_.source->position(index);
  }
  assignment_ = owned();
  std::vector<TopicPartition> partitions;
  partitions.reserve(assignment_.size());
  for (const std::uint32_t number : assignment_) {
    partitions.push_back(names_[number]);
  }
  WEIR_TRY(parts_.source->assign(std::move(partitions)));
  for (std::uint32_t index = 0; index < assignment_.size(); ++index) {
    const std::uint32_t number = assignment_[index];
    const Offset position = positions[number] != kNoOffset
                                ? positions[number]
                                : dispatcher_.tracker(number).fetch_next();
    WEIR_TRY(parts_.source->seek(index, position));
    if (paused_[number]) {
      parts_.source->pause(index);  // a new assignment forgets it
    }
  }
  return {};
}

void SessionEngineImpl::on_revoked(std::span<const TopicPartition> partitions) {
  const CallbackScope scope(is_in_callback_);
  std::vector<std::uint32_t> numbers;
  for (const TopicPartition& partition : partitions) {
    const std::uint32_t number = number_of(partition);
    cancel_start(number);
    if (dispatcher_.is_assigned(number)) {
      numbers.push_back(number);
    }
  }
  give_up(numbers);
  for (const TopicPartition& partition : partitions) {
    given_up_.erase(number_of(partition));
  }
}

// What is not committed here is repeated: the next owner starts at the commit before.
void SessionEngineImpl::give_up(std::span<const std::uint32_t> numbers) {
  const MonotonicTime began = now();
  const Duration limit = is_closed_ ? kHandOverMax : session_hand_over_max(options_);
  outlast_long_calls([&] { return std::vector(numbers.begin(), numbers.end()); }, limit);
  const Status status = hand_over(numbers, Dispatcher::Drain::kRunning, began, limit);
  if (!status.ok()) {
    WEIR_WARN(
        "partitions were revoked without a final commit; uncommitted records will be reprocessed, "
        "and under at_least_once their earlier output can still arrive after the new owner's: {}",
        status.error().message());
  }
}

void SessionEngineImpl::on_lost(std::span<const TopicPartition> partitions) {
  const CallbackScope scope(is_in_callback_);
  WEIR_WARN(
      "partitions were lost and their next owner repeats uncommitted records; unless their topic "
      "was deleted, see session.timeout.ms and max.poll.interval.ms group={} partitions={}",
      parts_.group->metadata().group_id, partitions.size());
  for (const TopicPartition& partition : partitions) {
    const std::uint32_t number = number_of(partition);
    given_up_.erase(number);
    cancel_start(number);
    if (dispatcher_.is_assigned(number)) {
      release(number);
    }
  }
  callback_error_ = keep_first(assign_source());
  send_messages();
}

Status SessionEngineImpl::claim_given_up() {
  if (given_up_.empty()) {
    return {};
  }
  // What came meanwhile goes, too: nobody revokes what a group has forgotten.
  for (const std::uint32_t number : starting_.numbers()) {
    cancel_start(number);
  }
  if (const std::vector<std::uint32_t> numbers = owned(); !numbers.empty()) {
    give_up(numbers);
  }
  WEIR_TRY(parts_.group->leave());
  given_up_.clear();
  return parts_.group->join(topics_, {}, *this);
}

template <class IsDone>
bool SessionEngineImpl::exchange_until(MonotonicTime deadline, IsDone is_done) {
  while (true) {
    const bool has_worked = exchange();
    answer_question();
    if (is_closed_ && !is_in_callback_) {
      callback_error_ = keep_first(parts_.group->poll());
    }
    if (is_done()) {
      return true;
    }
    if (now() >= std::min(deadline, close_by_.all.load())) {
      return false;
    }
    if (has_worked) {
      continue;
    }
    if (!options_.has_threads) {
      return false;  // nothing more can happen while this thread waits
    }
    const MutexLock lock(mutex_);
    if (!has_reports_) {
      condition_.wait_for(mutex_, std::min<Duration>(deadline - now(), kLookAgain));
    }
  }
}

Status SessionEngineImpl::work_while_draining() {
  WEIR_TRY(step_commit());
  WEIR_TRY(step_starts().status());
  WEIR_TRY(parts_.while_draining ? parts_.while_draining() : Status());
  watch_floods();
  apply_pauses();
  if (dispatcher_.has_open_partition() && poll_failure_.ok()) {
    WEIR_TRY(read_spilled().status());
    WEIR_TRY(poll_records(Duration::zero()));
    send_messages();
  }
  return {};
}

void SessionEngineImpl::give_up_commit() {
  if (dispatcher_.has_commit_in_flight()) {
    dispatcher_.finish_commit(CommitResult::kRetry);
    commit_.clear();
  }
}

Status SessionEngineImpl::commit_last(std::span<const std::uint32_t> numbers,
                                      MonotonicTime deadline) {
  const MonotonicTime limit =
      std::exchange(deadline, std::min(deadline, now() + kLastCommitRetriesMax));
  Duration pause = kCommitAgainMin;
  for (int attempts = 1;; ++attempts) {
    begin_commit(numbers);
    if (commit_.empty()) {
      return {};
    }
    if (!exchange_until(deadline, [&] { return flushes_left_ == 0; })) {
      give_up_commit();
      return Error(Errc::kTimedOut, "the flush before the final commit timed out");
    }
    if (commit_.empty()) {
      continue;  // a callback of the group dealt with it
    }
    WrittenCommit written = write_commit();
    // A group that answers but takes no commit is rebalancing, and may wait for a long call elsewhere.
    if (!written.status.ok() && written.status.error().code() == Errc::kTimedOut &&
        !is_in_callback_ && parts_.group->assured_time() > Duration::zero() &&
        !(parts_.is_withholding && parts_.is_withholding())) {
      deadline = std::min(limit, now() + kLastCommitRetriesMax);
    }
    // Without threads no time passes here.
    const bool is_last = now() >= std::min(deadline, close_by_.all.load()) ||
                         (!options_.has_threads && attempts == kCommitsWithoutThreadsMax);
    if (written.status.ok() || !written.is_worth_repeating || is_last) {
      return std::move(written.status);
    }
    exchange_until(std::min(deadline, now() + pause), [] { return false; });
    pause = std::min(2 * pause, kCommitAgainMax);
  }
}

std::string SessionEngineImpl::running_sessions(std::span<const std::uint32_t> numbers) {
  std::vector<StuckRecord> unfinished = stuck(kBlockedSearchedMax);
  std::erase_if(unfinished, [&](const StuckRecord& record) {
    return std::ranges::find(numbers, number_of(record.partition)) == numbers.end();
  });
  std::ranges::stable_sort(unfinished, std::greater(), &StuckRecord::state_age);
  return name_running_sessions(unfinished);
}

void SessionEngineImpl::explain_wait(std::span<const std::uint32_t> numbers, MonotonicTime& due) {
  if (now() >= due) {
    due = MonotonicTime::max();
    WEIR_WARN(
        "a stop or a rebalance waits for running handlers, for up to "
        "session.rebalance.drain.max.ms; if you end the process with a second signal, their calls "
        "are repeated group={} sessions={}",
        parts_.group->metadata().group_id, running_sessions(numbers));
  }
}

std::uint32_t SessionEngineImpl::await_interrupted(std::span<const std::uint32_t> numbers,
                                                   MonotonicTime deadline) {
  const MonotonicTime began = now();
  std::uint32_t running = 0;
  MonotonicTime explain_at = began + kUnexplainedWaitMax;
  exchange_until(deadline, [&] {
    explain_wait(numbers, explain_at);
    if (callback_error_.ok() && now() - began >= kShortDrain) {
      callback_error_ = keep_first(work_while_draining());
    }
    running = 0;
    if (callback_error_.ok() && flush_failure_.ok() && poll_failure_.ok() &&
        !dispatcher_.stop_cause().has_value() && now() < close_by_.serving.load()) {
      running = pool_->scheduler().interrupted(numbers);
    }
    return running == 0;
  });
  return running;
}

void SessionEngineImpl::outlast_long_calls(
    const std::function<std::vector<std::uint32_t>()>& leaving, Duration limit) {
  // The next owner would repeat whatever the last commit cannot name as finished.
  if (!options_.has_threads || !options_.writes_lane_map || parts_.commits_only_prefix) {
    return;
  }
  const MonotonicTime deadline = now() + drain_share_of(limit) / 2;
  const Duration interruption =
      std::max(kInterruptionMin, pool_->scheduler().usual_duration() * 3 / 2);
  for (int round = 0; round < kInterruptionsMax; ++round) {
    const std::vector<std::uint32_t> numbers = leaving();
    pool_->scheduler().interrupt(numbers);
    const std::uint32_t running =
        await_interrupted(numbers, std::min(deadline, now() + interruption));
    if (running == 0 || now() >= deadline) {
      return;
    }
    WEIR_INFO(
        "keeping partitions until their handlers return, for up to "
        "session.rebalance.drain.max.ms; other sessions continue group={} handlers={}",
        parts_.group->metadata().group_id, running);
    pool_->scheduler().proceed();
    await_interrupted(numbers, deadline);
  }
}

void SessionEngineImpl::await_drain(std::span<const std::uint32_t> numbers, Dispatcher::Drain drain,
                                    MonotonicTime deadline) {
  // The gate first: nothing new begins while anything is waited for.
  for (const std::uint32_t number : numbers) {
    if (dispatcher_.is_assigned(number)) {
      dispatcher_.drain(number, drain);
    }
  }
  const auto have_drained = [&] {
    return std::all_of(numbers.begin(), numbers.end(),
                       [&](std::uint32_t number) { return dispatcher_.is_drained(number); });
  };
  const MonotonicTime began = now();
  MonotonicTime explain_at = began + kUnexplainedWaitMax;
  exchange_until(deadline, [&] {
    explain_wait(numbers, explain_at);
    if (now() >= close_by_.handlers.load()) {
      return true;
    }
    if (have_drained()) {
      return flushes_left_ == 0;
    }
    // Queued records of a throttled partition run only as commits make room.
    const bool needs_commit = drain == Dispatcher::Drain::kQueued &&
                              std::ranges::any_of(numbers, [&](std::uint32_t number) {
                                return dispatcher_.is_throttled(number);
                              });
    if (callback_error_.ok() && (needs_commit || now() - began >= kShortDrain)) {
      callback_error_ = keep_first(work_while_draining());
    }
    return needs_commit && !(callback_error_.ok() && flush_failure_.ok());
  });
  if (!have_drained()) {
    log_blocked_sessions(running_sessions(numbers), numbers.size(), is_closed_);
  }
}

Status SessionEngineImpl::hand_over(std::span<const std::uint32_t> numbers, Dispatcher::Drain drain,
                                    MonotonicTime began, Duration limit) {
  await_drain(numbers, drain, began + drain_share_of(limit));
  // The commit that was in flight: one at a time.
  Status status;
  if (std::ranges::any_of(numbers,
                          [&](std::uint32_t number) { return given_up_.contains(number); })) {
    status = Error(Errc::kFenced, "the group rejected a commit while partitions were draining");
  }
  if (!commit_.empty() && flushes_left_ == 0) {
    status = write_commit().status;
  }
  give_up_commit();
  std::vector<std::uint32_t> left;
  std::copy_if(numbers.begin(), numbers.end(), std::back_inserter(left),
               [&](std::uint32_t number) { return dispatcher_.is_assigned(number); });
  for (const std::uint32_t number : left) {
    dispatcher_.resign(number);
  }
  if (!left.empty()) {
    status = commit_last(left, began + limit);
  }
  for (const std::uint32_t number : left) {
    if (dispatcher_.is_assigned(number)) {
      release(number);
    }
  }
  callback_error_ = keep_first(assign_source());
  send_messages();
  return flush_failure_.ok() ? status : flush_failure_;
}

void SessionEngineImpl::announce_close(Duration deadline) {
  deadline = std::clamp(deadline, Duration::zero(), kHandOverMax);
  const MutexLock lock(mutex_);
  const MonotonicTime time = now();
  close_by_.serving = std::min(close_by_.serving.load(), time + drain_share_of(deadline) / 2);
  close_by_.handlers = std::min(close_by_.handlers.load(), time + drain_share_of(deadline));
  close_by_.all = std::min(close_by_.all.load(), time + deadline);
}

void SessionEngineImpl::abandon() {
  std::future<void> stopped;
  if (options_.has_threads && !assignment_.empty()) {
    try {
      stopped = std::async(std::launch::async, [this] { pool_->stop(); });
      announce_close(session_hand_over_max(options_));
      stopped.wait_for(std::max<Duration>(close_by_.handlers.load() - now(), Duration::zero()));
    } catch (const std::system_error& error) {
      WEIR_WARN("leaving the group without waiting for handlers: {}", error.what());
    }
  }
  lease_.revoke();
  parts_.group->leave().ignore("the group finds out by itself");
}

Status SessionEngineImpl::close(Close mode, Duration deadline) {
  if (is_closed_) {
    return {};
  }
  is_closed_ = true;
  announce_close(deadline);
  if (mode == Close::kDrainRunning) {
    outlast_long_calls([this] { return owned(); }, kHandOverMax);
  }
  for (const std::uint32_t number : starting_.numbers()) {
    cancel_start(number);
  }
  Status status = hand_over(
      owned(),
      mode == Close::kDrainQueued ? Dispatcher::Drain::kQueued : Dispatcher::Drain::kRunning, now(),
      kHandOverMax);
  lease_.revoke();
  if (is_joined_) {
    Status left = parts_.group->leave();
    if (status.ok()) {
      status = std::move(left);
    }
  }
  pool_->stop();
  has_stopped_ = true;
  desk_.answer(make_report({}), {});
  return status;
}

}  // namespace weir::internal

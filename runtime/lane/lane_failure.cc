#include "runtime/lane/lane_shard.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/error_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// What happens in a lane when a record does not simply succeed: back-off, dead letters, quarantine,
// outages, handlers that return after their epoch.

namespace weir {

std::string_view dead_letter_reason_name(DeadLetterReason reason) {
  switch (reason) {
    case DeadLetterReason::kPermanent:
      return "permanent";
    case DeadLetterReason::kExhausted:
      return "exhausted";
    case DeadLetterReason::kGapTimeout:
      return "gap_timeout";
    case DeadLetterReason::kQuarantined:
      return "quarantined";
    case DeadLetterReason::kCrashLoop:
      return "crash_loop";
  }
  return "unknown";
}

namespace internal {

namespace {

// A wait that outlives every process, and a time that can be computed.
constexpr Duration kDelayMax = std::chrono::hours(24 * 365);
constexpr Duration kOutageReportInterval = std::chrono::minutes(1);

}  // namespace

[[gnu::noinline]] LaneShard::Failure& LaneShard::failure(std::uint32_t index, MonotonicTime now) {
  Lane& lane = lanes_[index];
  Failure& entry = failures_[index];
  if (!lane.has(Lane::kFailing)) {
    lane.set(Lane::kFailing);
    entry = {};
    entry.first = entry.counted_since = now;
  }
  entry.last = now;
  return entry;
}

[[gnu::noinline]] void LaneShard::forget_failure(std::uint32_t index) {
  if (!lanes_[index].has(Lane::kFailing)) {
    return;
  }
  Lane& lane = lanes_[index];
  lane.clear(Lane::kFailing);
  if (options_.batch_records_max > 1 && lane.has(Lane::kSpilled) &&
      lane.length <= options_.lane_records_max / 4) {
    report_.hungry.push_back({lane.partition, partitions_[lane.partition].epoch, lane.hash});
  }
  lanes_[index].clear(Lane::kSkipping);
  const auto entry = failures_.find(index);
  if (entry->second.letter != 0) {
    // Not written yet: it would name what is gone.
    std::erase_if(letters_, [id = RunId{index, entry->second.letter}](const DeadLetter& letter) {
      return letter.id == id;
    });
  }
  if (entry->second.successes.has_value() && !outage_.are_many(--retrying_)) {
    outage_.end();
  }
  failures_.erase(entry);
}

bool LaneShard::discard_if_draining(std::uint32_t index) {
  const Partition& partition = partition_of(lanes_[index]);
  if (!partition.is_draining || partition.keeps_queued) {
    return false;
  }
  forget_failure(index);
  complete(index, lanes_[index].current, Fate::kDiscarded);
  settle(index, false);
  return true;
}

[[gnu::noinline]] void LaneShard::retry(std::uint32_t index, Outcome outcome, MonotonicTime now) {
  Failure& entry = failure(index, now);
  entry.cause = std::move(outcome.cause);
  entry.counted_since += now - std::min(now, entry.counted_until);
  const bool is_requested = is_requested_wait(index, outcome);
  const bool is_counted =
      outcome.is_counted && !is_requested && outcome.taken == 0 && !lanes_[index].is_interrupted;
  if (outcome.is_counted && !is_counted) {
    excuse_failure(index);
  }
  if (is_requested) {
    report_wait(entry, now);
  }
  entry.counted_until = is_counted ? MonotonicTime::max() : now;
  const bool is_exhausted = is_counted && count_failure(index, now);
  if (discard_if_draining(index)) {
    return;
  }
  // Dropping the redriven copy would leave the held record that failed without a way to release it.
  if (is_exhausted && outcome.quarantine == Outcome::Quarantine::kHeld &&
      options_.retry.on_exhausted == OnExhausted::kDrop) {
    begin_letter(index, DeadLetterReason::kExhausted, now);
    return;
  }
  if (is_exhausted) {
    exhaust(index, DeadLetterReason::kExhausted, outcome.min_delay, now);
    return;
  }
  count_retry(entry.cause);
  const std::uint32_t failures = std::max<std::uint32_t>(nodes_[lanes_[index].current].failures, 1);
  const Duration delay = std::max(options_.retry.backoff(failures, rng_), outcome.min_delay);
  if (is_counted && rates_.is_set()) {
    entry.counted_until = now + std::min(delay, kDelayMax);  // then it waits for the rate limit
  }
  wait(index, delay, now);
}

bool LaneShard::is_requested_wait(std::uint32_t index, const Outcome& outcome) const {
  const auto entry = failures_.find(index);
  const Duration waited = entry == failures_.end() ? Duration::zero() : now_ - entry->second.first;
  return outcome.is_counted && outcome.min_delay > Duration::zero() &&
         waited < options_.retry.wait_max;
}

// The attempt number and the backoff grow as after any failure.
void LaneShard::excuse_failure(std::uint32_t index) {
  constexpr std::uint32_t kExcusedMax = 0x7fff;  // leaves room for counted failures
  RecordNode& node = nodes_[lanes_[index].current];
  Failure& entry = failures_[index];
  if (node.failures < kExcusedMax) {
    ++node.failures;
    ++entry.excused;
  }
  report_.notes.push_back({lanes_[index].partition, node.epoch, node.seq,
                           static_cast<std::uint16_t>(node.failures - entry.excused)});
}

void LaneShard::report_wait(const Failure& entry, MonotonicTime now) {
  if (now - entry.first < kOutageReportInterval || now < next_wait_report_) {
    return;
  }
  next_wait_report_ = now + kOutageReportInterval;
  report_.warnings.push_back(fmt::format(
      "a service has asked a record to wait for {} s, and may do so for session.retry.wait.max.ms; "
      "set session.rate.max to its rate limit sessions={} error=\"{}\"",
      (now - entry.first) / std::chrono::seconds(1), failures_.size(),
      entry.cause.ok() ? std::string() : plain_error_text(entry.cause.error())));
}

bool LaneShard::count_failure(std::uint32_t index, MonotonicTime now) {
  const Lane& lane = lanes_[index];
  RecordNode& node = nodes_[lane.current];
  Failure& entry = failures_[index];
  node.failures = static_cast<std::uint16_t>(std::min(node.failures + 1, 0xffff));
  bool is_exhausted =
      options_.retry.is_exhausted(node.attempts() - entry.excused, now - entry.counted_since);
  bool is_unrelieved = false;
  if (const Duration wait_max = options_.retry.outage_wait(); wait_max > Duration::zero()) {
    const auto before = std::exchange(entry.successes, outage_.successes());
    retrying_ += before.has_value() ? 0U : 1U;
    const OutageDetector::FailedAttempt attempt{.sessions = retrying_,
                                                .is_first = before != entry.successes,
                                                .would_exhaust = is_exhausted};
    outage_.note_failure(attempt, now);
    is_unrelieved = outage_.is_unrelieved(attempt);
    if (outage_.is_outage() && now - entry.first < wait_max) {
      entry.excused = node.failures;
      entry.counted_since = now;
      is_exhausted = false;
      report_outage(entry.cause, now);
    }
  }
  // The next owner is told only of the failures that count.
  report_.notes.push_back({lane.partition, node.epoch, node.seq,
                           static_cast<std::uint16_t>(node.failures - entry.excused), false,
                           is_unrelieved});
  return is_exhausted;
}

void LaneShard::report_outage(const Status& cause, MonotonicTime now) {
  if (outage_reported_.has_value() && now - *outage_reported_ < kOutageReportInterval) {
    return;
  }
  outage_reported_ = now;
  report_.warnings.push_back(fmt::format(
      "nearly all attempts are failing, which indicates an outage: records wait and are retried "
      "instead of being exhausted (session.retry.outage.max.ms) sessions={} error=\"{}\"",
      retrying_, cause.ok() ? std::string() : plain_error_text(cause.error())));
}

[[gnu::noinline]] void LaneShard::continue_replay(std::uint32_t index, MonotonicTime now) {
  const Lane& lane = lanes_[index];
  RecordNode& node = nodes_[lane.current];
  node.failures = 0;
  node.crashes = 0;
  forget_failure(index);
  report_.notes.push_back({lane.partition, node.epoch, node.seq, 0, true});
  if (!discard_if_draining(index)) {
    wait(index, Duration::zero(), now);
  }
}

void LaneShard::count_retry(const Status& cause) {
  ++counters_.retries;
  const Errc code = cause.ok() ? Errc::kInternal : cause.error().code();
  ++counters_.retries_by_error[static_cast<std::size_t>(code)];
}

void LaneShard::exhaust(std::uint32_t index, DeadLetterReason reason, Duration min_delay,
                        MonotonicTime now) {
  switch (options_.retry.on_exhausted) {
    case OnExhausted::kDeadLetter:
    case OnExhausted::kQuarantine:
      begin_letter(index, reason, now);
      break;
    case OnExhausted::kBlock:
      count_retry(failures_[index].cause);
      wait(index, std::max(options_.retry.backoff_max, min_delay), now);
      break;
    case OnExhausted::kStop:
      halt(index, std::move(failures_[index].cause));
      break;
    case OnExhausted::kDrop:
      ++counters_.dropped;
      forget_failure(index);
      complete(index, lanes_[index].current, Fate::kDropped);
      settle(index, false);
      break;
  }
}

[[gnu::noinline]] bool LaneShard::admit_suspect(std::uint32_t index, MonotonicTime now) {
  Lane& lane = lanes_[index];
  const std::uint32_t crashes = nodes_[lane.head].crashes;
  const bool is_last_chance = options_.crashes_max != 0 && crashes + 1 >= options_.crashes_max;
  if (!is_last_chance || lane.has(Lane::kQuarantined)) {
    return true;  // runs as any other; its letter runs nothing
  }
  // With kBlock it has waited once and runs again: a handler that was mended may have its chance.
  const bool is_new = !lane.has(Lane::kFailing);
  if (crashes >= options_.crashes_max && is_new) {
    ++counters_.crash_loops;
    lane.current = pop_front(index);
    failure(index, now).cause =
        Error(Errc::kHandlerThrew,
              fmt::format("the process crashed {} times while handling this record", crashes));
    exhaust(index, DeadLetterReason::kCrashLoop, {}, now);
    return false;
  }
  lane.state = LaneState::kSuspect;
  suspects_.lanes.push_back(index);
  report_.suspects.push_back(
      {lane.partition, nodes_[lane.head].epoch, nodes_[lane.head].record->offset});
  return false;
}

[[gnu::noinline]] bool LaneShard::start_suspect(Attempt& attempt, MonotonicTime now) {
  if (running_ >= options_.running_max) {
    return false;  // others did not end in time
  }
  --suspects_.turns_given;
  suspects_.run = {};
  // One entry for each turn, because a commit may have named the record whose turn it is.
  WEIR_ASSERT(!suspects_.lanes.empty());
  const std::uint32_t index = suspects_.lanes.front();
  suspects_.lanes.pop_front();
  if (!lanes_.contains(index) || lanes_[index].state != LaneState::kSuspect) {
    return false;  // it went with its partition
  }
  lanes_[index].current = pop_front(index);
  run(index, attempt, now);
  suspects_.run = attempt.run;
  return true;
}

void LaneShard::report_suspects() {
  if (suspects_.hold != 0 && running_ == 0) {
    report_.quiet = std::exchange(suspects_.hold, 0);
  }
  const bool is_running = suspects_.run.number != 0 && lanes_.contains(suspects_.run.lane) &&
                          lanes_[suspects_.run.lane].run_number == suspects_.run.number;
  if (suspects_.turn != 0 && suspects_.turns_given == 0 && !is_running) {
    report_.ended_turn = std::exchange(suspects_.turn, 0);
  }
}

void LaneShard::wait(std::uint32_t index, Duration delay, MonotonicTime now) {
  Lane& lane = lanes_[index];
  push_front(index, lane.current);
  lane.current = kNone;
  lane.served = 0;
  lane.pause = LanePause::kNoPause;
  if (delay <= Duration::zero()) {
    make_ready(index, false);
  } else {
    lane.state = LaneState::kWaiting;
    timers_.add(index, now + std::min(delay, kDelayMax));
  }
  // A lane in back-off may hold more than before.
  if (partitions_[lane.partition].stash_head != kNone) {
    drain_stash(lane.partition);
  }
}

[[gnu::noinline]] void LaneShard::begin_letter(std::uint32_t index, DeadLetterReason reason,
                                               MonotonicTime now) {
  Failure& entry = failure(index, now);
  entry.reason = reason;
  if (reason == DeadLetterReason::kQuarantined) {
    ++counters_.quarantined_records;
  }
  send_letter(index);
}

void LaneShard::send_letter(std::uint32_t index) {
  Lane& lane = lanes_[index];
  Failure& entry = failures_[index];
  if (lane.state != LaneState::kRunning) {
    lane.state = LaneState::kLetter;
  }
  run_number_ = run_number_ == UINT32_MAX ? 1 : run_number_ + 1;
  entry.letter = run_number_;
  const RecordNode& node = nodes_[entry.skips_head ? lane.head : lane.current];
  letters_.push_back({.id = {index, entry.letter},
                      .partition = lane.partition,
                      .record = node.record,
                      .session = lane.session(),
                      .reason = entry.reason,
                      .attempts = node.attempts(),
                      .first_failure = entry.first,
                      .last_failure = entry.last,
                      .cause = entry.cause.ok() ? std::string() : entry.cause.error().to_string(),
                      .epoch = node.epoch});
}

void LaneShard::letter_done(RunId letter, bool ok, MonotonicTime now) {
  const auto found = failures_.find(letter.lane);
  if (letter.number == 0 || found == failures_.end() || found->second.letter != letter.number) {
    return;  // nobody's, of an epoch that ended, or of a skip that its handler overtook
  }
  now_ = now;
  Failure& entry = found->second;
  Lane& lane = lanes_[letter.lane];
  entry.letter = 0;
  if (entry.skips_head) {
    finish_head_letter(letter.lane, ok);
    return;
  }
  if (!ok) {
    ++counters_.letter_failures;
    if (lane.state == LaneState::kRunning) {
      lane.clear(Lane::kSkipping);  // no skip while the dead-letter topic is down
      return;
    }
    ++entry.letter_failures;
    lane.state = LaneState::kLetterWait;
    const Duration delay = options_.retry.backoff(entry.letter_failures, rng_);
    timers_.add(letter.lane, now + std::max<Duration>(delay, std::chrono::milliseconds(1)));
    return;
  }
  ++counters_.dead_lettered;
  ++counters_.letters[static_cast<std::size_t>(entry.reason)];
  // Only now: a session in quarantine has its head in the dead-letter topic.
  if (options_.retry.on_exhausted == OnExhausted::kQuarantine &&
      entry.reason != DeadLetterReason::kQuarantined) {
    set_quarantined(letter.lane);
  }
  const Fate fate =
      entry.reason == DeadLetterReason::kGapTimeout ? Fate::kGapSkipped : Fate::kDeadLettered;
  if (lane.state == LaneState::kRunning) {
    // The commit goes on, the session waits for the handler (R1).
    nodes_[lane.current].is_terminal = true;
    push_completion(lane, nodes_[lane.current], fate, false);
    warn_blocked(lane, "its later records wait for it, and are skipped after the gap timeout too");
    return;
  }
  forget_failure(letter.lane);
  complete(letter.lane, lane.current, fate);
  settle(letter.lane, false);
}

void LaneShard::stop_handler_timer(std::uint32_t index) {
  if (lanes_[index].has(Lane::kTimed)) {
    lanes_[index].clear(Lane::kTimed);
    timers_.remove(index);
  }
}

[[gnu::noinline]] void LaneShard::finish_detached(std::uint32_t index, Outcome outcome) {
  if (outcome.kind == Outcome::Kind::kStop) {
    report_stop(std::move(outcome.cause));
  }
  ++counters_.detached_returns;
  unblock(index, Fate::kDetached);
}

void LaneShard::set_quarantined(std::uint32_t index) {
  Lane& lane = lanes_[index];
  if (lane.has(Lane::kQuarantined)) {
    return;
  }
  if (quarantined_ >= options_.quarantined_max) {
    ++counters_.quarantine_overflow;
    return;
  }
  lane.set(Lane::kQuarantined);
  ++quarantined_;
}

void LaneShard::report_stop(Status cause) {
  if (!report_.stop.has_value()) {
    report_.stop = cause.ok()
                       ? Error(Errc::kHandlerThrew, "a handler asked to stop and gave no cause")
                       : std::move(cause).error();
  }
}

[[gnu::noinline]] void LaneShard::halt(std::uint32_t index, Status cause) {
  report_stop(std::move(cause));
  if (discard_if_draining(index)) {
    return;
  }
  Lane& lane = lanes_[index];
  push_front(index, lane.current);
  lane.current = kNone;
  lane.state = LaneState::kStopped;
  check_drained(lane.partition);
}

}  // namespace internal

}  // namespace weir

#include "operators/session/lanes_attempt.h"

#include <weir/operators/internal/lane_timers.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::string_view kLaneTimersName = "weir.timers";
constexpr std::uint32_t kLaneClockOutput = 1;
constexpr std::size_t kLaneTimersMax = 1024;
// Of one attempt. After that many, a wake-up leaves the rest to the next one, and a record stops.
constexpr std::size_t kLaneFiringsMax = 10'000;

using LaneTimes = std::vector<Timestamp>;  // ascending

Result<LaneTimes> read_lane_times(SessionContext& session) {
  WEIR_TRY_ASSIGN(const NullableBytes stored, session.get(kLaneTimersName));
  LaneTimes times;
  for (ByteView rest = stored.view_or_empty(); rest.size() >= sizeof(Timestamp);
       rest.remove_prefix(sizeof(Timestamp))) {
    times.push_back(load_be<Timestamp>(rest.data()));
  }
  return times;
}

Status write_lane_times(SessionContext& session, const LaneTimes& times) {
  std::string bytes(times.size() * sizeof(Timestamp), '\0');
  for (std::size_t i = 0; i < times.size(); ++i) {
    store_be(&bytes[i * sizeof(Timestamp)], times[i]);
  }
  return session.put(kLaneTimersName, times.empty() ? NullableBytes() : NullableBytes(bytes));
}

Outcome blame_timer(Outcome outcome, Timestamp time) {
  if (!outcome.cause.ok()) {
    outcome.cause = Error(outcome.cause.error())
                        .with_context(fmt::format(
                            "the timer at {} failed and stays set, so it can also fail the later "
                            "records of its key (return ok() to give a timer up)",
                            time));
  }
  return outcome;
}

// How far apart the timestamps of a batch may be. A timer that its handler sets must not be due
// within it, but is known only afterwards, so the shortest delay so far stands in for it.
//
// Threading: thread-safe.
class BatchSpan {
 public:
  std::int64_t limit_ms() const {
    const std::int64_t delay_ms = shortest_delay_ms_;
    return delay_ms == INT64_MAX ? 0 : std::min(delay_ms - 1, kSpanMaxMs);
  }
  void note_timer(std::int64_t delay_ms) {
    std::int64_t known = shortest_delay_ms_;
    while (delay_ms < known && !shortest_delay_ms_.compare_exchange_weak(known, delay_ms)) {
    }
  }

 private:
  static constexpr std::int64_t kSpanMaxMs = 1'000;

  std::atomic<std::int64_t> shortest_delay_ms_{INT64_MAX};
};

// What all attempts of the lanes have in common.
struct LaneTimerSetup {
  TimerClock clock;
  SessionHandler on_timer;
  std::shared_ptr<BatchSpan> span = std::make_shared<BatchSpan>();  // copies of a handler share it
};

// The timers during one attempt. Borrows its arguments.
class TimedAttempt {
 public:
  TimedAttempt(const LaneTimerSetup& setup, const SessionRecord& record, SessionContext& session)
      : setup_(setup), record_(record), session_(session) {}

  // The header has the application id, with which the names of the internal topics start.
  bool is_wake_up() const {
    const std::optional<NullableBytes> sender = record_.record.headers.last(kLaneWakeHeader);
    return sender.has_value() && record_.record.value.size() == sizeof(Timestamp) &&
           record_.partition.topic.starts_with(std::string(sender->view_or_empty()) + "-");
  }

  Outcome fire_due() {
    Timestamp limit = has_event_time() ? record_.record.timestamp : kNoTimestamp;
    if (is_wake_up()) {
      limit = load_be<Timestamp>(record_.record.value.view().data());
    }
    Result<Outcome> outcome = fire_until(limit);
    if (is_wake_up() || !outcome.ok() || outcome->kind != Outcome::Kind::kOk) {
      session_.add_calls(-1);  // the handler does not run
    }
    return outcome.ok() ? *std::move(outcome) : refused(std::move(outcome).error());
  }

  // A cancelled timer is not withdrawn from the clock: its wake-up finds nothing to do.
  Outcome finish(Outcome outcome) {
    if (outcome.kind == Outcome::Kind::kOk) {
      if (Status requested = request_wake_ups(); !requested.ok()) {
        return refused(std::move(requested).error());
      }
    }
    return outcome;
  }

 private:
  bool has_event_time() const { return setup_.clock == TimerClock::kEventTime; }

  Result<Outcome> fire_until(Timestamp limit) {
    WEIR_TRY_ASSIGN(LaneTimes times, read_lane_times(session_));
    requested_ = times;
    for (std::size_t fired = 0; !times.empty() && times.front() <= limit; ++fired) {
      const Timestamp time = times.front();
      if (fired == kLaneFiringsMax) {
        return is_wake_up() ? Outcome::ok() : Outcome::stop(too_many_firings());
      }
      WEIR_TRY(cancel_lane_timer(session_, time));
      if (Outcome outcome = fire(time); outcome.kind != Outcome::Kind::kOk) {
        return blame_timer(std::move(outcome), time);
      }
      WEIR_TRY_ASSIGN(times, read_lane_times(session_));
      if (!times.empty() && times.front() <= time) {
        return Error(Errc::kInvalidArgument,
                     fmt::format("the timer at {} sets its key's timer to {}, which could repeat "
                                 "without end; use a later time",
                                 time, times.front()));
      }
    }
    pending_ = std::move(times);
    take_earliest_timer();
    limit_batch();
    return Outcome::ok();
  }

  void limit_batch() {
    const Timestamp end = pending_.empty() ? INT64_MAX : pending_.front();
    const std::int64_t span_ms = has_event_time() ? setup_.span->limit_ms() : INT64_MAX;
    for (const RecordView* record : session_.waiting()) {
      const Timestamp earliest = std::min(earliest_, record->timestamp);
      const Timestamp latest = std::max(latest_, record->timestamp);
      if (record->timestamp >= end || latest - earliest > span_ms) {
        break;
      }
      earliest_ = earliest;
      latest_ = latest;
      ++batched_;
    }
    session_.limit_waiting(batched_);
  }

  // Of those that were set since the last call, including cancelled ones; INT64_MAX: none.
  Timestamp take_earliest_timer() {
    auto* const attempt = dynamic_cast<LanesAttempt*>(&session_);
    return attempt == nullptr ? INT64_MAX : std::exchange(attempt->earliest_timer, INT64_MAX);
  }

  // `times` are set after the handler. Each warning shortens the span, which bounds their number.
  void check_new_timers(const LaneTimes& times) {
    const auto kept = std::ranges::find_if(
        times, [&](Timestamp time) { return !std::ranges::binary_search(pending_, time); });
    bool is_missed = false;
    if (kept != times.end()) {  // it may stand for the timers of all records of the batch
      setup_.span->note_timer(*kept - latest_);
      is_missed = *kept - latest_ <= latest_ - earliest_;
    }
    if (const Timestamp set = take_earliest_timer(); set <= latest_) {
      setup_.span->note_timer(set - earliest_);
      is_missed = true;
    }
    if (batched_ > 0 && is_missed) {
      WEIR_WARN(
          "a timer may have had to fire between the records of the batch at offset {} of {}; later "
          "batches are shorter, and session.batch.records.max=1 rules this out",
          record_.record.offset.value(), record_.partition.to_string());
    }
  }

  Error too_many_firings() const {
    return {
        Errc::kInvalidArgument,
        fmt::format("more than {} timers of one key are due before the record at offset {} of "
                    "{}; let a repeating timer end, or use a longer period",
                    kLaneFiringsMax, record_.record.offset.value(), record_.partition.to_string())};
  }

  Outcome fire(Timestamp time) {
    session_.add_calls(1);
    const RecordView timer{record_.record.key, ByteView(""), record_.record.offset, time, {}};
    const std::string event_id = fmt::format("{}/timer/{}/{}", record_.partition.topic, time,
                                             record_.record.key.view_or_empty());
    return setup_.on_timer({record_.partition, timer, record_.session, record_.attempt, event_id,
                            record_.fence, record_.trace, record_.is_replay},
                           session_);
  }

  // A request has timestamp 0, so that it does not advance the time of the clock's task.
  Status request_wake_ups() {
    WEIR_TRY_ASSIGN(const LaneTimes times, read_lane_times(session_));
    if (has_event_time() && !is_wake_up()) {
      check_new_timers(times);
    }
    for (const Timestamp time : times) {
      if (!std::ranges::binary_search(requested_, time)) {
        char value[sizeof(Timestamp)];
        store_be(value, time);
        WEIR_TRY(session_.emit(kLaneClockOutput, {.key = record_.record.key,
                                                  .value = ByteView(value, sizeof(value)),
                                                  .timestamp = 0,
                                                  .headers = {}}));
      }
    }
    return {};
  }

  const LaneTimerSetup& setup_;
  const SessionRecord& record_;
  SessionContext& session_;
  LaneTimes requested_;
  LaneTimes pending_;        // when the handler starts
  std::size_t batched_ = 0;  // records after the first
  Timestamp earliest_ = record_.record.timestamp;
  Timestamp latest_ = record_.record.timestamp;
};

SessionTask run_timed_coroutine(const AsyncSessionHandler& handler, const LaneTimerSetup& setup,
                                const SessionRecord& record, AsyncSessionContext& session) {
  TimedAttempt attempt(setup, record, session);
  Outcome outcome = attempt.fire_due();
  if (outcome.kind == Outcome::Kind::kOk && !attempt.is_wake_up()) {
    outcome = co_await handler(record, session);
  }
  co_return attempt.finish(std::move(outcome));
}

}  // namespace

Status set_lane_timer(SessionContext& session, Timestamp time) {
  if (time < 0 || time > kTimerTimeMax) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("a timer has the time {}; use 0 to {} ms since 1970", time, kTimerTimeMax));
  }
  WEIR_TRY_ASSIGN(LaneTimes times, read_lane_times(session));
  const auto at = std::ranges::lower_bound(times, time);
  if (at != times.end() && *at == time) {
    return {};
  }
  if (times.size() >= kLaneTimersMax) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("a key has {} timers, which is the limit in lanes; cancel those that "
                             "are no longer needed",
                             times.size()));
  }
  times.insert(at, time);
  if (auto* const attempt = dynamic_cast<LanesAttempt*>(&session)) {
    attempt->earliest_timer = std::min(attempt->earliest_timer, time);
  }
  return write_lane_times(session, times);
}

Status cancel_lane_timer(SessionContext& session, Timestamp time) {
  WEIR_TRY_ASSIGN(LaneTimes times, read_lane_times(session));
  return std::erase(times, time) == 0 ? Status() : write_lane_times(session, times);
}

SessionHandler with_lane_timers(SessionHandler handler, TimerClock clock, SessionHandler on_timer) {
  return [handler = std::move(handler), setup = LaneTimerSetup{clock, std::move(on_timer)}](
             const SessionRecord& record, SessionContext& session) {
    TimedAttempt attempt(setup, record, session);
    Outcome outcome = attempt.fire_due();
    if (outcome.kind == Outcome::Kind::kOk && !attempt.is_wake_up()) {
      outcome = handler(record, session);
    }
    return attempt.finish(std::move(outcome));
  };
}

AsyncSessionHandler with_lane_timers(AsyncSessionHandler handler, TimerClock clock,
                                     SessionHandler on_timer) {
  return [handler = std::move(handler), setup = LaneTimerSetup{clock, std::move(on_timer)}](
             const SessionRecord& record, AsyncSessionContext& session) {
    return run_timed_coroutine(handler, setup, record, session);
  };
}

}  // namespace weir::internal

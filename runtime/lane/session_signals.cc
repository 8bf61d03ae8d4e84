#include "runtime/lane/session_engine_impl.h"

#include <weir/runtime/session_hash.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

// What can be seen of the engine.

namespace weir {

std::string_view record_state_name(RecordState state) {
  switch (state) {
    case RecordState::kQueued:
      return "queued";
    case RecordState::kRunning:
      return "running";
    case RecordState::kRetrying:
      return "retrying";
    case RecordState::kDeadLetter:
      return "dead_letter";
  }
  return "unknown";
}

std::string pause_reason_names(std::uint8_t reasons) {
  constexpr std::array<std::pair<PauseReason, std::string_view>, 8> kNames{
      {{PauseReason::kHandOver, "hand_over"},
       {PauseReason::kWorkers, "workers"},
       {PauseReason::kStash, "stash"},
       {PauseReason::kWindow, "window"},
       {PauseReason::kBytes, "bytes"},
       {PauseReason::kLanes, "lanes"},
       {PauseReason::kUncommitted, "uncommitted"},
       {PauseReason::kSpilled, "spilled"}}};
  std::string names;
  for (const auto& [reason, name] : kNames) {
    if ((reasons & static_cast<std::uint8_t>(reason)) != 0) {
      names.append(names.empty() ? "" : ",").append(name);
    }
  }
  return names;
}

namespace internal {

namespace {

// The high watermark of a partition that is paused, or held up by an open transaction,
// comes with no block.
constexpr Duration kLogEndAge = std::chrono::seconds(5);

}  // namespace

// What the workers say of records, by partition and sequence.
class SessionEngineImpl::ActiveRecords {
 public:
  ActiveRecords(const LaneSurvey& survey, const Dispatcher& dispatcher) {
    for (const ActiveRecord& record : survey.active) {
      if (dispatcher.is_assigned(record.partition) &&
          dispatcher.epoch(record.partition) == record.epoch) {
        records_[{record.partition, record.seq}] = record;
      }
    }
  }
  const ActiveRecord* find(std::uint32_t partition, std::uint64_t seq) const {
    const auto found = records_.find({partition, static_cast<std::uint32_t>(seq)});
    return found == records_.end() ? nullptr : &found->second;
  }
  template <class Visit>
  void for_each(std::uint32_t partition, Visit visit) const {
    for (auto record = records_.lower_bound({partition, 0});
         record != records_.end() && record->first.first == partition; ++record) {
      visit(record->second);
    }
  }

 private:
  std::map<std::pair<std::uint32_t, std::uint32_t>, ActiveRecord> records_;  // partition, seq
};

void SessionEngineImpl::answer_question() {
  desk_.come_round();
  if (const std::optional<ReportDesk::Question> question = desk_.take_question()) {
    desk_.answer(make_report(question->query), *question);
  }
}

void SessionEngineImpl::set_paused(std::uint32_t number, bool is_paused) {
  PartitionWatch& watch = partition_watch(number);
  if (paused_[number]) {
    watch.paused_time += now() - watch.paused_since;
  }
  watch.paused_since = now();
  paused_[number] = is_paused;
}

PartitionWatch& SessionEngineImpl::partition_watch(std::uint32_t number) {
  if (number >= partition_watches_.size()) {
    partition_watches_.resize(number + 1);
  }
  return partition_watches_[number];
}

Offset SessionEngineImpl::log_end(std::uint32_t number) {
  PartitionWatch& watch = partition_watch(number);
  const bool is_fresh = watch.end != kNoOffset && now() - watch.end_asked < kLogEndAge;
  if (!is_fresh && parts_.log_end) {
    watch.end_asked = now();
    const Result<Offset> end = parts_.log_end(names_[number]);
    watch.end = end.ok() ? std::max(watch.end, *end) : watch.end;
  }
  return watch.end;
}

StuckRecord SessionEngineImpl::describe(std::uint32_t number, std::uint64_t seq,
                                        const ActiveRecords& active,
                                        const HeldRecords& held) const {
  const CommitTracker& tracker = dispatcher_.tracker(number);
  StuckRecord record{.partition = names_[number],
                     .offset = tracker.offset_of(seq),
                     .age = now() - tracker.accepted_at(seq),
                     .session = held.find(number, tracker.offset_of(seq)).session.to_owned(),
                     .cause = {}};
  record.state_age = record.age;
  if (const ActiveRecord* const known = active.find(number, seq)) {
    record.state = known->state;
    record.state_age = std::min(record.age, now() - known->since);
    record.failures = known->failures;
    record.behind = known->behind;
    record.cause = known->cause;
    if (known->retry_at.has_value()) {
      record.retry_in = std::max<Duration>(*known->retry_at - now(), Duration::zero());
    }
  }
  return record;
}

void SessionEngineImpl::list_stuck(std::uint32_t number, const SessionQuery& query,
                                   const ActiveRecords& active, const HeldRecords& held,
                                   std::vector<StuckRecord>& stuck) const {
  const std::size_t end = stuck.size() + query.stuck_max;
  const std::uint64_t wanted = query.session.has_value() ? session_hash(*query.session) : 0;
  dispatcher_.tracker(number).for_each_unfinished(
      [&](std::uint64_t seq, Offset offset, std::uint64_t hash) {
        if (stuck.size() >= end) {
          return false;
        }
        if (!query.session.has_value() || hash == wanted) {
          stuck.push_back(describe(number, seq, active, held));
          const bool is_held = held.find(number, offset).record != nullptr;
          if (query.session.has_value() && is_held && stuck.back().session != query.session) {
            stuck.pop_back();  // another one with this hash
          }
        }
        return true;
      });
}

PartitionSignals SessionEngineImpl::partition_signals(std::uint32_t number,
                                                      const ActiveRecords& active,
                                                      const HeldRecords& held) {
  const CommitTracker& tracker = dispatcher_.tracker(number);
  const PartitionWatch& watch = partition_watch(number);
  PartitionSignals signals{.partition = names_[number],
                           .position = tracker.commit_value(),
                           .committed = dispatcher_.acked(number),
                           .end = log_end(number),
                           .unfinished = tracker.unfinished(),
                           .finished_ahead = tracker.window() - tracker.unfinished(),
                           .window_max = options_.window_records_max,
                           .paused = dispatcher_.pause_reasons(number),
                           .paused_time = watch.paused_time,
                           .oldest = {}};
  signals.lag = std::max<std::int64_t>(0, signals.end.value() - signals.position.value());
  if (paused_[number]) {
    signals.paused_time += now() - watch.paused_since;
  }
  if (!tracker.empty()) {
    signals.gap_age = now() - tracker.accepted_at(tracker.base());
  }
  if (const RecordView* const first = held.find(number, signals.position).record;
      first != nullptr && first->timestamp != kNoTimestamp) {
    signals.time_lag = std::chrono::milliseconds(
        std::max<std::int64_t>(0, parts_.clock->now() - first->timestamp));
  }
  for (const LaneSurvey::Stash& stash : survey_.stashes) {
    const bool is_here = stash.partition == number && stash.epoch == dispatcher_.epoch(number);
    signals.stash += is_here ? stash.records : 0U;
  }
  // Records are accepted in order, so the first queued one is the oldest; few are before it.
  tracker.for_each_unfinished([&](std::uint64_t seq, Offset /*offset*/, std::uint64_t /*hash*/) {
    if (active.find(number, seq) != nullptr) {
      return true;
    }
    signals.oldest[static_cast<std::size_t>(RecordState::kQueued)] =
        now() - tracker.accepted_at(seq);
    return false;
  });
  active.for_each(number, [&](const ActiveRecord& record) {
    if (!tracker.is_done(tracker.widen(record.seq))) {
      Duration& oldest = signals.oldest[static_cast<std::size_t>(record.state)];
      oldest = std::max(oldest, now() - record.since);
    }
  });
  return signals;
}

SessionReport SessionEngineImpl::make_report(const SessionQuery& query) {
  survey_ = pool_->scheduler().survey();
  const ActiveRecords active(survey_, dispatcher_);
  const HeldRecords held = dispatcher_.held_records();
  SessionReport report{.at = parts_.clock->now(),
                       .is_closed = has_stopped_,
                       .signals = signals(),
                       .partitions = {},
                       .stuck = {}};
  report.workers = survey_.workers;
  report.workers_busy = survey_.workers_busy;
  for (const std::uint32_t number : owned()) {
    report.partitions.push_back(partition_signals(number, active, held));
    list_stuck(number, query, active, held, report.stuck);
  }
  report.waiting = starting_.report(now());
  report.is_lease_expired = !assignment_.empty() && !lease_.is_held();
  if (parts_.cpu_share) {
    report.wants_scale_out =
        wants_scale_out(report.signals.lanes_ready, report.workers, parts_.cpu_share());
  }
  return report;
}

SessionReport SessionEngineImpl::report(const SessionQuery& query) {
  return desk_.ask(query, [this] { notify(LaneOutbox::Urgency::kInterruptPoll); });
}

SessionSignals SessionEngineImpl::signals() const {
  const DispatchCounters& counters = dispatcher_.counters();
  SessionSignals signals{.accepted = counters.accepted,
                         .terminal = counters.terminal,
                         .replay_skipped = counters.replay_skipped,
                         .duplicates = counters.duplicates,
                         .gaps_skipped = counters.gaps_skipped,
                         .commits = commits_,
                         .commit_failures = commit_failures_,
                         .commit_regressions = counters.commit_regressions,
                         .order_violations = counters.order_violations,
                         .bytes = dispatcher_.bytes(),
                         .spilled = counters.spilled,
                         .vanished = counters.vanished,
                         .dead_letters = {}};
  if (!has_stopped_) {  // what is left in the workers then is nobody's
    signals.lanes = survey_.lanes;
    signals.lanes_ready = survey_.ready;
    signals.lanes_running = survey_.running;
    signals.lanes_retrying = survey_.retrying;
    signals.lanes_dead_letter = survey_.dead_letter;
    signals.records_behind_failures = survey_.behind_failures;
    signals.depths = survey_.depths;
    signals.is_outage = survey_.is_outage;
  }
  signals.lanes_created = survey_.created;
  signals.lanes_evicted = survey_.evicted;
  signals.retries = survey_.retries;
  signals.retries_by_error = survey_.retries_by_error;
  signals.dead_letter_failures = survey_.letter_failures;
  signals.dead_letters = survey_.letters;
  return signals;
}

std::vector<StuckRecord> SessionEngineImpl::stuck(std::size_t count_max) const {
  const ActiveRecords active(pool_->scheduler().survey(), dispatcher_);
  const HeldRecords held = dispatcher_.held_records();
  std::vector<StuckRecord> records;
  for (const std::uint32_t number : owned()) {
    list_stuck(number, {.stuck_max = count_max}, active, held, records);
  }
  return records;
}

std::vector<std::pair<TopicPartition, Offset>> SessionEngineImpl::positions() const {
  std::vector<std::pair<TopicPartition, Offset>> positions;
  for (const std::uint32_t number : owned()) {
    positions.emplace_back(names_[number], dispatcher_.tracker(number).commit_value());
  }
  return positions;
}

}  // namespace internal
}  // namespace weir

#include "operators/session/session_stalls.h"

#include <weir/operators/session_status.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <chrono>
#include <iterator>

namespace weir {
namespace {

std::int64_t ms(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

std::string_view state_of(const SessionStatus& status) {
  if (!status.failure.empty()) {
    return "failed";
  }
  return status.report.is_closed ? "closed" : "running";
}

std::string partition_json(const PartitionSignals& one) {
  std::string oldest;
  for (std::size_t state = 0; state < kRecordStates; ++state) {
    oldest +=
        fmt::format(R"({}"{}":{})", state == 0 ? "" : ",",
                    record_state_name(static_cast<RecordState>(state)), ms(one.oldest[state]));
  }
  return fmt::format(
      R"({{"topic":{},"partition":{},"position":{},"committed":{},"end":{},"lag":{},"lagMs":{},)"
      R"("unfinished":{},"finishedAhead":{},"windowMax":{},"stash":{},"paused":"{}",)"
      R"("pausedMs":{},"gapAgeMs":{},"oldestMs":{{{}}}}})",
      json_string(one.partition.topic), one.partition.partition.value(), one.position.value(),
      one.committed.value(), one.end == kNoOffset ? "null" : std::to_string(one.end.value()),
      one.lag, ms(one.time_lag), one.unfinished, one.finished_ahead, one.window_max, one.stash,
      pause_reason_names(one.paused), ms(one.paused_time), ms(one.gap_age), oldest);
}

std::string session_json(const std::optional<std::string>& session) {
  return session.has_value() ? json_bytes(ByteView(*session)) : "null";
}

std::string input_json(const std::pair<const std::string, std::int32_t>& input) {
  return fmt::format(R"({{"topic":{},"partitions":{}}})", json_string(input.first), input.second);
}

std::string waiting_json(const WaitingPartition& one) {
  return fmt::format(R"({{"topic":{},"partition":{},"ageMs":{},"cause":{}}})",
                     json_string(one.partition.topic), one.partition.partition.value(), ms(one.age),
                     json_string(one.cause));
}

std::string stall_json(const std::optional<internal::Stall>& stall) {
  return stall.has_value() ? fmt::format(R"({{"ageMs":{},"cause":{}}})", ms(stall->age),
                                         json_string(stall->cause))
                           : "null";
}

std::string quarantined_json(const QuarantinedSession& one) {
  return fmt::format(R"({{"topic":{},"partition":{},"session":{},"head":{},"records":{}}})",
                     json_string(one.partition.topic), one.partition.partition.value(),
                     session_json(one.session), json_string(one.head), one.records);
}

std::string record_json(const StuckRecord& one) {
  return fmt::format(
      R"({{"topic":{},"partition":{},"offset":{},"session":{},"state":"{}","ageMs":{},)"
      R"("stateMs":{},"failures":{},"behind":{},"cause":{}{}}})",
      json_string(one.partition.topic), one.partition.partition.value(), one.offset.value(),
      session_json(one.session), record_state_name(one.state), ms(one.age), ms(one.state_age),
      one.failures, one.behind, one.cause.empty() ? "null" : json_string(one.cause),
      one.retry_in ? fmt::format(R"(,"retryInMs":{})", ms(*one.retry_in)) : "");
}

template <class Items, class Text>
std::string joined(const Items& items, Text text) {
  std::string all;
  for (const auto& item : items) {
    all.append(all.empty() ? "" : ",").append(text(item));
  }
  return all;
}

std::string counts_json(const SessionCounts& counts) {
  return fmt::format(R"({{"attempts":{},"handled":{},"failures":{},"retries":{},"deadLetters":{},)"
                     R"("deadLetterFailures":{},"outputs":{},"skippedApplied":{},"restored":{}}})",
                     counts.attempts, counts.handled, counts.failures, counts.retries,
                     counts.dead_letters, counts.letter_failures, counts.outputs,
                     counts.skipped_applied, counts.restored);
}

std::string signals_json(const SessionSignals& signals) {
  return fmt::format(
      R"({{"lanes":{},"lanesReady":{},"lanesRunning":{},"lanesRetrying":{},"lanesDeadLetter":{},)"
      R"("orderViolations":{},"gapsSkipped":{},"commits":{},"commitFailures":{},"bytes":{},)"
      R"("outage":{}}})",
      signals.lanes, signals.lanes_ready, signals.lanes_running, signals.lanes_retrying,
      signals.lanes_dead_letter, signals.order_violations, signals.gaps_skipped, signals.commits,
      signals.commit_failures, signals.bytes, signals.is_outage);
}

}  // namespace

std::string session_status_json(const SessionStatus& status) {
  const SessionReport& report = status.report;
  std::vector<WaitingPartition> waiting = report.waiting;
  std::erase_if(waiting, internal::is_stall_entry);
  return fmt::format(
      R"({{"group":{},"state":"{}","failure":{},"at":{},"silenceMs":{},"workers":{},)"
      R"("workersBusy":{},"scaleOut":{},"counts":{},"signals":{},"partitions":[{}],"stuck":[{}],)"
      R"("inputs":[{}],"keySessions":{},"leaseExpired":{},"waiting":[{}],)"
      R"("sessionsQuarantined":{},"quarantined":[{}],"deadLetterTopic":{},"stall":{}}})",
      json_string(status.group), state_of(status),
      status.failure.empty() ? "null" : json_string(status.failure), report.at, ms(report.silence),
      report.workers, report.workers_busy, report.wants_scale_out, counts_json(status.counts),
      signals_json(report.signals), joined(report.partitions, partition_json),
      joined(report.stuck, record_json), joined(status.inputs, input_json), status.has_key_sessions,
      report.is_lease_expired, joined(waiting, waiting_json), report.sessions_quarantined,
      joined(report.quarantined, quarantined_json),
      status.dead_letter_topic.empty() ? "null" : json_string(status.dead_letter_topic),
      stall_json(internal::stall_of(status)));
}

}  // namespace weir

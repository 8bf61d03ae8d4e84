#include "operators/session/session_pages.h"

#include "operators/session/session_stalls.h"

#include <weir/operators/session_status.h>
#include <weir/operators/status_pages.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir {
namespace {

// A record that holds up a whole partition for so long wants somebody's eyes.
constexpr Duration kStuckMax = std::chrono::minutes(1);

constexpr std::size_t kOfOneSessionMax = 10'000;  // unfinished records, of each partition

std::int64_t in_seconds(Duration time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

bool is_paused_by(const PartitionSignals& one, PauseReason reason) {
  return (one.paused & static_cast<std::uint8_t>(reason)) != 0;
}

// An outage, a rebalance or a stuck session would only take longer after a restart.
std::vector<std::string> fatal_session_problems(const SessionStatus& status) {
  if (status.failure.empty()) {
    return {};
  }
  return {fmt::format("the processor has ended: {}", status.failure)};
}

// A stuck session does not count: it would hold up the deployment that corrects it.
std::vector<std::string> session_readiness_problems(const SessionStatus& status) {
  const SessionReport& report = status.report;
  if (!status.failure.empty() || report.is_closed) {
    return session_problems(status);
  }
  if (const std::optional<internal::Stall> stall = internal::stall_of(status)) {
    return {stall->text()};
  }
  if (report.is_lease_expired) {
    return {"the group has not confirmed the processor's membership"};
  }
  if (!report.waiting.empty()) {
    const WaitingPartition& first = report.waiting.front();
    return {fmt::format("{} has not started: {}", first.partition.to_string(), first.cause)};
  }
  return {};
}

}  // namespace

SessionQuery internal::session_query_of(const HttpRequest& request) {
  SessionQuery query{.wait = kSessionPageWait};
  const auto session = request.query.find("session");
  if (session != request.query.end()) {
    query.session = session->second;
    query.stuck_max = kOfOneSessionMax;
  }
  return query;
}

std::vector<std::string> session_problems(const SessionStatus& status) {
  const SessionReport& report = status.report;
  if (!status.failure.empty()) {
    return fatal_session_problems(status);
  }
  if (report.is_closed) {
    return {"the processor is closed"};
  }
  std::vector<std::string> problems = status.serde_outages;
  if (const std::optional<internal::Stall> stall = internal::stall_of(status)) {
    problems.push_back(stall->text());
  }
  if (report.signals.order_violations > 0) {
    problems.push_back(fmt::format("{} records were handled out of their session's order",
                                   report.signals.order_violations));
  }
  for (const PartitionSignals& one : report.partitions) {
    const Duration letter = one.oldest[static_cast<std::size_t>(RecordState::kDeadLetter)];
    if (letter > kStuckMax) {
      problems.push_back(
          fmt::format("a dead-letter record of {} has been refused for {} s, and its session waits "
                      "(weir session list)",
                      one.partition.to_string(), in_seconds(letter)));
    }
    if (is_paused_by(one, PauseReason::kWindow) && one.gap_age > kStuckMax) {
      problems.push_back(fmt::format(
          "{} is paused: record {} has been unfinished for {} s and {} later records are waiting "
          "(weir session list)",
          one.partition.to_string(), one.position.value(), in_seconds(one.gap_age),
          std::max<std::int64_t>(0, one.lag - 1 - static_cast<std::int64_t>(one.finished_ahead))));
    }
  }
  return problems;
}

HttpPages session_pages(SessionProcessor& processor) {
  return {
      {"/metrics",
       [&processor](const HttpRequest&) { return metrics_answer(processor.metrics()); }},
      {"/live",
       [&processor](const HttpRequest&) {
         return health_answer(fatal_session_problems(processor.status({.wait = Duration::zero()})));
       }},
      {"/ready",
       [&processor](const HttpRequest&) {
         return health_answer(session_readiness_problems(processor.status()));
       }},
      {"/health",
       [&processor](const HttpRequest&) {
         return health_answer(session_problems(processor.status()));
       }},
      {"/sessions", [&processor](const HttpRequest& request) {
         const SessionStatus status = processor.status(internal::session_query_of(request));
         return HttpAnswer{.content_type = "application/json",
                           .body = session_status_json(status) + "\n"};
       }}};
}

}  // namespace weir

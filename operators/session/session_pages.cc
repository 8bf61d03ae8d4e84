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
    return {fmt::format("the processor has ended: {}", status.failure)};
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
  return {{"/metrics",
           [&processor](const HttpRequest&) { return metrics_answer(processor.metrics()); }},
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

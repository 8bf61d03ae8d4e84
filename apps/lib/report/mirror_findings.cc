#include "apps/lib/report/mirror_findings.h"

#include <fmt/format.h>

namespace weir::report {

std::optional<Finding> mirror_problem(const std::string& group,
                                      const weir::internal::JobRecord& record, Timestamp now) {
  using State = weir::internal::JobRecord::State;
  constexpr std::int64_t kRestartMs = 10'000;  // a shorter stop is no incident
  constexpr std::int64_t kSilenceMs = 4 * weir::internal::JobRecord::kHeartbeatMs;
  const auto finding = [&](Severity severity, const char* kind, std::string_view predicate,
                           std::string_view step) {
    return Finding{severity,
                   kind,
                   fmt::format("The mirror of {} {}.", record.location, predicate),
                   fmt::format("{} before the source's retention deletes records. If it was "
                               "retired, run `weir group delete {}`.",
                               step, group),
                   {"group", group},
                   "mirror of " + record.location,
                   record.time};
  };
  if (record.state == State::kFailed) {
    return finding(Severity::kCritical, "mirrorFailed", "has failed: " + record.error,
                   "Remove the cause, and start it again");
  }
  if (record.state == State::kStopped && now - record.time >= kRestartMs) {
    return finding(Severity::kWarning, "mirrorStopped", "was stopped",
                   "Start it again with --follow");
  }
  if (now - record.time >= kSilenceMs) {
    return finding(Severity::kWarning, "mirrorStopped",
                   "no longer reports: it has ended, is suspended, or cannot reach one of its logs",
                   "Check its process, and start it again");
  }
  return std::nullopt;
}

}  // namespace weir::report

#include "apps/lib/report/diagnose.h"

#include <weir/runtime/internal/pause.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

// Counting takes at most a fiftieth of the time.
constexpr int kLetterPauseFactor = 50;

void find_dead_letters(const Result<std::vector<DeadLetterTopic>>& topics,
                       const Visibility::Filter& is_visible, DiagnosisPace pace,
                       std::vector<Finding>& findings) {
  if (!topics.ok()) {
    const bool is_pending =
        pace == DiagnosisPace::kPolled && topics.error().code() == Errc::kTimedOut;
    findings.push_back({.severity = is_pending ? Severity::kNotice : Severity::kWarning,
                        .kind = "uncountedDeadLetters",
                        .text = is_pending ? "The dead-letter records have not been counted yet."
                                           : "The dead-letter records could not be counted.",
                        .advice = kUnknownAdvice,
                        .target = {.view = "deadLetters"},
                        .object = "dead letters"});
    return;
  }
  for (const DeadLetterTopic& topic : *topics) {
    if (std::optional<Finding> finding = dead_letter_finding(topic);
        finding && is_visible(topic.topic)) {
      findings.push_back(*std::move(finding));
    }
  }
}

bool has_only_failed_reads(const Diagnosis& found) {
  return found.count(Severity::kCritical) == 0 &&
         std::ranges::any_of(found.findings, [](const Finding& one) {
           return one.severity == Severity::kWarning &&
                  (one.kind == "notChecked" || one.kind == "unreadablePartitions");
         });
}

// Reads fail for a moment whenever a leader or a coordinator moves, which is no incident.
Diagnosis check_log(LogReporter& log, const Visibility& visibility, MonotonicTime deadline) {
  constexpr Duration kPause = std::chrono::milliseconds(400);
  constexpr int kRetriesMax = 3;
  const MonotonicTime halfway = deadline - (deadline - system_clock().monotonic()) / 2;
  Diagnosis found = log.check(visibility, deadline);
  for (int retry = 0; retry < kRetriesMax && has_only_failed_reads(found) &&
                      system_clock().monotonic() + kPause < halfway;
       ++retry) {
    weir::internal::pause_for(kPause);
    found = log.check(visibility, deadline);
  }
  return found;
}

}  // namespace

Diagnosis diagnose(const DiagnosisSources& sources, const DiagnosisReader& reader,
                   DiagnosisPace pace) {
  using std::chrono::milliseconds;
  const bool is_once = pace == DiagnosisPace::kOnce;
  const MonotonicTime deadline =
      system_clock().monotonic() + (is_once ? milliseconds(10'000) : milliseconds(2600));
  // It runs while the log is read.
  sources.dead_letters.topics({Duration::zero(), kLetterPauseFactor})
      .status()
      .ignore("the result is fetched below");

  Diagnosis found = check_log(sources.log, reader.log, deadline);
  // Without a server, only what is cached or in this process can be read.
  const auto time_left = [&](Duration least, Duration polled_max) {
    const Duration left = found.topics ? deadline - system_clock().monotonic() : least;
    return std::max(least, is_once ? left : std::min(left, polled_max));
  };
  const std::set<std::string> explained =
      find_application_problems(sources.applications, reader.applications,
                                time_left(milliseconds(300), milliseconds(2000)), found.findings);
  sources.log.activity().forget_groups(explained);
  find_dead_letters(sources.dead_letters.topics(
                        {time_left(milliseconds(200), milliseconds(200)), kLetterPauseFactor}),
                    reader.dead_letters, pace, found.findings);
  sources.history.observe(found.findings, found.sampled_at,
                          reader.log.is_unrestricted ? FindingHistory::Coverage::kWhole
                                                     : FindingHistory::Coverage::kPartial);
  fold_symptoms(found.findings);
  return found;
}

}  // namespace weir::report

#include "apps/lib/report/diagnose.h"

#include <fmt/core.h>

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

  Diagnosis found = sources.log.check(reader.log, deadline);
  // Without a server, only what is cached or in this process can be read.
  const auto time_left = [&](Duration least, Duration polled_max) {
    const Duration left = found.topics ? deadline - system_clock().monotonic() : least;
    return std::max(least, is_once ? left : std::min(left, polled_max));
  };
  const std::set<std::string> explained =
      find_application_problems(sources.applications, reader.applications,
                                time_left(milliseconds(300), milliseconds(2000)), found.findings);
  sources.log.activity().withdraw(explained, found.findings);
  find_dead_letters(sources.dead_letters.topics(
                        {time_left(milliseconds(200), milliseconds(200)), kLetterPauseFactor}),
                    reader.dead_letters, pace, found.findings);
  sources.history.observe(found.findings, found.sampled_at,
                          reader.log.is_unrestricted ? FindingHistory::Coverage::kWhole
                                                     : FindingHistory::Coverage::kPartial);
  return found;
}

}  // namespace weir::report

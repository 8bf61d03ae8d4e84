#include "apps/lib/report/application_findings.h"
#include "apps/lib/report/application_names.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

FindingTarget application_target(const ApplicationStatus& status) {
  return {status.is_sessions ? "sessions" : "topology", status.id};
}

std::string last_commit_words(const AppSnapshot& app, const WaitingInput& waiting, Timestamp now) {
  return fmt::format(
      "Its last commit reached offset {} of {}, where input has waited for {}, since {}.",
      waiting.offset.value(), partition_words(app, waiting.partition),
      duration_words(now - waiting.since), event_time_text(waiting.since));
}

std::string commit_words(const ApplicationStatus& status, Timestamp now) {
  return status.waiting ? last_commit_words(status.graph(), *status.waiting, now)
                        : "No input is known to wait behind its last commit.";
}

// The message ends with the setting that skips the record, if there is one.
std::string failure_advice(const ApplicationStatus& status) {
  if (!status.failure.has_value() || !status.failure->has_record()) {
    return "Correct the cause and start it again. It resumes from its last commit.";
  }
  const internal::RunFailure& failure = *status.failure;
  std::string advice = fmt::format(
      "A restart fails at the same record; `weir consume {} --partition {} --offset {} "
      "--max-messages 1` shows it. Start a corrected program",
      failure.partition.topic, failure.partition.partition.value(), failure.offset.value());
  for (const char* stage : {"deserialization", "processing", "production"}) {
    const std::string setting = fmt::format("{}.exception.handler=continue", stage);
    if (failure.message.ends_with(setting)) {
      advice += fmt::format(", or start it once with {} to skip the record", setting);
    }
  }
  return advice + ".";
}

Finding failed_application(const ApplicationStatus& status) {
  return {Severity::kCritical,
          "applicationFailed",
          fmt::format("Application {} has failed: {}", status.id, status.error),
          failure_advice(status),
          application_target(status),
          "",
          status.failure ? std::optional(status.failure->at) : std::nullopt};
}

std::string existing_process_advice(const std::string& holder) {
  return fmt::format(
      "Its process still exists ({}), so it is paused, blocked or cut off from the "
      "log. Resume it, or kill it and start it again.",
      holder);
}

Finding unresponsive_application(const ApplicationStatus& status,
                                 const ApplicationInstance& instance, Timestamp now) {
  const bool is_its_input = status.waiting && status.waiting->instance == instance.id;
  return {Severity::kCritical,
          "applicationUnresponsive",
          fmt::format("Application {} is unresponsive: instance {} {}. {}", status.id, instance.id,
                      instance.silence, commit_words(status, now)),
          instance.holder.empty()
              ? "Start the instance again if it has ended, or resume it if it is paused. It keeps "
                "its partitions until session.timeout.ms has passed."
              : existing_process_advice(instance.holder),
          application_target(status),
          "",
          instance.answered_at || !is_its_input ? instance.answered_at : status.waiting->since};
}

Finding timed_out_application(const ApplicationStatus& status, const LostRun& lost, Timestamp now) {
  return {
      status.waiting ? Severity::kCritical : Severity::kWarning,
      "applicationTimedOut",
      fmt::format("Application {} has died or timed out{}. Instance {} did not stop cleanly, and "
                  "is no longer in its group. {}",
                  status.id,
                  lost.session_timeout_ms > 0
                      ? fmt::format(" (session.timeout.ms={})", lost.session_timeout_ms)
                      : "",
                  lost.instance, commit_words(status, now)),
      lost.holder.empty()
          ? "Start it again, or resume it if it is paused; it continues from its last commit. To "
            "retire it, start it once more and stop it with SIGTERM."
          : existing_process_advice(lost.holder),
      application_target(status),
      "",
      status.waiting ? std::optional(status.waiting->since) : std::nullopt};
}

Finding stalled_application(const ApplicationStatus& status, const WaitingInput& waiting,
                            Timestamp now) {
  return {Severity::kWarning,
          "applicationStalled",
          fmt::format("Application {} does not commit, and {} cannot be asked why. {}", status.id,
                      waiting.instance.empty() ? "it" : "instance " + waiting.instance,
                      last_commit_words(status.graph(), waiting, now)),
          "Check whether its process has ended, is paused, is blocked in a handler or is restoring "
          "its state. A running instance can be asked if it has --http without "
          "weir.http.pages=probes, and this reader has its --state-dir or --app-address. If it has "
          "a token, set WEIR_HTTP_TOKEN_FILE here too.",
          application_target(status),
          "",
          waiting.since};
}

// The longest of the stalls that the instances themselves report.
std::optional<Finding> reported_stall(const ApplicationStatus& status, Timestamp now) {
  std::pair<std::int64_t, std::string> longest;
  for (const AppSnapshot* app : status.snapshots()) {
    for (const ThreadSnapshot& thread : app->threads) {
      if (!thread.is_blocked) {  // that has a finding of its own
        longest = std::max(longest, {thread.stalled_ms, thread.stall});
      }
    }
  }
  for (const SessionGroup& group : status.sessions) {
    for (const InstanceStatus& instance : group.instances) {
      if (instance.is_live) {
        longest = std::max(longest, {instance.stalled_ms, instance.stall});
      }
    }
  }
  if (longest.second.empty()) {
    return std::nullopt;
  }
  const std::int64_t age_ms = std::min(longest.first, now);
  return Finding{
      Severity::kCritical,
      "applicationStalled",
      fmt::format("An instance of application {} has made no progress for {}: {}.", status.id,
                  duration_words(age_ms), longest.second),
      "Remove the cause; the instance then continues by itself. Its log has the details.",
      application_target(status),
      "",
      now - age_ms};
}

}  // namespace

std::optional<Finding> interruption_of(const ApplicationStatus& status, Timestamp now) {
  if (status.state == "ERROR" || status.failure.has_value()) {
    return failed_application(status);
  }
  const auto silent = std::ranges::find_if(
      status.instances, [](const ApplicationInstance& one) { return !one.silence.empty(); });
  if (silent != status.instances.end()) {
    return unresponsive_application(status, *silent, now);
  }
  if (status.lost.has_value()) {
    return timed_out_application(status, *status.lost, now);
  }
  if (std::optional<Finding> stall = reported_stall(status, now)) {
    return stall;
  }
  if (status.waiting.has_value()) {
    return stalled_application(status, *status.waiting, now);
  }
  return std::nullopt;
}

}  // namespace weir::report

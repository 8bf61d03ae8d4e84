#include "apps/lib/report/job_findings.h"

#include "apps/lib/report/mirror_findings.h"

#include <weir/runtime/internal/job_record.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

using weir::internal::JobRecord;

constexpr std::int64_t kJobRestartMs = 10'000;  // a shorter stop or outage is no incident
constexpr std::int64_t kExportSilenceMs = 4 * JobRecord::kHeartbeatMs;
// Backups that were taken by hand within minutes are no schedule of minutes.
constexpr std::int64_t kBackupAgeMsMin = 3'600'000;
constexpr std::int64_t kImportGapMsMax = 3'600'000;  // between runs without --follow
constexpr std::uint64_t kImportRetainedBytesMax = 1ULL << 30U;

std::optional<JobRecord> job_record_of(const log::SurveyedGroup& group) {
  if (weir::internal::is_job_group(group.description.group_id)) {
    for (const log::SurveyedGroup::Position& position : group.positions) {
      if (!position.metadata.empty()) {
        return JobRecord::decode(position.metadata);
      }
    }
  }
  return std::nullopt;
}

std::string job_span_text(std::int64_t ms) {
  const std::int64_t seconds = ms / 1000;
  if (seconds < 120) {
    return fmt::format("{} second{}", seconds, seconds == 1 ? "" : "s");
  }
  if (seconds < 7200) {
    return fmt::format("{} minutes", seconds / 60);
  }
  return seconds < 172'800 ? fmt::format("{} hours", seconds / 3600)
                           : fmt::format("{} days", seconds / 86'400);
}

std::optional<Finding> export_problem(const GroupProgress& progress, const JobRecord& record,
                                      Timestamp now) {
  const std::string& id = progress.group.description.group_id;
  const std::string name =
      fmt::format("{} to {}", progress.partitions.front().state->name.topic, record.location);
  const auto finding = [&](Severity severity, const char* kind, Timestamp since,
                           std::string_view predicate, std::string_view step) {
    return Finding{severity,
                   kind,
                   fmt::format("The export of {} {}.", name, predicate),
                   fmt::format("{}. If it was retired, run `weir group delete {}`.", step, id),
                   {"group", id},
                   "export of " + name,
                   since};
  };
  const bool has_lasted = now - record.since >= kJobRestartMs;
  if (record.state == JobRecord::State::kFailed) {
    return finding(Severity::kCritical, "exportFailed", record.since, "has failed: " + record.error,
                   "Remove the cause, and run the export again before retention deletes records");
  }
  if (record.state == JobRecord::State::kStopped && has_lasted) {
    return finding(Severity::kWarning, "exportStopped", record.since, "was stopped",
                   "Start it again with --follow before retention deletes records");
  }
  if (record.state != JobRecord::State::kFinished && now - record.time >= kExportSilenceMs) {
    return finding(Severity::kWarning, "exportStopped", record.time,
                   "no longer reports: it was killed, is suspended, or cannot reach the log",
                   "Check its process, and start it again before retention deletes records");
  }
  if (record.state == JobRecord::State::kPaused && has_lasted) {
    return finding(Severity::kWarning, "exportPaused", record.since,
                   "is paused and retries: " + record.error,
                   "End the outage; the export then continues by itself");
  }
  return std::nullopt;
}

std::optional<Finding> import_problem(const std::string& id, const JobRecord& record,
                                      Timestamp now) {
  using State = JobRecord::State;
  const std::string name = id.substr(weir::internal::kImportGroupPrefix.size());
  const auto finding = [&](Severity severity, const char* kind, Timestamp since,
                           std::string_view predicate, std::string_view step) {
    return Finding{severity,
                   kind,
                   fmt::format("Import {} from {} {}.", name, record.location, predicate),
                   fmt::format("{}. If it was retired, run `{}`.", step,
                               record.retained_bytes
                                   ? fmt::format("weir import {} --from-postgres URL --drop", name)
                                   : "weir group delete " + id),
                   {"group", id},
                   "import " + name,
                   since};
  };
  const char* const risk = record.retained_bytes ? ", before the source's disk is full" : "";
  const bool has_lasted =
      now - record.since >= (record.is_continuous ? kJobRestartMs : kImportGapMsMax);
  if (record.state == State::kFailed) {
    return finding(Severity::kCritical, "importFailed", record.since, "has failed: " + record.error,
                   fmt::format("Remove the cause, and start it again{}", risk));
  }
  if (record.state == State::kStopped || record.state == State::kFinished) {
    return record.state == State::kStopped && has_lasted
               ? std::optional(finding(Severity::kWarning, "importStopped", record.since,
                                       "was stopped", fmt::format("Start it again{}", risk)))
               : std::nullopt;
  }
  if (now - record.time >= kExportSilenceMs) {
    return finding(Severity::kWarning, "importStopped", record.time,
                   "no longer reports: it was killed, is blocked, or cannot reach the log",
                   fmt::format("Check its process, and start it again{}", risk));
  }
  if (record.state == State::kPaused && now - record.since >= kJobRestartMs) {
    return finding(Severity::kWarning, "importPaused", record.since,
                   "is paused and retries: " + record.error,
                   "Remove the cause; the import then continues by itself");
  }
  if (record.retained_bytes > kImportRetainedBytesMax) {
    return finding(Severity::kWarning, "importRetains", record.time,
                   fmt::format("makes its source keep {} MiB", *record.retained_bytes >> 20U),
                   "End any long transaction in the source, and check that the import keeps up");
  }
  return std::nullopt;
}

// Unless it is paused or has failed, an import reports one problem in each line of its error.
std::optional<Finding> import_degradation(const std::string& id, const JobRecord& record) {
  if (record.error.empty() || record.state == JobRecord::State::kPaused ||
      record.state == JobRecord::State::kFailed) {
    return std::nullopt;
  }
  const std::string name = id.substr(weir::internal::kImportGroupPrefix.size());
  const auto others = std::ranges::count(record.error, '\n');
  return Finding{Severity::kWarning,
                 "importDegraded",
                 fmt::format("Import {} from {} has a problem: {}", name, record.location,
                             record.error.substr(0, record.error.find('\n'))),
                 fmt::format("Remove the cause; the other tables continue meanwhile.{}",
                             others > 0 ? " The import has logged further problems." : ""),
                 {"group", id},
                 "import " + name,
                 record.since};
}

// A backup is overdue when two in a row are missing.
std::optional<Finding> backup_problem(const std::string& id, const JobRecord& record,
                                      Timestamp now) {
  const std::int64_t age_max = record.is_continuous
                                   ? 2 * record.interval_ms + kJobRestartMs
                                   : std::max(2 * record.interval_ms, kBackupAgeMsMin);
  if (record.interval_ms == 0 || now - record.time < age_max) {
    return std::nullopt;
  }
  return Finding{
      Severity::kWarning,
      "backupOverdue",
      fmt::format("The last backup to {} is {} old, but one is expected every {}{}.",
                  record.location, job_span_text(now - record.time),
                  job_span_text(record.interval_ms),
                  record.error.empty() ? "" : "; the last attempt failed: " + record.error),
      fmt::format("Run `weir backup` to that location, and check the job that should. If the "
                  "location was retired, run `weir group delete {}`.",
                  id),
      {"group", id},
      "backup to " + record.location,
      record.time + age_max};
}

// An export is no member of its group, and is behind by its commit interval when it is healthy.
void discount_commit_interval(const JobRecord& record, GroupProgress& progress) {
  constexpr std::int64_t kMinuteMs = 60'000;
  progress.group.knows_members = false;
  for (PartitionProgress& row : progress.partitions) {
    if (row.lag_ms < record.interval_ms + kMinuteMs) {
      row.lag_ms = 0;
    }
  }
}

}  // namespace

void find_job_problems(std::vector<GroupProgress>& groups, Timestamp now,
                       std::vector<Finding>& findings) {
  std::vector<GroupProgress> kept;
  for (GroupProgress& progress : groups) {
    const std::string& id = progress.group.description.group_id;
    const std::optional<JobRecord> record = job_record_of(progress.group);
    std::optional<Finding> problem;
    if (!record) {
      kept.push_back(std::move(progress));
    } else if (id.starts_with(weir::internal::kBackupGroupPrefix)) {
      problem = backup_problem(id, *record, now);
    } else if (id.starts_with(weir::internal::kMirrorGroupPrefix)) {
      problem = mirror_problem(id, *record, now);
    } else if (id.starts_with(weir::internal::kImportGroupPrefix)) {
      problem = import_problem(id, *record, now);
      if (auto degradation = import_degradation(id, *record)) {
        findings.push_back(*std::move(degradation));
      }
    } else if (!progress.partitions.empty()) {  // the reader may see its topic
      problem = export_problem(progress, *record, now);
      if (!problem && record->state == JobRecord::State::kRunning) {
        discount_commit_interval(*record, progress);
        kept.push_back(std::move(progress));
      }
    }
    if (problem) {
      findings.push_back(*std::move(problem));
    }
  }
  groups = std::move(kept);
}

}  // namespace weir::report

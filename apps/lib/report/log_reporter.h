#pragma once

#include "apps/lib/report/activity_watch.h"
#include "apps/lib/report/background_calls.h"
#include "apps/lib/report/diagnosis.h"
#include "apps/lib/report/json.h"
#include "apps/lib/report/log_access.h"
#include "apps/lib/report/unread_records.h"

#include <memory>
#include <string>
#include <vector>

namespace weir::report {

struct ListFilter {
  std::string search = {};  // a part of the name
  bool has_internal = false;
  Page page = {};
};

// The console's reports on a log, as docs/reference/console_api/cluster.md describes them. They
// fail only if no server answers, or if the topic or group is not found.
//
// Threading: thread-safe.
class LogReporter {
 public:
  static constexpr std::size_t kGroupsMax = 2000;  // examined for the overview and for a topic

  explicit LogReporter(std::unique_ptr<log::LogSurvey> survey) : survey_(std::move(survey)) {}

  log::LogSurvey& survey() { return *survey_; }
  ActivityWatch& activity() { return watch_; }

  // The log's part of diagnose(). What has not been read by `deadline` is reported as unknown.
  Diagnosis check(const Visibility& visibility, MonotonicTime deadline);
  Result<Json> cluster(const Visibility& visibility, const Page& page);
  Result<Json> topics(const Visibility& visibility, const ListFilter& filter);
  // Always includes "settings"; the caller removes them for a reader that may not see them.
  Result<Json> topic(const Visibility& visibility, const std::string& name, const Page& page);
  Result<Json> groups(const Visibility& visibility, const ListFilter& filter);
  Result<Json> group(const Visibility& visibility, const std::string& id, const Page& page);

 private:
  using States = std::vector<log::PartitionState>;
  using Warnings = std::vector<std::string>;

  // At most kGroupsMax, described but not measured.
  static std::vector<GroupProgress> all_groups(log::LogSurvey& survey, const Visibility& visibility,
                                               const States& states,
                                               const Visibility::Filter& is_wanted,
                                               Warnings& warnings);
  // Returns the number of groups, if it is known.
  std::optional<std::size_t> check_groups(log::LogSurvey& survey, const Visibility& visibility,
                                          const States& states, Activity activity,
                                          std::vector<Finding>& findings);

  const std::unique_ptr<log::LogSurvey> survey_;
  UnreadRecords unread_;
  ActivityWatch watch_;
  BackgroundCalls calls_;  // last, because its calls use the survey
};

}  // namespace weir::report

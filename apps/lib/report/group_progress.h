#pragma once

#include "apps/lib/report/json.h"
#include "apps/lib/report/log_access.h"
#include "apps/lib/report/unread_records.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::report {

// How far a group is in a partition that it has committed or is assigned.
struct PartitionProgress {
  const log::PartitionState* state = nullptr;
  std::optional<Offset> current = {};
  std::optional<Offset> end = {};
  std::optional<std::int64_t> lag = {};
  std::optional<std::int64_t> lag_ms = {};
  std::string member_id = {};
  std::string error = {};
};

struct GroupProgress {
  log::SurveyedGroup group = {};
  std::vector<PartitionProgress> partitions = {};  // sorted
};

// The visible groups, not described yet. Adds to `warnings` why some may be missing. `states` has
// all partitions of the log.
Result<std::vector<log::SurveyedGroup>> list_visible_groups(
    log::LogSurvey& survey, std::span<const log::PartitionState> states,
    const Visibility& visibility, std::vector<std::string>& warnings);

// Describes the groups, and keeps their partitions of the topics that `is_wanted` accepts. The
// result points into `states`, which is sorted.
std::vector<GroupProgress> describe_progress(log::LogSurvey& survey,
                                             std::span<log::SurveyedGroup> groups,
                                             std::span<const log::PartitionState> states,
                                             const Visibility::Filter& is_wanted);

// Adds the end offsets and the lag. A partition that cannot be read gets an error.
void measure_progress(log::LogSurvey& survey, UnreadRecords& unread,
                      std::span<GroupProgress> groups);

// The group's state and its sums.
Json group_progress_json(const GroupProgress& progress);
// The same with its members, and a page of its partitions.
Json group_detail_json(GroupProgress progress, const Page& page);

}  // namespace weir::report

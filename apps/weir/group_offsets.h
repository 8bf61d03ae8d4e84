#pragma once

#include "apps/cli/log_handle.h"
#include "apps/cli/options.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// One line of `group describe`.
struct GroupLag {
  TopicPartition partition;
  CommittedOffset committed;
  Offset end;  // high watermark
  std::int64_t lag = 0;
};

// Lag as log::lag_between() defines it: 0 when nothing is left to read.
Result<std::vector<GroupLag>> group_lags(Backend& backend, const std::string& group);
// As text: GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG METADATA.
void print_group_lags(Output& out, const std::string& group, const std::vector<GroupLag>& lags);
// One object.
std::string group_lag_json(const std::string& group, const GroupLag& one);

// Describes the members of a group on a cluster, where an application's instances may run on other
// machines. Nullopt if it has none, or if the log is a data directory.
Result<std::optional<std::string>> remote_members(LogHandle& log, const std::string& group);

// Whether a tool may move the group's offsets: not where an application of that name runs, or keeps
// what it read in stores, which would no longer fit. Errors: kLocked, kInvalidArgument, both with
// the next step; kCorrupt (its plan).
Status check_group_may_move(LogHandle& log, const std::string& group);

}  // namespace weir::cli

#pragma once

#include "log/coordinator/group/offset_requests.h"
#include "log/coordinator/share/share_state.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::log {

class GroupShard;
class ShareCoordinator;
struct ShardHost;
template <class Shard>
class ShardSet;

// The groups that one host coordinates, and how far they have read.
struct GroupSurvey {
  static constexpr std::size_t kPositionsMax = 100'000;

  struct Group {
    ListedGroup listed = {};
    std::size_t expiring_offsets = 0;  // see GroupShard::count_expiring_offsets()
  };
  struct Position {
    std::string group = {};
    TopicPartition partition = {};
    ShareProgress progress = {};  // only a share group has ranges
    bool is_share = false;
  };

  std::vector<Group> groups = {};
  // Those of a share group are on the hosts of its state, which need not coordinate the group.
  std::vector<Position> positions = {};
  // The number of positions above kPositionsMax, by group.
  std::map<std::string, std::size_t> omitted = {};
  bool is_complete = false;  // no shard is loading or has failed
};

// Runs on the host's queue. In a standalone directory it loads all shards.
GroupSurvey survey_groups(const ShardHost& host, ShardSet<GroupShard>& groups,
                          ShareCoordinator& shares);

}  // namespace weir::log

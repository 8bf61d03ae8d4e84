#pragma once

#include "apps/lib/report/json.h"
#include "apps/lib/report/session_instances.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::report {

// What the log knows of a partition for which no instance has given a current status.
struct UnseenPartition {
  std::optional<std::int64_t> committed;
  std::optional<std::int64_t> end;
  std::optional<std::int64_t> lag;
  std::optional<GroupMemberDescription> owner;
};

// A group of session processors or lanes, as far as the tool can see it.
struct SessionGroup {
  std::string name;
  std::vector<InstanceStatus> instances = {};
  std::map<std::string, std::int32_t> inputs = {};  // partition counts
  std::map<TopicPartition, UnseenPartition> unseen = {};

  // Sets `inputs` and `unseen` from the instances alone.
  void find_unseen();
  // The same with the log's topics, offsets and members. Errors: the log's.
  Status find_unseen(Backend& log);
  // Where the default partitioner puts a session. Empty if sessions are not the record keys.
  std::set<TopicPartition> partitions_of(const std::string& session) const;
};

// The groups that --group selects: the lanes of an application with that id, or else that group.
std::set<std::string> selected_groups(Backend& log, const std::string& state_dir,
                                      const std::string& name);

// The groups in the log that the filter names. Without names, those of lanes and those that have a
// session changelog or a lane map topic. Errors: the log's.
Result<std::set<std::string>> list_session_groups(Backend& log, const std::string& state_dir,
                                                  const InstanceFilter& filter);
// Whether `topics` has a session changelog or a lane map topic of the group.
bool has_session_topic(const std::string& group, const std::set<std::string>& topics);

// The partitions without a current status.
Json unseen_partitions_json(const SessionGroup& group);
// One line of `weir session list -o json`. `instance` is null if the group has none.
Json session_instance_json(const SessionGroup& group, const InstanceStatus* instance);

}  // namespace weir::report

#pragma once

#include <weir/runtime/backend.h>

#include <map>
#include <string>

namespace weir::internal {

// Finds the transactional ids of the processors that have left a group. librdkafka cannot list
// transactions, so it remembers the members that it has seen and derives their ids.
//
// Bounds:    the members of the group, and 1,024 that have left; beyond that it forgets some, whose
//            transactions then end by their timeout.
// Threading: confined to the polling thread.
class DepartedProducers {
 public:
  explicit DepartedProducers(std::string group) : group_(std::move(group)) {}

  static std::string member_id_prefix(const std::string& group) { return group + "/member/"; }
  static std::string process_id_prefix(const std::string& group) { return group + "/process/"; }

  // Call with the members of each generation.
  void observe(const GroupDescription& group);
  // Returns, once, the ids that were seen before and that no member had at the last observe().
  std::vector<std::string> take();

 private:
  std::string transactional_id_of(const GroupMemberDescription& member) const;

  std::string group_;
  std::map<std::string, bool> is_member_;  // by transactional id
};

}  // namespace weir::internal

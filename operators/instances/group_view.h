#pragma once

#include <weir/operators/instances.h>
#include <weir/runtime/record.h>

#include <map>
#include <string>
#include <vector>

namespace weir::internal {

// The members of a group and their partitions at one moment.
struct GroupView {
  struct Member {
    std::string member_id;
    std::string producer_id;  // its transactional id; empty if it is not part of the application
    InstanceInfo instance;
    bool announces_ordering = false;
  };

  bool is_stable = false;  // if false, `owners` may be incomplete
  std::vector<Member> members;
  std::map<TopicPartition, Member> owners;

  // Null if the partition is unassigned.
  const Member* owner(const TopicPartition& partition) const;
  // Whether all members belong to this instance.
  bool is_local() const;
  bool is_remote(const TopicPartition& partition) const;
  // Up to `replicas` instances other than the owner. Every instance computes the same list, and
  // it changes only if the owner or one of its entries joins or leaves (rendezvous hashing).
  std::vector<InstanceInfo> standbys(const TopicPartition& partition, std::int64_t replicas) const;
};

}  // namespace weir::internal

#pragma once

#include <weir/operators/instances.h>
#include <weir/runtime/record.h>

#include <map>
#include <optional>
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
    bool makes_claims = false;  // as in TaskClaims; otherwise it runs what the group assigns to it
  };

  bool is_stable = false;  // if false, `owners` may be incomplete
  std::vector<Member> members;
  std::map<TopicPartition, Member> owners;
  // By lead partition of a task. Only TaskClaims sets it, and only with several instances.
  std::optional<std::map<TopicPartition, Member>> claimants;

  // Null if there is none.
  const Member* member(const std::string& member_id) const;
  // The member to which the group assigns the partition; null if there is none.
  const Member* owner(const TopicPartition& partition) const;
  // The member that runs the task with this lead partition; null if there is none.
  const Member* runner(const TopicPartition& lead) const;
  bool has_member_without_claims() const;
  // Whether all members belong to this instance.
  bool is_local() const;
  bool is_remote(const TopicPartition& lead) const;
  // Up to `replicas` instances other than the runner. Every instance computes the same list, and
  // it changes only if the runner or one of its entries joins or leaves (rendezvous hashing).
  std::vector<InstanceInfo> standbys(const TopicPartition& lead, std::int64_t replicas) const;
};

}  // namespace weir::internal

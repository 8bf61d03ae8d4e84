#pragma once

#include "log/coordinator/group/group_coordinator.h"
#include "log/coordinator/group/group_host.h"
#include "log/coordinator/group/offset_requests.h"

#include <string>
#include <vector>

namespace weir::log {

// What the request handlers ask of the group coordinators, in one directory or in a cluster.
//
// Threading: thread-safe. A callback runs once, inline or on any thread, unless the node stops
//            first. It must not block.
class GroupApi : public GroupExecutor {
 public:
  virtual void join(JoinGroupRequest request, Done<JoinGroupAnswer> done) = 0;
  virtual void sync(SyncGroupRequest request, Done<SyncGroupAnswer> done) = 0;
  virtual void heartbeat(const GroupIdentity& who, Done<> done) = 0;
  virtual void leave(const std::string& group, std::vector<LeavingMember> members,
                     Done<std::vector<GroupError>> done) = 0;
  // A group that only has committed offsets is empty, not dead.
  virtual void describe(const std::string& group, Done<GroupSnapshot> done) = 0;
  virtual void list(Done<std::vector<ListedGroup>> done) = 0;
  virtual void remove(const std::string& group, Done<> done) = 0;

  virtual void commit(const GroupIdentity& who, std::vector<PartitionOffset> offsets,
                      Done<> done) = 0;
  // For a cluster node. A standalone directory has DirectoryGroups::commit_in_transaction().
  virtual void commit_in_transaction(TransactionalCommit commit, VerifyPartition verify,
                                     Done<> done) = 0;
  virtual void fetch(OffsetQuery query, Done<FetchedOffsets> done) = 0;
  // All or nothing.
  virtual void delete_offsets(const std::string& group, std::vector<TopicPartition> partitions,
                              Done<> done) = 0;
};

}  // namespace weir::log

#pragma once

#include "log/coordinator/api/group_api.h"
#include "log/coordinator/group/group_shard.h"
#include "log/coordinator/runtime/shard_set.h"

namespace weir::log {

// Passes each request to the shard of its group.
class ShardedGroups final : public GroupApi {
 public:
  explicit ShardedGroups(ShardSet<GroupShard>& shards) : shards_(shards) {}

  void join(JoinGroupRequest request, Done<JoinGroupAnswer> done) override;
  void sync(SyncGroupRequest request, Done<SyncGroupAnswer> done) override;
  void heartbeat(const GroupIdentity& who, Done<> done) override;
  void leave(const std::string& group, std::vector<LeavingMember> members,
             Done<std::vector<GroupError>> done) override;
  void execute(const std::string& group, GroupOperation operation, Done<> done) override;
  void describe(const std::string& group, Done<GroupSnapshot> done) override;
  void list(Done<std::vector<ListedGroup>> done) override { shards_.list(std::move(done)); }
  void remove(const std::string& group, Done<> done) override;
  void commit(const GroupIdentity& who, std::vector<PartitionOffset> offsets, Done<> done) override;
  void commit_in_transaction(TransactionalCommit commit, VerifyPartition verify,
                             Done<> done) override;
  void fetch(OffsetQuery query, Done<FetchedOffsets> done) override;
  void delete_offsets(const std::string& group, std::vector<TopicPartition> partitions,
                      Done<> done) override;

 private:
  ShardSet<GroupShard>& shards_;
};

}  // namespace weir::log

#pragma once

#include "log/cluster/node/group_shard.h"
#include "log/cluster/node/shard_set.h"

namespace weir::log {

// Passes each request to the shard of its group.
class ClusterGroups final : public GroupApi {
 public:
  explicit ClusterGroups(ShardSet<GroupShard>& shards) : shards_(shards) {}

  void join(JoinGroupRequest request, Done<JoinGroupAnswer> done) override;
  void sync(SyncGroupRequest request, Done<SyncGroupAnswer> done) override;
  void heartbeat(const GroupIdentity& who, Done<> done) override;
  void leave(const std::string& group, std::vector<LeavingMember> members,
             Done<std::vector<GroupError>> done) override;
  void describe(const std::string& group, Done<GroupSnapshot> done) override;
  void list(Done<std::vector<ListedGroup>> done) override { shards_.list(std::move(done)); }
  void remove(const std::string& group, Done<> done) override;
  void commit(const GroupIdentity& who, std::vector<PartitionOffset> offsets, Done<> done) override;
  void fetch(OffsetQuery query, Done<FetchedOffsets> done) override;
  void delete_offsets(const std::string& group, std::vector<TopicPartition> partitions,
                      Done<> done) override;

 private:
  ShardSet<GroupShard>& shards_;
};

}  // namespace weir::log

#include "log/coordinator/api/sharded_groups.h"

namespace weir::log {
namespace {

// Clients do not expect COORDINATOR_LOAD_IN_PROGRESS from SyncGroup or Heartbeat.
template <class... Values>
Done<Values...> while_loading(ErrorCode instead, Done<Values...> done) {
  return [instead, reply = std::move(done)](ErrorCode code, Values... values) {
    reply(code == protocol::error::kCoordinatorLoadInProgress ? instead : code,
          std::move(values)...);
  };
}

}  // namespace

void ShardedGroups::join(JoinGroupRequest request, Done<JoinGroupAnswer> done) {
  const std::string group = request.group;
  shards_.run(group, std::move(done),
              [asked = std::move(request)](GroupShard& shard, Done<JoinGroupAnswer> reply) {
                shard.join(asked, std::move(reply));
              });
}

void ShardedGroups::sync(SyncGroupRequest request, Done<SyncGroupAnswer> done) {
  const std::string group = request.group;
  shards_.run(
      group, while_loading(code_of(GroupError::kRebalanceInProgress), std::move(done)),
      [asked = std::move(request)](GroupShard& shard, Done<SyncGroupAnswer> reply) {
        shard.sync(asked, std::move(reply));
      },
      ShardUse::kRead);
}

void ShardedGroups::heartbeat(const GroupIdentity& who, Done<> done) {
  shards_.run(
      who.group, while_loading(protocol::error::kNone, std::move(done)),
      [who](GroupShard& shard, const Done<>& reply) { reply(code_of(shard.heartbeat(who))); },
      ShardUse::kRead);
}

void ShardedGroups::leave(const std::string& group, std::vector<LeavingMember> members,
                          Done<std::vector<GroupError>> done) {
  shards_.run(
      group, std::move(done),
      [group, leaving = std::move(members)](GroupShard& shard,
                                            const Done<std::vector<GroupError>>& reply) {
        reply(protocol::error::kNone, shard.leave(group, leaving));
      },
      ShardUse::kRead);
}

void ShardedGroups::execute(const std::string& group, GroupOperation operation, Done<> done) {
  shards_.run(group, std::move(done),
              [asked = std::move(operation)](GroupShard& shard, Done<> reply) {
                shard.execute(asked, std::move(reply));
              });
}

void ShardedGroups::describe(const std::string& group, Done<GroupSnapshot> done) {
  shards_.run(
      group, std::move(done),
      [group](GroupShard& shard, const Done<GroupSnapshot>& reply) {
        reply(protocol::error::kNone, shard.describe(group));
      },
      ShardUse::kRead);
}

void ShardedGroups::remove(const std::string& group, Done<> done) {
  shards_.run(
      group, std::move(done),
      [group](GroupShard& shard, Done<> reply) { shard.remove(group, std::move(reply)); },
      ShardUse::kRead);
}

void ShardedGroups::commit(const GroupIdentity& who, std::vector<PartitionOffset> offsets,
                           Done<> done) {
  shards_.run(who.group, std::move(done),
              [who, asked = std::move(offsets)](GroupShard& shard, Done<> reply) {
                shard.commit(who, asked, CommitKind::kPlain, std::move(reply));
              });
}

void ShardedGroups::commit_in_transaction(TransactionalCommit commit, VerifyPartition verify,
                                          Done<> done) {
  const std::string group = commit.who.group;
  shards_.run(group, std::move(done),
              [asked = std::move(commit), check = std::move(verify)](GroupShard& shard,
                                                                     Done<> reply) mutable {
                shard.commit_in_transaction(std::move(asked), check, std::move(reply));
              });
}

void ShardedGroups::fetch(OffsetQuery query, Done<FetchedOffsets> done) {
  const std::string group = query.group;
  shards_.run(
      group, std::move(done),
      [asked = std::move(query)](GroupShard& shard, Done<FetchedOffsets> reply) mutable {
        shard.fetch(std::move(asked), std::move(reply));
      },
      ShardUse::kRead);
}

void ShardedGroups::delete_offsets(const std::string& group, std::vector<TopicPartition> partitions,
                                   Done<> done) {
  shards_.run(
      group, std::move(done),
      [group, asked = std::move(partitions)](GroupShard& shard, Done<> reply) {
        shard.delete_offsets(group, asked, std::move(reply));
      },
      ShardUse::kRead);
}

}  // namespace weir::log

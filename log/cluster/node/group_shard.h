#pragma once

#include "log/cluster/node/shard_offsets.h"
#include "log/cluster/node/transaction_verifier.h"

#include <map>
#include <memory>

namespace weir::log {

// The driver of GroupCoordinator for one partition of `__consumer_offsets`. The requests are those
// of GroupApi, and require that log().status() is NONE.
//
// A commit is checked and appended in one task, and a generation's record follows it in the log. So
// a generation gets its assignments only after the earlier commits have been replayed.
class GroupShard : public std::enable_shared_from_this<GroupShard> {
 public:
  GroupShard(const ShardContext& context, std::shared_ptr<ReplicaView> view);

  void join(const JoinGroupRequest& request, Done<JoinGroupAnswer> done);
  void sync(const SyncGroupRequest& request, Done<SyncGroupAnswer> done);
  ErrorCode heartbeat(const GroupIdentity& who);
  std::vector<GroupError> leave(const std::string& group,
                                const std::vector<LeavingMember>& members);
  GroupSnapshot describe(const std::string& group) const;
  std::vector<ListedGroup> list() const;
  void remove(const std::string& group, Done<> done);

  void commit(const GroupIdentity& who, const std::vector<PartitionOffset>& offsets, Done<> done);
  void commit_in_transaction(TransactionalCommit request, TransactionVerifier& verifier,
                             Done<> done);
  void fetch(OffsetQuery query, Done<FetchedOffsets> done);
  void delete_offsets(const std::string& group, const std::vector<TopicPartition>& partitions,
                      Done<> done);

  const ShardLog& log() const { return log_; }
  void on_topics_removed(const std::vector<MetadataDelta::Removed>& removed);
  void tick();
  void close();

 private:
  GroupTime now() const { return {context_.clock.monotonic(), log_.now()}; }
  Status replay(const BatchHeader& batch, const RecordView& record);
  void on_loaded();
  void fire_timers();
  void schedule_next_timer();
  void carry_out();
  void write(const AppendGroup& record);
  void commit_verified(const TransactionalCommit& request, std::optional<std::uint64_t> guard,
                       Done<> done);
  void erase(const std::string& group, Done<> done);
  void expire_offsets(const std::string& group);
  bool has_changelog(const std::string& group) const;

  const ShardContext& context_;
  ShardLog log_;
  ShardOffsets offsets_;
  GroupCoordinator core_;
  GroupEffects effects_;
  std::optional<std::map<std::string, GroupValue>> loading_{std::in_place};
  std::map<RequestToken, Done<JoinGroupAnswer>> joins_;
  std::map<RequestToken, Done<SyncGroupAnswer>> syncs_;
  RequestToken next_token_ = 1;
  const Timestamp elected_at_;
  Timestamp checked_at_;  // for expired offsets
  MonotonicTime wake_at_ = MonotonicTime::max();
};

}  // namespace weir::log

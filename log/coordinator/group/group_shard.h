#pragma once

#include "log/coordinator/group/group_manager.h"
#include "log/coordinator/group/group_shard_options.h"
#include "log/coordinator/group/shard_offsets.h"

#include <functional>
#include <map>
#include <memory>

namespace weir::log {

// The groups that are open in the process of a standalone directory.
// Threading: confined to the host's queue.
class LocalMembers {
 public:
  virtual ~LocalMembers() = default;
  // Sends heartbeats for the members of `groups` that still poll, and removes those that do not.
  virtual void keep_alive(GroupManager& groups, GroupTime now, GroupEffects& out) = 0;
  // The group has begun or ended a rebalance, or has lost a member.
  virtual void on_change(const std::string& group) = 0;
  // When the group was last open, at the earliest when the directory was opened; nullopt if it is.
  virtual std::optional<Timestamp> closed_at(const std::string& group) const = 0;
  // Whether this process has just taken over, so that attached processes are still reconnecting.
  virtual bool awaits_attached() const = 0;
};

// The driver of GroupManager for one partition of `__consumer_offsets`, on a cluster node or in a
// standalone directory. The requests are those of GroupApi, and require that log().status() is NONE.
//
// A commit is checked and appended in one task, and a generation's record follows it in the log. So
// a generation gets its assignments only after the earlier commits have been replayed. A kKept commit
// may follow the record, but its partitions get another owner only in a later generation.
class GroupShard final : public std::enable_shared_from_this<GroupShard>, private GroupHost {
 public:
  // `locals` is null on a cluster node. The arguments outlive the shard.
  GroupShard(const ShardHost& host, std::shared_ptr<PartitionView> view,
             const GroupShardOptions& options, LocalMembers* locals);

  void join(const JoinGroupRequest& request, Done<JoinGroupAnswer> done);
  void sync(const SyncGroupRequest& request, Done<SyncGroupAnswer> done);
  GroupError heartbeat(const GroupIdentity& who);
  std::vector<GroupError> leave(const std::string& group,
                                const std::vector<LeavingMember>& members);
  void execute(const GroupOperation& operation, Done<> done);
  GroupSnapshot describe(const std::string& group);
  std::vector<ListedGroup> list();
  void remove(const std::string& group, Done<> done);
  // Whether answers to classic members of the group are waiting for its record.
  bool is_writing(const std::string& group) const;

  void commit(const GroupIdentity& who, const std::vector<PartitionOffset>& offsets,
              CommitKind kind, Done<> done);
  // Requires: markers are appended on the host's queue, as on a cluster node.
  void commit_in_transaction(TransactionalCommit request, const VerifyPartition& verify,
                             Done<> done);
  // For a caller that keeps the transaction open meanwhile. Returns at the append, so the offsets
  // become durable with the marker.
  ErrorCode append_in_transaction(const TransactionalCommit& request);
  void fetch(OffsetQuery query, Done<FetchedOffsets> done);
  // What has been replayed, without waiting for commits that are in flight.
  FetchedOffsets fetch_now(const OffsetQuery& query) const { return offsets_.fetch(query); }
  void delete_offsets(const std::string& group, const std::vector<TopicPartition>& partitions,
                      Done<> done);
  // Deletes what expired_offsets() selects. For each group that loses offsets, `start()` returns the
  // callback that gets their number. On a cluster node tick() does this.
  void expire_offsets(const std::function<Done<std::size_t>()>& start);
  // Those that expire within a quarter of the retention time, unless the group is used.
  std::size_t count_expiring_offsets(const std::string& group) const;
  std::size_t count_offsets(const std::string& group) const { return offsets_.count(group); }

  ShardLog& log() { return log_; }
  void on_topics_removed(const std::vector<MetadataDelta::Removed>& removed);
  // Does what is due. Every request begins with this.
  void fire_timers();
  void tick();
  void close();

 private:
  // GroupHost
  std::int16_t append(std::span<const GroupRecord> records) override;
  void read_metadata(const std::function<void(const MetadataImage&)>& reader) const override {
    host_.visit_metadata(reader);
  }
  std::uint64_t metadata_generation() const override { return host_.metadata_generation(); }
  bool has_offsets(const std::string& group) const override { return offsets_.has_offsets(group); }

  GroupTime now() const { return {host_.clock.monotonic(), log_.now()}; }
  Status replay(const BatchHeader& batch, const RecordView& record);
  void on_loaded();
  void remove_former_locals(const std::string& group, const GroupValue& value);
  void schedule_next_timer();
  void carry_out();
  void apply_effects();
  template <class Effect, class Callback>
  void answer(Effect& effect, std::map<RequestToken, Callback>& waiting);
  void write(const AppendGroup& record);
  void commit_checked(const TransactionalCommit& request, Done<> done);
  bool lacks_record(const std::string& group) const;
  void erase(const std::string& group, Done<> done);
  std::vector<TopicPartition> expired_offsets_of(const std::string& group,
                                                 const GroupSnapshot& snapshot, Timestamp at) const;
  bool has_changelog(const std::string& group) const;

  const ShardHost& host_;
  const GroupShardOptions& options_;
  LocalMembers* const locals_;
  ShardLog log_;
  ShardOffsets offsets_;
  GroupManager core_;
  GroupEffects effects_;
  std::optional<std::map<std::string, GroupValue>> loading_{std::in_place};
  std::map<RequestToken, Done<JoinGroupAnswer>> joins_;
  std::map<RequestToken, Done<SyncGroupAnswer>> syncs_;
  std::map<AppendId, std::string> writing_;  // the groups of the records in flight
  RequestToken next_token_ = 1;
  const Timestamp elected_at_;
  Timestamp checked_at_;  // for expired offsets
  MonotonicTime wake_at_ = MonotonicTime::max();
  MonotonicTime keep_alive_at_{};
};

}  // namespace weir::log

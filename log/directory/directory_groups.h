#pragma once

#include "log/coordinator/group/group_coordinator.h"
#include "log/coordinator/group/offset_requests.h"

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::log {

class DirectoryCoordinators;  // log/directory/directory_coordinators.h

// The groups and committed offsets of a standalone directory, for clients in its process. Each call
// runs a request on the group's shard, waits for it and turns its code into an Error.
//
// A partition of `__consumer_offsets` is read when the first of its groups is used; a read-only
// directory reads it again for each call. Every call can fail with kCorrupt or kIo for that reason.
// A call that writes is durable when ok, unless noted. It can also fail with kNoSpace, kClosed, or
// kTimedOut, after which the outcome is unknown.
//
// Threading: thread-safe. Callbacks run on any thread. They must not block or call this object.
class DirectoryGroups {
 public:
  using Offsets = std::span<const PartitionOffset>;
  using MemberId = std::uint64_t;
  explicit DirectoryGroups(DirectoryCoordinators& coordinators) : coordinators_(coordinators) {}

  // --- The classic protocol. A call returns when the group's records are written, so an answer
  // that needs no other member has arrived by then.

  Status join(const JoinGroupRequest& request, std::function<void(const JoinGroupAnswer&)> done);
  Status sync(const SyncGroupRequest& request, std::function<void(const SyncGroupAnswer&)> done);
  Status leave(const std::string& group, const LeavingMember& member);
  // The cause of an answer of kCoordinatorNotAvailable.
  Status last_write_error(const std::string& group);

  // --- Groups that are open in this process; see InProcessMembers.

  // `wake` is called when poll_member() may have a new answer.
  MemberId add_member(const std::string& group, Duration max_poll_interval,
                      std::function<void()> wake);
  void remove_member(MemberId member);
  void set_identity(MemberId member, const GroupIdentity& who);
  // A heartbeat. kNone if the member has not joined.
  Result<GroupError> poll_member(MemberId member);

  // --- Offsets

  // All or nothing. Generation -1 without a member id is a consumer that does not subscribe.
  // Errors: kFenced, kTimedOut (during a rebalance), kUnknownTopic, kRecordTooLarge,
  // kInvalidArgument (metadata of more than 4,096 bytes).
  Status commit(const GroupIdentity& who, Offsets offsets, CommitKind kind = CommitKind::kPlain);
  // The partition of `__consumer_offsets` that holds the group. Creates the topic if needed.
  Result<TopicPartition> partition_of(const std::string& group);
  // Returns at the append: the offsets are durable and take effect with the producer's commit
  // marker. Requires: partition_of(group) is in the open transaction. Errors: as commit(), and
  // kInvalidProducerEpoch. `code` receives the result as a code of the Kafka protocol.
  Status commit_in_transaction(const TransactionalCommit& request, ErrorCode* code = nullptr);
  // With `require_stable`, kUnstableOffset while an open transaction may change one (KIP-447).
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      const std::string& group, std::span<const TopicPartition> partitions,
      bool require_stable = false);
  // Sorted by partition.
  Result<std::vector<PartitionOffset>> all_committed(const std::string& group);

  // --- Administration

  // Sorted by id. Reads the whole topic.
  Result<std::vector<ListedGroup>> list();
  // kDead if there is no such group.
  Result<GroupSnapshot> describe(const std::string& group);
  // Also deletes its offsets. Errors: kNotFound, kLocked (it has members).
  Status delete_group(const std::string& group);
  // All or nothing. Errors: kLocked (a member subscribes to one of the topics).
  Status delete_offsets(const std::string& group, std::span<const TopicPartition> partitions);
  // Returns how many offsets were deleted. A group that is open in this process keeps all.
  Result<std::size_t> expire_offsets();
  // Deletes every group's offsets of a topic that has been deleted.
  Status forget_topic(const std::string& topic, const Uuid& id);

 private:
  DirectoryCoordinators& coordinators_;
};

}  // namespace weir::log

#include "log/directory/directory_groups.h"

#include "log/directory/directory_coordinators.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace weir::log {
namespace {

// One blocking call, which ends when all its requests to shards have been answered. The callbacks
// share it, because they can outlive a call that has timed out.
class BlockingCall : public std::enable_shared_from_this<BlockingCall> {
 public:
  using Explain = std::function<Error(ErrorCode)>;

  // Runs `start` on the executor. It fails, or asks shards with the callbacks of part().
  static Status run(DirectoryCoordinators& coordinators,
                    const std::function<Status(BlockingCall&)>& start) {
    const auto call = std::make_shared<BlockingCall>();
    const auto work = [&] {
      unload_if_read_only(coordinators);
      call->finish_part(start(*call));
      unload_if_read_only(coordinators);
    };
    if (!coordinators.executor().run(work, call->is_done_, kLocalWriteTimeout)) {
      return Error(Errc::kTimedOut,
                   fmt::format("a write to {} was not durable in time; its outcome is unknown",
                               kOffsetsTopic));
    }
    return call->status_;
  }

  // The callback for one request. `explain` gets the codes that are not about the log.
  Done<> part(GroupShard& shard, Explain explain = {}) {
    ++parts_;
    return [self = shared_from_this(), &log = shard.log(), other = std::move(explain)](
               ErrorCode code) { self->finish_part(status_of(code, log, other)); };
  }

  // Waits for the records of the group that are in flight, whatever becomes of them.
  void settle(GroupShard& shard, const std::string& group) {
    if (shard.is_writing(group)) {
      ++parts_;
      shard.log().catch_up([self = shared_from_this()](ErrorCode) { self->finish_part({}); });
    }
  }

  static Status status_of(ErrorCode code, const ShardLog& log, const Explain& explain) {
    if (code == protocol::error::kNone) {
      return {};
    }
    const bool is_about_log = code == protocol::error::kCoordinatorNotAvailable ||
                              code == protocol::error::kInvalidProducerEpoch;
    if (is_about_log && log.last_error() != nullptr) {
      return *log.last_error();
    }
    if (explain && !is_about_log) {
      return explain(code);
    }
    return Error(code == protocol::error::kInvalidCommitOffsetSize ? Errc::kRecordTooLarge
                                                                   : Errc::kUnavailable,
                 fmt::format("the group coordinator could not write to {} (error code {})",
                             log.name().to_string(), code));
  }

 private:
  // Such a shard does not follow the writer's groups, and must not time their members out.
  static void unload_if_read_only(DirectoryCoordinators& coordinators) {
    if (coordinators.options().read_only) {
      coordinators.group_shards().unload();
    }
  }

  void finish_part(Status status) {
    if (status_.ok()) {
      status_ = std::move(status);
    }
    is_done_ = --parts_ == 0;
  }

  std::size_t parts_ = 1;  // `start` is one
  Status status_;
  std::atomic<bool> is_done_ = false;
};

Status call_shard(DirectoryCoordinators& coordinators, const std::string& group, ShardUse use,
                  const std::function<Status(GroupShard&, BlockingCall&)>& request) {
  return BlockingCall::run(coordinators, [&](BlockingCall& call) -> Status {
    WEIR_TRY_ASSIGN(GroupShard* const shard, coordinators.group_shards().load(group, use));
    return request(*shard, call);
  });
}

Status call_all_shards(DirectoryCoordinators& coordinators,
                       const std::function<void(GroupShard&, BlockingCall&)>& request) {
  return BlockingCall::run(coordinators, [&](BlockingCall& call) -> Status {
    WEIR_TRY(coordinators.group_shards().load_all());
    coordinators.group_shards().for_each([&](GroupShard& shard) { request(shard, call); });
    return {};
  });
}

template <class Answer>
Done<Answer> with_code_in_answer(std::function<void(const Answer&)> done) {
  return [reply = std::move(done)](ErrorCode code, Answer answer) {
    if (code != protocol::error::kNone) {
      answer.error = static_cast<GroupError>(code);
    }
    reply(answer);
  };
}

Status check_commit(const ShardHost& host, const std::string& group,
                    DirectoryGroups::Offsets offsets) {
  constexpr std::size_t kMetadataBytesMax = 4096;  // offset.metadata.max.bytes
  if (group.empty() || group.size() > INT16_MAX) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("group {:.100} has an id of {} bytes; use 1 to 32,767", group, group.size()));
  }
  for (const auto& [partition, committed] : offsets) {
    if (host.topic_id(partition.topic).is_zero()) {
      return Error(Errc::kUnknownTopic,
                   fmt::format("group {} cannot commit for {}: the topic does not exist", group,
                               partition.to_string()));
    }
    if (committed.metadata.size() > kMetadataBytesMax) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("group {} commits {} bytes of metadata for {}, at most {} are allowed", group,
                      committed.metadata.size(), partition.to_string(), kMetadataBytesMax));
    }
  }
  return {};
}

Error refused_commit(const GroupIdentity& who, std::size_t count, ErrorCode code) {
  if (code == protocol::error::kUnknownTopicOrPartition) {
    return {Errc::kUnknownTopic,
            fmt::format("group {} cannot commit: a topic has been deleted", who.group)};
  }
  if (code == protocol::error::kInvalidCommitOffsetSize) {
    return {Errc::kRecordTooLarge,
            fmt::format("the {} offsets of group {:.100} are too large for one commit; commit "
                        "fewer partitions at a time, or use a shorter group id",
                        count, who.group)};
  }
  const auto refusal = static_cast<GroupError>(code);
  if (refusal == GroupError::kRebalanceInProgress) {
    return {Errc::kTimedOut,
            fmt::format("group {} is rebalancing, so nothing can be committed for it now; poll, "
                        "then commit again",
                        who.group)};
  }
  if (refusal == GroupError::kGroupIdNotFound && who.member_id.empty()) {
    return {Errc::kFenced,
            fmt::format("group {} is a share group, which has no committed offsets; use another "
                        "group.id",
                        who.group)};
  }
  if (who.generation < 0 && who.member_id.empty()) {
    return {Errc::kFenced, fmt::format("group {} has subscribed members, and only they can commit; "
                                       "close them or use another group.id",
                                       who.group)};
  }
  return {Errc::kFenced,
          fmt::format("member {} of group {} cannot commit in generation {} ({}): its partitions "
                      "may have another owner by now; poll to join again",
                      who.member_id, who.group, who.generation, group_error_name(refusal))};
}

Error group_in_use(const std::string& group, const GroupSnapshot& snapshot,
                   std::string_view consequence) {
  return {Errc::kLocked,
          fmt::format("group {} has {} member(s) and is {}: {}; close its consumers first", group,
                      snapshot.members.size(), group_state_name(snapshot.state), consequence)};
}

}  // namespace

// --- The classic protocol

Status DirectoryGroups::join(const JoinGroupRequest& request,
                             std::function<void(const JoinGroupAnswer&)> done) {
  return call_shard(coordinators_, request.group, ShardUse::kWrite,
                    [&](GroupShard& shard, BlockingCall& call) {
                      shard.join(request, with_code_in_answer(std::move(done)));
                      call.settle(shard, request.group);
                      return Status();
                    });
}

Status DirectoryGroups::sync(const SyncGroupRequest& request,
                             std::function<void(const SyncGroupAnswer&)> done) {
  return call_shard(coordinators_, request.group, ShardUse::kRead,
                    [&](GroupShard& shard, BlockingCall& call) {
                      shard.sync(request, with_code_in_answer(std::move(done)));
                      call.settle(shard, request.group);
                      return Status();
                    });
}

Status DirectoryGroups::leave(const std::string& group, const LeavingMember& member) {
  return call_shard(coordinators_, group, ShardUse::kRead,
                    [&](GroupShard& shard, BlockingCall& call) {
                      shard.leave(group, {member});
                      call.settle(shard, group);
                      return Status();
                    });
}

Status DirectoryGroups::last_write_error(const std::string& group) {
  return call_shard(coordinators_, group, ShardUse::kRead,
                    [](GroupShard& shard, BlockingCall& /*call*/) {
                      const Error* const cause = shard.log().last_error();
                      return cause == nullptr ? Status() : Status(*cause);
                    });
}

// --- In-process members

DirectoryGroups::MemberId DirectoryGroups::add_member(const std::string& group,
                                                      Duration max_poll_interval,
                                                      std::function<void()> wake) {
  MemberId member = 0;
  coordinators_.executor().run(
      [&] { member = coordinators_.members().add(group, max_poll_interval, std::move(wake)); });
  return member;
}

void DirectoryGroups::remove_member(MemberId member) {
  coordinators_.executor().run([&] { coordinators_.members().remove(member); });
}

void DirectoryGroups::set_identity(MemberId member, const GroupIdentity& who) {
  coordinators_.executor().run([&] { coordinators_.members().set_identity(member, who); });
}

Result<GroupError> DirectoryGroups::poll_member(MemberId member) {
  GroupError answer = GroupError::kNone;
  WEIR_TRY(BlockingCall::run(coordinators_, [&](BlockingCall& call) -> Status {
    const GroupIdentity& who = coordinators_.members().identity(member);
    WEIR_TRY_ASSIGN(GroupShard* const shard,
                    coordinators_.group_shards().load(who.group, ShardUse::kRead));
    // First, so that a member whose poll is too late has been removed.
    if (who.member_id.empty()) {
      shard->fire_timers();
    } else {
      answer = shard->heartbeat(who);
    }
    coordinators_.members().note_poll(member);
    call.settle(*shard, who.group);
    return {};
  }));
  return answer;
}

// --- Offsets

Status DirectoryGroups::commit(const GroupIdentity& who, Offsets offsets, CommitKind kind) {
  WEIR_TRY(check_commit(coordinators_.host(), who.group, offsets));
  const std::vector<PartitionOffset> asked(offsets.begin(), offsets.end());
  const auto explain = [who, count = asked.size()](ErrorCode code) {
    return refused_commit(who, count, code);
  };
  return call_shard(coordinators_, who.group, asked.empty() ? ShardUse::kRead : ShardUse::kWrite,
                    [&](GroupShard& shard, BlockingCall& call) {
                      shard.commit(who, asked, kind, call.part(shard, explain));
                      return Status();
                    });
}

Result<TopicPartition> DirectoryGroups::partition_of(const std::string& group) {
  const ShardHost& host = coordinators_.host();
  WEIR_TRY(host.request_topic(kOffsetsTopic));
  return host.partition_for(kOffsetsTopic, group).value();
}

Status DirectoryGroups::commit_in_transaction(const TransactionalCommit& request, ErrorCode* code) {
  ErrorCode result = protocol::error::kCoordinatorNotAvailable;
  const auto append = [&](GroupShard& shard, BlockingCall& /*call*/) {
    result = shard.append_in_transaction(request);
    return BlockingCall::status_of(result, shard.log(), [&request](ErrorCode refusal) {
      return refused_commit(request.who, request.offsets.size(), refusal);
    });
  };
  Status status = check_commit(coordinators_.host(), request.who.group, request.offsets);
  if (status.ok()) {
    status = call_shard(coordinators_, request.who.group, ShardUse::kWrite, append);
  } else {
    result = status.error().code() == Errc::kUnknownTopic
                 ? protocol::error::kUnknownTopicOrPartition
                 : code_of(GroupError::kInvalidGroupId);
  }
  if (code != nullptr) {
    *code = result;
  }
  return status;
}

Result<std::vector<std::optional<CommittedOffset>>> DirectoryGroups::committed(
    const std::string& group, std::span<const TopicPartition> partitions, bool require_stable) {
  const OffsetQuery query{group, std::vector(partitions.begin(), partitions.end()), require_stable};
  FetchedOffsets fetched;
  WEIR_TRY(call_shard(coordinators_, group, ShardUse::kRead,
                      [&](const GroupShard& shard, BlockingCall& /*call*/) {
                        fetched = shard.fetch_now(query);
                        return Status();
                      }));
  std::vector<std::optional<CommittedOffset>> offsets;
  offsets.reserve(partitions.size());
  for (const TopicPartition& partition : partitions) {
    const FetchedOffset& offset = fetched.at(partition);
    if (offset.is_unstable) {
      return Error(Errc::kUnstableOffset,
                   fmt::format("the offset of group {} for {} may be changed by a transaction "
                               "that is open; try again",
                               group, partition.to_string()));
    }
    offsets.push_back(offset.committed);
  }
  return offsets;
}

Result<std::vector<PartitionOffset>> DirectoryGroups::all_committed(const std::string& group) {
  std::vector<PartitionOffset> offsets;
  WEIR_TRY(call_shard(coordinators_, group, ShardUse::kRead,
                      [&](const GroupShard& shard, BlockingCall& /*call*/) {
                        for (auto& [partition, offset] : shard.fetch_now({group, std::nullopt})) {
                          offsets.emplace_back(partition, *std::move(offset.committed));
                        }
                        return Status();
                      }));
  return offsets;
}

// --- Administration

Result<std::vector<ListedGroup>> DirectoryGroups::list() {
  std::vector<ListedGroup> listed;
  WEIR_TRY(call_all_shards(coordinators_, [&listed](GroupShard& shard, BlockingCall& /*call*/) {
    std::ranges::move(shard.list(), std::back_inserter(listed));
  }));
  std::ranges::sort(listed, {}, &ListedGroup::group);
  return listed;
}

Result<GroupSnapshot> DirectoryGroups::describe(const std::string& group) {
  GroupSnapshot snapshot;
  WEIR_TRY(
      call_shard(coordinators_, group, ShardUse::kRead, [&](GroupShard& shard, BlockingCall& call) {
        snapshot = shard.describe(group);
        call.settle(shard, group);
        return Status();
      }));
  return snapshot;
}

Status DirectoryGroups::delete_group(const std::string& group) {
  return call_shard(
      coordinators_, group, ShardUse::kRead, [&](GroupShard& shard, BlockingCall& call) {
        const auto explain = [group, snapshot = shard.describe(group)](ErrorCode code) {
          return code == protocol::error::kGroupIdNotFound
                     ? Error(Errc::kNotFound, fmt::format("there is no group {}", group))
                     : group_in_use(group, snapshot, "it cannot be deleted");
        };
        shard.remove(group, call.part(shard, explain));
        return Status();
      });
}

Status DirectoryGroups::delete_offsets(const std::string& group,
                                       std::span<const TopicPartition> partitions) {
  const std::vector<TopicPartition> asked(partitions.begin(), partitions.end());
  return call_shard(
      coordinators_, group, ShardUse::kRead, [&](GroupShard& shard, BlockingCall& call) {
        const auto explain = [group, asked, snapshot = shard.describe(group)](ErrorCode code) {
          if (code != protocol::error::kGroupSubscribedToTopic) {
            return Error(
                Errc::kRecordTooLarge,
                fmt::format("group {} has too many offsets for one deletion; delete them in parts",
                            group));
          }
          const auto used = std::ranges::find_if(asked, [&](const TopicPartition& partition) {
            return snapshot.subscribed_topics &&
                   snapshot.subscribed_topics->contains(partition.topic);
          });
          const TopicPartition& named = used == asked.end() ? asked.front() : *used;
          return group_in_use(
              group, snapshot,
              fmt::format("a member subscribes to topic {}, so the offset of {} cannot be deleted",
                          named.topic, named.to_string()));
        };
        shard.delete_offsets(group, asked, call.part(shard, explain));
        return Status();
      });
}

Result<std::size_t> DirectoryGroups::expire_offsets() {
  const auto deleted = std::make_shared<std::size_t>(0);
  const Timestamp now = coordinators_.host().clock.now();
  WEIR_TRY(call_all_shards(coordinators_, [&](GroupShard& shard, BlockingCall& call) {
    shard.expire_offsets([&] {
      return [deleted, done = call.part(shard)](ErrorCode code, std::size_t count) {
        *deleted += count;
        // A member that is joining keeps the group.
        done(code == protocol::error::kNonEmptyGroup ? protocol::error::kNone : code);
      };
    });
    coordinators_.members().forget_closed(now -
                                          coordinators_.options().groups.offsets_retention_ms);
  }));
  return *deleted;
}

Status DirectoryGroups::forget_topic(const std::string& topic, const Uuid& id) {
  const MetadataDelta delta{.end = {}, .removed = {{topic, id}}, .changed = {}, .brokers = {}};
  coordinators_.executor().run([&] { coordinators_.share_state().apply(delta); });
  return call_all_shards(coordinators_, [&delta](GroupShard& shard, BlockingCall& call) {
    shard.on_topics_removed(delta.removed);
    shard.log().catch_up(call.part(shard));
  });
}

}  // namespace weir::log

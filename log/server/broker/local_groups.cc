#include "log/server/broker/local_groups.h"

#include "log/cluster/node/cluster_node.h"
#include "log/server/broker/wire_errors.h"

#include <set>
#include <utility>

namespace weir::log::broker {
namespace {

template <class Value>
void complete(const Done<Value>& done, Result<Value> result) {
  if (result.ok()) {
    done(error::kNone, *std::move(result));
  } else {
    done(coordinator_code(result.error()), {});
  }
}

ErrorCode deletion_code(const Status& deleted, ErrorCode if_in_use) {
  if (deleted.ok()) {
    return error::kNone;
  }
  if (deleted.error().code() == Errc::kNotFound) {
    return error::kGroupIdNotFound;
  }
  return deleted.error().code() == Errc::kLocked ? if_in_use : coordinator_code(deleted.error());
}

class LocalGroups final : public GroupApi {
 public:
  explicit LocalGroups(LogDirectory& directory) : directory_(directory) {}

  void join(JoinGroupRequest request, Done<JoinGroupAnswer> done) override {
    const Status asked = directory_.groups().join(
        request, [done](const JoinGroupAnswer& answer) { done(error::kNone, answer); });
    if (!asked.ok()) {
      done(coordinator_code(asked.error()), {});
    }
  }

  void sync(SyncGroupRequest request, Done<SyncGroupAnswer> done) override {
    const Status asked = directory_.groups().sync(
        request, [done](const SyncGroupAnswer& answer) { done(error::kNone, answer); });
    if (!asked.ok()) {
      done(coordinator_code(asked.error()), {});
    }
  }

  void heartbeat(const GroupIdentity& who, Done<> done) override {
    const Result<GroupError> answer = directory_.groups().heartbeat(who);
    done(answer.ok() ? code_of(*answer) : coordinator_code(answer.error()));
  }

  void leave(const std::string& group, std::vector<LeavingMember> members,
             Done<std::vector<GroupError>> done) override {
    complete(done, directory_.groups().leave(group, members));
  }

  void describe(const std::string& group, Done<GroupSnapshot> done) override {
    complete(done, look_up(group));
  }

  void list(Done<std::vector<ListedGroup>> done) override { complete(done, all_groups()); }

  void remove(const std::string& group, Done<> done) override {
    done(deletion_code(directory_.groups().delete_group(group), error::kNonEmptyGroup));
  }

  void commit(const GroupIdentity& who, std::vector<PartitionOffset> offsets,
              Done<> done) override {
    done(commit_if_permitted(directory_, who, GroupService::CommitKind::kPlain,
                             [&] { return directory_.offsets().commit(who.group, offsets); }));
  }

  void fetch(OffsetQuery query, Done<FetchedOffsets> done) override {
    complete(done, committed(std::move(query)));
  }

  void delete_offsets(const std::string& group, std::vector<TopicPartition> partitions,
                      Done<> done) override {
    done(deletion_code(directory_.groups().delete_offsets(group, partitions),
                       error::kGroupSubscribedToTopic));
  }

 private:
  Result<GroupSnapshot> look_up(const std::string& group) const {
    WEIR_TRY_ASSIGN(GroupSnapshot snapshot, directory_.groups().describe(group));
    if (snapshot.state == GroupState::kDead) {
      WEIR_TRY_ASSIGN(const auto offsets, directory_.offsets().all_committed(group));
      snapshot.state = offsets.empty() ? GroupState::kDead : GroupState::kEmpty;
    }
    return snapshot;
  }

  Result<std::vector<ListedGroup>> all_groups() const {
    WEIR_TRY_ASSIGN(const auto with_record, directory_.groups().groups());
    WEIR_TRY_ASSIGN(const auto with_offsets, directory_.offsets().groups());
    std::set<std::string> groups(with_record.begin(), with_record.end());
    groups.insert(with_offsets.begin(), with_offsets.end());
    std::vector<ListedGroup> listed;
    for (const std::string& group : groups) {
      WEIR_TRY_ASSIGN(const GroupSnapshot snapshot, look_up(group));
      listed.push_back({group, snapshot.protocol_type, snapshot.state});
    }
    return listed;
  }

  Result<FetchedOffsets> committed(OffsetQuery query) const {
    GroupOffsets& offsets = directory_.offsets();
    if (!query.partitions) {
      WEIR_TRY_ASSIGN(const auto all, offsets.all_committed(query.group));
      query.partitions = std::vector<TopicPartition>();
      for (const PartitionOffset& offset : all) {
        query.partitions->push_back(offset.first);
      }
    }
    FetchedOffsets fetched;
    if (auto all = offsets.committed(query.group, *query.partitions, query.require_stable);
        all.ok()) {
      for (std::size_t i = 0; i < all->size(); ++i) {
        fetched[(*query.partitions)[i]].committed = std::move((*all)[i]);
      }
      return fetched;
    }
    // Finds out which ones are unstable.
    for (const TopicPartition& partition : *query.partitions) {
      const auto found = offsets.committed(query.group, {&partition, 1}, query.require_stable);
      if (found.ok()) {
        fetched[partition].committed = found->front();
      } else if (found.error().code() == Errc::kUnstableOffset) {
        fetched[partition].is_unstable = true;
      } else {
        return found.error();
      }
    }
    return fetched;
  }

  LogDirectory& directory_;
};

}  // namespace

std::shared_ptr<GroupApi> group_api(LogDirectory& directory, const BrokerOptions& options) {
  if (options.cluster != nullptr) {
    return options.cluster->coordinators().groups();
  }
  return std::make_shared<LocalGroups>(directory);
}

ErrorCode commit_if_permitted(LogDirectory& directory, const GroupIdentity& who,
                              GroupService::CommitKind kind, const std::function<Status()>& store) {
  GroupError refusal = GroupError::kNone;
  const auto permit = directory.groups().begin_commit(who, kind, &refusal);
  const Status stored = permit.ok() ? store() : permit.status();
  return stored.ok() || refusal != GroupError::kNone ? code_of(refusal)
                                                     : coordinator_code(stored.error());
}

}  // namespace weir::log::broker

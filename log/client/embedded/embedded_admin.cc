#include "log/client/embedded/embedded_admin.h"

#include "log/coordinator/group/consumer_protocol.h"
#include "log/coordinator/group/group_shard_options.h"
#include "log/directory/directory_share_groups.h"
#include "log/storage/partition/await.h"

#include <weir/runtime/internal/lock_probe.h>

#include <fmt/format.h>

namespace weir::log {

Result<TopicDescription> EmbeddedAdmin::create_topic(const TopicSpec& spec) {
  if (is_internal_topic(spec.name)) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("topic {} is internal; choose another name", spec.name));
  }
  return directory_.create_topic(spec);
}

Result<std::vector<TopicDescription>> EmbeddedAdmin::list_topics() {
  WEIR_TRY(directory_.refresh());
  return directory_.list_topics();
}

Result<TopicDescription> EmbeddedAdmin::describe_topic(const std::string& name) {
  WEIR_TRY(directory_.refresh());
  return directory_.describe_topic(name);
}

Status EmbeddedAdmin::delete_topic(const std::string& name) {
  return directory_.delete_topic(name);
}

Result<std::shared_ptr<Partition>> EmbeddedAdmin::open(const TopicPartition& partition) {
  WEIR_TRY(directory_.refresh());
  WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, directory_.partition(partition));
  WEIR_TRY(directory_.refresh_partition(*log));
  return log;
}

Result<PartitionOffsets> EmbeddedAdmin::offsets(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> log, open(partition));
  // In a read-only process, only a new view has what the writer has learned meanwhile.
  constexpr int kAttemptsMax = 40;
  for (int attempt = 1;; ++attempt) {
    const std::shared_ptr<PartitionView> view = directory_.tiering().view(log);
    const Status known = await_log_start(*view, std::chrono::milliseconds(250));
    if (known.ok()) {
      return view->offsets();
    }
    if (!is_retriable(known.error().code()) || attempt == kAttemptsMax) {
      return known.error();
    }
  }
}

Result<std::optional<Offset>> EmbeddedAdmin::offset_for_time(const TopicPartition& partition,
                                                             Timestamp time) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> log, open(partition));
  return await_offset_for_time(directory_.tiering().view(log), time, std::chrono::minutes(1));
}

Result<std::optional<Offset>> EmbeddedAdmin::epoch_end_offset(const TopicPartition& partition,
                                                              LeaderEpoch epoch) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> log, open(partition));
  return log->epoch_end_offset(epoch);
}

Result<std::optional<Offset>> EmbeddedAdmin::tombstone_horizon(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> log, open(partition));
  return directory_.tombstone_horizon(*log);
}

Status EmbeddedAdmin::delete_records(const TopicPartition& partition, Offset before) {
  return directory_.delete_records(partition, before);
}

Status EmbeddedAdmin::grow_topic(const std::string& name, std::int32_t partitions,
                                 OrderedGrowth ordered) {
  return directory_.grow_topic(name, partitions, ordered);
}

Status EmbeddedAdmin::alter_topic(const std::string& name, const TopicConfig& set,
                                  const std::vector<std::string>& remove) {
  return directory_.alter_topic(name, set, remove);
}

Result<std::vector<TopicSetting>> EmbeddedAdmin::topic_settings(const std::string& name) {
  WEIR_TRY(directory_.refresh());
  return directory_.topic_settings(name);
}

Result<std::vector<std::string>> EmbeddedAdmin::list_groups() {
  WEIR_TRY(directory_.refresh());
  WEIR_TRY_ASSIGN(const std::vector<ListedGroup> all, directory_.groups().list());
  std::vector<std::string> found;
  for (const ListedGroup& listed : all) {
    if (listed.has_offsets || listed.state != GroupState::kEmpty ||
        listed.type == GroupType::kShare) {
      found.push_back(listed.group);
    }
  }
  return found;
}

GroupDescription description_of(const std::string& group, const GroupSnapshot& snapshot) {
  GroupDescription description{group,
                               std::string(group_state_name(snapshot.state)),
                               snapshot.protocol_type,
                               snapshot.protocol,
                               snapshot.generation,
                               {}};
  for (const GroupMemberValue& member : snapshot.members) {
    GroupMemberDescription one{member.member_id,
                               member.instance_id.value_or(""),
                               member.client_id,
                               member.client_host,
                               {}};
    if (snapshot.protocol_type == kConsumerProtocolType || snapshot.type == GroupType::kShare) {
      if (Result<ConsumerAssignment> assigned = decode_assignment(member.assignment);
          assigned.ok()) {
        one.partitions = std::move(assigned->partitions);
      }
    }
    description.members.push_back(std::move(one));
  }
  return description;
}

Result<GroupDescription> EmbeddedAdmin::describe_group(const std::string& group) {
  WEIR_TRY(directory_.refresh());
  WEIR_TRY_ASSIGN(GroupSnapshot snapshot, directory_.groups().describe(group));
  if (snapshot.state == GroupState::kDead) {
    return Error(Errc::kNotFound, fmt::format("there is no group {}", group));
  }
  // The files list the members of a holder that has ended until the next holder removes them.
  if (directory_.read_only() && !snapshot.members.empty() &&
      weir::internal::is_file_locked(*directory_.options().files, directory_.layout().lock) ==
          false) {
    snapshot.members.clear();
    snapshot.state = GroupState::kEmpty;
    snapshot.protocol.clear();
  }
  return description_of(group, snapshot);
}

Status EmbeddedAdmin::delete_group(const std::string& group) {
  if (directory_.read_only()) {
    return Error(
        Errc::kReadOnly,
        fmt::format("group {} cannot be deleted through a log that was opened for reading", group));
  }
  WEIR_TRY_ASSIGN(const GroupSnapshot snapshot, directory_.groups().describe(group));
  if (snapshot.type == GroupType::kShare) {
    WEIR_TRY(DirectoryShareGroups(directory_.coordinators()).delete_state(group));
  }
  return directory_.groups().delete_group(group);
}

Result<std::vector<TransactionListing>> EmbeddedAdmin::list_transactions() {
  std::vector<TransactionListing> listed;
  if (directory_.read_only()) {
    return listed;
  }
  WEIR_TRY(directory_.transactions().start());
  for (const TransactionCoordinator::Description& known : directory_.transactions().list()) {
    listed.push_back({known.transactional_id, known.value.status == TransactionStatus::kOngoing});
  }
  return listed;
}

Result<std::vector<PartitionOffset>> EmbeddedAdmin::group_offsets(const std::string& group) {
  WEIR_TRY(directory_.refresh());
  return directory_.groups().all_committed(group);
}

Status EmbeddedAdmin::delete_group_offsets(const std::string& group,
                                           std::span<const TopicPartition> partitions) {
  if (directory_.read_only()) {
    return Error(Errc::kReadOnly,
                 fmt::format("offsets of group {} cannot be deleted through a log that was opened "
                             "for reading",
                             group));
  }
  return directory_.groups().delete_offsets(group, partitions);
}

}  // namespace weir::log

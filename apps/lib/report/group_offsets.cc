#include "apps/lib/report/group_offsets.h"

#include "apps/lib/report/json_values.h"

#include <weir/log/lag.h>

#include <algorithm>
#include <iterator>

namespace weir::report {

Result<std::vector<GroupLag>> group_lags(Backend& backend, const std::string& group) {
  Admin& admin = backend.admin();
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, admin.group_offsets(group));
  std::vector<TopicPartition> partitions;
  std::ranges::transform(offsets, std::back_inserter(partitions), &PartitionOffset::first);
  WEIR_TRY_ASSIGN(const auto ends, admin.list_partition_offsets(partitions));
  std::vector<GroupLag> lags;
  for (const auto& [partition, committed] : offsets) {
    const PartitionOffsets& at = ends[lags.size()];
    WEIR_TRY_ASSIGN(const std::int64_t lag,
                    log::lag_between(backend, partition, committed.offset, at.high_watermark));
    lags.push_back({partition, committed, at.high_watermark, lag});
  }
  return lags;
}

Json group_lag_json(const std::string& group, const GroupLag& one) {
  return {{"group", group},
          {"topic", one.partition.topic},
          {"partition", one.partition.partition.value()},
          {"currentOffset", wide(one.committed.offset)},
          {"logEndOffset", wide(one.end)},
          {"lag", wide(one.lag)},
          {"leaderEpoch", one.committed.leader_epoch.value()},
          {"metadata", one.committed.metadata}};
}

Json share_offset_json(const std::string& group, const log::ShareGroupOffset& one) {
  return {{"group", group},
          {"topic", one.partition.topic},
          {"partition", one.partition.partition.value()},
          {"startOffset", wide(one.start)},
          {"lag", wide(one.lag)}};
}

Json group_json(const FoundGroup& found) {
  const GroupDescription& group = found.description;
  return {{"group", group.group_id},
          {"state", group.state},
          {"protocolType", group.protocol_type},
          {"assignor", group.assignor},
          {"generation", group.generation},
          {"members", group.members.size()},
          {"type", std::string(found.type_name())}};
}

Json partition_json(const TopicPartition& partition) {
  return {{"topic", partition.topic}, {"partition", partition.partition.value()}};
}

Json member_json(const GroupMemberDescription& member) {
  return {{"memberId", member.member_id},
          {"groupInstanceId", null_if_empty(member.instance_id)},
          {"clientId", member.client_id},
          {"host", member.host},
          {"partitions", array_of(member.partitions, partition_json)}};
}

}  // namespace weir::report

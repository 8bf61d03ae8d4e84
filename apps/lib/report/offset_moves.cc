#include "apps/lib/report/offset_moves.h"

#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::report {
namespace {

Result<Offset> resolve_target(Admin& admin, const TopicPartition& partition,
                              const PartitionOffsets& at, const OffsetTarget& target) {
  switch (target.kind) {
    case OffsetTarget::Kind::kEarliest:
      return at.log_start;
    case OffsetTarget::Kind::kLatest:
      return at.high_watermark;
    case OffsetTarget::Kind::kTime: {
      WEIR_TRY_ASSIGN(const std::optional<Offset> found,
                      admin.offset_for_time(partition, target.time));
      return found.value_or(at.high_watermark);
    }
    case OffsetTarget::Kind::kOffset:
      break;
  }
  WEIR_TRY(check_offset_in_log(partition, at, target.offset));
  return target.offset;
}

using CurrentOffsets = std::map<TopicPartition, std::optional<Offset>>;

Result<std::vector<OffsetMove>> plan_moves(Admin& admin, CurrentOffsets current,
                                           const std::vector<TopicPartition>& partitions,
                                           const OffsetTarget& target) {
  // A request must not name a partition twice.
  const std::set<TopicPartition> distinct(partitions.begin(), partitions.end());
  const std::vector<TopicPartition> names(distinct.begin(), distinct.end());
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffsets> all, admin.list_partition_offsets(names));
  std::vector<OffsetMove> moves;
  for (const TopicPartition& partition : partitions) {
    const auto index = std::ranges::lower_bound(names, partition) - names.begin();
    WEIR_TRY_ASSIGN(const Offset next,
                    resolve_target(admin, partition, all[static_cast<std::size_t>(index)], target));
    moves.push_back({partition, current[partition], next});
  }
  return moves;
}

}  // namespace

Status check_offset_in_log(const TopicPartition& partition, const PartitionOffsets& at,
                           Offset offset) {
  if (offset >= at.log_start && offset <= at.high_watermark) {
    return {};
  }
  const std::int64_t end = at.high_watermark.value();
  const std::string contents =
      at.log_start == at.high_watermark
          ? "is empty"
          : fmt::format("holds offsets {} to {}", at.log_start.value(), end - 1);
  return Error(Errc::kOffsetOutOfRange,
               fmt::format("offset {} is outside {}, which {}; use {} for the end of the partition",
                           offset.value(), partition.to_string(), contents, end));
}

Result<std::vector<OffsetMove>> plan_offset_moves(Admin& admin, const std::string& group,
                                                  const std::vector<TopicPartition>& partitions,
                                                  const OffsetTarget& target) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> committed, admin.group_offsets(group));
  CurrentOffsets current;
  for (const auto& [partition, at] : committed) {
    current[partition] = at.offset;
  }
  return plan_moves(admin, std::move(current), partitions, target);
}

Result<std::vector<OffsetMove>> plan_share_moves(Admin& admin,
                                                 const std::vector<log::ShareGroupOffset>& current,
                                                 const std::vector<TopicPartition>& partitions,
                                                 const OffsetTarget& target) {
  CurrentOffsets starts;
  for (const log::ShareGroupOffset& one : current) {
    starts[one.partition] = one.start;
  }
  return plan_moves(admin, std::move(starts), partitions, target);
}

Status commit_offset_moves(Backend& log, const std::string& group,
                           const std::vector<OffsetMove>& moves) {
  std::vector<PartitionOffset> offsets;
  offsets.reserve(moves.size());
  for (const OffsetMove& move : moves) {
    offsets.emplace_back(move.partition, CommittedOffset{move.next, kNoLeaderEpoch, move.metadata});
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> member, log.make_group(group));
  return member->commit(offsets);
}

Result<std::vector<TopicPartition>> partitions_of(Admin& admin, const std::string& topic,
                                                  const std::vector<std::int32_t>& only) {
  WEIR_TRY_ASSIGN(const TopicDescription description, admin.describe_topic(topic));
  std::vector<TopicPartition> partitions;
  for (const std::int32_t partition : only) {
    if (partition < 0 || partition >= description.partitions) {
      return Error(Errc::kUnknownTopic, fmt::format("topic {} has partitions 0 to {}, not {}",
                                                    topic, description.partitions - 1, partition));
    }
    partitions.push_back({topic, PartitionId(partition)});
  }
  for (std::int32_t i = 0; only.empty() && i < description.partitions; ++i) {
    partitions.push_back({topic, PartitionId(i)});
  }
  return partitions;
}

Json offset_move_json(const OffsetMove& move) {
  return {{"topic", move.partition.topic},
          {"partition", move.partition.partition.value()},
          {"currentOffset", wide(move.current)},
          {"newOffset", wide(move.next)}};
}

}  // namespace weir::report

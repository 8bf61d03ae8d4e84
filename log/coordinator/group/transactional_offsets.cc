#include "log/coordinator/group/group_offsets.h"
#include "log/coordinator/group/offset_records.h"
#include "log/format/record/batch_builder.h"

#include <algorithm>
#include <utility>

// Offsets that a transaction commits (KIP-98, KIP-447): a transactional batch of offset records in
// the group's partition of `__consumer_offsets`, then the producer's marker there.

namespace weir::log {
namespace {

constexpr std::size_t kPendingBatchBytesMax = 64U << 20U;

}  // namespace

Result<TopicPartition> GroupOffsets::partition_of(const std::string& group) {
  WEIR_TRY(topic_.ensure_exists());
  const PartitionId index = partition_for_group(group, topic_.partition_count());
  const MutexLock lock(mutex_);
  WEIR_TRY_ASSIGN(const Shard* at, shard(index));
  return at->partition->options().name;
}

Status GroupOffsets::commit_in_transaction(const std::string& group, ProducerId producer,
                                           ProducerEpoch epoch,
                                           std::span<const PartitionOffset> offsets) {
  if (offsets.empty()) {
    return {};
  }
  const Timestamp now = clock_.now();
  WEIR_TRY_ASSIGN(std::vector<OffsetValue> values, values_of(group, offsets, now));
  BatchBuilder builder(kPendingBatchBytesMax);
  WEIR_TRY(append_offset_records(builder, group, offsets, values));
  // Coordinators write without sequences of their own; the number is what Kafka's writes.
  const BatchBuilder::Producer stamp{producer, epoch, 0, true};
  WEIR_TRY(topic_.ensure_exists());
  const PartitionId index = partition_for_group(group, topic_.partition_count());
  const Appending appending(*this);
  // Known as pending from before the append on, so that nobody takes the older ones for stable.
  std::shared_ptr<Partition> log;
  std::uint64_t append = 0;
  {
    const MutexLock lock(mutex_);
    WEIR_TRY_ASSIGN(Shard * at, shard(index));
    log = at->partition;
    append = ++last_append_;
    Pending& pending = at->pending[producer];
    for (std::size_t i = 0; i < values.size(); ++i) {
      pending.offsets.push_back(
          {group, offsets[i].first, Entry{std::move(values[i]), kOffsetMax}, append});
    }
  }
  const Result<Partition::Appended> appended =
      log->append(builder.seal(stamp), AppendOrigin::kCoordinator);
  const MutexLock lock(mutex_);
  WEIR_TRY_ASSIGN(Shard * at, shard(index));
  on_append_answered(*at, producer, append,
                     appended.ok() ? std::optional(appended->base_offset) : std::nullopt);
  return appended.status();
}

void GroupOffsets::on_append_answered(Shard& shard, ProducerId producer, std::uint64_t append,
                                      std::optional<Offset> written_at) {
  const auto found = shard.pending.find(producer);
  if (found == shard.pending.end()) {
    return;
  }
  Pending& pending = found->second;
  if (written_at) {
    for (PendingOffset& one : pending.offsets) {
      if (one.append == append) {
        one.entry.written_at = *written_at;
      }
    }
  } else {
    std::erase_if(pending.offsets, [&](const PendingOffset& one) { return one.append == append; });
  }
  shard.settle(producer);
}

void GroupOffsets::note_marker(PartitionId index, ProducerId producer, bool commit, Offset end) {
  const MutexLock lock(mutex_);
  // What was not read yet has the marker when it is.
  const auto at = shards_.find(index);
  if (at == shards_.end()) {
    return;
  }
  if (const auto found = at->second.pending.find(producer); found != at->second.pending.end()) {
    found->second.markers.push_back({end, commit, false});
  }
}

void GroupOffsets::on_marker_durable(PartitionId index, ProducerId producer, Offset end) {
  const MutexLock lock(mutex_);
  const auto at = shards_.find(index);
  if (at == shards_.end()) {
    return;
  }
  if (const auto found = at->second.pending.find(producer); found != at->second.pending.end()) {
    for (Marker& marker : found->second.markers) {
      marker.is_durable = marker.is_durable || marker.end == end;
    }
    at->second.settle(producer);
  }
}

}  // namespace weir::log

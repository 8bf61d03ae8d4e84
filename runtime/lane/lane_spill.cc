#include "runtime/lane/held_blocks.h"
#include "runtime/lane/lane_shard.h"

// Hot sessions, whose waiting records are left to the log.

namespace weir::internal {
namespace {

// A session with a smaller share is part of a general backlog, which spilling would not shorten.
constexpr std::uint64_t kFloodShare = 32;

}  // namespace

void LaneShard::set_spilled(Lane& lane, bool is_spilled) {
  if (is_spilled && !lane.has(Lane::kSpilled)) {
    lane.set(Lane::kSpilled);
    ++partition_of(lane).spilled;
  } else if (!is_spilled && lane.has(Lane::kSpilled)) {
    lane.clear(Lane::kSpilled);
    --partition_of(lane).spilled;
  }
}

bool LaneShard::gives_back(std::uint32_t index, const Delivery& record) {
  Lane& lane = lanes_[index];
  const bool may_stay = has_room(lane) || partition_of(lane).spilled >= options_.spilled_lanes_max;
  if (record.is_refill || (!lane.has(Lane::kSpilled) && may_stay)) {
    return false;
  }
  set_spilled(lane, true);
  report_.completions.push_back({.partition = record.partition,
                                 .epoch = partitions_[record.partition].epoch,
                                 .seq = record.seq,
                                 .block = record.block,
                                 .fate = Fate::kSpilled,
                                 .releases = true});
  return true;
}

void LaneShard::check_hunger(const Lane& lane) {
  // A failing batch returns to the lane, which would grow with every retry. See forget_failure().
  if (options_.batch_records_max > 1 && lane.has(Lane::kFailing)) {
    return;
  }
  if (lane.length == options_.lane_records_max / 4 || lane.length == 0) {
    report_.hungry.push_back({lane.partition, partitions_[lane.partition].epoch, lane.hash});
  }
}

void LaneShard::spill_hot(std::uint32_t number) {
  const Partition& partition = partitions_[number];
  if (!partition.is_open || partition.is_draining) {
    return;
  }
  std::uint64_t total = 0;
  std::uint64_t most = 0;
  std::uint32_t hottest = kNone;
  for (std::uint32_t index = partition.lanes; index != kNone;
       index = lanes_[index].partition_next) {
    std::uint64_t bytes = 0;
    for (std::uint32_t node = lanes_[index].head; node != kNone; node = nodes_[node].next) {
      bytes += bytes_of(*nodes_[node].record);
    }
    total += bytes;
    if (bytes > most) {
      most = bytes;
      hottest = index;
    }
  }
  // One that is spilled may have records under way that belong behind those of its lane.
  if (most * 2 > total && !lanes_[hottest].has(Lane::kSpilled)) {
    spill_queue(hottest);
  }
}

std::uint32_t LaneShard::find_flood(const Partition& partition) const {
  const auto is_flood = [&](std::uint32_t index) {
    return lanes_[index].length * kFloodShare > partition.records - partition.stash_count;
  };
  std::uint32_t index = nodes_[partition.stash_head].lane;
  if (!is_flood(index)) {  // it may only seem small beside a flood that is in memory
    index = partition.lanes;
    while (index != kNone && (lanes_[index].has(Lane::kSpilled) || !is_flood(index))) {
      index = lanes_[index].partition_next;
    }
  }
  return index;
}

void LaneShard::spill_floods(const ShardCommand& command) {
  const Partition& partition = partitions_[command.partition];
  std::uint32_t left = partition.is_open && !partition.is_draining ? command.seq : 0;
  for (; left > 0 && partition.stash_head != kNone; --left) {
    const std::uint32_t index = find_flood(partition);
    if (index == kNone) {
      break;
    }
    spill_queue(index);
  }
  if (command.kind != ShardCommand::Kind::kSpillLargeFloods) {
    return;
  }
  // An estimate, because a partition can hold millions of records.
  const auto bytes_in = [this](const Lane& lane) {
    return lane.length == 0 ? 0 : lane.length * bytes_of(*nodes_[lane.tail].record);
  };
  std::uint64_t total = 0;
  for (std::uint32_t index = partition.lanes; index != kNone;
       index = lanes_[index].partition_next) {
    total += bytes_in(lanes_[index]);
  }
  for (std::uint32_t index = partition.lanes; index != kNone && left > 0;
       index = lanes_[index].partition_next) {
    if (!lanes_[index].has(Lane::kSpilled) && bytes_in(lanes_[index]) * kFloodShare > total) {
      spill_queue(index);
      --left;
    }
  }
}

void LaneShard::spill_queue(std::uint32_t index) {
  Lane& lane = lanes_[index];
  Partition& partition = partitions_[lane.partition];
  // A lane that is ready, or waits for its head's next attempt, keeps that one.
  const bool keeps_head = lane.current == kNone || skips_head(index);
  const std::uint32_t last = keeps_head ? lane.head : kNone;
  std::uint32_t node = keeps_head ? nodes_[lane.head].next : lane.head;
  if (node == kNone && lane.stashed == 0) {
    return;
  }
  if (lane.length > options_.lane_records_max) {
    overflow_ -= lane.length - options_.lane_records_max;
  }
  set_spilled(lane, true);
  while (node != kNone) {
    const std::uint32_t next = nodes_[node].next;
    push_completion(lane, nodes_[node], Fate::kSpilled, true);
    --partition.records;
    nodes_.release(node);
    node = next;
  }
  lane.tail = last;
  if (keeps_head) {
    nodes_[last].next = kNone;
  } else {
    lane.head = kNone;
  }
  lane.length = keeps_head ? 1 : 0;
  discard_stashed(index, Fate::kSpilled);
  report_.hungry.push_back({lane.partition, partition.epoch, lane.hash});
}

void LaneShard::end_spill(std::uint32_t number, std::uint64_t hash) {
  const auto is_one = [&](std::uint32_t index) {
    const Lane& lane = lanes_[index];
    return lane.hash == hash && lane.partition == number && lane.has(Lane::kSpilled);
  };
  // More than one only when two sessions have the same hash.
  for (std::uint32_t index = table_.find(table_hash(hash, number), is_one); index != kNone;
       index = table_.find(table_hash(hash, number), is_one)) {
    Lane& lane = lanes_[index];
    set_spilled(lane, false);
    if (lane.state == LaneState::kIdle && !lane.has(Lane::kQuarantined) && lane.stashed == 0) {
      set_evictable(index);
    }
  }
}

}  // namespace weir::internal

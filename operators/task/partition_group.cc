#include "operators/task/partition_group.h"

#include <weir/operators/internal/row_number.h>
#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

// The first record, and those after it that precede the next record of another partition.
std::size_t PartitionGroup::run_length(const Fifo& fifo, std::span<const RecordView> records,
                                       ExactTime other, bool other_wins_ties) {
  std::size_t count = 0;
  for (; count < records.size(); ++count) {
    const RecordView& record = records[count];
    const bool comes_first =
        record.timestamp < other.timestamp ||
        (other_wins_ties ? fifo.time_of(record) < other : fifo.time_of(record) <= other);
    if (record.timestamp < 0 || (!comes_first && count != 0)) {
      break;
    }
  }
  return count;
}

std::size_t PartitionGroup::add_partition(Timestamp partition_time, InvalidTimestamp policy,
                                          const InputFractions* fractions) {
  Fifo fifo;
  fifo.time = partition_time;
  fifo.newest = partition_time;
  fifo.policy = policy;
  fifo.fractions = fractions;
  tie_order_.push_back(fifos_.size());
  fifos_.push_back(std::move(fifo));
  stream_time_ = std::max(stream_time_, partition_time);
  return fifos_.size() - 1;
}

void PartitionGroup::prefer(std::size_t partition, std::size_t rank) {
  std::erase(tie_order_, partition);
  fifos_[partition].rank = rank;
  const auto rank_of = [this](std::size_t other) { return fifos_[other].rank; };
  tie_order_.insert(std::ranges::upper_bound(tie_order_, rank, {}, rank_of), partition);
}

void PartitionGroup::follow(std::size_t partition, std::size_t sibling) {
  std::erase(tie_order_, partition);
  const auto at = std::ranges::find(tie_order_, sibling);
  fifos_[partition].rank = fifos_[sibling].rank;
  tie_order_.insert(at + 1, partition);
}

void PartitionGroup::set_position(std::size_t partition, Offset offset, LeaderEpoch epoch) {
  fifos_[partition].position = offset;
  fifos_[partition].inserted_at = kNoOffset;
  fifos_[partition].epoch = epoch;
}

void PartitionGroup::raise_time(Fifo& fifo) {
  if (!fifo.blocks.empty()) {
    fifo.time = std::max(fifo.time, head_of(fifo).timestamp);
  }
}

void PartitionGroup::mend_timestamps(Fifo& fifo, RecordViews& records) {
  if (fifo.policy == InvalidTimestamp::kSkip) {
    std::erase_if(records, [](const RecordView& record) { return record.timestamp < 0; });
    return;
  }
  for (RecordView& record : records) {
    if (record.timestamp < 0) {
      record.timestamp = fifo.newest;
    }
    fifo.newest = std::max(fifo.newest, record.timestamp);
  }
}

std::size_t PartitionGroup::add(std::size_t partition, RecordBlock block) {
  Fifo& fifo = fifos_[partition];
  const std::size_t read = block.records.size();
  if (fifo.policy != InvalidTimestamp::kFail) {
    mend_timestamps(fifo, block.records);
  }
  const std::size_t left_out = read - block.records.size();
  fifo.position = block.next_offset;
  fifo.epoch = block.leader_epoch;
  if (block.records.empty()) {
    return left_out;
  }
  for (RecordView& record : block.records) {
    if (const std::uint32_t number = record.headers.empty() ? 0 : take_row_number(record.headers)) {
      fifo.row_numbers.emplace_back(record.offset, number);
    }
  }
  fifo.buffered += block.records.size();
  fifo.blocks.push_back(std::move(block));
  if (fifo.blocks.size() == 1) {
    raise_time(fifo);
  }
  return left_out;
}

void PartitionGroup::pass(std::size_t partition, const RecordViews& records) {
  Fifo& fifo = fifos_[partition];
  WEIR_ASSERT(fifo.blocks.empty() && !records.empty());
  RecordBlock& block = fifo.blocks.emplace_back();
  block.leader_epoch = fifo.epoch;
  block.records = records;
  fifo.buffered = fifo.passed = records.size();
  raise_time(fifo);
}

void PartitionGroup::take_back(std::size_t partition) {
  if (Fifo& fifo = fifos_[partition]; fifo.passed != 0) {
    fifo.buffered -= std::exchange(fifo.passed, 0);
    fifo.blocks.pop_front();
    fifo.head = 0;
  }
}

const RecordView* PartitionGroup::latest(std::size_t partition, std::size_t count,
                                         Offset end) const {
  const RecordView* latest = nullptr;
  std::size_t head = fifos_[partition].head;
  for (const RecordBlock& block : fifos_[partition].blocks) {
    for (const RecordView& record : std::span(block.records).subspan(std::exchange(head, 0))) {
      if (count-- == 0 || record.offset >= end) {
        return latest;
      }
      latest = latest == nullptr || record.timestamp >= latest->timestamp ? &record : latest;
    }
  }
  return latest;
}

std::uint32_t PartitionGroup::Fifo::row_number_of(const RecordView& record) const {
  const auto found = std::ranges::lower_bound(row_numbers, record.offset, {},
                                              [](const auto& entry) { return entry.first; });
  return found != row_numbers.end() && found->first == record.offset ? found->second : 0;
}

void PartitionGroup::reset(std::size_t partition) {
  const Fifo before = std::exchange(fifos_[partition], Fifo());
  fifos_[partition].policy = before.policy;
  fifos_[partition].fractions = before.fractions;
  fifos_[partition].rank = before.rank;
}

std::span<const RecordView> PartitionGroup::takeable(const Fifo* fifo, bool only_cleared) {
  if (fifo == nullptr) {
    return {};
  }
  const auto rest = std::span(fifo->blocks.front().records).subspan(fifo->head);
  return {rest.begin(),
          only_cleared ? std::ranges::lower_bound(rest, fifo->cleared_end, {}, &RecordView::offset)
                       : rest.end()};
}

Result<std::optional<PartitionGroup::Run>> PartitionGroup::next(std::size_t records_max) const {
  WEIR_ASSERT(records_max > 0);
  if (is_stalled_) {
    return std::optional<Run>();
  }
  // The chosen head, and the smallest of the others: the run ends where that one comes first.
  const Fifo* chosen = nullptr;
  std::size_t index = 0;
  ExactTime chosen_time;
  ExactTime before{INT64_MAX};
  bool before_wins_ties = false;
  bool takes_only_cleared = false;
  for (const std::size_t i : tie_order_) {
    const Fifo& fifo = fifos_[i];
    if (fifo.blocks.empty()) {
      if (fifo.awaited && !fifo.is_blocked) {
        return std::optional<Run>();
      }
      takes_only_cleared |= fifo.awaited;
      continue;
    }
    if (fifo.blocker.has_value()) {
      continue;
    }
    const ExactTime time = fifo.time_of(head_of(fifo));
    if (chosen == nullptr || time < chosen_time) {
      if (chosen != nullptr) {
        before = chosen_time;
        before_wins_ties = true;
      }
      chosen = &fifo;
      chosen_time = time;
      index = i;
    } else if (time < before) {
      before = time;
      before_wins_ties = false;
    }
  }
  const std::span<const RecordView> rest = takeable(chosen, takes_only_cleared);
  if (chosen == nullptr || rest.empty()) {
    return std::optional<Run>();
  }
  const std::size_t count =
      run_length(*chosen, rest.first(std::min(rest.size(), records_max)), before, before_wins_ties);
  if (count == 0) {
    return negative_timestamp(rest.front());
  }
  return std::optional<Run>(Run{index, rest.first(count)});
}

void PartitionGroup::time_first_tombstones(std::size_t partition, Timestamp time) {
  Fifo& fifo = fifos_[partition];
  for (RecordView& record : std::span(fifo.blocks.front().records).subspan(fifo.head)) {
    if (record.timestamp != 0 || !record.value.is_null()) {
      break;
    }
    record.timestamp = time;
  }
  raise_time(fifo);
}

Error PartitionGroup::negative_timestamp(const RecordView& record) {
  return {Errc::kInvalidTimestamp,
          fmt::format("record at offset {} has timestamp {}: negative timestamps have no "
                      "place in stream time",
                      record.offset.value(), record.timestamp)};
}

void PartitionGroup::take(std::size_t partition, std::size_t count) {
  Fifo& fifo = fifos_[partition];
  while (count > 0) {
    WEIR_ASSERT(!fifo.blocks.empty());
    const RecordBlock& block = fifo.blocks.front();
    const std::size_t here = std::min(count, block.records.size() - fifo.head);
    for (std::size_t i = 0; i < here; ++i) {
      fifo.time = std::max(fifo.time, block.records[fifo.head + i].timestamp);
    }
    const Offset last = block.records[fifo.head + here - 1].offset;
    while (!fifo.row_numbers.empty() && fifo.row_numbers.front().first <= last) {
      fifo.row_numbers.pop_front();
    }
    fifo.head += here;
    fifo.buffered -= here;
    fifo.passed -= std::min(fifo.passed, here);
    count -= here;
    if (fifo.head == block.records.size()) {
      fifo.blocks.pop_front();
      fifo.head = 0;
    }
  }
  stream_time_ = std::max(stream_time_, fifo.time);
  raise_time(fifo);
}

bool PartitionGroup::empty() const {
  return std::all_of(fifos_.begin(), fifos_.end(),
                     [](const Fifo& fifo) { return fifo.blocks.empty(); });
}

bool PartitionGroup::is_ready() const {
  const auto has_next = [](const Fifo& fifo) { return !fifo.blocks.empty() && !fifo.blocker; };
  const auto is_awaited = [](const Fifo& fifo) { return fifo.awaited && fifo.blocks.empty(); };
  if (std::ranges::any_of(fifos_, is_awaited)) {
    const Result<std::optional<Run>> cleared = next(1);
    return !cleared.ok() || cleared->has_value();
  }
  return !is_stalled_ && std::ranges::any_of(fifos_, has_next);
}

bool PartitionGroup::lacks_input() const {
  return std::any_of(fifos_.begin(), fifos_.end(),
                     [](const Fifo& fifo) { return fifo.blocks.empty(); });
}

void PartitionGroup::begin_insertion(std::size_t partition, Offset first) {
  Fifo& fifo = fifos_[partition];
  WEIR_ASSERT(fifo.blocks.empty() && first < fifo.position);
  fifo.inserted_at = std::exchange(fifo.position, first);
}

Offset PartitionGroup::position(std::size_t partition) const {
  return std::max(next_offset(partition), fifos_[partition].inserted_at);
}

Offset PartitionGroup::next_offset(std::size_t partition) const {
  const Fifo& fifo = fifos_[partition];
  return fifo.blocks.empty() || fifo.passed != 0 ? fifo.position : head_of(fifo).offset;
}

LeaderEpoch PartitionGroup::leader_epoch(std::size_t partition) const {
  const Fifo& fifo = fifos_[partition];
  return fifo.blocks.empty() ? fifo.epoch : fifo.blocks.front().leader_epoch;
}

}  // namespace weir::internal

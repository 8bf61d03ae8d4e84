#include "apps/lib/report/merged_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::report {
namespace {

constexpr Duration kMergePollTime = std::chrono::milliseconds(100);
constexpr auto kSilenceMax = std::chrono::seconds(5);
constexpr std::size_t kBufferedBytesMax = 128U << 20U;
constexpr std::int64_t kWindowMin = 16;
constexpr std::int64_t kWindowMax = std::int64_t{1} << 59;

std::size_t window_bytes_max(std::size_t ranges) {
  return std::min<std::size_t>(kBufferedBytesMax / 2 / ranges, 4U << 20U);
}

}  // namespace

std::size_t payload_bytes(const RecordView& record) {
  return record.key.size() + record.value.size() + record.headers.encoded().size();
}

SourceOptions MergedReader::source_options(std::size_t ranges, bool read_committed) {
  const std::size_t share = (8U << 20U) / std::max<std::size_t>(ranges, 1);
  return {.partition_bytes_max = std::clamp<std::size_t>(share, 8U << 10U, 256U << 10U),
          .read_committed = read_committed};
}

Result<MergedReader> MergedReader::open(RecordSource& source,
                                        const std::vector<OffsetRange>& ranges, Options options) {
  MergedReader reader(source, std::move(options));
  std::vector<TopicPartition> partitions;
  for (const OffsetRange& range : ranges) {
    const auto share = static_cast<std::int64_t>(reader.options_.records_expected / ranges.size());
    reader.drained_.push_back(static_cast<std::uint32_t>(partitions.size()));
    reader.lanes_.push_back({.from = range.from, .to = range.to, .window = share + kWindowMin});
    partitions.push_back(range.partition);
  }
  WEIR_TRY(source.assign(std::move(partitions)));
  for (const std::uint32_t index : reader.drained_) {
    source.pause(index);
  }
  reader.add_cuts(ranges);
  return reader;
}

void MergedReader::add_cuts(const std::vector<OffsetRange>& ranges) {
  std::map<std::int32_t, std::uint32_t> indexes;
  for (std::uint32_t index = 0; index < ranges.size(); ++index) {
    indexes[ranges[index].partition.partition.value()] = index;
  }
  for (const internal::GrowthStep& step : options_.growth.steps) {
    for (const auto& [partition, child] : indexes) {
      const auto parent = indexes.find(partition % step.from);
      if (partition >= step.from && parent != indexes.end() && !step.cuts.empty()) {
        lanes_[is_backward() ? parent->second : child].cuts.push_back(
            {parent->second, child, step.cuts[static_cast<std::size_t>(parent->first)]});
      }
    }
  }
}

bool MergedReader::is_held(std::uint32_t index) const {
  return std::ranges::any_of(lanes_[index].cuts, [this](const Cut& cut) {
    const std::uint32_t first = is_backward() ? cut.child : cut.parent;
    const Offset at = position(cut.parent);
    return !is_finished(first) && lanes_[first].failure.ok() &&
           (is_backward() ? at <= cut.offset : at < cut.offset);
  });
}

void MergedReader::requeue_held() {
  std::erase_if(held_, [this](std::uint32_t index) {
    if (is_held(index)) {
      return false;
    }
    enqueue(index);
    return true;
  });
}

Offset MergedReader::position(std::size_t range) const {
  const Lane& lane = lanes_[range];
  if (lane.is_reading || lane.records.empty()) {
    return is_backward() ? lane.to : lane.from;
  }
  return is_backward() ? lane.records.back().offset.next() : lane.records.front().offset;
}

bool MergedReader::is_finished(std::size_t range) const {
  const Lane& lane = lanes_[range];
  return lane.records.empty() && lane.from >= lane.to && lane.failure.ok();
}

void MergedReader::release(Lane& lane) {
  lane.records.clear();
  lane.owners.clear();
  bytes_ -= std::exchange(lane.bytes, 0);
}

void MergedReader::enqueue(std::uint32_t index) {
  Lane& lane = lanes_[index];
  if (lane.records.empty() || std::exchange(lane.is_queued, true)) {
    return;
  }
  const std::int64_t number = index;
  heads_.push(is_backward() ? Head(lane.records.back().timestamp, number)
                            : Head(~lane.records.front().timestamp, ~number));
}

Status MergedReader::start_reading(std::uint32_t index) {
  Lane& lane = lanes_[index];
  release(lane);
  if (lane.from >= lane.to || !lane.failure.ok()) {
    stop_reading(index);
    return {};
  }
  lane.window = std::min(lane.window, lane.to.value() - lane.from.value());
  lane.window_position = lane.to.plus(-lane.window);
  reading_ += std::exchange(lane.is_reading, true) ? 0U : 1U;
  source_->resume(index);
  return source_->seek(index, is_backward() ? lane.window_position : lane.from);
}

void MergedReader::stop_reading(std::uint32_t index) {
  reading_ -= std::exchange(lanes_[index].is_reading, false) ? 1U : 0U;
  source_->pause(index);
  enqueue(index);
}

void MergedReader::abandon(std::size_t range) {
  Lane& lane = lanes_[range];
  lane.to = lane.from;
  release(lane);
  stop_reading(static_cast<std::uint32_t>(range));
}

void MergedReader::take(RecordBlock& block) {
  Lane& lane = lanes_[block.assignment];
  if (lane.failure.ok()) {
    const bool is_other_topic = !block.topic_id.is_zero() && !options_.topic_id.is_zero() &&
                                block.topic_id != options_.topic_id;
    lane.failure =
        is_other_topic ? Error(Errc::kUnknownTopic, "the topic was created again") : block.status;
  }
  if (!lane.failure.ok()) {
    return;
  }
  const Offset first = is_backward() ? lane.window_position : lane.from;
  for (const RecordView& record : block.records) {
    if (record.offset >= first && record.offset < lane.to) {
      lane.records.push_back(record);
    }
    lane.bytes += payload_bytes(record) + sizeof(record);
    bytes_ += payload_bytes(record) + sizeof(record);
  }
  lane.owners.push_back(std::move(block.owner));
  (is_backward() ? lane.window_position : lane.from) =
      std::max(first, std::min(block.next_offset, lane.to));
}

// A log can only be read forward, so a window counts once it has been read to its end. Windows grow
// to cross gaps quickly. One that is too large or damaged is replaced by its newest part.
Status MergedReader::settle_window(std::uint32_t index) {
  Lane& lane = lanes_[index];
  const std::int64_t rest = lane.to.value() - lane.window_position.value();
  const std::size_t bytes_max = window_bytes_max(lanes_.size());
  if (rest == 0) {
    lane.to = lane.to.plus(-lane.window);
    if (lane.bytes < bytes_max / 4) {
      lane.window = std::min(lane.window, kWindowMax) * (lane.records.empty() ? 8 : 4);
    }
    if (lane.records.empty()) {
      return start_reading(index);
    }
    stop_reading(index);
    return {};
  }
  if (!lane.failure.ok() && lane.failure.error().code() == Errc::kCorrupt && rest > 1) {
    lane.failure = Status();
  } else if (lane.failure.ok() && lane.bytes <= bytes_max) {
    return {};
  }
  lane.window = rest / 2 + rest % 2;
  return start_reading(index);
}

Status MergedReader::settle(std::uint32_t index) {
  if (is_backward()) {
    return settle_window(index);
  }
  if (lanes_[index].records.empty()) {
    return start_reading(index);
  }
  stop_reading(index);
  return {};
}

void MergedReader::fail_silent_lanes() {
  for (std::uint32_t index = 0; index < lanes_.size(); ++index) {
    if (Lane& lane = lanes_[index]; lane.is_reading) {
      lane.failure =
          Error(Errc::kTimedOut, fmt::format("no records arrived within {} seconds; check that its "
                                             "leader is available",
                                             kSilenceMax.count()));
      release(lane);
      stop_reading(index);
    }
  }
}

Status MergedReader::take_all(std::vector<RecordBlock>& blocks) {
  std::map<std::uint32_t, Offset> positions;  // before the blocks
  for (RecordBlock& block : blocks) {
    if (lanes_[block.assignment].is_reading) {
      positions.try_emplace(block.assignment, position(block.assignment));
      take(block);
    } else if (lanes_[block.assignment].failure.ok()) {
      lanes_[block.assignment].failure = block.status;  // a deletion also hits paused ones
    }
  }
  for (const auto& [index, before] : positions) {
    WEIR_TRY(settle(index));
    has_moved_ = has_moved_ || position(index) != before;
  }
  return {};
}

Result<bool> MergedReader::fill(MonotonicTime deadline) {
  for (const std::uint32_t index : std::exchange(drained_, {})) {
    WEIR_TRY(start_reading(index));
  }
  MonotonicTime last_response = system_clock().monotonic();
  while (reading_ > 0 && (bytes_ < kBufferedBytesMax || heads_.empty())) {
    if (options_.is_cancelled && options_.is_cancelled()) {
      return Error(Errc::kClosed, "the scan was cancelled because the program is stopping");
    }
    if (has_moved_ && system_clock().monotonic() >= deadline) {
      return false;
    }
    WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(kMergePollTime));
    WEIR_TRY(take_all(blocks));
    if (!blocks.empty()) {
      last_response = system_clock().monotonic();
    } else if (system_clock().monotonic() - last_response >= kSilenceMax) {
      fail_silent_lanes();
    }
  }
  return true;
}

namespace {

template <class Queue>
auto take_from_end(Queue& queue, bool is_back) {
  auto taken = is_back ? queue.back() : queue.front();
  is_back ? queue.pop_back() : queue.pop_front();
  return taken;
}

}  // namespace

Result<std::optional<MergedReader::Item>> MergedReader::next(MonotonicTime deadline) {
  for (;;) {
    if (!drained_.empty() || reading_ > 0) {
      WEIR_TRY_ASSIGN(const bool is_filled, fill(deadline));
      if (!is_filled) {
        return std::optional<Item>();
      }
    }
    requeue_held();
    if (heads_.empty()) {
      return std::optional<Item>();
    }
    const auto index =
        static_cast<std::uint32_t>(is_backward() ? heads_.top().second : ~heads_.top().second);
    heads_.pop();
    Lane& lane = lanes_[index];
    lane.is_queued = false;
    if (lane.records.empty()) {
      continue;  // abandoned
    }
    if (is_held(index)) {
      held_.push_back(index);
      continue;
    }
    const Item item{index, take_from_end(lane.records, is_backward())};
    if (lane.records.empty()) {
      drained_.push_back(index);
    }
    enqueue(index);
    has_moved_ = true;
    return std::optional(item);
  }
}

Status MergedReader::extend(Duration timeout) {
  std::set<std::uint32_t> moved;
  for (std::uint32_t index = 0; index < lanes_.size(); ++index) {
    if (lanes_[index].failure.ok()) {
      source_->resume(index);
      // After any seek, a remote source returns at once to say that it is at the end.
      const Offset from = lanes_[index].from;
      WEIR_TRY(source_->position(index) == from ? Status() : source_->seek(index, from));
    }
  }
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(timeout));
  for (RecordBlock& block : blocks) {
    if (Lane& lane = lanes_[block.assignment]; block.status.ok()) {
      lane.to = std::max(lane.to, block.next_offset);
    }
    take(block);
    moved.insert(block.assignment);
  }
  for (std::uint32_t index = 0; index < lanes_.size(); ++index) {
    source_->pause(index);
  }
  for (const std::uint32_t index : moved) {
    WEIR_TRY(settle(index));
  }
  return {};
}

}  // namespace weir::report

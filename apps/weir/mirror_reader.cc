#include "apps/weir/mirror_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <queue>

namespace weir::cli {

MirrorPosition::Partition MirrorReader::Input::current() const {
  if (taken == 0) {
    return position;
  }
  const RecordView& last = blocks.front().records[taken - 1];
  return {Offset(last.offset.value() + 1), last.offset, internal::record_checksum(last)};
}

std::optional<Offset> MirrorReader::Input::gap_in(const RecordBlock& next) const {
  Offset expected = blocks.empty() ? position.next : blocks.back().next_offset;
  if (next.next_offset.value() - expected.value() <= std::ssize(next.records)) {
    return std::nullopt;
  }
  for (const RecordView& record : next.records) {
    if (record.offset != expected) {
      break;
    }
    expected = expected.next();
  }
  return expected;
}

void MirrorReader::Input::drop_finished_blocks() {
  while (!blocks.empty() && taken == blocks.front().records.size()) {
    position = current();
    position.next = std::max(position.next, blocks.front().next_offset);
    blocks.pop_front();
    taken = 0;
  }
}

Result<std::unique_ptr<MirrorReader>> MirrorReader::open(
    Backend& log, const std::string& topic, const std::vector<MirrorPosition::Partition>& from,
    std::vector<Offset> ends, Options options) {
  std::unique_ptr<MirrorReader> reader(new MirrorReader(topic, std::move(options)));
  std::vector<Offset> starts;
  for (const MirrorPosition::Partition& position : from) {
    reader->inputs_.push_back({position, {}});
    starts.push_back(position.next);
  }
  const auto finished = [self = reader.get()](PartitionId partition) {
    return self->inputs_[static_cast<std::size_t>(partition.value())].finished();
  };
  WEIR_TRY_ASSIGN(reader->source_, internal::GrowthSource::open(
                                       log, topic, starts,
                                       {.source = {.read_committed = true},
                                        .known_partitions = reader->options_.known_partitions,
                                        .finished = finished,
                                        .warns_of_split_keys = true}));
  WEIR_TRY(reader->source_->fit_ends(ends));
  for (std::size_t i = 0; i < ends.size(); ++i) {
    reader->inputs_[i].end = ends[i];
  }
  return reader;
}

Result<bool> MirrorReader::read(Duration timeout, const Take& take) {
  pause_or_resume();
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(timeout));
  Status failure;
  std::vector<std::uint32_t> failed;  // their later blocks must not be copied
  for (RecordBlock& block : blocks) {
    const std::uint32_t index = block.assignment;
    if (std::ranges::find(failed, index) != failed.end()) {
      continue;
    }
    if (Status buffered = buffer(std::move(block)); !buffered.ok()) {
      failure = std::move(buffered);
      failed.push_back(index);
    }
  }
  WEIR_TRY(source_->release());  // an empty block or a gap may have passed a cut
  Status delivered = deliver(take);
  WEIR_TRY(std::move(failure));  // first, because reading can continue after an error of `take`
  WEIR_TRY(std::move(delivered));
  const MonotonicTime now = system_clock().monotonic();
  if (!blocks.empty() || is_caught_up()) {
    last_arrival_ = now;
  } else if (now - last_arrival_ > std::chrono::minutes(1)) {
    return Error(Errc::kTimedOut,
                 "the source returned no records for a minute; check that it is available");
  }
  return !blocks.empty();
}

void MirrorReader::pause_or_resume() {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (options_.follows ? inputs_[i].blocks.empty() : inputs_[i].needs_block()) {
      source_->resume(i);
    } else {
      source_->pause(i);
    }
  }
}

// A merge that waited for a held partition would never reach its cut.
bool MirrorReader::is_awaited(std::uint32_t index) const {
  return inputs_[index].needs_block() && !source_->is_held(index);
}

Status MirrorReader::buffer(RecordBlock block) {
  WEIR_TRY(block.status);
  Input& input = inputs_[block.assignment];
  if (!options_.follows && block.next_offset > input.end) {
    std::erase_if(block.records,
                  [&](const RecordView& record) { return record.offset >= input.end; });
    block.next_offset = input.end;
  }
  // A tombstone matters only once an earlier record of its key may have been copied.
  const bool may_delete = !input.blocks.empty() || input.position.last != kNoOffset ||
                          static_cast<std::int32_t>(block.assignment) >= options_.first_added;
  if (const std::optional<Offset> gap = input.gap_in(block); gap && may_delete) {
    WEIR_TRY(options_.check_gap(PartitionId(static_cast<std::int32_t>(block.assignment)), *gap));
  }
  input.blocks.push_back(std::move(block));
  input.drop_finished_blocks();
  return {};
}

Status MirrorReader::deliver(const Take& take) {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (options_.merges && is_awaited(i)) {
      return {};
    }
  }
  using Head = std::pair<Timestamp, std::size_t>;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  const auto enqueue = [&](std::size_t index) {
    if (!inputs_[index].blocks.empty()) {
      heads.emplace(options_.merges ? inputs_[index].head().timestamp : 0, index);
    }
  };
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    enqueue(i);
  }
  while (!heads.empty()) {
    const std::size_t index = heads.top().second;
    heads.pop();
    Input& input = inputs_[index];
    if (Status taken = take(PartitionId(static_cast<std::int32_t>(index)), input.head());
        !taken.ok()) {
      return std::move(taken).error().with_context(
          fmt::format("{}-{} offset {}", topic_, index, input.head().offset.value()));
    }
    ++input.taken;
    input.drop_finished_blocks();
    // At a cut, the added partitions join the merge.
    if (options_.merges &&
        (input.needs_block() ||
         input.finished() >= source_->awaited_cut(static_cast<std::uint32_t>(index)))) {
      break;
    }
    enqueue(index);
  }
  return {};
}

bool MirrorReader::is_caught_up() const {
  return std::ranges::all_of(inputs_,
                             [](const Input& input) { return input.position.next >= input.end; });
}

std::vector<MirrorPosition::Partition> MirrorReader::positions() const {
  std::vector<MirrorPosition::Partition> all(inputs_.size());
  std::ranges::transform(inputs_, all.begin(), &Input::current);
  return all;
}

}  // namespace weir::cli

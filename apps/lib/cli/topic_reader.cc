#include "apps/lib/cli/topic_reader.h"

#include <fmt/format.h>

namespace weir::cli {
namespace {

constexpr Duration kAddedPartitionsCheck = std::chrono::milliseconds(500);

template <class Source>
Result<std::vector<RecordBlock>> poll_source_before(Source& source, std::uint32_t assignment,
                                                    Offset end) {
  constexpr auto kWaitMax = std::chrono::seconds(90);
  const MonotonicTime deadline = system_clock().monotonic() + kWaitMax;
  while (system_clock().monotonic() < deadline) {
    WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source.poll(std::chrono::milliseconds(100)));
    if (!blocks.empty() || source.position(assignment) >= end) {
      return blocks;
    }
  }
  return Error(Errc::kTimedOut,
               fmt::format("no records arrived for {} seconds at offset {} of {}; check that the "
                           "log is available and that no transaction is left open",
                           kWaitMax.count(), source.position(assignment).value(), end.value()));
}

}  // namespace

Result<std::vector<RecordBlock>> poll_before(RecordSource& source, std::uint32_t assignment,
                                             Offset end) {
  return poll_source_before(source, assignment, end);
}

Result<std::unique_ptr<TopicReader>> TopicReader::open(Backend& log, const std::string& topic) {
  std::unique_ptr<TopicReader> reader(new TopicReader(log, topic));
  WEIR_TRY(reader->add_partitions());
  return reader;
}

Status TopicReader::add_partitions() {
  next_check_ = system_clock().monotonic() + kAddedPartitionsCheck;
  WEIR_TRY_ASSIGN(const TopicDescription description, log_.admin().describe_topic(topic_));
  if (source_ && description.partitions <= std::ssize(partitions_)) {
    return {};
  }
  std::vector<TopicPartition> partitions;
  std::vector<Offset> starts;
  for (std::int32_t i = 0; i < description.partitions; ++i) {
    partitions.push_back({topic_, PartitionId(i)});
    if (i < std::ssize(partitions_)) {
      starts.push_back(source_->position(static_cast<std::uint32_t>(i)));
    } else {
      WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partitions.back()));
      starts.push_back(at.log_start);
    }
  }
  if (known_partitions_ == 0 || !source_->holds_partitions()) {
    known_partitions_ = static_cast<std::int32_t>(partitions_.size());
  }
  WEIR_TRY_ASSIGN(source_, internal::GrowthSource::open(log_, topic_, starts,
                                                        {.source = {.read_committed = true},
                                                         .known_partitions = known_partitions_}));
  partitions_ = std::move(partitions);
  return {};
}

Result<bool> TopicReader::update(const Take& take) {
  if (system_clock().monotonic() >= next_check_) {
    add_partitions().ignore("the next check repeats it, and the poll reports a deleted topic");
  }
  WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(Duration::zero()));
  WEIR_TRY(deliver(blocks, take));
  return !blocks.empty();
}

Status TopicReader::deliver(const std::vector<RecordBlock>& blocks, const Take& take) const {
  for (const RecordBlock& block : blocks) {
    WEIR_TRY(block.status);
    for (const RecordView& record : block.records) {
      Status taken = take(record);
      if (!taken.ok()) {
        return std::move(taken).error().with_context(fmt::format(
            "{} offset {}", partitions_[block.assignment].to_string(), record.offset.value()));
      }
    }
  }
  return {};
}

Status TopicReader::update_to_end(const Take& take, Offset PartitionOffsets::* end) {
  WEIR_TRY(add_partitions());
  std::vector<Offset> ends;
  for (const TopicPartition& partition : partitions_) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partition));
    ends.push_back(at.*end);
  }
  if (end == &PartitionOffsets::last_stable) {
    WEIR_TRY(source_->fit_ends(ends));
  }
  for (std::uint32_t i = 0; i < ends.size();) {
    if (source_->position(i) >= ends[i]) {
      ++i;
    } else {
      Result<std::vector<RecordBlock>> blocks = poll_source_before(*source_, i, ends[i]);
      if (!blocks.ok()) {
        return std::move(blocks).error().with_context(partitions_[i].to_string());
      }
      WEIR_TRY(deliver(*blocks, take));
    }
  }
  return {};
}

}  // namespace weir::cli

#include "apps/cli/topic_reader.h"

#include <fmt/core.h>

namespace weir::cli {

Result<std::vector<RecordBlock>> poll_before(RecordSource& source, std::uint32_t assignment,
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

Result<std::unique_ptr<TopicReader>> TopicReader::open(Backend& log, const std::string& topic) {
  std::unique_ptr<TopicReader> reader(new TopicReader(log));
  WEIR_TRY_ASSIGN(const TopicDescription description, log.admin().describe_topic(topic));
  for (std::int32_t i = 0; i < description.partitions; ++i) {
    reader->partitions_.push_back({topic, PartitionId(i)});
  }
  WEIR_TRY_ASSIGN(reader->source_, log.make_source({.read_committed = true}));
  WEIR_TRY(reader->source_->assign(reader->partitions_));
  for (std::uint32_t i = 0; i < reader->partitions_.size(); ++i) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(reader->partitions_[i]));
    WEIR_TRY(reader->source_->seek(i, at.log_start));
  }
  return reader;
}

Result<bool> TopicReader::update(const Take& take) {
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
  std::vector<Offset> ends;
  for (const TopicPartition& partition : partitions_) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partition));
    ends.push_back(at.*end);
  }
  for (std::uint32_t i = 0; i < ends.size();) {
    if (source_->position(i) >= ends[i]) {
      ++i;
    } else {
      Result<std::vector<RecordBlock>> blocks = poll_before(*source_, i, ends[i]);
      if (!blocks.ok()) {
        return std::move(blocks).error().with_context(partitions_[i].to_string());
      }
      WEIR_TRY(deliver(*blocks, take));
    }
  }
  return {};
}

}  // namespace weir::cli

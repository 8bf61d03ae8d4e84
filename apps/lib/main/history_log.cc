#include "apps/lib/main/history_log.h"

#include "apps/lib/cli/topic_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::main_program {
namespace {

constexpr std::chrono::seconds kHistoryWaitMax(120);

// Reads the ranges of a HistoryLog from the other log.
class HistorySource final : public RecordSource {
 public:
  HistorySource(TransientTopics& topics, const HistoryLog::HiddenRecords& hidden,
                std::unique_ptr<RecordSource> stored)
      : topics_(topics), hidden_(hidden), stored_(std::move(stored)) {}

  Status assign(std::vector<TopicPartition> partitions) override {
    inputs_.clear();
    for (const TopicPartition& partition : partitions) {
      inputs_.push_back({partition});
    }
    ranges_.reset();
    return stored_->assign(std::move(partitions));
  }
  Status seek(std::uint32_t assignment, Offset offset) override {
    inputs_.at(assignment).position = offset;
    return stored_->seek(assignment, offset);
  }
  Offset position(std::uint32_t assignment) const override {
    return inputs_.at(assignment).position;
  }
  void pause(std::uint32_t assignment) override { inputs_.at(assignment).is_paused = true; }
  void resume(std::uint32_t assignment) override { inputs_.at(assignment).is_paused = false; }
  bool at_end(std::uint32_t assignment) const override {
    const Input& input = inputs_.at(assignment);
    return ranges_ != nullptr && input.position >= input.end;
  }
  void wakeup() override { stored_->wakeup(); }

  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    const Input* const wanted = update_fetches();
    std::vector<RecordBlock> blocks;
    if (wanted == nullptr && timeout <= Duration::zero()) {
      return blocks;
    }
    const MonotonicTime began = system_clock().monotonic();
    WEIR_TRY_ASSIGN(blocks, stored_->poll(timeout));
    waited_ = wanted == nullptr || !blocks.empty() ? Duration::zero()
                                                   : waited_ + (system_clock().monotonic() - began);
    if (wanted != nullptr && waited_ > kHistoryWaitMax) {
      return Error(Errc::kTimedOut, fmt::format("no records arrived for {} seconds at offset {} of "
                                                "{}; check that the log is available",
                                                kHistoryWaitMax.count(), wanted->position.value(),
                                                wanted->partition.to_string()));
    }
    return cut_at_ends(std::move(blocks));
  }

 private:
  struct Input {
    TopicPartition partition;
    Offset position = kNoOffset;
    Offset end = kNoOffset;
    bool is_paused = false;
    bool is_fetched = true;  // not paused in the other log's source
  };

  // Returns an input that has records to fetch; null if there is none.
  const Input* update_fetches() {
    if (std::shared_ptr<const OffsetRanges> ranges = topics_.ranges(); ranges != ranges_) {
      ranges_ = std::move(ranges);
      for (Input& input : inputs_) {
        const auto range = ranges_->find(input.partition);
        input.end = range == ranges_->end() ? kNoOffset : range->second.end;
      }
    }
    const Input* wanted = nullptr;
    for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
      Input& input = inputs_[i];
      const bool fetches =
          !input.is_paused && input.position != kNoOffset && input.position < input.end;
      if (std::exchange(input.is_fetched, fetches) != fetches) {
        fetches ? stored_->resume(i) : stored_->pause(i);
      }
      wanted = fetches ? &input : wanted;
    }
    return wanted;
  }

  Result<std::vector<RecordBlock>> cut_at_ends(std::vector<RecordBlock> blocks) {
    std::vector<RecordBlock> kept;
    std::vector<std::uint32_t> passed;
    for (RecordBlock& block : blocks) {
      Input& input = inputs_[block.assignment];
      if (!block.status.ok()) {
        // An application would move on to the records that are left.
        return Error(Errc::kIo, fmt::format("the replay cannot read {} at offset {}: {}",
                                            input.partition.to_string(), input.position.value(),
                                            block.status.error().message()));
      }
      if (block.next_offset > input.end) {
        passed.push_back(block.assignment);
        block.next_offset = input.end;
        std::erase_if(block.records,
                      [&](const RecordView& record) { return record.offset >= input.end; });
      }
      if (const auto hidden = hidden_.find(input.partition); hidden != hidden_.end()) {
        std::erase_if(block.records, [&](const RecordView& record) {
          return hidden->second.contains(record.offset);
        });
      }
      if (input.position < input.end) {
        block.high_watermark = block.last_stable_offset = input.end;
        input.position = block.next_offset;
        kept.push_back(std::move(block));
      }
    }
    for (const std::uint32_t index : passed) {  // the end may rise
      WEIR_TRY(stored_->seek(index, inputs_[index].position));
    }
    return kept;
  }

  TransientTopics& topics_;
  const HistoryLog::HiddenRecords& hidden_;
  const std::unique_ptr<RecordSource> stored_;
  std::shared_ptr<const OffsetRanges> ranges_;  // those that the inputs have; null before a poll
  std::vector<Input> inputs_;
  Duration waited_{};  // for records that are stored
};

Error read_only_history() {
  return {Errc::kReadOnly, "a replay only reads its input topics"};
}

}  // namespace

Result<std::unique_ptr<HistoryLog>> HistoryLog::open(Backend& stored,
                                                     const std::vector<std::string>& topics,
                                                     Extent extent) {
  std::unique_ptr<HistoryLog> history(new HistoryLog(stored, extent));
  std::vector<TopicPartition> partitions;
  for (const std::string& name : topics) {
    WEIR_TRY(history->add_topic(name));
    WEIR_TRY_ASSIGN(const TopicDescription topic, history->topics_.describe_topic(name));
    for (std::int32_t i = 0; i < topic.partitions; ++i) {
      partitions.push_back({name, PartitionId(i)});
    }
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffsets> offsets,
                  stored.admin().list_partition_offsets(partitions));
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    history->stored_offsets_[partitions[i]] = offsets[i];
    history->starts_[partitions[i]] = offsets[i].log_start;
  }
  history->limit();
  return history;
}

// Apache Kafka has the record of a growth in a topic, which the application cannot read from here.
Status HistoryLog::add_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(TopicDescription topic, stored_.admin().describe_topic(name));
  WEIR_TRY_ASSIGN(internal::GrownTopic grown, internal::describe_growth(stored_, name));
  std::erase_if(grown.growth.steps, [&](const internal::GrowthStep& step) {
    return step.to > topic.partitions || step.phase != internal::GrowthPhase::kOpen;
  });
  topic.config.erase(internal::kGrowthSetting);
  if (grown.hash.has_value() && !grown.growth.steps.empty()) {
    topic.config[internal::kKeyHashSetting] = internal::name_of(*grown.hash);
    topic.config[internal::kGrowthSetting] = grown.growth.to_string();
  }
  growths_[name] = std::move(grown.growth);
  topics_.borrow(std::move(topic));
  return {};
}

bool HistoryLog::precedes_cut(const TopicPartition& child, const OffsetRanges& ranges) const {
  const std::int32_t number = child.partition.value();
  return std::ranges::any_of(growths_.at(child.topic).steps, [&](const internal::GrowthStep& step) {
    const TopicPartition parent{child.topic, PartitionId(number % step.from)};
    const Offset cut = step.cuts.at(static_cast<std::size_t>(parent.partition.value()));
    // A restore can leave a partition shorter than its cut.
    const Offset reachable =
        extent_ == Extent::kPartial ? cut : std::min(cut, stored_offsets_.at(parent).log_end);
    return number >= step.from && ranges.at(parent).end < reachable;
  });
}

std::vector<TopicPartition> HistoryLog::limit(const EndOf& end_of) {
  OffsetRanges ranges;
  std::vector<TopicPartition> withheld;
  for (const auto& [partition, offsets] : stored_offsets_) {  // parents first
    const Offset start = std::min(starts_.at(partition), offsets.last_stable);
    OffsetRange& range = ranges[partition];
    range = {start, std::clamp(end_of ? end_of(partition) : offsets.last_stable, start,
                               offsets.last_stable)};
    if (range.start < range.end && precedes_cut(partition, ranges)) {
      range.end = range.start;
      withheld.push_back(partition);
    }
  }
  topics_.set_ranges(std::move(ranges));
  return withheld;
}

Result<std::unique_ptr<RecordSource>> HistoryLog::make_source(const SourceOptions& options) {
  SourceOptions committed = options;
  committed.read_committed = true;
  WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> stored, stored_.make_source(committed));
  return std::unique_ptr<RecordSource>(
      std::make_unique<HistorySource>(topics_, hidden_, std::move(stored)));
}

Result<std::unique_ptr<RecordSink>> HistoryLog::make_sink(const SinkOptions& /*options*/) {
  return read_only_history();
}

Result<std::unique_ptr<Group>> HistoryLog::make_group(const std::string& /*group_id*/) {
  return read_only_history();
}

Status scan_partition(Backend& log, const TopicPartition& partition,
                      const std::function<Status(const RecordView&)>& visit, Offset from) {
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSource> source,
                  log.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, std::max(from, offsets.log_start)));
  while (source->position(0) < offsets.last_stable) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks,
                    cli::poll_before(*source, 0, offsets.last_stable));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& record : block.records) {
        WEIR_TRY(visit(record));
      }
    }
  }
  return {};
}

}  // namespace weir::main_program

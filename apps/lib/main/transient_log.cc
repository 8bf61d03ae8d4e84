#include "apps/lib/main/transient_log.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace weir::main_program {
namespace {

Error cannot_repeat(const std::string& what) {
  return {Errc::kUnsupported, "a run on files or a replay cannot " + what +
                                  " after an error; correct that error, or run it as a service"};
}

class TransientSource final : public RecordSource {
 public:
  TransientSource(TransientTopics& topics, const SourceOptions& options)
      : topics_(topics), poll_bytes_max_(options.poll_bytes_max) {}

  Status assign(std::vector<TopicPartition> partitions) override {
    inputs_.clear();
    for (TopicPartition& partition : partitions) {
      inputs_.push_back({std::move(partition)});
    }
    return {};
  }
  Status seek(std::uint32_t assignment, Offset offset) override {
    inputs_.at(assignment).position = offset;
    inputs_.at(assignment).is_at_end = false;
    return {};
  }
  Offset position(std::uint32_t assignment) const override {
    return inputs_.at(assignment).position;
  }
  void pause(std::uint32_t assignment) override { inputs_.at(assignment).is_paused = true; }
  void resume(std::uint32_t assignment) override { inputs_.at(assignment).is_paused = false; }
  bool at_end(std::uint32_t assignment) const override { return inputs_.at(assignment).is_at_end; }

  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    const MonotonicTime deadline =
        system_clock().monotonic() + std::min<Duration>(timeout, std::chrono::hours(1));
    const MutexLock lock(topics_.mutex);
    std::vector<RecordBlock> blocks;
    while (true) {
      WEIR_TRY(collect(blocks));
      const Duration left = deadline - system_clock().monotonic();
      if (std::exchange(is_woken_, false) || !blocks.empty() || left <= Duration::zero()) {
        return blocks;
      }
      topics_.changed.wait_for(topics_.mutex, left);
    }
  }
  void wakeup() override {
    const MutexLock lock(topics_.mutex);
    is_woken_ = true;
    topics_.changed.notify_all();
  }

 private:
  struct Input {
    TopicPartition partition;
    Offset position = kNoOffset;
    bool is_paused = false;
    bool is_at_end = false;
  };

  // The next poll starts behind the partition that reached the limit.
  Status collect(std::vector<RecordBlock>& blocks) WEIR_REQUIRES(topics_.mutex) {
    std::size_t bytes = 0;
    const std::size_t first = next_input_;
    for (std::size_t i = 0; i < inputs_.size(); ++i) {
      const std::size_t index = (first + i) % inputs_.size();
      const Result<Spool*> spool = topics_.partition(inputs_[index].partition);
      if (spool.ok() && !inputs_[index].is_paused && inputs_[index].position != kNoOffset) {
        WEIR_TRY(fetch(index, **spool, bytes, blocks));
      }
    }
    return {};
  }

  Status fetch(std::size_t index, Spool& spool, std::size_t& bytes,
               std::vector<RecordBlock>& blocks) {
    Input& input = inputs_[index];
    if (input.position < spool.start()) {
      return cannot_repeat("read " + input.partition.to_string() + " again");
    }
    while (input.position < spool.end() && bytes < poll_bytes_max_) {
      RecordBlock& block = blocks.emplace_back();
      block.assignment = static_cast<std::uint32_t>(index);
      block.high_watermark = block.last_stable_offset = spool.end();
      WEIR_TRY_ASSIGN(const std::size_t size, spool.read(input.position, block));
      bytes += size;
      input.position = block.next_offset;
      next_input_ = index + 1;
    }
    input.is_at_end = input.position >= spool.end();
    return {};
  }

  TransientTopics& topics_;
  const std::size_t poll_bytes_max_;
  std::vector<Input> inputs_;
  std::size_t next_input_ = 0;
  bool is_woken_ WEIR_GUARDED_BY(topics_.mutex) = false;
};

class TransientSink final : public RecordSink {
 public:
  explicit TransientSink(TransientTopics& topics) : topics_(topics) {}

  Result<SinkTopicInfo> open_topic(const std::string& name) override {
    const MutexLock lock(topics_.mutex);
    TransientTopics::Topic* const topic = topics_.find_for_writing(name);
    if (topic == nullptr) {
      return no_transient_topic(name);
    }
    const auto handle = static_cast<SinkTopic>(std::ranges::find(open_, topic) - open_.begin());
    open_.resize(std::max<std::size_t>(open_.size(), handle + 1), topic);
    return SinkTopicInfo{handle, topic->description.partitions, {}};
  }

  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override {
    const MutexLock lock(topics_.mutex);
    Spool& spool = open_.at(topic)->partitions.at(static_cast<std::size_t>(partition.value()));
    has_records_ = true;
    if (open_[topic]->is_changelog) {
      spool.skip(records.size());
    } else {
      for (RecordRef record : records) {
        record.timestamp =
            record.timestamp == kNoTimestamp ? system_clock().now() : record.timestamp;
        WEIR_TRY(spool.append(record));
      }
      topics_.changed.notify_all();
    }
    ends_[{topic, partition}] = spool.end();
    return {};
  }

  Result<std::vector<FlushedPartition>> flush() override {
    std::vector<FlushedPartition> flushed;
    for (const auto& [place, end] : std::exchange(ends_, {})) {
      flushed.push_back({place.first, place.second, end});
    }
    return flushed;
  }

  Status begin() override {
    has_records_ = false;
    return {};
  }
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& group) override {
    std::ranges::copy(offsets, std::back_inserter(offsets_[group.group_id]));
    return {};
  }
  Result<TransactionOutcome> end(bool commit) override {
    if (!commit && has_records_) {
      return cannot_repeat("take back its results");
    }
    for (const auto& [group, offsets] : std::exchange(offsets_, {})) {
      topics_.commit(group, commit ? offsets : std::vector<PartitionOffset>());
    }
    return commit ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted;
  }

 private:
  TransientTopics& topics_;
  std::vector<TransientTopics::Topic*> open_;                    // by handle
  std::map<std::pair<SinkTopic, PartitionId>, Offset> ends_;     // since the last flush
  std::map<std::string, std::vector<PartitionOffset>> offsets_;  // of the transaction, by group
  bool has_records_ = false;                                     // since begin()
};

class TransientGroup final : public Group {
 public:
  TransientGroup(TransientTopics& topics, std::string id) : topics_(topics), id_(std::move(id)) {}

  Status join(std::vector<std::string> topics, std::string /*user_data*/,
              GroupListener& listener) override {
    subscribed_ = std::move(topics);
    listener_ = &listener;
    return {};
  }
  Status poll() override {
    if (listener_ == nullptr) {
      return {};
    }
    std::vector<TopicPartition> partitions;
    for (const std::string& name : subscribed_) {
      WEIR_TRY_ASSIGN(const TopicDescription topic, topics_.describe_topic(name));
      for (std::int32_t partition = 0; partition < topic.partitions; ++partition) {
        partitions.push_back({name, PartitionId(partition)});
      }
    }
    std::exchange(listener_, nullptr)->on_assigned(partitions);
    return {};
  }
  Status leave() override {
    listener_ = nullptr;
    return {};
  }

  Status commit(std::span<const PartitionOffset> offsets) override {
    topics_.commit(id_, offsets);
    return {};
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> all, topics_.group_offsets(id_));
    std::vector<std::optional<CommittedOffset>> offsets;
    for (const TopicPartition& partition : partitions) {
      const auto found = std::ranges::find(all, partition, &PartitionOffset::first);
      offsets.push_back(found == all.end() ? std::nullopt : std::optional(found->second));
    }
    return offsets;
  }
  GroupMetadata metadata() const override { return {id_, 1, id_}; }

 private:
  TransientTopics& topics_;
  const std::string id_;
  std::vector<std::string> subscribed_;
  GroupListener* listener_ = nullptr;  // until it has its partitions
};

}  // namespace

Result<std::unique_ptr<RecordSource>> TransientLog::make_source(const SourceOptions& options) {
  return std::unique_ptr<RecordSource>(std::make_unique<TransientSource>(topics_, options));
}

Result<std::unique_ptr<RecordSink>> TransientLog::make_sink(const SinkOptions& /*options*/) {
  return std::unique_ptr<RecordSink>(std::make_unique<TransientSink>(topics_));
}

Result<std::unique_ptr<Group>> TransientLog::make_group(const std::string& group_id) {
  return std::unique_ptr<Group>(std::make_unique<TransientGroup>(topics_, group_id));
}

}  // namespace weir::main_program

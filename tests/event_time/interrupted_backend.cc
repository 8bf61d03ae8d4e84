#include "tests/event_time/interrupted_backend.h"

#include "tests/support/forwarding_source.h"

#include <weir/runtime/internal/keyed_sink.h>

#include <utility>

namespace weir::test::event_time {

// list_partition_offsets() keeps its default, so that it can be interrupted between two partitions.
class InterruptedBackend::HookedAdmin final : public Admin {
 public:
  explicit HookedAdmin(InterruptedBackend& owner) : owner_(owner), inner_(owner.log_.admin()) {}

  Result<TopicDescription> create_topic(const TopicSpec& spec) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_.create_topic(spec);
  }
  Result<std::vector<TopicDescription>> list_topics() override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.list_topics();
  }
  Result<TopicDescription> describe_topic(const std::string& name) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.describe_topic(name);
  }
  Status delete_topic(const std::string& name) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_.delete_topic(name);
  }
  Result<PartitionOffsets> offsets(const TopicPartition& partition) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.offsets(partition);
  }
  Result<std::optional<Offset>> offset_for_time(const TopicPartition& partition,
                                                Timestamp time) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.offset_for_time(partition, time);
  }
  Result<std::optional<Offset>> epoch_end_offset(const TopicPartition& partition,
                                                 LeaderEpoch epoch) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.epoch_end_offset(partition, epoch);
  }
  Result<std::optional<Offset>> tombstone_horizon(const TopicPartition& partition) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.tombstone_horizon(partition);
  }
  Status delete_records(const TopicPartition& partition, Offset before) override {
    WEIR_TRY(owner_.enter(Call::kWrite));
    return inner_.delete_records(partition, before);
  }
  Status grow_topic(const std::string& name, std::int32_t partitions,
                    OrderedGrowth ordered) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_.grow_topic(name, partitions, ordered);
  }
  Status alter_topic(const std::string& name, const TopicConfig& set,
                     const std::vector<std::string>& remove) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_.alter_topic(name, set, remove);
  }
  Result<std::vector<TopicSetting>> topic_settings(const std::string& name) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.topic_settings(name);
  }
  Result<std::vector<std::string>> list_groups() override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.list_groups();
  }
  Result<std::vector<PartitionOffset>> group_offsets(const std::string& group) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.group_offsets(group);
  }
  Status delete_group_offsets(const std::string& group,
                              std::span<const TopicPartition> partitions) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_.delete_group_offsets(group, partitions);
  }
  Result<GroupDescription> describe_group(const std::string& group) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.describe_group(group);
  }
  Status delete_group(const std::string& group) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_.delete_group(group);
  }
  Result<std::vector<TransactionListing>> list_transactions() override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_.list_transactions();
  }

 private:
  InterruptedBackend& owner_;
  Admin& inner_;
};

class InterruptedBackend::HookedSource final : public ForwardingSource {
 public:
  HookedSource(InterruptedBackend& owner, std::unique_ptr<RecordSource> inner)
      : ForwardingSource(std::move(inner)), owner_(owner) {}

  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return ForwardingSource::poll(timeout);
  }

 private:
  InterruptedBackend& owner_;
};

class InterruptedBackend::HookedSink final : public RecordSink, public internal::KeyedSink {
 public:
  HookedSink(InterruptedBackend& owner, std::unique_ptr<RecordSink> inner)
      : owner_(owner), inner_(std::move(inner)) {}
  ~HookedSink() override {
    if (owner_.is_dead()) {
      owner_.abandoned_sinks_.push_back(std::move(inner_));
    }
  }
  HookedSink(const HookedSink&) = delete;
  HookedSink& operator=(const HookedSink&) = delete;

  Result<SinkTopicInfo> open_topic(const std::string& name) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_->open_topic(name);
  }
  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override {
    WEIR_TRY(owner_.enter(Call::kWrite));
    return inner_->send(topic, partition, records);
  }
  Result<std::vector<FlushedPartition>> flush() override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_->flush();
  }
  Status begin() override {
    WEIR_TRY(owner_.enter(Call::kWrite));
    return inner_->begin();
  }
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& group) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_->send_offsets(offsets, group);
  }
  Result<TransactionOutcome> end(bool commit) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_->end(commit);
  }
  Result<SinkTopicInfo> open_keyed(const std::string& name) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return keyed().open_keyed(name);
  }
  Status check(SinkTopic topic, PartitionId partition, const RecordRef& record) override {
    return inner_->check(topic, partition, record);
  }
  Result<internal::KeyLayout> layout(SinkTopic topic) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return keyed().layout(topic);
  }

 private:
  KeyedSink& keyed() { return dynamic_cast<KeyedSink&>(*inner_); }

  InterruptedBackend& owner_;
  std::unique_ptr<RecordSink> inner_;
};

class InterruptedBackend::HookedGroup final : public Group {
 public:
  HookedGroup(InterruptedBackend& owner, std::unique_ptr<Group> inner)
      : owner_(owner), inner_(std::move(inner)) {}
  ~HookedGroup() override {
    if (owner_.is_dead()) {
      inner_->set_waker({});
      owner_.abandoned_groups_.push_back(std::move(inner_));
    }
  }
  HookedGroup(const HookedGroup&) = delete;
  HookedGroup& operator=(const HookedGroup&) = delete;

  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_->join(std::move(topics), std::move(user_data), listener);
  }
  Status poll() override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_->poll();
  }
  Status leave() override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_->leave();
  }
  Status commit(std::span<const PartitionOffset> offsets) override {
    WEIR_TRY(owner_.enter(Call::kCommit));
    return inner_->commit(offsets);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_->committed(partitions);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed_stable(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY(owner_.enter(Call::kRead));
    return inner_->committed_stable(partitions);
  }
  GroupMetadata metadata() const override { return inner_->metadata(); }
  std::string assigned_user_data() const override { return inner_->assigned_user_data(); }
  void set_waker(std::function<void()> waker) override { inner_->set_waker(std::move(waker)); }
  Duration assured_time() override { return inner_->assured_time(); }

 private:
  InterruptedBackend& owner_;
  std::unique_ptr<Group> inner_;
};

InterruptedBackend::InterruptedBackend(Backend& log, Hook hook)
    : log_(log), hook_(std::move(hook)), admin_(std::make_unique<HookedAdmin>(*this)) {}

Status InterruptedBackend::enter(Call call) {
  if (!is_dead()) {
    hook_(call);
  }
  return is_dead() ? Error(Errc::kIo, "the process has died") : Status();
}

Result<std::unique_ptr<RecordSource>> InterruptedBackend::make_source(
    const SourceOptions& options) {
  WEIR_TRY(enter(Call::kRead));
  WEIR_TRY_ASSIGN(auto inner, log_.make_source(options));
  return std::unique_ptr<RecordSource>(std::make_unique<HookedSource>(*this, std::move(inner)));
}

Result<std::unique_ptr<RecordSink>> InterruptedBackend::make_sink(const SinkOptions& options) {
  WEIR_TRY(enter(Call::kWrite));
  WEIR_TRY_ASSIGN(auto inner, log_.make_sink(options));
  return std::unique_ptr<RecordSink>(std::make_unique<HookedSink>(*this, std::move(inner)));
}

Result<std::unique_ptr<Group>> InterruptedBackend::make_group(const std::string& id) {
  WEIR_TRY(enter(Call::kRead));
  WEIR_TRY_ASSIGN(auto inner, log_.make_group(id));
  return std::unique_ptr<Group>(std::make_unique<HookedGroup>(*this, std::move(inner)));
}

Result<std::unique_ptr<Group>> InterruptedBackend::make_group_member(const std::string& id,
                                                                     const GroupOptions& options) {
  WEIR_TRY(enter(Call::kRead));
  WEIR_TRY_ASSIGN(auto inner, log_.make_group_member(id, options));
  return std::unique_ptr<Group>(std::make_unique<HookedGroup>(*this, std::move(inner)));
}

}  // namespace weir::test::event_time

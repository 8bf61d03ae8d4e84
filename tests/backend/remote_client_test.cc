#include "tests/backend/backend_fixture.h"
#include "tests/support/captured_log.h"

#include <weir/log/consumer.h>
#include <weir/runtime/testing/memory_backend.h>

// The clients under failures that only a remote backend has, and that a broker cannot be made to
// show at a chosen moment.

namespace weir::backend_test {
namespace {

// Assigns one partition once and never notices a change of its topic.
class UnawareGroup final : public Group {
 public:
  Status join(std::vector<std::string> topics, std::string /*user_data*/,
              GroupListener& listener) override {
    listener.on_assigned(std::vector<TopicPartition>{{topics.front(), PartitionId(0)}});
    return {};
  }
  Status poll() override { return {}; }
  Status leave() override { return {}; }
  Status commit(std::span<const PartitionOffset> /*offsets*/) override { return {}; }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    return std::vector<std::optional<CommittedOffset>>(partitions.size());
  }
  GroupMetadata metadata() const override { return {}; }
};

class RemoteStub final : public Backend {
 public:
  Admin& admin() override { return (has_metadata ? log : empty_).admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return log.make_source(options);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return log.make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& /*group_id*/) override {
    return std::unique_ptr<Group>(std::make_unique<UnawareGroup>());
  }
  bool is_shared() const override { return true; }

  // Creates the topic of `partition` with these values.
  void create(const Strings& values) {
    must(log.admin().create_topic({partition.topic, 1, {}}));
    const auto sink = must(log.make_sink({}));
    must(send(*sink, partition, values));
    must(sink->flush());
  }

  const TopicPartition partition{"t", PartitionId(0)};
  testing::MemoryBackend log{system_clock()};
  bool has_metadata = true;

 private:
  testing::MemoryBackend empty_{system_clock()};
};

Strings polled_values(log::Consumer& consumer) {
  Strings values;
  const log::ConsumerRecords records = must(consumer.poll(Duration::zero()));
  for (const log::ConsumerBatch& batch : records.batches()) {
    for (const RecordView& view : batch.records) {
      values.emplace_back(view.value.view());
    }
  }
  return values;
}

}  // namespace

TEST(RemoteClient, ConsumerRepeatsAnOffsetResetThatFailed) {
  const testing::CapturedLog quiet;
  RemoteStub remote;
  remote.create({"a", "b", "c"});
  must(remote.admin().delete_records(remote.partition, Offset(2)));
  log::ConsumerOptions options;
  options.auto_offset_reset = "earliest";
  const auto consumer = must(log::Consumer::open(remote, options));
  must(consumer->assign({remote.partition}));
  must(consumer->seek(remote.partition, Offset(0)));
  remote.has_metadata = false;
  EXPECT_FALSE(consumer->poll(Duration::zero()).ok());
  remote.has_metadata = true;
  EXPECT_EQ(polled_values(*consumer), Strings{"c"});
}

TEST(RemoteClient, SubscriberReadsATopicThatReturnedWithoutARebalance) {
  const testing::CapturedLog quiet;
  RemoteStub remote;
  remote.create({"old"});
  log::ConsumerOptions options;
  options.group_id = "group";
  options.auto_offset_reset = "earliest";
  const auto consumer = must(log::Consumer::open(remote, options));
  must(consumer->subscribe({remote.partition.topic}));
  EXPECT_EQ(polled_values(*consumer), Strings{"old"});
  must(remote.admin().delete_topic(remote.partition.topic));
  EXPECT_EQ(polled_values(*consumer), Strings{});
  remote.create({"a", "b"});
  EXPECT_EQ(polled_values(*consumer), (Strings{"a", "b"}));
}

}  // namespace weir::backend_test

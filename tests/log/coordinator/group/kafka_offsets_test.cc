// Reads `__consumer_offsets` partitions that Apache Kafka 4.3.1 wrote
// (tests/data/log/offsets-topic).
#include "log/coordinator/group/group_shard.h"
#include "log/coordinator/runtime/local_executor.h"
#include "log/coordinator/runtime/shard_set.h"
#include "log/storage/partition/partition.h"
#include "tests/support/json_text.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/rng.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <fstream>

namespace weir::log::kafka_offsets_test {
namespace {

using Json = nlohmann::json;

// The shards of the two recorded partitions.
class RecordedOffsets final : public ShardHost {
 public:
  RecordedOffsets(LocalExecutor& executor, std::string folder,
                  const std::map<std::string, Uuid>& ids = {})
      : ShardHost(TaskQueue(executor), system_clock(), 1), folder_(std::move(folder)) {
    const Uuid id = Rng(1).uuid();
    std::vector<MetadataRecord> records{TopicMetadataRecord{std::string(kOffsetsTopic), id}};
    for (const int index : {0, 1}) {
      records.emplace_back(
          PartitionMetadataRecord{PartitionId(index), id, {.replicas = {1}, .isr = {1}}});
    }
    for (const auto& [topic, topic_id] : ids) {
      records.emplace_back(TopicMetadataRecord{topic, topic_id});
    }
    for (const MetadataRecord& record : records) {
      EXPECT_TRUE(image_.apply(record).ok());
    }
  }

  std::vector<PartitionOffset> all_committed(const std::string& group) {
    std::vector<PartitionOffset> all;
    const GroupShard& shard = *shards_.load(group, ShardUse::kRead).value();
    for (const auto& [partition, offset] : shard.fetch_now({group, std::nullopt, true})) {
      EXPECT_FALSE(offset.is_unstable);
      all.emplace_back(partition, offset.committed.value());
    }
    return all;
  }
  std::set<std::string> groups_with_offsets() {
    std::set<std::string> groups;
    EXPECT_TRUE(shards_.load_all().ok());
    shards_.for_each([&groups](GroupShard& shard) {
      for (const ListedGroup& listed : shard.list()) {
        if (listed.has_offsets) {
          groups.insert(listed.group);
        }
      }
    });
    return groups;
  }

  Result<std::shared_ptr<PartitionView>> open_led(const TopicPartition& name) const override {
    Partition::OpenOptions options;
    options.name = name;
    options.path = std::string(WEIR_TEST_DATA) + "/log/" + folder_ + "/" + name.to_string();
    options.read_only = true;
    const Partition::Environment environment{posix_file_system(), system_clock()};
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> log,
                    Partition::open(environment, std::move(options)));
    const PartitionOffsets at = log->offsets();
    WEIR_TRY(log->refresh(at.log_start, at.log_end));
    return std::shared_ptr<PartitionView>(log);
  }
  void visit_metadata(const std::function<void(const MetadataImage&)>& visit) const override {
    visit(image_);
  }
  bool is_replicated() const override { return false; }
  NodeId node_id() const override { return 1; }
  std::uint64_t metadata_generation() const override { return 1; }
  Status request_topic(std::string_view /*topic*/) const override { return {}; }
  bool has_current_high_watermark(const PartitionView& /*view*/) const override { return true; }
  bool is_cut_off(const PartitionView& /*view*/) const override { return false; }
  void trim(const TopicPartition& /*name*/, Offset /*before*/) const override {}
  void send_bytes(NodeId /*to*/, std::int16_t /*type*/,
                  const protocol::WireWriter& /*body*/) const override {}
  void on_bytes(std::int16_t /*type*/, BytesHandler /*handler*/) const override {}

 private:
  const std::string folder_;
  const GroupShardOptions options_;
  MetadataImage image_;
  ShardSet<GroupShard> shards_{*this, kOffsetsTopic, [this](std::shared_ptr<PartitionView> view) {
                                 return std::make_shared<GroupShard>(*this, std::move(view),
                                                                     options_, nullptr);
                               }};
};

// The ids that Kafka wrote beside the offsets.
std::map<std::string, Uuid> topic_ids_of(const Json& expected) {
  std::map<std::string, Uuid> ids;
  for (const char* name : {"decoded __consumer_offsets-0", "decoded __consumer_offsets-1"}) {
    for (const Json& record : expected[name]) {
      const Json* data =
          record.contains("value") && record["value"].is_object() ? &record["value"] : nullptr;
      if (data != nullptr && data->contains("data")) {
        data = &(*data)["data"];
      }
      const Json* key = &record["key"];
      if (key->is_object() && key->contains("data")) {
        key = &(*key)["data"];
      }
      if (data != nullptr && data->contains("topicId") && key->contains("topic")) {
        ids[(*key)["topic"].get<std::string>()] =
            Uuid::parse((*data)["topicId"].get<std::string>()).value();
      }
    }
  }
  return ids;
}

TEST(KafkaOffsets, ReadsWhatKafkaCommitted) {
  std::ifstream file(std::string(WEIR_TEST_DATA) + "/log/offsets-topic/expected.json");
  const Json expected = Json::parse(file);
  const std::map<std::string, Uuid> ids = topic_ids_of(expected);
  LocalExecutor executor(system_clock());
  RecordedOffsets offsets(executor, "offsets-topic", ids);
  std::size_t checked = 0;
  std::set<std::string> with_offsets;
  for (const auto& [group, commits] : expected["committedOffsets"].items()) {
    std::vector<PartitionOffset> wanted;
    for (const Json& commit : commits) {
      const std::int32_t epoch =
          commit["leaderEpoch"].is_null() ? -1 : commit["leaderEpoch"].get<std::int32_t>();
      wanted.emplace_back(
          TopicPartition{commit["topic"], PartitionId(commit["partition"].get<std::int32_t>())},
          CommittedOffset{Offset(commit["offset"].get<std::int64_t>()), LeaderEpoch(epoch),
                          commit["metadata"]});
      with_offsets.insert(group);
    }
    EXPECT_THAT(offsets.all_committed(group), ::testing::UnorderedElementsAreArray(wanted))
        << group;
    checked += wanted.size();
  }
  EXPECT_GT(checked, 10U);
  EXPECT_TRUE(offsets.all_committed("g-deleted").empty());
  EXPECT_EQ(offsets.groups_with_offsets(), with_offsets);
}

// What Kafka's group tool said of each (`groupOffsets` of the recorded case): one transaction
// committed offset 4, one aborted offset 9; the last has no record but its offsets.
TEST(KafkaOffsets, ReadsWhatKafkasTransactionsCommitted) {
  const TopicPartition simple{"txn-simple", PartitionId(0)};
  for (const char* version : {"0", "1", "2"}) {
    SCOPED_TRACE(version);
    LocalExecutor executor(system_clock());
    RecordedOffsets offsets(executor, std::string("producers/transactions-tv") + version);
    EXPECT_EQ(offsets.all_committed("txn-group"),
              (std::vector<PartitionOffset>{
                  {simple, {Offset(4), LeaderEpoch(0), "committed with the transaction"}}}));
    EXPECT_EQ(offsets.all_committed("txn-group-2"),
              (std::vector<PartitionOffset>{{simple, {Offset(7), kNoLeaderEpoch, ""}}}));
  }
}

TEST(KafkaOffsets, FindsEveryGroupInThePartitionWhereKafkaPutIt) {
  std::ifstream file(std::string(WEIR_TEST_DATA) + "/log/offsets-topic/expected.json");
  const Json expected = Json::parse(file);
  for (const auto& [group, partition] : expected["groupPartition"].items()) {
    EXPECT_EQ(partition_for_group(group, 2).value(), partition) << group;
  }
}

}  // namespace
}  // namespace weir::log::kafka_offsets_test

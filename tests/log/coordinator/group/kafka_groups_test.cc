// Consumer and share groups that Apache Kafka 4.3.1 wrote (tests/data/log/offsets-topic).
#include "log/coordinator/group/modern_group_codec.h"
#include "log/storage/partition/replay.h"
#include "tests/log/coordinator/group/modern_group_world.h"

#include <weir/runtime/file_system.h>

namespace weir::log::kafka_groups_test {
namespace {

std::vector<GroupRecord> recorded() {
  std::vector<GroupRecord> records;
  for (const int index : {0, 1}) {
    Partition::OpenOptions options;
    options.name = {"__consumer_offsets", PartitionId(index)};
    options.path = std::string(WEIR_TEST_DATA) + "/log/offsets-topic/" + options.name.to_string();
    options.read_only = true;
    const auto log =
        Partition::open({posix_file_system(), system_clock()}, std::move(options)).value();
    EXPECT_TRUE(log->refresh(log->offsets().log_start, log->offsets().log_end).ok());
    const auto add = [&records](const RecordView& record) {
      records.push_back({std::string(record.key.view())});
      if (!record.value.is_null()) {
        records.back().value = std::string(record.value.view());
      }
      return Status();
    };
    EXPECT_TRUE(replay_records(*log, Offset(0), add).ok());
  }
  return records;
}

TEST(KafkaGroups, RecordsAreWrittenBackAsKafkaWroteThem) {
  std::set<std::int16_t> identical;
  for (const GroupRecord& record : recorded()) {
    const auto stored = decode_group_change(record.key, record.value).value();
    if (!stored) {
      continue;
    }
    const GroupRecord again = encode_group_change(stored->group, stored->type, stored->change);
    EXPECT_EQ(again.key, record.key);
    // Kafka's topics are in hash order.
    ASSERT_EQ(again.value.value_or("").size(), record.value.value_or("").size());
    EXPECT_TRUE(decode_group_change(again.key, again.value).value()->change.entry ==
                stored->change.entry);
    if (record.value && again.value == record.value) {
      identical.insert(load_be<std::int16_t>(record.key.data()));
    }
  }
  // Type 16 has an offset of Kafka's metadata log.
  EXPECT_EQ(identical, (std::set<std::int16_t>{3, 5, 6, 7, 8, 10, 11, 12, 13, 14, 15}));
}

TEST(KafkaGroups, LoadAsKafkaListedThemAfterAnyCompaction) {
  const std::vector<GroupRecord> records = recorded();
  for (std::size_t cleaned = 0; cleaned <= records.size(); cleaned += 7) {
    modern_group_testing::World world;
    world.log = records;
    world.compact(cleaned, cleaned % 2 == 0);
    world.reload();
    std::string listed;
    for (const std::string& id : world.manager->groups()) {
      if (const GroupSnapshot group = world.manager->snapshot(id);
          group.type != GroupType::kClassic) {
        listed +=
            id + " " + group.protocol_type + " " + std::string(group_state_name(group.state)) + ";";
      }
    }
    EXPECT_EQ(listed,
              "g-new consumer Reconciling;g-new-regex consumer Empty;g-share share Empty;"
              "g-upgraded consumer Empty;");
  }
}

}  // namespace
}  // namespace weir::log::kafka_groups_test

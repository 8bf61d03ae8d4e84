#include "tests/runtime/base/growing_topic.h"

#include <weir/runtime/internal/growth_record.h>

#include <gmock/gmock.h>

namespace weir::internal::topic_growth_test {
namespace {

using testing::GrowingTopic;
using ::testing::HasSubstr;

TEST(TopicGrowth, ParsesAndPrintsItsSteps) {
  const TopicGrowth growth{
      {{2, 4, GrowthPhase::kOpen, {Offset(120), Offset(87)}}, {8, 16, GrowthPhase::kSealed, {}}}};
  EXPECT_EQ(growth.to_string(), "2>4:120/87;8>16:sealed");
  EXPECT_EQ(TopicGrowth::parse("2>4:120/87;8>16:sealed").value(), growth);
  EXPECT_TRUE(TopicGrowth::parse("1>3:announced").value().is_in_progress());
  EXPECT_TRUE(TopicGrowth::parse("").value().steps.empty());
}

TEST(TopicGrowth, RejectsWhatIsNoChainOfMultiples) {
  for (const char* text : {"2", "2>4", "2>4:", "2>4:1", "2>4:1/2/3", "2>3:1/2", "0>4:", "2>2:1/2",
                           "2>4:-1/2", "2>4:1/2;", "2>4:sealed;4>8:sealed", "2>8:1/2;4>8:sealed",
                           "2>4:announcedx", "2>99999999999:sealed"}) {
    const Result<TopicGrowth> parsed = TopicGrowth::parse(text);
    ASSERT_FALSE(parsed.ok()) << text;
    EXPECT_EQ(parsed.error().code(), Errc::kCorrupt);
  }
}

TEST(KeyHash, PlacesKeysAsTheProducersDo) {
  // The check value of CRC-32 is 3421780262, and Kafka's murmur2("foobar") is -790332482.
  EXPECT_EQ(place_key(KeyHash::kCrc32, "123456789", 1000), PartitionId(262));
  EXPECT_EQ(place_key(KeyHash::kMurmur2, "foobar", 1000), PartitionId(166));
  EXPECT_TRUE(is_hashed(KeyHash::kMurmur2, ByteView("")));
  EXPECT_FALSE(is_hashed(KeyHash::kCrc32, ByteView("")));
  EXPECT_FALSE(is_hashed(KeyHash::kMurmur2, NullableBytes()));
}

TEST(MemoryGrowth, CutsAtTheEndsAndRefusesMovedKeysOfAnOrderedTopic) {
  GrowingTopic topic(2);
  topic.send(0, 3);
  topic.send(1, 2);
  topic.grow_in_order(4);
  const GrownTopic grown = describe_growth(topic.log, "t").value();
  EXPECT_EQ(grown.growth.to_string(), "2>4:3/2");
  EXPECT_EQ(grown.hash, KeyHash::kMurmur2);
  EXPECT_TRUE(topic.try_send(0, topic.key_of(2, 4)).ok());
  ASSERT_TRUE(topic.log.admin().alter_topic("t", {{"weir.ordered", "true"}}, {}).ok());
  EXPECT_EQ(topic.try_send(0, topic.key_of(2, 4)).error().code(), Errc::kInvalidRecord);
  EXPECT_TRUE(topic.try_send(0, topic.key_of(0, 4)).ok());
  EXPECT_EQ(topic.log.admin().offsets({"t", PartitionId(0)})->leader_epoch, LeaderEpoch(2));
  EXPECT_EQ(topic.log.admin().epoch_end_offset({"t", PartitionId(0)}, LeaderEpoch(1)).value(),
            Offset(3));
  EXPECT_THAT(topic.log.admin().grow_topic("t", 6).error().message(), HasSubstr("multiple"));
}

TEST(MemoryGrowth, KeepsMovedKeysOfAnOpenTransactionOutOfTheSealedParent) {
  GrowingTopic topic(1);
  SinkOptions options;
  options.transactional_id = "id";
  const auto sink = topic.log.make_sink(options).value();
  const std::string key = topic.key_of(1, 2);
  const RecordRef record{.key = ByteView(key), .value = {}, .headers = {}};
  ASSERT_TRUE(sink->begin().ok());
  ASSERT_TRUE(sink->send(sink->open_topic("t")->handle, PartitionId(0), {&record, 1}).ok());
  topic.grow_in_order(2);
  ASSERT_EQ(sink->end(true).value(), TransactionOutcome::kCommitted);
  EXPECT_EQ(topic.log.records({"t", PartitionId(0)}).size(), 0);
  EXPECT_EQ(topic.log.records({"t", PartitionId(1)}).size(), 1);
}

TEST(FamilyCount, RisesAsRetentionPassesTheCuts) {
  GrowingTopic topic(2);
  EXPECT_EQ(family_count(topic.log, "t").value(), 2);
  topic.send(1, 2);
  topic.grow_in_order(4);
  topic.send(3, 1);
  topic.grow_in_order(12);
  EXPECT_EQ(family_count(topic.log, "t").value(), 2);
  topic.delete_before(1, 2);
  EXPECT_EQ(family_count(topic.log, "t").value(), 4);
  topic.delete_before(3, 1);
  EXPECT_EQ(family_count(topic.log, "t").value(), 12);
}

TEST(FamilyCount, KeepsAMisplacedRecordInTheFamilyOfItsKey) {
  GrowingTopic topic(2);
  topic.grow_in_order(4);
  topic.send(1, 1);
  EXPECT_EQ(family_count(topic.log, "t").value(), 4);
  topic.send(1, 1, 3);
  EXPECT_EQ(family_count(topic.log, "t").value(), 2);
}

TEST(FamilyCount, AlwaysDividesThePartitionCount) {
  GrowingTopic topic(6);
  topic.send(0, 1);
  topic.stage("2>4:1/0");
  EXPECT_EQ(family_count(topic.log, "t").value(), 6);
  topic.stage("3>6:announced");
  EXPECT_EQ(family_count(topic.log, "t").value(), 3);
}

GrowthRecord record_of(const char* growth, Timestamp held_until = 0) {
  return {{}, KeyHash::kCrc32, held_until, TopicGrowth::parse(growth).value(), {{}, {}}};
}

TEST(GrowthRecord, HasTheDocumentedFormat) {
  const std::string text = "1 AAAAAAAAAAAAAAAAAAAAAA crc32 17 2>4:9/0 7 6 4000000000 0 -1 0";
  GrowthRecord record = record_of("2>4:9/0", 17);
  record.marks[0] = {Offset(7), Offset(6), 4'000'000'000};
  EXPECT_EQ(record.encode(), text);
  EXPECT_EQ(GrowthRecord::decode(text).value().encode(), text);
  for (const std::string& bad : {"2" + text.substr(1), text.substr(0, 50), std::string("1 x")}) {
    EXPECT_EQ(GrowthRecord::decode(bad).error().code(), Errc::kCorrupt) << bad;
  }
}

TEST(GrowthRecord, AnIntentExpires) {
  GrowingTopic topic(4);
  topic.send(0, 1);
  ASSERT_TRUE(write_growth_record(topic.log, "t", record_of("2>4:announced", INT64_MAX)).ok());
  GrowthReader reader(topic.log, "t");
  EXPECT_TRUE(reader.describe()->growth.is_in_progress());
  ASSERT_TRUE(write_growth_record(topic.log, "t", record_of("2>4:announced", 1)).ok());
  const GrownTopic grown = reader.describe().value();
  EXPECT_TRUE(grown.growth.steps.empty());
  EXPECT_EQ(grown.abandoned, (GrowthStep{2, 4, GrowthPhase::kAnnounced, {}}));
  EXPECT_EQ(family_count(topic.log, "t").value(), 2);
}

TEST(GrowthRecord, PrecedesTheStepsThatTheLogStoredLater) {
  GrowingTopic topic(4);
  ASSERT_TRUE(write_growth_record(topic.log, "t", record_of("2>4:0/0")).ok());
  topic.grow_in_order(8);
  EXPECT_EQ(describe_growth(topic.log, "t")->growth.to_string(), "2>4:0/0;4>8:0/0/0/0");
}

TEST(GrowthRecord, DoesNotApplyToALaterTopicWithTheName) {
  GrowingTopic topic(4);
  topic.send(0, 1);
  const auto is_found = [&](const GrowthRecord& record) {
    EXPECT_TRUE(write_growth_record(topic.log, "t", record).ok());
    return !describe_growth(topic.log, "t")->growth.steps.empty();
  };
  GrowthRecord record = record_of("2>4:1/0");
  record.topic_id = topic.log.admin().describe_topic("t")->id;
  EXPECT_TRUE(is_found(record));
  record.topic_id.bytes[0] ^= 1U;
  EXPECT_FALSE(is_found(record));

  record.topic_id = {};
  const auto stored = topic.log.records({"t", PartitionId(0)}).front();
  const RecordView view{ByteView(*stored.key), {}, stored.offset, stored.timestamp, {}};
  record.marks[0] = {Offset(1), Offset(0), record_checksum(view)};
  EXPECT_TRUE(is_found(record));
  ++record.marks[0].last_checksum;
  EXPECT_FALSE(is_found(record));
}

}  // namespace
}  // namespace weir::internal::topic_growth_test

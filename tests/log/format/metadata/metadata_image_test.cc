#include "log/format/metadata/metadata_image.h"

#include <gtest/gtest.h>

namespace weir::log::metadata_image_test {
namespace {

Uuid id(std::uint8_t n) {
  Uuid uuid;
  uuid.bytes.fill(n);
  return uuid;
}

PartitionMetadataRecord partition(std::uint8_t topic, std::int32_t index, std::int32_t epoch = 0) {
  PartitionMetadataRecord record;
  record.topic_id = id(topic);
  record.partition_id = PartitionId(index);
  record.state.leader_epoch = LeaderEpoch(epoch);
  return record;
}

TEST(MetadataImage, HoldsTopicsWithSettingsAndPartitions) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"orders", id(1)}).ok());
  ASSERT_TRUE(image.apply(ConfigMetadataRecord{2, "orders", "segment.bytes", "1024"}).ok());
  ASSERT_TRUE(image.apply(partition(1, 0)).ok());
  ASSERT_TRUE(image.apply(partition(1, 1, 4)).ok());

  const TopicImage* topic = image.find("orders");

  ASSERT_NE(topic, nullptr);
  EXPECT_EQ(topic->config.at("segment.bytes"), "1024");
  ASSERT_EQ(topic->partitions, 2);
  EXPECT_EQ(image.partitions(id(1))[1].leader_epoch, LeaderEpoch(4));
  EXPECT_EQ(image.find(id(1)), topic);
}

TEST(MetadataImage, RaisesTheEpochWhenALeaderIsNamedAnew) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"orders", id(1)}).ok());
  ASSERT_TRUE(image.apply(partition(1, 0)).ok());

  ASSERT_TRUE(image.apply(PartitionChangeMetadataRecord{PartitionId(0), id(1), 1}).ok());
  ASSERT_TRUE(image.apply(PartitionChangeMetadataRecord{PartitionId(0), id(1), std::nullopt}).ok());

  EXPECT_EQ(image.partitions(id(1))[0].leader_epoch, LeaderEpoch(1));
  EXPECT_EQ(image.partitions(id(1))[0].partition_epoch, 2);
}

TEST(MetadataImage, ChangesOnlyTheRegistrationWithTheSameEpoch) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(RegisterBrokerMetadataRecord{2, id(9), 8, true, id(7)}).ok());
  ASSERT_TRUE(image.apply(BrokerChangeMetadataRecord{2, 7, false}).ok());
  EXPECT_TRUE(image.broker(2)->fenced);
  ASSERT_TRUE(image.apply(BrokerChangeMetadataRecord{2, 8, false}).ok());
  EXPECT_TRUE(image.broker(2)->is_active());
  ASSERT_TRUE(image.apply(BrokerChangeMetadataRecord{2, 8, std::nullopt, true}).ok());
  EXPECT_FALSE(image.broker(2)->fenced || image.broker(2)->is_active());
  ASSERT_TRUE(image.apply(UnregisterBrokerMetadataRecord{2, 8}).ok());
  EXPECT_EQ(image.broker(2), nullptr);
}

TEST(MetadataImage, RemembersRemovedTopicsUnderTheirId) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"orders", id(1)}).ok());
  ASSERT_TRUE(image.apply(RemoveTopicMetadataRecord{id(1)}).ok());
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"orders", id(2)}).ok());

  EXPECT_TRUE(image.was_removed(id(1)));
  EXPECT_FALSE(image.was_removed(id(2)));
  EXPECT_EQ(image.find("orders")->id, id(2));
}

TEST(MetadataImage, RemovesASettingByANullValue) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"orders", id(1)}).ok());
  ASSERT_TRUE(image.apply(ConfigMetadataRecord{2, "orders", "retention.ms", "5"}).ok());
  ASSERT_TRUE(image.apply(ConfigMetadataRecord{2, "orders", "retention.ms", std::nullopt}).ok());

  EXPECT_TRUE(image.find("orders")->config.empty());
}

TEST(MetadataImage, IgnoresSettingsOfBrokers) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(ConfigMetadataRecord{4, "", "min.insync.replicas", "1"}).ok());
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"", id(1)}).ok());

  EXPECT_TRUE(image.find("")->config.empty());
}

TEST(MetadataImage, KnowsTheEpochOfANodesLastRegistration) {
  MetadataImage image;
  EXPECT_EQ(image.broker_epoch(1), -1);
  for (const std::int64_t epoch : {8, 4000}) {
    RegisterBrokerMetadataRecord node;
    node.broker_id = 1;
    node.broker_epoch = epoch;
    ASSERT_TRUE(image.apply(node).ok());
    EXPECT_EQ(image.broker_epoch(1), epoch);
  }
  EXPECT_EQ(image.broker_epoch(2), -1);
}

TEST(MetadataImage, RefusesWhatContradictsItself) {
  MetadataImage image;
  ASSERT_TRUE(image.apply(TopicMetadataRecord{"orders", id(1)}).ok());

  EXPECT_EQ(image.apply(partition(9, 0)).error().code(), Errc::kCorrupt);
  EXPECT_EQ(image.apply(partition(1, 1)).error().code(), Errc::kCorrupt);
  EXPECT_EQ(image.apply(partition(1, -1)).error().code(), Errc::kCorrupt);
  EXPECT_EQ(image.apply(PartitionChangeMetadataRecord{PartitionId(0), id(1), 1}).error().code(),
            Errc::kCorrupt);
}

}  // namespace
}  // namespace weir::log::metadata_image_test

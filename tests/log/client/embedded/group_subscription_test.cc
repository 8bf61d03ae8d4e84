#include "tests/support/log_fixture.h"

#include <weir/log/embedded_log.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace weir::log::group_subscription_test {
namespace {

struct OwnedTopics final : GroupListener {
  void on_assigned(std::span<const TopicPartition> partitions) override {
    for (const TopicPartition& partition : partitions) {
      names.insert(partition.topic);
    }
  }
  void on_revoked(std::span<const TopicPartition> partitions) override {
    for (const TopicPartition& partition : partitions) {
      names.erase(partition.topic);
    }
  }
  void on_lost(std::span<const TopicPartition> partitions) override { on_revoked(partitions); }

  std::set<std::string> names;
};

TEST(EmbeddedGroup, FollowsASubscriptionThatChangesDuringARebalance) {
  testing::LogFixture fixture;
  fixture.open();
  for (const char* topic : {"other", "old", "new"}) {
    fixture.create(topic);
  }
  OwnedTopics of_first;
  OwnedTopics of_second;
  const std::unique_ptr<Group> first = fixture.log->make_group("g").value();
  const std::unique_ptr<Group> second = fixture.log->make_group("g").value();
  ASSERT_TRUE(first->join({"other"}, {}, of_first).ok() && first->poll().ok());
  ASSERT_TRUE(second->join({"old"}, {}, of_second).ok() && second->poll().ok());

  ASSERT_TRUE(second->join({"new"}, {}, of_second).ok());  // the first has yet to rejoin
  for (int round = 0; round < 10; ++round) {
    ASSERT_TRUE(first->poll().ok() && second->poll().ok());
  }

  EXPECT_THAT(of_second.names, ::testing::ElementsAre("new"));
}

}  // namespace
}  // namespace weir::log::group_subscription_test

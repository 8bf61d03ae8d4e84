#include "log/coordinator/group/share_group_topics.h"
#include "tests/log/coordinator/group/modern_group_world.h"

#include <algorithm>

namespace weir::log::share_group_test {
namespace {

using modern_group_testing::joining;
using modern_group_testing::number;
using modern_group_testing::text_of;

struct ShareGroup : ::testing::Test {
  ShareGroup() { world.grow("t", 2); }

  HeartbeatAnswer send(const std::string& member, std::int32_t epoch, const TopicNames& topics = {},
                       const std::string& group = "g") {
    return world.send(
        MemberHeartbeat{.type = GroupType::kShare,
                        .group = group,
                        .member_id = member,
                        .epoch = epoch,
                        .topics = topics.empty() ? std::nullopt : std::optional(topics)});
  }
  ModernGroups& groups() const { return world.manager->modern_groups(); }
  int finish(const ShareStateWork& work, std::int16_t code = 0) const {
    return number(finish_share_work(groups(), "g", work, code, world.now).error);
  }
  // Joins the members, and returns their assignments once nothing changes any more.
  std::map<std::string, PartitionSet> converge(const std::map<std::string, TopicNames>& members) {
    std::map<std::string, PartitionSet> assignments;
    for (int round = 0; round < 3; ++round) {
      world.advance(1000);
      for (const auto& [member, topics] : members) {
        const HeartbeatAnswer answer = send(member, 0, topics);
        assignments[member] = answer.assignment.value();
        if (answer.initialization) {
          finish(*answer.initialization);
        }
      }
    }
    return assignments;
  }

  modern_group_testing::World world;
};

TEST_F(ShareGroup, AssignsPartitionsOnlyAfterTheirStateIsInitialized) {
  const HeartbeatAnswer first = send("A", 0, {"t"});
  EXPECT_EQ(text_of(first), "2 []");
  EXPECT_EQ(world.types_since(0), "10 15 11 13 12 14");
  ASSERT_EQ(first.initialization.value().partitions.size(), 2U);
  world.advance(1000);
  EXPECT_FALSE(send("A", 2).initialization);
  finish(*first.initialization, 15);
  const HeartbeatAnswer second = send("A", 2);
  EXPECT_EQ(text_of(second), "2 null");
  world.reload();
  EXPECT_EQ(finish(second.initialization.value()), 16);
  EXPECT_EQ(finish(send("A", 2).initialization.value()), 0);
  EXPECT_EQ(text_of(send("A", 2)), "3 [0 1]");
  EXPECT_EQ(text_of(send("A", 2)), "3 null");
  EXPECT_EQ(text_of(send("A", 4)), "error 110");

  world.grow("t", 3);
  world.advance(1000);
  const HeartbeatAnswer third = send("A", 3);
  EXPECT_EQ(text_of(third), "3 null");
  EXPECT_EQ(third.initialization.value().partitions,
            (std::vector<TopicIdPartition>{{world.id("t"), PartitionId(2)}}));
  world.advance(30'000);  // its outcome was never reported
  finish(send("A", 3).initialization.value());
  EXPECT_EQ(text_of(send("A", 3)), "4 [0 1 2]");
  const std::size_t mark = world.log.size();
  world.advance(45'000);
  EXPECT_EQ(world.types_since(mark), "-14 -13 -10 11");
}

TEST_F(ShareGroup, SharesTheNamespaceWithTheOtherTypes) {
  send("A", 0, {"t"});
  EXPECT_EQ(text_of(world.send(joining("B"))), "error 69");
  EXPECT_EQ(number(world.manager->commit({"g", -1, "", std::nullopt}, {}, false, world.now)), 69);
  const RequestToken join = world.send(modern_group_testing::classic_join("", "range", {}));
  EXPECT_EQ(number(world.joins.at(join).error), 23);
  EXPECT_EQ(number(world.manager->describe("g", GroupType::kConsumer).status.error), 69);
  EXPECT_EQ(text_of(send("A", 0, {"t"}, "offsets-only")), "error 69");
  EXPECT_EQ(number(begin_share_reset(groups(), "offsets-only", {}, world.now).status.error), 69);
  EXPECT_EQ(text_of(send("B", 0)), "error 42");
}

TEST_F(ShareGroup, GivesEachPartitionToAsFewMembersAsKeepAllBusy) {
  world.grow("t", 4);
  std::map<std::string, TopicNames> members;
  std::map<std::string, PartitionSet> before;
  for (std::size_t count = 1; count <= 13; ++count) {
    members["m" + std::to_string(100 + count)] = {"t"};
    const auto assignments = converge(members);
    std::map<TopicIdPartition, std::size_t> sharing;
    std::set<std::size_t> sizes;
    for (const auto& [member, partitions] : assignments) {
      sizes.insert(partitions.size());
      for (const TopicIdPartition& partition : partitions) {
        ++sharing[partition];
      }
      // A member either gains or loses; it never swaps.
      EXPECT_TRUE(std::ranges::includes(partitions, before[member]) ||
                  std::ranges::includes(before[member], partitions));
    }
    EXPECT_GE(*sizes.begin(), 1U);
    EXPECT_LE(*sizes.rbegin() - *sizes.begin(), 1U);
    ASSERT_EQ(sharing.size(), 4U);
    for (const auto& [partition, holders] : sharing) {
      EXPECT_EQ(holders, (count + 3) / 4) << count << " members";
    }
    before = assignments;
  }
}

TEST_F(ShareGroup, AssignsEachTopicToItsSubscribers) {
  world.grow("u", 1);
  const auto assignments = converge({{"A", {"t"}}, {"B", {"t", "u"}}, {"C", {"u"}}});
  EXPECT_EQ(assignments.at("A").size(), 1U);
  EXPECT_EQ(assignments.at("B").size(), 2U);
  EXPECT_EQ(assignments.at("C"), world.partitions("u", {0}));
  EXPECT_FALSE(assignments.at("B").contains(*assignments.at("A").begin()));
}

TEST_F(ShareGroup, ResetsAndDeletesStateOnlyWithoutMembers) {
  const std::vector<TopicIdPartition> first{{world.id("t"), PartitionId(0)}};
  const ShareWorkAnswer reset = begin_share_reset(groups(), "g", first, world.now);
  EXPECT_EQ(number(begin_share_deletion(groups(), "g", {}, world.now).status.error), 14);
  EXPECT_EQ(finish(reset.work), 0);
  EXPECT_EQ(initialized_partitions(*groups().find("g"), world), first);
  const ShareWorkAnswer again = begin_share_reset(groups(), "g", first, world.now);
  EXPECT_GT(again.work.epoch, reset.work.epoch);
  finish(again.work);

  converge({{"A", {"t"}}});
  EXPECT_EQ(number(begin_share_reset(groups(), "g", first, world.now).status.error), 68);
  EXPECT_EQ(number(begin_share_deletion(groups(), "g", {}, world.now).status.error), 68);
  send("A", -1);
  finish(begin_share_deletion(groups(), "g", {}, world.now).work, 15);
  world.reload();
  EXPECT_EQ(number(world.manager->remove("g", world.effects)), 68);
  const ShareWorkAnswer deletion = begin_share_deletion(groups(), "g", {}, world.now);
  EXPECT_EQ(deletion.work.partitions.size(), 2U);
  finish(deletion.work);
  EXPECT_EQ(number(world.manager->remove("g", world.effects)), 0);
  world.reload();
  EXPECT_FALSE(world.manager->knows("g"));
}

}  // namespace
}  // namespace weir::log::share_group_test

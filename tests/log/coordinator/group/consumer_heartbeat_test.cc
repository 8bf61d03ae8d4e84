// The traces of epochs, assignments, errors and records are those of Apache Kafka 4.3.1.
#include "log/coordinator/group/regex_subscriptions.h"
#include "tests/log/coordinator/group/modern_group_world.h"

#include <gmock/gmock.h>

namespace weir::log::consumer_heartbeat_test {
namespace {

using modern_group_testing::classic_join;
using modern_group_testing::joining;
using modern_group_testing::number;
using modern_group_testing::staying;
using modern_group_testing::text_of;
using ::testing::HasSubstr;

struct ConsumerHeartbeat : ::testing::Test {
  ConsumerHeartbeat() { world.grow("t", 4); }

  std::string send(const MemberHeartbeat& request) { return text_of(world.send(request)); }
  PartitionSet of_t(const std::vector<int>& indexes) const {
    return world.partitions("t", indexes);
  }
  std::string state() const {
    return std::string(group_state_name(world.manager->snapshot("g").state));
  }
  GroupType type() const { return world.manager->snapshot("g").type; }
  // A has epoch 2 and is revoking partitions 2 and 3. B has epoch 3 and waits for them.
  void start_handover() {
    send(joining("A"));
    world.advance(1000);
    send(joining("B"));
    ASSERT_EQ(send(staying("A", 2)), "2 [0 1]");
  }
  int commit(const GroupIdentity& who, const std::vector<int>& indexes,
             bool transactional = false) const {
    std::vector<PartitionOffset> offsets;
    offsets.reserve(indexes.size());
    for (const int index : indexes) {
      offsets.push_back({{"t", PartitionId(index)}, {}});
    }
    return number(world.manager->commit(who, offsets, transactional, world.now));
  }
  static GroupIdentity as(const std::string& member, std::int32_t epoch) {
    return {"g", epoch, member, std::nullopt};
  }
  static MemberHeartbeat with_instance(MemberHeartbeat request) {
    request.instance_id = "host-1";
    return request;
  }

  static ConsumerSubscription owning(const std::vector<int>& indexes) {
    ConsumerSubscription subscription;
    subscription.topics = {"t"};
    for (const int index : indexes) {
      subscription.owned.push_back({"t", PartitionId(index)});
    }
    return subscription;
  }
  JoinGroupAnswer rejoin(const std::string& member, const std::vector<int>& owned = {}) {
    return world.joins.at(world.send(classic_join(member, "range", owning(owned))));
  }
  SyncGroupAnswer sync(const JoinGroupAnswer& joined, const ConsumerAssignment& own = {}) {
    SyncGroupRequest request{"g", joined.generation, joined.member_id, {}, {}, {}, {}};
    request.assignments = {{joined.member_id, encode_assignment(own)}};
    return world.syncs.at(world.send(request));
  }
  // A stable classic group of generation 1, whose only member has all partitions.
  std::string start_classic(const std::optional<std::string>& user_data = std::nullopt) {
    const JoinGroupAnswer joined = rejoin("");
    EXPECT_EQ(number(sync(joined, {owning({0, 1, 2, 3}).owned, user_data}).error), 0);
    return joined.member_id;
  }
  int classic_heartbeat(const std::string& member, std::int32_t generation) const {
    return number(world.manager->heartbeat(as(member, generation), world.now));
  }

  modern_group_testing::World world;
};

TEST_F(ConsumerHeartbeat, HandsOverPartitionsAsKafkaDoes) {
  EXPECT_EQ(send(joining("A")), "2 [0 1 2 3]");
  EXPECT_EQ(world.types_since(0), "5 3 7 6 8");
  EXPECT_EQ(state(), "Stable");
  EXPECT_EQ(send(joining("B")), "2 []");
  EXPECT_EQ(state(), "Assigning");
  world.advance(1000);
  EXPECT_EQ(send(staying("B", 2)), "3 null");
  EXPECT_EQ(state(), "Reconciling");
  std::size_t mark = world.log.size();
  EXPECT_EQ(send(staying("A", 2)), "2 [0 1]");
  EXPECT_EQ(send(staying("A", 2)), "2 null");
  EXPECT_EQ(send(staying("A", 2, of_t({0, 1, 2}))), "2 null");
  EXPECT_EQ(send(staying("B", 3)), "3 null");
  EXPECT_EQ(world.types_since(mark), "8");
  EXPECT_EQ(send(staying("A", 2, of_t({0, 1}))), "3 null");
  EXPECT_EQ(send(staying("A", 2, of_t({0, 1}))), "3 null");
  EXPECT_EQ(send(staying("A", 2)), "error 110");
  EXPECT_EQ(send(staying("B", 3)), "3 [2 3]");
  EXPECT_EQ(state(), "Stable");
  EXPECT_EQ(send(joining("B")), "3 [2 3]");

  mark = world.log.size();
  EXPECT_EQ(send(staying("B", -1)), "-1 null");
  EXPECT_EQ(world.types_since(mark), "-8 -7 -5 3");
  EXPECT_EQ(number(world.manager->remove("g", world.effects)), 68);
  send(staying("A", -1));
  mark = world.log.size();
  EXPECT_EQ(number(world.manager->remove("g", world.effects)), 0);
  EXPECT_EQ(world.types_since(mark), "-6 -4 -3");
  world.reload();
  EXPECT_EQ(state(), "Dead");
}

TEST_F(ConsumerHeartbeat, RefusesInvalidHeartbeats) {
  EXPECT_EQ(send(staying("A", 1)), "error 69");
  EXPECT_EQ(send(staying("A", -1)), "error 69");
  EXPECT_EQ(send(staying("A", 0)), "error 42");
  EXPECT_EQ(send(staying("A", -2)), "error 42");
  MemberHeartbeat request = joining("A");
  request.owned = of_t({0});
  EXPECT_EQ(send(request), "error 42");
  request = joining("A");
  request.assignor = "sticky";
  EXPECT_EQ(send(request), "error 112");
  EXPECT_TRUE(world.log.empty() && world.manager->groups().empty());

  world.config.modern.consumer_members_max = 1;
  world.reload();
  EXPECT_EQ(world.send(joining("")).member_id.size(), 22U);
  EXPECT_EQ(send(joining("B")), "error 81");
  EXPECT_EQ(send(staying("B", 2)), "error 25");
}

TEST_F(ConsumerHeartbeat, RemovesAMemberThatIsSilentOrDoesNotRevoke) {
  start_handover();
  world.advance(29'999);
  EXPECT_EQ(send(staying("A", 2)), "2 null");
  world.advance(1);
  EXPECT_EQ(send(staying("A", 2)), "error 25");
  EXPECT_EQ(send(staying("B", 3)), "4 [0 1 2 3]");
  world.advance(44'999);
  EXPECT_EQ(state(), "Stable");
  world.refusal = 15;
  world.advance(1);
  EXPECT_EQ(state(), "Stable");
  world.refusal = 0;
  world.advance(500);
  EXPECT_EQ(state(), "Empty");
  EXPECT_EQ(world.manager->snapshot("g").state_timestamp, world.now.wall);
  EXPECT_EQ(world.manager->next_deadline(), std::nullopt);
}

TEST_F(ConsumerHeartbeat, UsesTheSettingsOfTheGroup) {
  for (const auto& [name, value] : GroupOverrides{{"consumer.session.timeout.ms", "50000"},
                                                  {"consumer.heartbeat.interval.ms", "7000"}}) {
    ASSERT_TRUE(world.image.apply(ConfigMetadataRecord{32, "g", name, value}).ok());
  }
  EXPECT_EQ(world.send(joining("A")).interval_ms, 7000);
  EXPECT_EQ(world.manager->next_deadline(), world.now.monotonic + std::chrono::seconds(50));
}

TEST_F(ConsumerHeartbeat, UndoesAChangeThatCannotBeAppended) {
  world.refusal = 19;
  EXPECT_EQ(send(joining("A")), "error 15");
  EXPECT_FALSE(world.manager->knows("g"));
  world.refusal = 0;
  start_handover();
  world.refusal = 16;
  EXPECT_EQ(send(staying("A", 2, of_t({0, 1}))), "error 16");
  world.refusal = 28;
  EXPECT_THAT(world.send(joining("C")).status.message, HasSubstr("max.message.bytes"));
  world.refusal = 0;
  EXPECT_EQ(send(staying("B", 3)), "3 null");
  EXPECT_EQ(world.manager->snapshot("g").generation, 3);
}

TEST_F(ConsumerHeartbeat, FollowsTopicsThatGrowOrAreRecreated) {
  send(joining("A"));
  world.advance(1000);
  world.grow("other", 1);
  EXPECT_EQ(send(staying("A", 2)), "2 null");
  world.grow("t", 5);
  EXPECT_EQ(send(staying("A", 2)), "3 [0 1 2 3 4]");
  world.advance(1000);
  world.delete_topic("t");
  world.grow("t", 2);
  EXPECT_EQ(send(staying("A", 3)), "3 []");
  EXPECT_EQ(world.send(staying("A", 3, PartitionSet())).assignment, of_t({0, 1}));
}

TEST_F(ConsumerHeartbeat, RevokesAnUnsubscribedTopicBeforeTheNextAssignment) {
  send(joining("A"));
  MemberHeartbeat request = staying("A", 2);
  request.topics = TopicNames();
  EXPECT_EQ(send(request), "2 []");
}

TEST_F(ConsumerHeartbeat, RangeGivesEqualPartitionsOfEqualTopics) {
  world.grow("u", 4);
  for (const char* member : {"A", "B"}) {
    MemberHeartbeat request = joining(member, {"t", "u"});
    request.assignor = "range";
    world.advance(1000);
    send(request);
  }
  const ModernGroupDescription group = world.manager->describe("g", GroupType::kConsumer);
  EXPECT_EQ(group.assignor, "range");
  ASSERT_EQ(group.members.at(1).target.size(), 2U);
  for (const NamedPartitions& topic : group.members.at(1).target) {
    EXPECT_EQ(topic.partitions, (std::vector{2, 3}));
  }
}

TEST_F(ConsumerHeartbeat, AcceptsAnOlderEpochOnlyForPartitionsHeldSinceThen) {
  start_handover();
  EXPECT_EQ(commit(as("A", 2), {0, 3}), 0);
  EXPECT_EQ(commit(as("A", 3), {0}), 113);
  send(staying("A", 2, of_t({0, 1})));
  send(staying("B", 3));
  EXPECT_EQ(commit(as("A", 2), {0, 1}), 0);
  EXPECT_EQ(commit(as("A", 2), {0, 2}), 113);
  EXPECT_EQ(commit(as("A", 2), {0, 2}, true), 22);
  EXPECT_EQ(commit(as("A", 3), {2}), 0);
  EXPECT_EQ(commit(as("B", 2), {2}), 113);
  EXPECT_EQ(commit(as("C", 3), {2}), 25);
  EXPECT_EQ(commit(as("", -1), {2}), 25);
  EXPECT_EQ(commit(as("", -1), {2}, true), 0);
  EXPECT_EQ(commit({"g", 3, "A", std::nullopt, false}, {0}), 35);

  EXPECT_EQ(number(world.manager->may_fetch_offsets(as("A", 3))), 0);
  EXPECT_EQ(number(world.manager->may_fetch_offsets(as("A", 2))), 113);
  EXPECT_EQ(number(world.manager->may_fetch_offsets(as("C", 3))), 25);
  EXPECT_EQ(number(world.manager->may_fetch_offsets(as("", -1))), 0);
  EXPECT_EQ(number(world.manager->may_delete_offsets("g", "t")), 86);
  EXPECT_EQ(number(world.manager->may_delete_offsets("g", "u")), 0);
}

TEST_F(ConsumerHeartbeat, AStaticMemberPassesItsPartitionsToItsSuccessor) {
  EXPECT_EQ(send(with_instance(joining("A"))), "2 [0 1 2 3]");
  EXPECT_EQ(send(with_instance(joining("B"))), "error 111");
  EXPECT_EQ(send(with_instance(staying("A", -2))), "-2 null");
  world.reload();
  world.advance(1000);
  EXPECT_EQ(send(with_instance(joining("B"))), "2 [0 1 2 3]");
  EXPECT_EQ(send(with_instance(staying("A", 2))), "error 82");
  send(with_instance(staying("B", -2)));
  world.advance(45'000);
  EXPECT_EQ(state(), "Empty");
}

TEST_F(ConsumerHeartbeat, AsksForItsRegularExpressionWhenItIsDue) {
  const auto resolve = [this](const HeartbeatAnswer& answer, const TopicNames& topics) {
    ASSERT_TRUE(answer.regex_query);
    resolve_regex(world.manager->modern_groups(), "g", *answer.regex_query, topics, world.now);
  };
  MemberHeartbeat request = joining("A", {});
  request.regex = "t.*";
  const HeartbeatAnswer first = world.send(request);
  EXPECT_EQ(text_of(first), "2 []");
  EXPECT_EQ(world.manager->snapshot("g").subscribed_topics, std::nullopt);
  resolve(first, {"t"});
  world.advance(1000);
  EXPECT_EQ(send(staying("A", 2)), "3 [0 1 2 3]");

  world.grow("t2", 1);
  EXPECT_FALSE(world.send(staying("A", 3)).regex_query);
  world.advance(9000);
  resolve(world.send(staying("A", 3)), {"t", "t2"});
  resolve(first, {"t"});  // outdated
  EXPECT_EQ(world.send(staying("A", 3)).assignment.value().size(), 5U);
  for (int seconds = 30; seconds <= 600; seconds += 30) {
    world.advance(30'000);
    EXPECT_EQ(world.send(staying("A", 4)).regex_query.has_value(), seconds == 600);
  }
  const std::size_t mark = world.log.size();
  send(staying("A", -1));
  EXPECT_EQ(world.types_since(mark), "-8 -7 -5 -16 3");
}

TEST_F(ConsumerHeartbeat, MigratesFromAndToTheClassicProtocol) {
  const std::string old = start_classic();
  const std::size_t mark = world.log.size();
  EXPECT_EQ(send(joining("~new")), "2 []");
  EXPECT_THAT(world.types_since(mark), ::testing::StartsWith("-2 "));
  world.reload();
  EXPECT_EQ(type(), GroupType::kConsumer);
  EXPECT_EQ(commit({"g", 1, old, std::nullopt, false}, {3}), 0);
  EXPECT_EQ(classic_heartbeat(old, 1), 27);

  JoinGroupAnswer joined = rejoin(old, {0, 1, 2, 3});
  EXPECT_EQ(joined.generation, 1);
  EXPECT_EQ(joined.leader, "");
  EXPECT_EQ(decode_assignment(sync(joined).assignment)->partitions, owning({0, 1}).owned);
  EXPECT_EQ(send(staying("~new", 2)), "2 null");
  joined = rejoin(old, {0, 1});
  EXPECT_EQ(joined.generation, 2);
  EXPECT_EQ(number(sync(joined).error), 0);
  EXPECT_EQ(classic_heartbeat(old, 1), 22);
  EXPECT_EQ(classic_heartbeat(old, 2), 0);
  EXPECT_EQ(send(staying("~new", 2)), "2 [2 3]");

  send(staying("~new", -1));
  EXPECT_EQ(type(), GroupType::kClassic);
  EXPECT_EQ(classic_heartbeat(old, 2), 27);
  // A coordinator that fails now must not leave partitions 2 and 3 without an owner.
  world.reload();
  world.advance(44'000);
  EXPECT_EQ(classic_heartbeat(old, 2), 0);
  world.advance(1000);
  EXPECT_EQ(classic_heartbeat(old, 2), 27);
  EXPECT_EQ(rejoin(old).leader, old);
}

TEST_F(ConsumerHeartbeat, StaysAConsumerGroupIfItsDowngradeIsTooLarge) {
  const std::string old = start_classic();
  send(joining("A"));
  world.batch_records_max = 4;
  EXPECT_EQ(send(staying("A", -1)), "-1 null");
  EXPECT_EQ(type(), GroupType::kConsumer);
  world.advance(1000);
  EXPECT_EQ(decode_assignment(sync(rejoin(old)).assignment)->partitions.size(), 4U);
}

TEST_F(ConsumerHeartbeat, DoesNotUpgradeAGroupThatItCannotRepresent) {
  const std::string old = start_classic("tasks");
  EXPECT_THAT(world.send(joining("A")).status.message, HasSubstr("user data"));
  const JoinGroupAnswer joined = rejoin(old);
  EXPECT_EQ(send(joining("A")), "error 14");
  sync(joined);
  world.config.modern.migration_policy = "downgrade";
  world.reload();
  EXPECT_EQ(send(joining("A")), "error 69");
  EXPECT_EQ(classic_heartbeat(old, 2), 0);
}

TEST_F(ConsumerHeartbeat, AnEmptyGroupTakesTheTypeOfWhoeverJoins) {
  world.config.modern.migration_policy = "disabled";
  world.reload();
  send(joining("A"));
  EXPECT_EQ(number(rejoin("").error), 23);
  send(staying("A", -1));
  const LeavingMember old{start_classic(), std::nullopt};
  world.reload();
  EXPECT_EQ(type(), GroupType::kClassic);
  world.manager->leave("g", {&old, 1}, world.now, world.effects);
  world.carry_out();
  EXPECT_EQ(send(joining("B")), "2 [0 1 2 3]");
  world.reload();
  EXPECT_EQ(world.manager->groups(), std::vector<std::string>{"g"});
  EXPECT_EQ(type(), GroupType::kConsumer);
}

TEST_F(ConsumerHeartbeat, RefusesAClassicMemberWithACustomAssignor) {
  send(joining("A"));
  ConsumerSubscription subscription = owning({});
  subscription.user_data = "standbys";
  EXPECT_EQ(number(world.joins.at(world.send(classic_join("", "stream", subscription))).error), 23);
}

// Release 0.2 does not see the records of a consumer group.
TEST_F(ConsumerHeartbeat, YieldsToALaterClassicGroupOfTheSameId) {
  send(joining("A"));
  world.log.push_back({encode_group_key("g"), encode_empty_group_value(world.now.wall)});
  world.reload();
  EXPECT_EQ(type(), GroupType::kClassic);
  EXPECT_EQ(world.types_since(6), "-8 -7 -6 -5 -4 -3");
  EXPECT_EQ(world.manager->next_deadline(), std::nullopt);
}

}  // namespace
}  // namespace weir::log::consumer_heartbeat_test

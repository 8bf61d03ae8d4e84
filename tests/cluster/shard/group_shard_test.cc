#include "tests/cluster/shard/shard_world.h"

namespace weir::log::shard_test {
namespace {

namespace error = protocol::error;

struct GroupShardTest : ShardWorld {
  Later<JoinGroupAnswer> join(NodeId node, const std::string& member_id = "") {
    JoinGroupRequest request;
    request.group = "g";
    request.member_id = member_id;
    request.protocols = {{"range", ""}};
    request.requires_known_id = false;
    return ask<JoinGroupAnswer>([&](const auto& done) { at(node).groups().join(request, done); });
  }
  Later<SyncGroupAnswer> sync(NodeId node, const JoinGroupAnswer& joined) {
    const SyncGroupRequest request{"g", joined.generation,          joined.member_id, {}, {},
                                   {},  {{joined.member_id, "all"}}};
    return ask<SyncGroupAnswer>([&](const auto& done) { at(node).groups().sync(request, done); });
  }
  GroupIdentity stable_member() {
    const JoinGroupAnswer joined = join(1)->value;
    EXPECT_EQ(sync(1, joined)->value.assignment, "all");
    return {"g", joined.generation, joined.member_id, {}};
  }
  std::vector<ListedGroup> listed(NodeId node) {
    return ask<std::vector<ListedGroup>>([&](const auto& done) { at(node).groups().list(done); })
        ->value;
  }
};

TEST_F(GroupShardTest, OnlyTheLeaderCoordinates) {
  EXPECT_EQ(commit(0, 5)->code, error::kNotCoordinator);
  EXPECT_EQ(commit(1, 5)->code, error::kNone);
  EXPECT_EQ(listed(0).size(), 0U);
  EXPECT_EQ(listed(1).size(), 1U);
  elect(offsets_topic, 0);
  EXPECT_EQ(fetch(1)->code, error::kNotCoordinator);
  EXPECT_EQ(committed(0), 5);
  EXPECT_EQ(listed(0).size(), 1U);
}

TEST_F(GroupShardTest, ACommitThatTimedOutShowsUpOnlyWhenItIsCommitted) {
  commit(1, 5);
  stalled = {offsets_topic};
  const Later<> late = commit(1, 9);
  const Later<FetchedOffsets> meanwhile = fetch(1);
  EXPECT_EQ(late->code, kWaiting);
  pass(std::chrono::seconds(6));
  EXPECT_EQ(late->code, error::kCoordinatorNotAvailable);
  EXPECT_EQ(meanwhile->value[orders].committed.value().offset, Offset(5));
  stalled = {};
  EXPECT_EQ(committed(1), 9);
}

// Redpanda 5090: a new leader answered before its state had caught up.
TEST_F(GroupShardTest, LoadsOnlyWhenTheWholeLogIsCommitted) {
  stalled = {offsets_topic};
  const Later<> waiting = commit(1, 9);
  elect(offsets_topic, 0);
  EXPECT_EQ(waiting->code, error::kNotCoordinator);
  EXPECT_EQ(fetch(0)->code, error::kCoordinatorLoadInProgress);
  stalled = {};
  settle();
  EXPECT_EQ(committed(0), 9);
}

TEST_F(GroupShardTest, MembersDoNotSeeThatTheCoordinatorLoads) {
  const GroupIdentity member = stable_member();
  stalled = {offsets_topic};
  commit(1, 9, member);
  elect(offsets_topic, 0);
  ASSERT_EQ(fetch(0)->code, error::kCoordinatorLoadInProgress);
  EXPECT_EQ(ask([&](const auto& done) { at(0).groups().heartbeat(member, done); })->code, 0);
  EXPECT_EQ(sync(0, {})->code, 27);  // REBALANCE_IN_PROGRESS
}

TEST_F(GroupShardTest, AStableFetchThatTimesOutGetsNotCoordinator) {
  stalled = {offsets_topic};
  const Later<FetchedOffsets> stable = fetch(1, true);
  pass(std::chrono::seconds(6));
  EXPECT_EQ(stable->code, error::kNotCoordinator);
}

TEST_F(GroupShardTest, AppendsNothingBelowMinIsr) {
  set_min_isr(offsets_topic, 1, 2);
  EXPECT_EQ(commit(1, 5)->code, error::kCoordinatorNotAvailable);
  EXPECT_EQ(fetch(1, true)->code, error::kNotCoordinator);
  EXPECT_EQ(logs.at(offsets_topic)->offsets().log_end, Offset(0));
}

TEST_F(GroupShardTest, SendsMembersAwayOnlyWhileItIsCutOff) {
  const GroupIdentity member = stable_member();
  const auto heartbeat = [&] {
    return ask([&](const auto& done) { at(1).groups().heartbeat(member, done); })->code;
  };
  lease->hold_until(clock.monotonic());
  pass(std::chrono::seconds(1));
  EXPECT_EQ(heartbeat(), error::kNone);  // it has no other replica so far
  set_min_isr(offsets_topic, 1, 1);
  EXPECT_EQ(heartbeat(), error::kNotCoordinator);
  lease->hold_until(MonotonicTime::max());
  EXPECT_EQ(heartbeat(), error::kNone);
}

TEST_F(GroupShardTest, LoadsALogOfSeveralSteps) {
  for (int i = 1; i <= 600; ++i) {
    at(1).groups().commit({"g", -1, "", {}},
                          {{orders, {Offset(i), kNoLeaderEpoch, std::string(4000, 'x')}}},
                          [](ErrorCode code) { EXPECT_EQ(code, error::kNone); });
  }
  settle();
  elect(offsets_topic, 0);
  EXPECT_EQ(committed(0), 600);
}

TEST_F(GroupShardTest, MembersSurviveAFailoverAndWaitingRequestsDoNot) {
  const GroupIdentity member = stable_member();
  const Later<JoinGroupAnswer> second = join(1);
  EXPECT_EQ(second->code, kWaiting);
  elect(offsets_topic, 0);
  EXPECT_EQ(second->value.error, GroupError::kNotCoordinator);
  EXPECT_EQ(commit(0, 3, member)->code, error::kNone);
  pass(std::chrono::seconds(46));
  EXPECT_EQ(commit(0, 4, member)->code, code_of(GroupError::kUnknownMemberId));
}

TEST_F(GroupShardTest, AssignmentsWaitForEarlierCommits) {
  const GroupIdentity member = stable_member();
  stalled = {offsets_topic};
  commit(1, 7, member);
  const Later<SyncGroupAnswer> synced = sync(1, join(1, member.member_id)->value);
  EXPECT_EQ(synced->code, kWaiting);
  stalled = {};
  settle();
  EXPECT_EQ(synced->value.assignment, "all");
  EXPECT_EQ(committed(1), 7);
}

// Redpanda 9571.
TEST_F(GroupShardTest, ADeposedCoordinatorReturnsNoStableOffset) {
  commit(1, 5);
  elect(offsets_topic, 0, 1);
  commit(0, 9);
  EXPECT_NE(fetch(1, true)->code, error::kNone);
}

TEST_F(GroupShardTest, DeletingAGroupCoversCommitsInFlight) {
  stalled = {offsets_topic};
  commit(1, 5);
  const Later<> deleted = ask([&](const auto& done) { at(1).groups().remove("g", done); });
  stalled = {};
  settle();
  EXPECT_EQ(deleted->code, error::kNone);
  EXPECT_EQ(committed(1), -1);
  elect(offsets_topic, 0);
  EXPECT_TRUE(listed(0).empty());
}

TEST_F(GroupShardTest, ForgetsTheOffsetsOfADeletedTopic) {
  commit(1, 5);
  remove("orders");
  EXPECT_EQ(logs.at(offsets_topic)->offsets().log_end, Offset(2));  // the commit and its tombstone
  create("orders", 1);
  EXPECT_EQ(committed(1), -1);
}

TEST_F(GroupShardTest, OffsetsExpireByElapsedTimeUnlessTheGroupHasAChangelog) {
  commit(1, 5);
  clock.set_now(clock.now() + 30LL * 24 * 3600 * 1000);
  clock.advance(std::chrono::hours(1));
  pass(std::chrono::seconds(1));
  EXPECT_EQ(committed(1), 5);
  create("g-counts-changelog", 0);
  clock.advance(8 * std::chrono::hours(24));
  pass(std::chrono::seconds(1));
  EXPECT_EQ(committed(1), 5);
  remove("g-counts-changelog");
  clock.advance(std::chrono::hours(1));
  pass(std::chrono::seconds(1));
  EXPECT_EQ(committed(1), -1);
  EXPECT_TRUE(listed(1).empty());
}

}  // namespace
}  // namespace weir::log::shard_test

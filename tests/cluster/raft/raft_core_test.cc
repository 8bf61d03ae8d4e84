#include "log/cluster/raft/quorum_state_file.h"
#include "tests/cluster/raft/raft_world.h"

#include <gmock/gmock.h>

namespace weir::log::raft_test {
namespace {

// Three voters that have elected `a`; `b` and `c` follow.
struct RaftTrio : ::testing::Test {
  void SetUp() override {
    world.run(3000);
    a = world.leader();
    ASSERT_NE(a, kNoNode);
    b = a % 3 + 1;
    c = b % 3 + 1;
    settled = world.core(a).commit();
    epoch = world.core(a).epoch();
    ASSERT_EQ(settled, world.disk(a).end());
  }
  Status remove(NodeId voter) {
    Status removed;
    world.input(a, [&](RaftCore& core) { removed = core.remove_voter(voter); });
    return removed;
  }

  World world{3};
  NodeId a = kNoNode;
  NodeId b = kNoNode;
  NodeId c = kNoNode;
  Offset settled;
  LeaderEpoch epoch;
};

TEST(RaftFormation, NeedsAllVotersAndPinsTheirDirectories) {
  World world(3);
  world.cut_power(3);
  world.run(5000);
  EXPECT_TRUE(world.leaders.empty());
  world.start(3);
  world.run(3000);
  ASSERT_NE(world.leader(), kNoNode);
  for (const auto& [id, node] : world.nodes) {
    EXPECT_TRUE(has_voter(world.core(1).log().voters(), node.key));
  }
}

void give_standalone_history(World& world, NodeId id) {
  world.wipe(id);
  SharedBytes batch = numbered_batch(0);
  stamp_offset(batch.data(), Offset(0), LeaderEpoch(1));
  ASSERT_TRUE(world.disk(id).append({batch, batch.view()}).ok());
  world.nodes.at(id).is_founder = true;
  world.start(id);
}

TEST(RaftFormation, ElectsTheDirectoryWithHistory) {
  for (std::uint64_t seed = 0; seed < 5; ++seed) {
    World world(3, 0, seed);
    give_standalone_history(world, 1);
    world.run(3000);
    EXPECT_EQ(world.leader(), 1);
    EXPECT_EQ(world.disk(3).entries.at(0).epoch, LeaderEpoch(1));
  }
}

TEST_F(RaftTrio, DirectoryWithHistoryRefusesAClusterFormedWithoutIt) {
  give_standalone_history(world, b);
  world.run(1000);
  ASSERT_TRUE(world.core(b).failure());
  EXPECT_THAT(world.core(b).failure()->message(), ::testing::HasSubstr("would overwrite"));
  EXPECT_EQ(world.disk(b).entries.size(), 1U);
}

TEST(RaftSingleVoter, CommitsOnlyWhatIsOnItsDisk) {  // etcd #14370
  World world(1);
  world.run(200);
  world.disk(1).is_slow = true;
  const Offset end = world.propose(1);
  world.run(1000);
  EXPECT_LT(world.core(1).commit(), end);
  world.sync(1);
  EXPECT_EQ(world.core(1).commit(), end);
}

TEST_F(RaftTrio, CommitsOnlyWhatIsDurableOnAMajority) {  // KAFKA-10533
  world.disk(a).is_slow = world.disk(b).is_slow = true;
  const Offset end = world.propose(a);
  world.run(1000);
  EXPECT_EQ(world.core(a).commit(), settled);
  world.sync(b);
  world.run(20);  // less than a heartbeat interval
  EXPECT_EQ(world.core(c).commit(), end);
}

TEST_F(RaftTrio, RestartedLeaderDoesNotResumeItsEpoch) {  // KAFKA-10527, KAFKA-10661
  world.cut_power(a);
  world.start(a);
  EXPECT_EQ(world.propose(a), kNoOffset);
  world.run(3000);
  EXPECT_GT(world.core(world.leader()).epoch(), epoch);
}

TEST_F(RaftTrio, CommitsOldEntriesOnlyWithItsLeaderChange) {  // KAFKA-12619
  world.cut_power(c);
  world.blocked.emplace(b, a);
  const Offset old_end = world.propose(a);
  world.run(100);
  ASSERT_EQ(world.disk(b).durable, old_end);
  world.disk(a).is_slow = world.disk(b).is_slow = true;
  world.run(1000);
  world.blocked.clear();
  world.run(3000);
  ASSERT_NE(world.leader(), kNoNode);
  EXPECT_EQ(world.core(world.leader()).commit(), settled);
  world.sync(a);
  world.sync(b);
  world.run(100);
  EXPECT_GT(world.core(a).commit(), old_end);
}

TEST_F(RaftTrio, IsolatedLeaderResigns) {  // KAFKA-15489
  world.isolate(a);
  const MonotonicTime cut = world.now;
  world.run(3000);
  EXPECT_EQ(world.core(a).leader(), kNoNode);
  ASSERT_NE(world.leader(), kNoNode);
  EXPECT_LE(world.core(world.leader()).last_contact(a).value(), cut + milliseconds(10));
}

TEST_F(RaftTrio, LeaderThatCannotWriteResigns) {  // KAFKA-13104
  world.disk(a).is_full = true;
  EXPECT_EQ(world.propose(a), kNoOffset);
  world.run(3000);
  EXPECT_THAT(world.leader(), ::testing::AnyOf(b, c));
}

TEST_F(RaftTrio, LaggingVoterCannotStartAnEpoch) {  // ClickHouse #121252
  world.isolate(c);
  world.propose(a);
  world.run(2000);
  world.cut_power(a);
  world.blocked.clear();
  world.input(b, [](RaftCore& core) { core.retire(); });
  world.run(5000);
  EXPECT_EQ(world.core(c).epoch(), epoch);
}

TEST_F(RaftTrio, VoterThatCannotHearTheLeaderDoesNotDeposeIt) {  // KIP-996
  world.blocked.emplace(a, c);
  world.run(5000);
  EXPECT_EQ(world.leader(), a);
  EXPECT_EQ(world.core(a).epoch(), epoch);
}

TEST_F(RaftTrio, WipedDiskDoesNotVoteUntilItReplacesTheOldVoter) {  // NuRaft #185
  world.isolate(c);
  const Offset end = world.propose(a);
  world.run(200);
  ASSERT_EQ(world.core(a).commit(), end);
  world.cut_power(a);
  world.wipe(b);
  world.start(b);
  world.blocked.clear();
  world.run(5000);
  EXPECT_EQ(world.leader(), kNoNode);
  world.start(a);
  world.run(5000);
  EXPECT_TRUE(has_voter(world.core(c).voters(), world.nodes.at(b).key));
  std::vector<std::size_t> sizes;
  for (const RaftEntry& entry : world.committed) {
    if (!entry.voters.empty()) {
      sizes.push_back(entry.voters.size());
    }
  }
  EXPECT_THAT(sizes, ::testing::ElementsAre(3, 2, 3));
}

TEST_F(RaftTrio, ObserverBecomesAVoterOnlyWithADurableLog) {  // KAFKA-17332
  world.configured.push_back({{4}, "node4", 9093});
  world.wipe(4);
  world.disk(4).is_slow = true;
  world.start(4);
  world.run(2000);
  EXPECT_EQ(world.core(a).voters().size(), 3U);
  world.disk(4).is_slow = false;
  world.run(500);
  EXPECT_EQ(world.core(a).voters().size(), 4U);
}

TEST_F(RaftTrio, ObserverFindsANewLeaderBeforeItsElectionTimeout) {
  world.wipe(4);
  world.start(4);
  world.run(1000);
  ASSERT_EQ(world.core(4).leader(), a);
  world.input(a, [](RaftCore& core) { core.retire(); });
  world.run(200);  // half of the election timeout
  ASSERT_NE(world.leader(), a);
  EXPECT_EQ(world.core(4).leader(), world.leader());
}

TEST_F(RaftTrio, ChangesOneVoterAtATime) {
  world.cut_power(c);
  EXPECT_EQ(remove(7).error().code(), Errc::kNotFound);
  EXPECT_EQ(remove(a).error().code(), Errc::kInvalidArgument);
  EXPECT_TRUE(remove(c).ok());
  EXPECT_EQ(remove(b).error().code(), Errc::kUnavailable);
}

TEST(RaftTwoVoters, RemovedVoterFinishesItsOwnRemoval) {  // KAFKA-16530
  World world(2);
  world.run(3000);
  const NodeId first = world.leader();
  const NodeId second = 3 - first;
  world.disk(first).is_slow = true;
  world.input(first, [&](RaftCore& core) { EXPECT_TRUE(core.remove_voter(second).ok()); });
  world.run(200);
  world.disk(first).cut(world.disk(first).durable);
  world.cut_power(first);
  world.disk(first).is_slow = false;
  world.start(first);
  world.run(5000);
  EXPECT_EQ(world.leader(), first);
  EXPECT_EQ(world.disk(first).applied, world.disk(second).end());
}

TEST_F(RaftTrio, IgnoresRepetitionsOfOldMessages) {  // Redpanda #17957
  world.keeps_history = true;
  for (int i = 0; i < 3; ++i) {
    world.propose(a);
    world.run(100);
  }
  const Offset end = world.core(a).commit();
  for (const Packet& packet : std::exchange(world.history, {})) {
    world.deliver(packet);
    EXPECT_EQ(world.disk(b).end(), end);
  }
}

TEST_F(RaftTrio, DoesNotAcknowledgeATailThatTheLeaderHasNotConfirmed) {  // ClickHouse #102629
  world.isolate(a);
  world.propose(a);
  world.run(3000);
  const NodeId next = world.leader();
  ASSERT_NE(next, a);
  world.cut_power(next == b ? c : b);
  world.disk(a).is_slow = true;
  world.blocked.clear();
  world.run(300);
  const RaftProgress& follower =
      world.core(next).leadership()->followers().at(world.nodes.at(a).key);
  EXPECT_EQ(world.disk(a).end(), world.disk(next).end());
  EXPECT_EQ(follower.match(), settled);
}

TEST_F(RaftTrio, GrantsNoVoteThatItCannotSave) {  // ClickHouse #113654
  world.cut_power(a);
  world.disk(b).is_full = true;
  world.run(5000);
  EXPECT_EQ(world.leader(), kNoNode);
}

TEST_F(RaftTrio, SendsASnapshotInChunks) {  // KAFKA-14618
  world.cut_power(c);
  for (int i = 0; i < 30; ++i) {
    world.propose(a);
  }
  world.run(1000);
  world.disk(a).take_snapshot();
  world.core(a).trim(world.disk(a).snapshot.end);
  const Offset end = world.propose(a);
  world.start(c);
  world.run(2000);
  EXPECT_EQ(world.disk(c).installs, 1);
  EXPECT_EQ(world.disk(c).applied, end);
}

TEST_F(RaftTrio, HandsOverWithoutAnElectionTimeout) {
  world.input(a, [](RaftCore& core) { EXPECT_TRUE(core.retire()); });
  EXPECT_EQ(world.propose(a), kNoOffset);
  world.run(50);
  EXPECT_THAT(world.leader(), ::testing::AnyOf(b, c));
}

TEST(QuorumStateFile, IsKafkasJson) {
  const std::string text =
      R"({"leaderId":-1,"leaderEpoch":7,"votedId":2,"votedDirectoryId":"hJZwPTKN2uyTMK3BWN2_OQ",)"
      R"("data_version":1})";
  const ElectionState state{LeaderEpoch(7), {2, Uuid::parse("hJZwPTKN2uyTMK3BWN2_OQ").value()}};
  EXPECT_EQ(encode_quorum_state(state), text);
  EXPECT_EQ(parse_quorum_state(text).value(), state);
  EXPECT_FALSE(parse_quorum_state(text.substr(0, 60)).ok());
  EXPECT_EQ(
      parse_quorum_state(R"({"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,)"
                         R"("appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0})")
          .value(),
      (ElectionState{LeaderEpoch(1), {}, 1}));
}

}  // namespace
}  // namespace weir::log::raft_test

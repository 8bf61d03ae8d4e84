#include "log/cluster/replica/leader_state.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>

namespace weir::log::leader_state_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
namespace error = protocol::error;

// Node 1 leads replicas 1, 2 and 3. Node N has broker epoch 10 * N.
struct LeaderStateTest : ::testing::Test {
  LeaderStateTest() {
    for (const NodeId node : {1, 2, 3}) {
      brokers[node] = {.broker_id = node, .broker_epoch = std::int64_t{10} * node, .fenced = false};
    }
    peers.set_brokers(brokers);
  }

  void lead(NodeIds isr, std::int64_t log_end = 0, std::int64_t known_high_watermark = 0) {
    image = {.replicas = {1, 2, 3}, .isr = std::move(isr), .leader = 1};
    own = {Offset(0), Offset(known_high_watermark), Offset(log_end), Offset(log_end)};
    state.emplace(LeaderState::Settings{1, seconds(10), seconds(2), milliseconds(200)}, image,
                  min_isr, Offset(log_end), now);
  }
  void review() {
    LeaderState::Decision decision = state->review(own, peers, now);
    own.high_watermark = decision.high_watermark;
    if (decision.proposal) {
      proposals.push_back(*std::move(decision.proposal));
    }
  }
  void append_to(std::int64_t end) {
    own.log_end = own.durable_end = Offset(end);
    review();
  }
  void fetch(NodeId node, std::int64_t end, std::optional<std::int64_t> durable = std::nullopt) {
    peers.note_contact(node, now);
    state->on_fetch(node, brokers[node].broker_epoch,
                    {Offset(0), Offset(0), Offset(durable.value_or(end)), Offset(end)});
    review();
  }
  void ack(NodeId node, std::int64_t end) {
    state->on_ack(node, brokers[node].broker_epoch, Offset(end));
    review();
  }
  // Only the `live` nodes stay in contact.
  void pass(Duration time, const NodeIds& live) {
    now += time;
    for (const NodeId node : live) {
      peers.note_contact(node, now);
    }
    review();
  }
  void commit(NodeIds isr) {
    image.isr = std::move(isr);
    ++image.partition_epoch;
    state->set_metadata(image, min_isr, now);
    review();
  }
  void reply(std::int16_t code) {
    state->on_reply(image.partition_epoch, code, now);
    review();
  }
  std::int64_t high_watermark() const { return own.high_watermark.value(); }
  std::vector<NodeIds> proposed() const {
    std::vector<NodeIds> all;
    for (const auto& members : proposals) {
      NodeIds& isr = all.emplace_back();
      for (const IsrChange::Member& member : members) {
        isr.push_back(member.id);
      }
    }
    return all;
  }

  std::map<NodeId, BrokerImage> brokers;
  PeerTable peers;
  MonotonicTime now{};
  std::size_t min_isr = 2;
  PartitionImage image;
  LeaderState::Progress own;
  std::optional<LeaderState> state;
  std::vector<std::vector<IsrChange::Member>> proposals;
};

using Proposed = std::vector<NodeIds>;

TEST_F(LeaderStateTest, CommitsWhatIsDurableOnEveryMemberIncludingItself) {
  lead({1, 2, 3});
  own.log_end = Offset(10);
  fetch(2, 10, 0);
  fetch(3, 10, 0);
  ack(2, 10);
  ack(3, 7);
  EXPECT_EQ(high_watermark(), 0);
  append_to(10);
  EXPECT_EQ(high_watermark(), 7);
  ack(3, 10);
  EXPECT_EQ(high_watermark(), 10);
}

// KAFKA-13141: a diverging fetch is never passed on, so its follower has validated nothing.
// Node 3 may have records of the previous leader above offset 10.
TEST_F(LeaderStateTest, NothingIsReplicatedUntilEveryMemberHasFetchedInThisEpoch) {
  lead({1, 2, 3}, 10, 10);
  fetch(2, 10);
  EXPECT_EQ(state->replicated_end(own.high_watermark), kNoOffset);
  fetch(3, 10);
  EXPECT_EQ(state->replicated_end(own.high_watermark), Offset(10));
  commit({1});
  EXPECT_EQ(state->replicated_end(own.high_watermark), kNoOffset);
}

TEST_F(LeaderStateTest, CountsAnAcknowledgementOnlyUpToWhatWasValidated) {
  lead({1, 2});
  append_to(10);
  ack(2, 10);
  EXPECT_EQ(high_watermark(), 0);
  fetch(2, 4, 2);
  EXPECT_EQ(high_watermark(), 2);
  ack(2, 8);  // it overtook the next fetch
  EXPECT_EQ(high_watermark(), 4);
  fetch(2, 8, 2);
  EXPECT_EQ(high_watermark(), 8);
  ack(2, 3);
  fetch(2, 4, 2);
  EXPECT_EQ(state->followers()[0].acknowledged(), Offset(8));
}

// KIP-903.
TEST_F(LeaderStateTest, ForgetsWhatAnEarlierIncarnationAcknowledged) {
  lead({1, 2}, 10, 10);
  brokers[3].fenced = true;
  peers.set_brokers(brokers);
  fetch(3, 10);
  brokers[3] = {.broker_id = 3, .broker_epoch = 31, .fenced = false};
  peers.set_brokers(brokers);
  review();
  fetch(3, 10, 0);
  state->on_ack(3, 30, Offset(10));
  review();
  EXPECT_EQ(proposed(), Proposed());
  ack(3, 10);
  ASSERT_EQ(proposed(), (Proposed{{1, 2, 3}}));
  EXPECT_EQ(proposals[0][0].broker_epoch, 10);
  EXPECT_EQ(proposals[0][1].broker_epoch, -1);
  EXPECT_EQ(proposals[0][2].broker_epoch, 31);
}

// KAFKA-7128.
TEST_F(LeaderStateTest, ExpandsOnlyAtTheStartOfItsEpoch) {
  lead({1, 2}, 10, 5);
  fetch(3, 5);
  fetch(3, 9);
  EXPECT_EQ(proposed(), Proposed());
  fetch(3, 10);
  EXPECT_EQ(proposed(), (Proposed{{1, 2, 3}}));
}

// KIP-841 and KAFKA-15021.
TEST_F(LeaderStateTest, NeitherAddsNorWaitsForAnIneligibleReplica) {
  for (const bool is_fenced : {true, false}) {
    brokers[3].fenced = is_fenced;
    brokers[3].in_controlled_shutdown = !is_fenced;
    peers.set_brokers(brokers);
    lead({1, 2});
    fetch(3, 0);
    append_to(5);
    fetch(2, 5);
    EXPECT_EQ(high_watermark(), 5);
    EXPECT_EQ(proposed(), Proposed());
  }
}

// KIP-497.
TEST_F(LeaderStateTest, WaitsForAReplicaWhoseAdmissionMayBeCommitted) {
  lead({1, 2});
  fetch(3, 0);
  reply(error::kRequestTimedOut);
  append_to(5);
  fetch(2, 5);
  pass(seconds(30), {2});
  EXPECT_EQ(high_watermark(), 0);
  EXPECT_EQ(proposed(), (Proposed{{1, 2, 3}, {1, 2, 3}}));
  reply(error::kIneligibleReplica);
  EXPECT_EQ(high_watermark(), 5);
}

// KAFKA-13091.
TEST_F(LeaderStateTest, CommitsOnceAShrinkIsInTheMetadata) {
  lead({1, 2, 3});
  fetch(3, 0);
  append_to(5);
  fetch(2, 5);
  pass(seconds(10), {2, 3});
  EXPECT_EQ(proposed(), Proposed());
  pass(milliseconds(1), {2, 3});
  EXPECT_EQ(proposed(), (Proposed{{1, 2}}));
  reply(error::kNone);  // KAFKA-13790: a reply changes no state
  EXPECT_EQ(high_watermark(), 0);
  commit({1, 2});
  EXPECT_EQ(high_watermark(), 5);
}

// KIP-966 and KAFKA-15583.
TEST_F(LeaderStateTest, CommitsNothingBelowMinIsr) {
  lead({1});
  append_to(5);
  fetch(2, 5);
  EXPECT_EQ(proposed(), (Proposed{{1, 2}}));
  EXPECT_EQ(high_watermark(), 0);
  commit({1, 2});
  EXPECT_EQ(high_watermark(), 5);
}

TEST_F(LeaderStateTest, CommitsNothingWhileAShrinkBelowMinIsrMayBeCommitted) {
  lead({1, 2});
  append_to(5);
  pass(seconds(11), {});
  EXPECT_EQ(proposed(), (Proposed{{1}}));
  fetch(2, 5);
  EXPECT_EQ(high_watermark(), 0);
  commit({1});
  commit({1, 2});
  EXPECT_EQ(high_watermark(), 5);
}

TEST_F(LeaderStateTest, FollowsAChangeOfMinIsr) {
  min_isr = 3;
  lead({1, 2});
  append_to(5);
  fetch(2, 5);
  EXPECT_EQ(high_watermark(), 0);
  state->set_metadata(image, 2, now);
  review();
  EXPECT_EQ(high_watermark(), 5);
}

// KAFKA-14154.
TEST_F(LeaderStateTest, RepeatsAProposalThatADeposedControllerRefused) {
  lead({1, 2});
  fetch(3, 0);
  pass(seconds(1), {2, 3});
  reply(error::kFencedLeaderEpoch);
  EXPECT_EQ(proposals.size(), 1U);
  pass(milliseconds(200), {2, 3});
  EXPECT_EQ(proposed(), (Proposed{{1, 2, 3}, {1, 2, 3}}));
}

// KAFKA-12686.
TEST_F(LeaderStateTest, IgnoresAReplyThatTheMetadataOvertook) {
  lead({1});
  fetch(2, 0);
  commit({1, 2});
  fetch(3, 0);
  state->on_reply(0, error::kIneligibleReplica, now);
  append_to(5);
  fetch(2, 5);
  pass(seconds(3), {2});
  EXPECT_EQ(proposed(), (Proposed{{1, 2}, {1, 2, 3}}));
  EXPECT_EQ(high_watermark(), 0);
}

// KAFKA-9672.
TEST_F(LeaderStateTest, NeverProposesAReplicaThatIsNotAssigned) {
  lead({1, 2});
  image.replicas = {1, 2};
  commit({1, 2});
  fetch(3, 0);
  EXPECT_EQ(proposed(), Proposed());
}

TEST_F(LeaderStateTest, AnIdleFollowerIsInSyncWhileItsNodeIsInContact) {
  lead({1, 2, 3});
  fetch(2, 0);
  fetch(3, 0);
  now += seconds(3600);
  peers.note_contact(2, now);
  append_to(1);
  EXPECT_EQ(proposed(), (Proposed{{1, 2}}));
}

TEST_F(LeaderStateTest, AFollowerThatKeepsPaceIsInSyncButOneThatCannotSyncIsNot) {
  lead({1, 2, 3});
  for (std::int64_t end = 1; end <= 30; ++end) {
    append_to(end);
    fetch(2, end - 1);
    fetch(3, end, 0);
    now += seconds(1);
  }
  EXPECT_EQ(proposed(), (Proposed{{1, 2}}));
  commit({1, 2});
  EXPECT_EQ(proposals.size(), 1U);
}

TEST_F(LeaderStateTest, WaitsForAFollowerThatIsAboutToJoin) {
  min_isr = 1;
  lead({1});
  for (std::int64_t end = 1; end <= 4; ++end) {
    append_to(end);
    fetch(2, end - 1);
  }
  EXPECT_EQ(proposed(), (Proposed{{1, 2}}));
}

}  // namespace
}  // namespace weir::log::leader_state_test

#include "log/format/protocol/replica_messages.h"
#include "log/format/record/segment_names.h"
#include "log/storage/segment/segment.h"
#include "tests/cluster/replica/replica_fixture.h"
#include "tests/support/captured_log.h"

#include <algorithm>

namespace weir::log::replica_manager_test {
namespace {

using testing::succeeds;

struct ReplicaManagerTest : replica_fixture::ThreeReplicas {
  // Damages the first batch, and evicts it from memory.
  void damage(NodeId id, std::size_t position = kBatchHeaderBytes + 7) {
    const std::shared_ptr<Partition> log = *nodes[id]->directory->partition(orders);
    ASSERT_TRUE(succeeds(nodes[id]->directory->checkpoint()));
    log->release_idle();
    log->release_idle();
    nodes[id]->files.flip_bit(log->segments().front()->path(kLogSuffix), position, 0);
  }

  const TopicPartition orders{"orders", PartitionId(0)};
  testing::CapturedLog captured;
};

TEST_F(ReplicaManagerTest, CommitsWithoutATimerOnceEveryDiskHasTheRecords) {
  create_topic();
  nodes[1]->files.hold_submits(true);
  nodes[3]->files.hold_submits(true);
  append(1, "a");
  settle();
  EXPECT_EQ(view(3)->offsets().log_end, Offset(1));
  nodes[1]->files.run_submitted();
  settle();
  EXPECT_EQ(high_watermark(1), 0);
  nodes[3]->files.run_submitted();
  settle();
  EXPECT_EQ(high_watermark(1), 1);
  pass(10);
  EXPECT_EQ(committed(2), committed(1));
}

TEST_F(ReplicaManagerTest, OnlyALeaderThatHasAppendedReportsBytesIn) {
  create_topic();
  pass(1100);
  EXPECT_EQ(metric(1, "leader_bytes_in_total"), -1);
  append(1, "a");
  pass(1100);
  EXPECT_EQ(metric(1, "leader_bytes_in_total"), 69);  // a header of 61 bytes and a record of 8
  EXPECT_EQ(metric(2, "leader_bytes_in_total"), -1);
}

TEST_F(ReplicaManagerTest, ALeaderWithoutALeaseContinuesWhileItHearsFromMinIsr) {
  create_topic();
  nodes[1]->context.lease->hold_until(clock.monotonic());
  isolated = {3};
  pass(3000);
  EXPECT_FALSE(view(1)->is_cut_off());
  isolated = {2, 3};
  pass(3000);
  EXPECT_TRUE(view(1)->is_cut_off());
}

TEST_F(ReplicaManagerTest, TheGaugesDoNotCountIsrMembersThatCannotBeReached) {
  create_topic();
  pass(1100);
  EXPECT_EQ(metric(1, "under_replicated_partitions"), 0);
  isolated = {1};
  pass(3500);
  EXPECT_EQ(metric(1, "isr_shrinks_total"), 0);
  EXPECT_EQ(metric(1, "under_replicated_partitions"), 1);
  EXPECT_EQ(metric(1, "under_min_isr_partition_count"), 1);
}

TEST_F(ReplicaManagerTest, TheNextFetchReplacesALostAcknowledgement) {
  create_topic();
  lost_type = protocol::ReplicaAck::kInfo.key;
  nodes[3]->files.hold_submits(true);
  append(1, "a");
  settle();
  nodes[3]->files.run_submitted();
  pass(600);
  EXPECT_EQ(high_watermark(1), 1);
}

TEST_F(ReplicaManagerTest, TakesNoRoleUntilThisIncarnationIsRegistered) {
  const Uuid incarnation = std::exchange(brokers[1].incarnation_id, Uuid());
  create_topic();
  EXPECT_EQ(nodes[1]->replicas.view(orders).error().code(), Errc::kClosed);
  EXPECT_EQ(nodes[1]->replicas.view({"other", PartitionId(0)}).error().code(), Errc::kUnknownTopic);
  brokers[1].incarnation_id = incarnation;
  nodes[1]->replicas.apply({.brokers = brokers});
  EXPECT_TRUE(view(1)->is_leader());
  EXPECT_EQ(view(2)->append(batch("a")).error().code(), Errc::kClosed);
}

// KAFKA-14704. The offset of the lost record is committed later, with another record.
TEST_F(ReplicaManagerTest, ADeposedLeaderNeitherAcknowledgesNorShowsItsLostRecords) {
  create_topic();
  append(1, "kept");
  pass(10);
  isolated = {1};
  append(1, "lost");
  const std::shared_ptr<ReplicaView> old = view(1);
  elect(2, {2, 3}, {2, 3});
  append(2, "next");
  pass(10);
  const auto waiter = std::make_shared<Notifier>();
  old->add_waiter(waiter);
  isolated = {};
  publish({1});
  pass(10);

  EXPECT_GT(waiter->generation(), 0U);
  EXPECT_EQ(old->offsets().high_watermark, Offset(1));
  EXPECT_EQ(old->health().error().code(), Errc::kClosed);
  EXPECT_EQ(old->read(Offset(0), 100).error().code(), Errc::kClosed);
  EXPECT_EQ(old->append(batch("late")).error().code(), Errc::kClosed);
  EXPECT_EQ(view(1)->offsets().leader_epoch, LeaderEpoch(1));
  EXPECT_EQ(high_watermark(1), 2);
  EXPECT_EQ(committed(1), committed(2));
  EXPECT_EQ(captured.text().find("unclean"), std::string::npos);
}

TEST_F(ReplicaManagerTest, OnlyALaterRoundTripConfirmsALeaderWithoutAController) {
  create_topic();
  pass(10);
  EXPECT_EQ(view(1)->leadership_at(clock.monotonic()), Leadership::kConfirmed);
  nodes[1]->context.lease->assure_until(clock.monotonic());
  pass(3000);
  clock.advance(std::chrono::milliseconds(1));
  const MonotonicTime asked = clock.monotonic();
  EXPECT_EQ(view(1)->leadership_at(asked), Leadership::kUnconfirmed);
  pass(500);
  EXPECT_EQ(view(1)->leadership_at(asked), Leadership::kConfirmed);
}

// The followers fetch partition 0 until the election, and partition 1 all the time.
TEST_F(ReplicaManagerTest, FetchesOfAnotherPartitionDoNotConfirmADeposedLeader) {
  create_topic(2);
  nodes[1]->context.lease->assure_until(clock.monotonic());
  pass(3000);
  partitions = 1;
  elect(2, {2, 3}, {2, 3});
  append(2, "next");
  pass(10);
  ASSERT_EQ(high_watermark(2), 1);
  ASSERT_EQ(high_watermark(1), 0);

  const MonotonicTime asked = clock.monotonic();
  pass(1000);
  EXPECT_EQ(view(1, 0)->leadership_at(asked), Leadership::kUnconfirmed);
  EXPECT_EQ(view(1, 1)->leadership_at(asked), Leadership::kConfirmed);
  pass(1010);
  EXPECT_EQ(view(1, 0)->leadership_at(asked), Leadership::kInDoubt);
}

// KIP-320 and KAFKA-7164.
TEST_F(ReplicaManagerTest, AFollowerOfAnotherEpochIsServedOnlyOnceBothAgree) {
  create_topic();
  elect(1, {1, 2, 3}, {1, 2});
  append(1, "a");
  pass(1000);
  EXPECT_EQ(view(3)->offsets().log_end, Offset(0));
  EXPECT_EQ(high_watermark(1), 0);
  publish({3});
  EXPECT_EQ(high_watermark(1), 1);

  elect(2, {1, 2, 3}, {1, 3});
  publish({2});
  append(2, "b");
  settle();
  EXPECT_EQ(high_watermark(2), 2);
}

// KAFKA-13207: the copies include a diverging response and acknowledgements of removed records.
TEST_F(ReplicaManagerTest, CopiesOfOldMessagesChangeNothing) {
  create_topic();
  isolated = {3};
  append(1, "lost", 5);
  settle();
  isolated = {};
  elect(3, {1, 2, 3});
  append(3, "a");
  pass(1000);
  nodes[2]->files.hold_submits(true);
  append(3, "b");
  pass(10);
  for (const replica_fixture::Message& message : std::exchange(delivered, {})) {
    deliver(message);
  }
  pass(1000);
  EXPECT_EQ(high_watermark(3), 1);
  EXPECT_EQ(view(2)->offsets().log_end, Offset(2));
}

// KAFKA-10706.
TEST_F(ReplicaManagerTest, AFormerLeaderWithoutRecordsTakesOlderEpochs) {
  create_topic();
  append(1, "a");
  settle();
  isolated = {2};
  append(1, "b");
  elect(2, {1, 2, 3}, {2});
  isolated = {};
  elect(1, {1, 2, 3});
  pass(1000);
  EXPECT_EQ(high_watermark(2), 2);
  elect(2, {1, 2, 3});
  append(2, "c");
  pass(1000);
  EXPECT_EQ(high_watermark(3), 3);
  EXPECT_EQ(view(2)->epoch_end_offset(LeaderEpoch(1)), Offset(2));
}

TEST_F(ReplicaManagerTest, WarnsWhenAnUncleanElectionRemovesCommittedRecords) {
  create_topic();
  isolated = {3};
  elect(1, {1, 2});
  append(1, "a");
  pass(10);
  isolated = {};
  elect(3, {3});
  pass(1000);
  EXPECT_EQ(view(2)->offsets().log_end, Offset(0));
  EXPECT_NE(captured.text().find("after an unclean leader election"), std::string::npos);
}

TEST_F(ReplicaManagerTest, RefusesWritesWhileTooFewMembersAreReachable) {
  create_topic();
  isolated = {1};
  pass(1900);
  append(1, "within the session timeout");
  pass(200);
  const Error refused = view(1)->append(batch("a")).error();
  EXPECT_EQ(refused.code(), Errc::kUnavailable);
  EXPECT_NE(refused.message().find("the ISR has 3, of which 1 can be reached"), std::string::npos);
  AppendOptions acks_one;
  acks_one.requires_min_isr = false;
  EXPECT_TRUE(succeeds(view(1)->append(batch("a"), acks_one).status()));
  isolated = {3};
  pass(1000);
  append(1, "b");

  elect(1, {1});
  EXPECT_EQ(view(1)->append(batch("c")).error().code(), Errc::kUnavailable);
  EXPECT_FALSE(view(1)->has_current_high_watermark());
  pass(1000);
  EXPECT_EQ(metric(1, "under_min_isr_partition_count"), 1);
  EXPECT_EQ(metric(1, "isr_shrinks_total"), 1);
}

// KAFKA-9491 and KAFKA-6975: the new start is inside a batch.
TEST_F(ReplicaManagerTest, FollowersAdoptTheLogStartOrRestartAtIt) {
  create_topic();
  isolated = {3};
  elect(1, {1, 2});
  append(1, "a", 5);
  append(1, "b", 5);
  pass(10);
  EXPECT_EQ(nodes[1]->replicas.delete_records(orders, Offset(11)).error().code(),
            Errc::kOffsetOutOfRange);
  EXPECT_EQ(nodes[2]->replicas.delete_records(orders, Offset(7)).error().code(), Errc::kClosed);
  ASSERT_TRUE(succeeds(nodes[1]->replicas.delete_records(orders, Offset(7))));
  isolated = {};
  pass(1500);
  for (const NodeId id : {2, 3}) {
    EXPECT_EQ(view(id)->offsets().log_start, Offset(7));
    EXPECT_EQ(high_watermark(id), 10);
    EXPECT_EQ(committed(id), committed(1));
  }
}

TEST_F(ReplicaManagerTest, ManyFollowersAdoptTheLogStartOrRestartAtIt) {
  constexpr std::int32_t kPartitions = 40;
  create_topic(kPartitions);
  isolated = {3};
  elect(1, {1, 2});
  for (std::int32_t i = 0; i < kPartitions; ++i) {
    ASSERT_TRUE(succeeds(view(1, i)->append(batch("a", 5)).status()));
    ASSERT_TRUE(succeeds(view(1, i)->append(batch("b", 5)).status()));
  }
  pass(10);
  for (std::int32_t i = 0; i < kPartitions; ++i) {
    ASSERT_TRUE(succeeds(nodes[1]->replicas.delete_records({"orders", PartitionId(i)}, Offset(5))));
  }
  isolated = {};
  pass(1500);
  for (const NodeId id : {2, 3}) {
    for (std::int32_t i = 0; i < kPartitions; ++i) {
      EXPECT_EQ(view(id, i)->offsets().log_start, Offset(5));
      EXPECT_EQ(view(id, i)->offsets().log_end, Offset(10));
    }
  }
}

// KIP-392, KAFKA-14372 and KAFKA-15390.
TEST_F(ReplicaManagerTest, PrefersOnlyAnActiveInSyncFollowerThatHasTheOffset) {
  create_topic();
  elect(1, {1, 2});
  append(1, "a");
  settle();
  EXPECT_EQ(view(1)->preferred_read_replica("rack2", Offset(1)), 2);
  EXPECT_EQ(view(1)->preferred_read_replica("rack2", Offset(2)), kNoNode);
  EXPECT_EQ(view(1)->preferred_read_replica("rack1", Offset(1)), kNoNode);
  EXPECT_EQ(view(1)->preferred_read_replica("rack3", Offset(1)), kNoNode);
  brokers[2].fenced = true;
  publish({1});
  EXPECT_EQ(view(1)->preferred_read_replica("rack2", Offset(1)), kNoNode);
}

TEST_F(ReplicaManagerTest, ALeaderRepairsWhatAFollowerNeedsFromAnotherFollower) {
  create_topic();
  isolated = {3};
  elect(1, {1, 2});
  append(1, "damaged");
  append(1, "intact");
  pass(10);
  damage(1);
  isolated = {2};
  pass(3000);
  EXPECT_EQ(nodes[1]->unfit, std::vector{orders});
  EXPECT_EQ(view(3)->offsets().log_end, Offset(0));
  isolated = {};
  pass(6000);
  EXPECT_TRUE(nodes[1]->unfit.empty());
  EXPECT_EQ(metric(1, "repaired_ranges_total"), 1);
  EXPECT_EQ(committed(1), committed(2));
  EXPECT_EQ(committed(3), committed(2));
}

TEST_F(ReplicaManagerTest, AFollowerDoesNotCopyADamagedLeaderEpoch) {
  create_topic();
  isolated = {3};
  elect(1, {1, 2});
  append(1, "first");
  append(1, "second");
  pass(10);
  damage(1, kBatchLengthEnd + 2);
  isolated = {};
  pass(3000);
  EXPECT_EQ(view(3)->offsets().high_watermark, Offset(2));
  EXPECT_EQ(committed(3), committed(2));
}

TEST_F(ReplicaManagerTest, CommitsWhileARepairWaitsForTheDisk) {
  create_topic();
  isolated = {3};
  elect(1, {1, 2});
  append(1, "damaged");
  append(1, "intact");
  pass(10);
  damage(1);
  runs_maintenance = false;
  isolated = {};
  pass(6000);
  append(1, "later");
  pass(10);
  EXPECT_EQ(high_watermark(1), 3);
  EXPECT_EQ(metric(1, "repaired_ranges_total"), 0);
  EXPECT_EQ(nodes[1]->replicas.delete_records(orders, Offset(1)).error().code(),
            Errc::kUnavailable);
  runs_maintenance = true;
  pass(6000);
  EXPECT_EQ(metric(1, "repaired_ranges_total"), 1);
  EXPECT_EQ(committed(3), committed(2));
}

TEST_F(ReplicaManagerTest, ALeaderDeletesDamagedRecordsThatTheOthersHaveDeleted) {
  create_topic();
  elect(1, {1, 2, 3});
  append(1, "damaged");
  append(1, "intact");
  pass(10);
  damage(3);
  isolated = {3};
  ASSERT_TRUE(succeeds(nodes[1]->replicas.delete_records(orders, Offset(1))));
  pass(1500);
  elect(3, {1, 2, 3});
  isolated = {};
  pass(10);
  EXPECT_FALSE(view(3)->read(Offset(0), 1000).ok());
  pass(10'000);
  EXPECT_EQ(view(3)->offsets().log_start, Offset(1));
  EXPECT_EQ(committed(3), committed(2));
}

TEST_F(ReplicaManagerTest, IdlePartitionsCostNoDiskOperationsAtAnElectionAndNoBytesAfterIt) {
  create_topic(200);
  pass(10);
  const auto operations = [this] {
    return nodes[1]->files.operations() + nodes[2]->files.operations();
  };
  const std::uint64_t before = operations();
  elect(2, {1, 2, 3});
  pass(10);
  EXPECT_EQ(operations(), before);
  delivered.clear();
  pass(1000);
  EXPECT_LE(delivered.size(), 12U);
  for (const replica_fixture::Message& message : delivered) {
    EXPECT_LT(message.body.bytes.size(), 64U);
  }
  EXPECT_EQ(metric(2, "leader_count"), 200);
}

}  // namespace
}  // namespace weir::log::replica_manager_test

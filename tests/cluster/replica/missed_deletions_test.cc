#include "log/format/record/batch_decoder.h"
#include "log/format/record/control_record.h"
#include "log/format/record/segment_names.h"
#include "log/storage/compaction/deletion_guard.h"
#include "log/storage/segment/segment.h"
#include "tests/cluster/replica/replica_fixture.h"
#include "tests/support/captured_log.h"

#include <gmock/gmock.h>

namespace weir::log::missed_deletions_test {
namespace {

using ::testing::HasSubstr;
using testing::succeeds;
using Table = std::map<std::string, std::string>;

// Each batch has a segment of its own.
struct MissedDeletions : replica_fixture::ThreeReplicas {
  MissedDeletions() {
    create_topic(
        1,
        {{"cleanup.policy", "compact"}, {"delete.retention.ms", "1000"}, {"segment.bytes", "120"}});
  }

  void put(const std::string& key, const std::optional<std::string>& value,
           const BatchBuilder::Producer& producer = {}) {
    BatchBuilder builder(1024);
    builder.append({ByteView(key), value ? ByteView(*value) : NullableBytes(), clock.now(), {}});
    ASSERT_TRUE(succeeds(
        view(image.leader)->append(builder.seal(producer), AppendOrigin::kBuilder).status()));
    pass(20);
  }
  void end_transaction(ControlType type) {
    ASSERT_TRUE(succeeds(view(image.leader)
                             ->append(build_end_transaction_marker(
                                          type, ProducerId(7), ProducerEpoch(0), 0, clock.now()),
                                      AppendOrigin::kCoordinator)
                             .status()));
    pass(20);
  }
  void compact(NodeId id) { ASSERT_TRUE(succeeds(nodes[id]->directory->compact_topic("orders"))); }
  // An abort marker takes the most passes: its records go, it gets a delete horizon, and it goes.
  void expire_deletions(NodeId id) {
    compact(id);
    compact(id);
    pass(1100);
    compact(id);
  }
  enum class Epoch { kSame, kNew };
  // Node 3 has `alice`, and misses its deletion. `epoch`: whether a new leader epoch begins.
  void delete_without_node_3(Epoch epoch) {
    put("alice", "secret");
    put("bob", "1");
    lose_node_3(epoch);
    put("alice", std::nullopt);
    put("carol", "2");
    ASSERT_EQ(high_watermark(1), 4);
  }
  void lose_node_3(Epoch epoch) {
    isolated = {3};
    pass(2100);  // or the leader would propose to add it again
    image.isr = {1, 2};
    image.leader_epoch = epoch == Epoch::kNew ? image.leader_epoch.next() : image.leader_epoch;
    ++image.partition_epoch;
    publish({1, 2, 3});
  }
  void reconnect() {
    isolated.clear();
    pass(2500);
  }
  std::shared_ptr<Partition> log_of(NodeId id) { return *nodes[id]->directory->partition(orders); }
  Offset horizon(NodeId id) { return *nodes[id]->directory->tombstone_horizon(*log_of(id)); }
  // Makes the replica notice damage in the segment with this index.
  void damage(NodeId id, std::size_t index) {
    const std::shared_ptr<Partition> log = log_of(id);
    ASSERT_TRUE(succeeds(nodes[id]->directory->checkpoint()));
    log->release_idle();
    log->release_idle();
    const std::shared_ptr<Segment> segment = log->segments().at(index);
    nodes[id]->files.flip_bit(segment->path(kLogSuffix), 30, 0);
    EXPECT_FALSE(view(id)->read(segment->base_offset(), 1000).ok());
    pass(3000);
  }

  // What a read_committed consumer of this replica builds.
  Table table(NodeId id) {
    EXPECT_EQ(view(id)->offsets().last_stable, view(image.leader)->offsets().log_end);
    Table result;
    Table uncommitted;
    const std::string bytes = committed(id);
    for (ByteView rest = bytes; !rest.empty();) {
      const BatchHeader header = *read_batch_header(rest);
      RecordViews records;
      SharedBytes plain;
      EXPECT_TRUE(
          decode_records(header, rest.substr(0, header.size_bytes()), {}, records, plain).ok());
      for (const RecordView& record : records) {
        const std::string key(record.key.view());
        if (header.is_control()) {
          if (parse_control_record(record)->type == ControlType::kCommit) {
            result.merge(uncommitted);
          }
          uncommitted.clear();
        } else if (record.value.is_null()) {
          result.erase(key);
        } else {
          (header.is_transactional() ? uncommitted : result)[key] = record.value.view();
        }
      }
      rest.remove_prefix(header.size_bytes());
    }
    return result;
  }

  const TopicPartition orders{"orders", PartitionId(0)};
  const Table without_alice{{"bob", "1"}, {"carol", "2"}};
  testing::CapturedLog captured;
};

TEST_F(MissedDeletions, AReplicaThatMissedATombstoneCopiesThePartitionAgain) {
  delete_without_node_3(Epoch::kNew);
  expire_deletions(1);
  ASSERT_EQ(horizon(1), Offset(3));
  reconnect();
  EXPECT_EQ(table(3), without_alice);
  EXPECT_EQ(metric(3, "recopies_total"), 1);
  EXPECT_THAT(captured.text(), HasSubstr("copying the partition again"));
}

TEST_F(MissedDeletions, AReplicaThatMissedAnAbortMarkerCopiesThePartitionAgain) {
  put("key", "aborted", {ProducerId(7), ProducerEpoch(0), 0, true});
  lose_node_3(Epoch::kNew);
  end_transaction(ControlType::kAbort);
  put("other", "later", {ProducerId(7), ProducerEpoch(0), 1, true});
  end_transaction(ControlType::kCommit);
  put("bob", "1");
  expire_deletions(1);
  ASSERT_EQ(horizon(1), Offset(2));
  reconnect();
  EXPECT_EQ(table(3), (Table{{"other", "later"}, {"bob", "1"}}));
}

TEST_F(MissedDeletions, AReplicaContinuesWhileTheLeaderStillHasTheTombstone) {
  delete_without_node_3(Epoch::kNew);
  compact(1);
  reconnect();
  EXPECT_EQ(table(3), without_alice);
  EXPECT_EQ(metric(3, "recopies_total"), 0);
}

TEST_F(MissedDeletions, ALeaderThatHasCopiedACompactedLogKnowsWhatItLacks) {
  delete_without_node_3(Epoch::kNew);
  expire_deletions(1);
  // Node 2 starts with an empty log, as after a reassignment. It never compacts.
  ReplicaStore& store = nodes[2]->directory->replica_store();
  ASSERT_TRUE(succeeds(store.restart_at(**store.open(orders, topic_id), Offset(0))));
  elect(1, {1});
  pass(1000);
  EXPECT_EQ(horizon(2), Offset(3));
  elect(2, {1, 2});
  reconnect();
  EXPECT_EQ(table(3), without_alice);
}

TEST_F(MissedDeletions, ALeaderKeepsTombstonesForAFollowerThatHasJustFetched) {
  delete_without_node_3(Epoch::kSame);
  expire_deletions(1);
  EXPECT_EQ(horizon(1), Offset(0));
  reconnect();
  EXPECT_EQ(table(3), without_alice);
  EXPECT_EQ(metric(3, "recopies_total"), 0);
}

TEST_F(MissedDeletions, ADeadFollowerHoldsTombstonesForThreeTimesTheMaximumLag) {
  delete_without_node_3(Epoch::kSame);
  expire_deletions(1);
  clock.advance(std::chrono::seconds(26));  // 29.2 s after its last fetch
  compact(1);
  EXPECT_EQ(horizon(1), Offset(0));
  clock.advance(std::chrono::seconds(1));
  compact(1);
  EXPECT_EQ(horizon(1), Offset(3));
  reconnect();
  EXPECT_EQ(table(3), without_alice);
}

TEST_F(MissedDeletions, AHorizonThatIsTooHighEmptiesNoMemberOfTheIsr) {
  put("bob", "1");
  isolated = {3};
  put("carol", "2");
  ReplicaStore& store = nodes[1]->directory->replica_store();
  ASSERT_TRUE(succeeds(store.inherit_horizon(**store.open(orders, topic_id), Offset(100))));
  elect(1, {1, 2, 3});
  reconnect();
  EXPECT_EQ(table(3), without_alice);
  EXPECT_EQ(metric(3, "recopies_total"), 0);
}

TEST_F(MissedDeletions, ADamagedLeaderEmptiesNoFollowerUntilItIsRepaired) {
  delete_without_node_3(Epoch::kNew);
  expire_deletions(1);
  expire_deletions(2);
  isolated = {2, 3};
  damage(1, 1);
  isolated = {2};
  pass(3000);
  EXPECT_EQ(metric(3, "recopies_total"), 0);
  EXPECT_EQ(view(3)->offsets().log_end, Offset(2));
  reconnect();
  pass(6000);
  EXPECT_EQ(table(3), without_alice);
}

TEST_F(MissedDeletions, AnUncleanElectionRestoresWhatTheLostRecordsHadReplaced) {
  delete_without_node_3(Epoch::kNew);
  compact(1);
  elect(3, {3});
  reconnect();
  image.isr = {1, 2, 3};
  ++image.partition_epoch;
  publish({1, 2, 3});
  pass(100);
  EXPECT_EQ(table(1), (Table{{"alice", "secret"}, {"bob", "1"}}));
}

struct RepairOfACompactedLog : MissedDeletions {
  RepairOfACompactedLog() {
    put("alice", "secret");
    put("bob", "1");
    put("alice", std::nullopt);
    put("carol", "2");
    pass(1000);  // the leader learns that the followers have everything
  }
};

TEST_F(RepairOfACompactedLog, DoesNotReplaceATombstoneWithAGap) {
  expire_deletions(1);
  expire_deletions(3);
  damage(2, 2);
  EXPECT_EQ(metric(2, "repaired_ranges_total"), 0);
  EXPECT_THAT(captured.text(), HasSubstr("it could bring back deleted records"));
}

TEST_F(RepairOfACompactedLog, WaitsForASourceThatHasRemovedTheDeletedRecord) {
  expire_deletions(2);
  damage(2, 0);
  EXPECT_EQ(metric(2, "repaired_ranges_total"), 0);
  compact(1);
  pass(6000);
  EXPECT_EQ(metric(2, "repaired_ranges_total"), 1);
  EXPECT_EQ(table(2), without_alice);
}

TEST_F(RepairOfACompactedLog, CompactsTheRestoredRecordsBeforeTheirTombstonesExpire) {
  compact(2);
  damage(2, 0);
  ASSERT_EQ(metric(2, "repaired_ranges_total"), 1);
  expire_deletions(2);
  ASSERT_EQ(horizon(2), Offset(3));
  EXPECT_EQ(table(2), without_alice);
}

struct RepairOfATransaction : MissedDeletions {
  RepairOfATransaction() {
    put("key", "old", {ProducerId(7), ProducerEpoch(0), 0, true});
    end_transaction(ControlType::kCommit);
    put("bob", "1");
  }
  // The producer's last batch is then outside the transaction, so the marker can expire.
  void replace_record() {
    put("key", "new", {ProducerId(7), ProducerEpoch(0), 1, false});
    put("carol", "2");
    pass(1000);
  }
};

TEST_F(RepairOfATransaction, DoesNotReplaceACommitMarkerWithAGap) {
  compact(2);
  replace_record();
  expire_deletions(1);
  expire_deletions(3);
  ASSERT_EQ(horizon(1), Offset(2));
  damage(2, 1);
  EXPECT_EQ(metric(2, "repaired_ranges_total"), 0);
  EXPECT_EQ(view(2)->offsets().last_stable, Offset(5));
  EXPECT_THAT(captured.text(), HasSubstr("it would leave a transaction open"));
}

TEST_F(RepairOfATransaction, WaitsForASourceThatHasRemovedTheRecordsOfAnExpiredMarker) {
  compact(1);
  compact(3);
  replace_record();
  expire_deletions(2);
  ASSERT_EQ(horizon(2), Offset(2));
  damage(2, 0);
  EXPECT_EQ(metric(2, "repaired_ranges_total"), 0);
  compact(1);
  compact(3);
  pass(31'000);
  EXPECT_EQ(table(2), (Table{{"key", "new"}, {"bob", "1"}, {"carol", "2"}}));
}

TEST_F(RepairOfATransaction, RestoresAMarkerBelowTheHorizon) {
  put("bob", std::nullopt);
  put("carol", "2");
  pass(1000);
  for (const NodeId id : {1, 2, 3}) {
    expire_deletions(id);
  }
  ASSERT_EQ(horizon(2), Offset(4));
  damage(2, 1);
  EXPECT_EQ(table(2), (Table{{"key", "old"}, {"carol", "2"}}));
}

constexpr auto kPatience = std::chrono::seconds(30);

DeletionGuard::Follower follower_at(std::int64_t end) {
  return {.id = 2, .durable_end = Offset(end), .log_end = Offset(end), .is_empty = end == 0};
}

TEST(DeletionGuard, ACopyKeepsItsHoldWhileItMakesProgress) {
  testing::ManualClock clock;
  DeletionGuard guard(clock, Offset(100));
  EXPECT_FALSE(guard.admit(follower_at(10), kPatience));
  for (std::int64_t end = 0; end < 50; end += 10) {
    EXPECT_TRUE(guard.admit(follower_at(end), kPatience));
    clock.advance(std::chrono::seconds(20));
    EXPECT_EQ(guard.held_from(), Offset(end));
    EXPECT_FALSE(guard.begin_removal(Offset(end + 1)));
  }
  EXPECT_TRUE(guard.begin_removal(Offset(40)));
  guard.end_removal();
  EXPECT_TRUE(guard.admit(follower_at(40), kPatience));
  EXPECT_FALSE(guard.admit(follower_at(39), kPatience));  // it has lost a record
}

TEST(DeletionGuard, AStalledCopyContinuesUntilADeletionAboveItIsRemoved) {
  testing::ManualClock clock;
  DeletionGuard guard(clock, Offset(100));
  ASSERT_TRUE(guard.admit(follower_at(0), kPatience));
  ASSERT_TRUE(guard.admit(follower_at(10), kPatience));
  clock.advance(kPatience);
  EXPECT_TRUE(guard.admit(follower_at(10), kPatience));
  EXPECT_EQ(guard.held_from(), std::nullopt);
  EXPECT_TRUE(guard.begin_removal(Offset(11)));
  EXPECT_FALSE(guard.admit(follower_at(10), kPatience));
  EXPECT_FALSE(guard.admit(follower_at(0), kPatience));
  guard.end_removal();
  EXPECT_TRUE(guard.admit(follower_at(0), kPatience));
}

}  // namespace
}  // namespace weir::log::missed_deletions_test

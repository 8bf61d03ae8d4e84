#include "log/directory/log_directory.h"
#include "log/format/record/batch_builder.h"
#include "tests/runtime/observe/capture.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>

namespace weir::log::member_directory_test {
namespace {

using ::testing::HasSubstr;
using weir::testing::MemoryFileSystem;
using weir::testing::succeeds;
using Records = std::vector<MetadataRecord>;

const TopicPartition kOrders{"orders", PartitionId(0)};
const TopicPartition kElsewhere{"orders", PartitionId(1)};

Uuid id(std::uint8_t n) {
  Uuid uuid;
  uuid.bytes.fill(n);
  return uuid;
}

// Partition 0 is on nodes 2 and 3, partition 1 only on node 3.
Records creation(std::uint8_t topic) {
  return {
      TopicMetadataRecord{"orders", id(topic)},
      PartitionMetadataRecord{
          PartitionId(0),
          id(topic),
          {.replicas = {2, 3}, .directories = {id(2), id(3)}, .isr = {2, 3}, .leader = 3}},
      PartitionMetadataRecord{PartitionId(1),
                              id(topic),
                              {.replicas = {3}, .directories = {id(3)}, .isr = {3}, .leader = 3}}};
}

Records move_to(const NodeIds& replicas) {
  return {PartitionChangeMetadataRecord{PartitionId(0), id(1), 3, NodeIds{3}, replicas}};
}

SharedSlice stamped(SharedBytes batch, Offset base) {
  stamp_offset(batch.data(), base, LeaderEpoch(2));
  return {batch, batch.view()};
}

struct Member {
  Result<std::unique_ptr<LogDirectory>> try_open(std::optional<Membership> membership,
                                                 bool read_only = false) {
    LogDirectoryOptions options;
    options.files = files.get();
    options.clock = &clock;
    options.seed = ++seed;
    options.read_only = read_only;
    options.disk_reserve_bytes = 0;
    options.wal.file_bytes_min = options.wal.file_bytes_max = 128U << 10U;
    options.metadata_snapshot_bytes = snapshot_bytes;
    options.membership = std::move(membership);
    return LogDirectory::open("data", options);
  }
  Status open(std::optional<Membership> membership = Membership{"my shop", 2}) {
    WEIR_TRY_ASSIGN(directory, try_open(std::move(membership)));
    return {};
  }
  void cut_power() {
    files->power_cut();
    directory.reset();
  }
  Status close() { return std::exchange(directory, nullptr)->close(); }
  MetadataStore& store() const { return directory->metadata_store(); }
  Status append(const Records& records) const {
    return store().append(
        stamped(encode_metadata_batch(records, 0).value(), store().log().offsets().log_end));
  }
  Result<MetadataDelta> commit(const Records& records) const {
    WEIR_TRY(append(records));
    return store().apply(store().durable_end());
  }
  Status replicate(int count) const {
    WEIR_TRY_ASSIGN(const TopicDescription topic, directory->describe_topic("orders"));
    WEIR_TRY_ASSIGN(const auto log, directory->replica_store().open(kOrders, topic.id));
    for (int i = 0; i < count; ++i) {
      BatchBuilder batch(1000);
      batch.append({ByteView("key"), ByteView("value"), clock.now(), {}});
      WEIR_TRY(log->append_replicated(stamped(batch.seal(), log->offsets().log_end)));
    }
    log->advance_high_watermark(log->offsets().log_end.plus(-1));
    return {};
  }
  PartitionOffsets orders() const { return directory->partition(kOrders).value()->offsets(); }

  weir::testing::LogCapture quiet;
  weir::testing::ManualClock clock;
  std::unique_ptr<MemoryFileSystem> files = std::make_unique<MemoryFileSystem>();
  std::uint64_t seed = 0;
  std::uint64_t snapshot_bytes = 1U << 20U;
  std::unique_ptr<LogDirectory> directory;
};

struct MemberDirectory : ::testing::Test, Member {
  void SetUp() override {
    ASSERT_TRUE(succeeds(open()));
    ASSERT_TRUE(succeeds(commit(creation(1)).status()));
  }
};

TEST_F(MemberDirectory, RefusesAnotherIdentity) {
  EXPECT_EQ(directory->cluster_id(), "my shop");
  ASSERT_TRUE(succeeds(close()));
  EXPECT_THAT(open(Membership{"other", 2}).error().message(),
              HasSubstr("cluster \"my shop\", not to \"other\""));
  EXPECT_THAT(open(Membership{"my shop", 3}).error().message(), HasSubstr("node 2, not to node 3"));
  EXPECT_THAT(open(std::nullopt).error().message(),
              HasSubstr("weir serve --data data --cluster-id"));
  EXPECT_TRUE(succeeds(open()));
}

TEST_F(MemberDirectory, RefusesDirectChangesAndOtherNodesPartitions) {
  EXPECT_EQ(directory->create_topic({.name = "t"}).error().code(), Errc::kUnsupported);
  EXPECT_EQ(directory->partition_for_append(kOrders).error().code(), Errc::kUnsupported);
  EXPECT_EQ(directory->next_producer_id().error().code(), Errc::kUnsupported);
  EXPECT_EQ(directory->partition(kElsewhere).error().code(), Errc::kUnknownTopic);
}

TEST_F(MemberDirectory, DescribesOnlyWhatChanged) {
  const MetadataDelta elected =
      commit({PartitionChangeMetadataRecord{PartitionId(0), id(1), 2}}).value();
  ASSERT_EQ(elected.changed.size(), 1U);
  EXPECT_EQ(elected.changed[0].state.leader, 2);
  EXPECT_EQ(elected.changed[0].min_isr, 2U);
  EXPECT_FALSE(elected.brokers);
  ASSERT_TRUE(succeeds(replicate(1)));
  EXPECT_EQ(
      commit({ConfigMetadataRecord{2, "orders", "weir.durability", "memory"}})->changed.size(), 2U);
  EXPECT_EQ(directory->partition(kOrders).value()->settings().durability, DurabilityMode::kMemory);
  EXPECT_EQ(commit({RemoveTopicMetadataRecord{id(1)}})->removed.size(), 1U);
  EXPECT_FALSE(path_exists(*files, "data/log/orders-0"));
}

TEST_F(MemberDirectory, OnlyRenamesTheFoldersOfRemovedReplicas) {
  const auto renamed = [this] {
    return std::ranges::count_if(files->list("data/log").value(), [](const DirectoryEntry& entry) {
      return entry.name.ends_with("-delete");
    });
  };
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(succeeds(replicate(2)));
    ASSERT_TRUE(succeeds(commit(move_to({3})).status()));
    ASSERT_TRUE(succeeds(commit(move_to({3, 2})).status()));
  }
  EXPECT_EQ(renamed(), 2);
  while (store().delete_next_leftover()) {
  }
  EXPECT_EQ(renamed(), 0);
}

TEST_F(MemberDirectory, FailsOnARecordThatContradictsTheImage) {  // KAFKA-14275
  EXPECT_EQ(commit({PartitionChangeMetadataRecord{PartitionId(7), id(1), 2}}).error().code(),
            Errc::kCorrupt);
}

TEST_F(MemberDirectory, RecoversItsReplicasButNotTheUncommittedTail) {
  ASSERT_TRUE(succeeds(replicate(5)));
  ASSERT_TRUE(succeeds(append({RemoveTopicMetadataRecord{id(1)}})));
  const Uuid before = directory->directory_id();
  cut_power();
  ASSERT_TRUE(succeeds(open()));
  EXPECT_EQ(store().applied_offset(), Offset(3));
  EXPECT_EQ(store().durable_end(), Offset(4));
  EXPECT_EQ(orders().log_end, Offset(5));
  EXPECT_EQ(directory->directory_id(), before);
  EXPECT_EQ(store().clean_shutdown_epoch(), -1);
}

TEST_F(MemberDirectory, ShowsAReaderOnlyWhatIsCommitted) {
  ASSERT_TRUE(succeeds(replicate(5)));
  ASSERT_TRUE(succeeds(append({RemoveTopicMetadataRecord{id(1)}})));
  for (const bool is_running : {true, false}) {
    if (!is_running) {
      ASSERT_TRUE(succeeds(close()));
      ASSERT_TRUE(succeeds(files->remove_file("data/wal/watermarks")));
    }
    const auto reader = try_open(std::nullopt, true).value();
    EXPECT_EQ(reader->partition(kOrders).value()->offsets().high_watermark, Offset(4));
    EXPECT_FALSE(reader->partition(kElsewhere).ok());
  }
}

TEST_F(MemberDirectory, KeepsTheBrokerEpochOfACleanShutdown) {
  store().set_broker_epoch(41);
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(succeeds(close()));
    ASSERT_TRUE(succeeds(open()));
    EXPECT_EQ(store().clean_shutdown_epoch(), 41);
  }
}

TEST_F(MemberDirectory, TakesANewIdAfterDamageToTheWriteAheadLog) {
  ASSERT_TRUE(succeeds(replicate(5)));
  const Uuid before = directory->directory_id();
  const std::string wal = read_wal(*files, "data/wal")->files.front().path;
  cut_power();
  files->flip_bit(wal, 3 * kWalBlockBytes + 20, 1);
  ASSERT_TRUE(succeeds(open()));
  const Uuid after = directory->directory_id();
  EXPECT_NE(after, before);
  ASSERT_TRUE(succeeds(close()));
  ASSERT_TRUE(succeeds(open()));
  EXPECT_EQ(directory->directory_id(), after);
}

TEST_F(MemberDirectory, TrimsItsLogBehindSnapshotsWithTheVoters) {
  const VoterSet voters{{{2, id(2)}, "two", 9093}};
  snapshot_bytes = 1;
  ASSERT_TRUE(succeeds(close()));
  ASSERT_TRUE(succeeds(open()));
  ASSERT_TRUE(succeeds(store().append(stamped(build_voters_batch(voters, 0), Offset(3)))));
  ASSERT_TRUE(succeeds(store().apply(Offset(5)).status()));
  store().maintain();
  ASSERT_TRUE(succeeds(commit(move_to({3, 2})).status()));
  store().maintain();
  cut_power();
  ASSERT_TRUE(succeeds(open()));
  EXPECT_EQ(store().log().offsets().log_start, Offset(5));
  EXPECT_EQ(store().snapshot(), (SnapshotId{Offset(6), LeaderEpoch(2)}));
  EXPECT_EQ(store().snapshot_voters(), voters);
}

// Runs `change` on a node with a checkpointed replica and cuts the power at each of its operations.
// The change is then completed, and the new log of the same name must inherit nothing.
void expect_a_fresh_log(const std::function<Status(Member&)>& change) {
  bool was_cut = true;
  for (std::uint64_t cut = 0; was_cut; cut += weir::testing::apart<std::uint64_t>(1)) {
    SCOPED_TRACE(cut);
    Member node;
    node.files = std::make_unique<MemoryFileSystem>(MemoryFileSystem::Options{.seed = cut});
    ASSERT_TRUE(node.open().ok() && node.commit(creation(1)).ok() && node.replicate(5).ok());
    ASSERT_TRUE(node.close().ok() && node.open().ok() && node.replicate(4).ok());
    node.files->cut_power_at(cut);
    change(node).ignore("the power may be off");
    was_cut = node.files->power_is_off();
    node.cut_power();
    ASSERT_TRUE(succeeds(node.open()));
    ASSERT_TRUE(succeeds(change(node)));
    ASSERT_EQ(node.orders().log_end, Offset(0));
    ASSERT_TRUE(succeeds(node.replicate(2)));
    node.cut_power();
    ASSERT_TRUE(succeeds(node.open()));
    EXPECT_EQ(node.orders().log_end, Offset(2));
    EXPECT_THAT(node.directory->partition(kOrders).value()->recovery().damaged,
                ::testing::IsEmpty());
  }
}

// Appends those of the two batches that the log lacks, and applies everything.
Status commit_both(Member& node, const Records& first, const Records& second) {
  WEIR_TRY(node.store().log().offsets().log_end == Offset(3) ? node.append(first) : Status());
  WEIR_TRY(node.store().log().offsets().log_end == Offset(4) ? node.append(second) : Status());
  while (node.store().applied_offset() < node.store().durable_end()) {
    WEIR_TRY(node.store().apply(node.store().durable_end()).status());
  }
  return {};
}

TEST(MemberPowerCuts, ReplicaThatMovesBackStartsEmpty) {
  expect_a_fresh_log([](Member& node) { return commit_both(node, move_to({3}), move_to({3, 2})); });
}

TEST(MemberPowerCuts, TopicWithAReusedNameStartsEmpty) {
  expect_a_fresh_log([](Member& node) {
    return commit_both(node, {RemoveTopicMetadataRecord{id(1)}}, creation(9));
  });
}

TEST(MemberPowerCuts, SnapshotReplacesATopicOfTheSameName) {
  expect_a_fresh_log([](Member& node) -> Status {
    const SnapshotId snapshot{Offset(50), LeaderEpoch(3)};
    if (node.store().applied_offset() < snapshot.end) {
      const std::string bytes = encode_snapshot(creation(9), 0, 0, {{{3, id(3)}, "three", 9093}});
      WEIR_TRY_ASSIGN(const MetadataDelta delta, node.store().install_snapshot(snapshot, bytes));
      EXPECT_EQ(delta.removed.size(), 1U);
      EXPECT_EQ(delta.changed.size(), 2U);
    }
    EXPECT_EQ(node.store().durable_end(), snapshot.end);
    return {};
  });
}

TEST(GrowingDirectory, BecomesNode1WithAllItsData) {
  Member node;
  ASSERT_TRUE(succeeds(node.open(std::nullopt)));
  ASSERT_TRUE(node.directory->create_topic({.name = "orders"}).ok());
  BatchBuilder batch(1000);
  batch.append({ByteView("key"), ByteView("value"), node.clock.now(), {}});
  ASSERT_TRUE(node.directory->partition_for_append(kOrders).value()->append(batch.seal()).ok());
  node.cut_power();
  EXPECT_THAT(node.open().error().message(), HasSubstr("--node-id 1"));

  ASSERT_TRUE(succeeds(node.open(Membership{"mistyped", 1})));
  node.cut_power();
  ASSERT_TRUE(succeeds(node.open(std::nullopt)));
  node.cut_power();

  ASSERT_TRUE(succeeds(node.open(Membership{"shop", 1})));
  EXPECT_TRUE(node.store().is_founder());
  EXPECT_EQ(node.orders().high_watermark, Offset(1));
  ASSERT_TRUE(succeeds(node.append({FeatureLevelMetadataRecord{"any", 1}})));
  node.cut_power();
  EXPECT_FALSE(node.open(std::nullopt).ok());
  ASSERT_TRUE(succeeds(node.open(Membership{"shop", 1})));
  EXPECT_EQ(node.orders().log_end, Offset(1));
  EXPECT_EQ(node.store().applied_offset().next(), node.store().durable_end());
}

TEST(GrowingDirectory, IsRefusedAsAnotherNodeEvenWithoutTopics) {
  Member node;
  ASSERT_TRUE(succeeds(node.open(std::nullopt)));
  const Uuid before = node.directory->directory_id();
  ASSERT_TRUE(succeeds(node.close()));
  EXPECT_THAT(node.open().error().message(), HasSubstr("give node 2 an empty directory"));
  ASSERT_TRUE(succeeds(node.open(std::nullopt)));
  EXPECT_EQ(node.directory->directory_id(), before);
}

}  // namespace
}  // namespace weir::log::member_directory_test

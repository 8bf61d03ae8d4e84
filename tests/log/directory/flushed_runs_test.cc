// Large runs of batches are synced in their segments, and the write-ahead log gets only marks.
#include "log/client/embedded/sync_deferral.h"
#include "log/inspect/stored/stored_folder.h"
#include "log/inspect/stored/stored_partition.h"
#include "tests/log/directory/directory_on_disk.h"
#include "tests/log/directory/replica_on_disk.h"
#include "tests/log/storage/partition/producer_support.h"
#include "tests/runtime/observe/capture.h"
#include "tests/support/log_fixture.h"

#include <weir/log/log_verify.h>
#include <weir/runtime/testing/manual_executor.h>

namespace weir::log::test::flushed_runs_test {
namespace {

using Operation = weir::testing::MemoryFileSystem::Operation;

const std::string kSegment = "data/log/lines-0/00000000000000000000.log";
constexpr std::uint64_t kOneBlock = 4096;

class FlushedRuns : public ::testing::Test, protected Directory {
 protected:
  FlushedRuns() {
    wal.run_bytes_min = 10'000;
    wal.deferred_bytes_max = 30'000;
    open();
    create();
  }
  void send_large(int batches = 1) { send(batches, 4, 3000); }
  void append_deferred(Partition& to) {
    AppendOptions how;
    how.defers_sync = true;
    ASSERT_TRUE(to.append(make_batch(2, 2000, clock.now()), how).ok());
  }
  Offset high_watermark() { return partition().offsets().high_watermark; }
  std::uint64_t wal_bytes() { return log->wal_metrics().bytes; }
  // Counts the syncs of segments, and fails them with `result`.
  void watch_syncs(const Status& result = {}) {
    disk.set_fault([this, result](Operation operation, const std::string& path) {
      const bool is_segment = operation == Operation::kSync && path.ends_with(".log");
      syncs_ += is_segment ? 1 : 0;
      return is_segment ? result : Status();
    });
  }
  void complete_writes() {
    disk.hold_submits(false);
    while (disk.run_submitted() > 0) {
    }
  }
  void TearDown() override { disk.set_fault(nullptr); }

  weir::testing::LogCapture quiet_;
  int syncs_ = 0;
};

TEST_F(FlushedRuns, ALargeBatchIsWrittenOnceAndSurvivesAPowerCutAmongSmallOnes) {
  watch_syncs();
  const std::uint64_t before = wal_bytes();
  send(1, 2);
  EXPECT_EQ(syncs_, 0);
  send_large();
  EXPECT_EQ(syncs_, 1);
  send(1, 2);
  EXPECT_EQ(syncs_, 1);
  EXPECT_EQ(wal_bytes() - before, 3 * kOneBlock);
  cut_power();
  open();
  EXPECT_TRUE(recovered_without_damage());
  EXPECT_EQ(ranges(), (Ranges{{0, 7}}));
}

TEST_F(FlushedRuns, ManyPartitionsWithLittleDataShareOneWrite) {
  constexpr int kPartitions = 6;
  ASSERT_TRUE(log->create_topic({"many", kPartitions, {}}).ok());
  watch_syncs();
  for (int i = 0; i < kPartitions; ++i) {
    append_deferred(*log->partition_for_append({"many", PartitionId(i)}).value());
  }
  send(1);
  EXPECT_EQ(syncs_, 0);
  EXPECT_EQ(log->partition({"many", PartitionId(5)}).value()->offsets().high_watermark, Offset(2));
}

TEST_F(FlushedRuns, SmallBatchesThatWaitTogetherFormARun) {
  watch_syncs();
  disk.hold_submits(true);
  for (int i = 0; i < 6; ++i) {
    ASSERT_TRUE(append(2, 2000).ok());
  }
  complete_writes();
  EXPECT_EQ(syncs_, 1);
  EXPECT_EQ(high_watermark(), Offset(12));
}

TEST_F(FlushedRuns, ASmallRunDoesNotWaitForTheFlushOfManyEarlierBytes) {
  wal = {.run_bytes_min = 10'000};
  close();
  open();
  watch_syncs();
  send(30, 2, 2000);
  send_large();
  EXPECT_EQ(syncs_, 0);
  ASSERT_TRUE(log->checkpoint().ok());
  syncs_ = 0;
  send_large();
  EXPECT_EQ(syncs_, 1);
}

TEST_F(FlushedRuns, DeferredBatchesWaitUntilTheBoundOrUntilTheyAreNeeded) {
  for (int i = 0; i < 7; ++i) {
    append_deferred(partition());
  }
  EXPECT_EQ(high_watermark(), Offset(0));
  append_deferred(partition());  // 8 times 4 kB
  EXPECT_EQ(high_watermark(), Offset(16));

  append_deferred(partition());
  EXPECT_EQ(high_watermark(), Offset(16));
  EXPECT_TRUE(await_high_watermark(log->partition(kLines).value(), Offset(18), Duration(0)).ok());
  append_deferred(partition());
  ASSERT_TRUE(log->checkpoint().ok());
  EXPECT_EQ(high_watermark(), Offset(20));
  append_deferred(partition());
  close();
  open();
  EXPECT_EQ(ranges(), (Ranges{{0, 21}}));
}

TEST_F(FlushedRuns, AFailedSyncAcknowledgesNothingAndIsNotRepeated) {
  send(1);
  watch_syncs(Error(Errc::kIo, "Input/output error"));
  ASSERT_TRUE(append(4, 3000).ok());
  EXPECT_EQ(high_watermark(), Offset(1));
  EXPECT_EQ(partition().health().error().code(), Errc::kIo);
  EXPECT_FALSE(log->checkpoint().ok());
  EXPECT_EQ(syncs_, 1);
}

TEST_F(FlushedRuns, ASyncThatFindsTheDiskFullIsNotRepeated) {
  send(1);
  watch_syncs(Error(Errc::kNoSpace, "No space left on device"));
  ASSERT_TRUE(append(4, 3000).ok());
  EXPECT_EQ(high_watermark(), Offset(1));
  EXPECT_FALSE(partition().health().ok());
  EXPECT_FALSE(log->checkpoint().ok());
  EXPECT_EQ(syncs_, 1);
}

TEST_F(FlushedRuns, ACheckpointsSyncThatFindsTheDiskFullIsNotRepeated) {
  ASSERT_TRUE(log->checkpoint().ok());
  send(3);
  const std::shared_ptr<Partition> lines = log->partition(kLines).value();
  watch_syncs(Error(Errc::kNoSpace, "No space left on device"));
  EXPECT_EQ(log->checkpoint().error().code(), Errc::kIo);
  EXPECT_EQ(syncs_, 1);
  disk.set_fault(nullptr);
  EXPECT_FALSE(log->checkpoint().ok());
  EXPECT_EQ(lines->recovery_point(), Offset(0));
}

TEST_F(FlushedRuns, ARoundFlushesOnlyItsEightLargestRuns) {
  constexpr int kPartitions = 10;
  wal = {.run_bytes_min = 1000};
  close();
  open();
  ASSERT_TRUE(log->create_topic({"many", kPartitions, {}}).ok());
  std::vector<std::shared_ptr<Partition>> all;
  for (int i = 0; i < kPartitions; ++i) {
    all.push_back(log->partition_for_append({"many", PartitionId(i)}).value());
    AppendOptions how;
    how.defers_sync = true;
    ASSERT_TRUE(all.back()->append(make_batch(2 + i, 600, clock.now()), how).ok());
  }
  std::set<std::string> synced;
  disk.set_fault([&synced](Operation operation, const std::string& path) {
    if (operation == Operation::kSync && path.ends_with(".log")) {
      synced.insert(parent_path(path));
    }
    return Status();
  });
  send(1);
  disk.set_fault(nullptr);
  EXPECT_EQ(synced.size(), 8U);
  EXPECT_EQ(*synced.begin(), "data/log/many-2");
  EXPECT_EQ(all[0]->offsets().high_watermark, Offset(2));
}

TEST_F(FlushedRuns, RunsCountTowardTheNextCheckpoint) {
  close();
  int requests = 0;
  LogDirectoryOptions wanted = options();
  wanted.wal.checkpoint_bytes = 40'000;
  wanted.checkpoint_due = [&requests] { ++requests; };
  log = LogDirectory::open("data", wanted).value();
  send_large();
  EXPECT_EQ(requests, 0);
  send_large(3);
  EXPECT_EQ(requests, 1);
  close();
}

TEST_F(FlushedRuns, AFlushCoversTheProducersOfDeferredTransactionalBatches) {
  AppendOptions how(AppendOrigin::kSink);
  how.defers_sync = true;
  ASSERT_TRUE(partition().append(producer_batch({1, 0, 0, true}, 3), how).ok());
  ASSERT_EQ(high_watermark(), Offset(0));
  ASSERT_TRUE(partition().flush().ok());
  EXPECT_EQ(partition().recovery_point(), Offset(3));
  EXPECT_EQ(partition().flushed_producers().value_or(ProducersAt()).offset, Offset(3));
}

TEST_F(FlushedRuns, ARunIsCopiedIfTheDiskHasNoRoomForItsFlush) {
  send(1);
  disk.set_fault([](Operation operation, const std::string& path) {
    return operation == Operation::kCreate && path.starts_with(kFolderOfLines)
               ? Status(Error(Errc::kNoSpace, "disk full"))
               : Status();
  });
  send_large();
  EXPECT_EQ(log->wal_metrics().saved_bytes, 0U);
  disk.set_fault(nullptr);
  cut_power();
  open();
  EXPECT_EQ(ranges(), (Ranges{{0, 4}}));
}

TEST_F(FlushedRuns, DamageInsideARunIsReportedAndLaterBatchesAreKept) {
  send_large(3);
  cut_power();
  disk.flip_bit(kSegment, 15'000, 0);
  EXPECT_GT(verify_log(disk, "data", [](const VerifyFinding&) {}).value().damage, 0U);
  open();
  const ReadBack read = read_all(partition());
  EXPECT_FALSE(read.errors.empty());
  EXPECT_EQ(read.ranges, (Ranges{{0, 3}, {8, 11}}));
}

TEST_F(FlushedRuns, AShortenedLastBatchIsNotTakenForATornTail) {
  send_large(2);
  cut_power();
  ASSERT_TRUE(disk.open(kSegment, OpenMode::kReadWrite).value()->truncate(15'000).ok());
  const StoredFolder folder = read_stored_folder(disk, "data/log").value();
  StoredPartition::Options stored;
  stored.name = kLines;
  stored.path = kFolderOfLines;
  stored.checkpoints = &folder.checkpoints;
  const std::vector<LostOffsets> lost = StoredPartition::open(disk, stored).value()->report().lost;
  ASSERT_EQ(lost.size(), 1U);
  EXPECT_EQ(lost[0].from, Offset(4));
  EXPECT_EQ(lost[0].to, Offset(8));
  open();
  EXPECT_FALSE(recovered_without_damage());
  EXPECT_EQ(append(1).value().base_offset, Offset(8));
}

TEST_F(FlushedRuns, ALargeBatchWithOneRecordIsWrittenOnceAndSurvivesAPowerCut) {
  const std::uint64_t before = wal_bytes();
  send(1, 2);
  send(1, 1, 12'000);
  send(1, 2);
  EXPECT_EQ(wal_bytes() - before, 3 * kOneBlock);
  const std::vector<std::string> written = read_all(partition()).batches;
  cut_power();
  open();
  EXPECT_TRUE(recovered_without_damage());
  EXPECT_EQ(read_all(partition()).batches, written);
}

TEST(FlushMarks, CountUnlessALaterTruncationVoidsThem) {
  for (const bool has_later_run : {false, true}) {
    const weir::testing::LogCapture quiet;
    ReplicaOnDisk replica;
    replica.close();
    replica.directory.wal.run_bytes_min = 10'000;
    replica.open();
    const auto run_at = [](std::int64_t offset) { return stamped(make_batch(4, 3000), offset, 1); };
    ASSERT_TRUE(replica.replicate({run_at(0), run_at(4), run_at(8)}).ok());
    ASSERT_TRUE(replica.store().truncate_to(*replica.log, Offset(4)).ok());
    if (has_later_run) {
      ASSERT_TRUE(replica.replicate({run_at(4)}).ok());
    }
    replica.crash(true);
    FileSystem& disk = replica.directory.disk;
    ASSERT_TRUE(disk.open(kSegment, OpenMode::kReadWrite)
                    .value()
                    ->truncate(run_at(0).size() + (has_later_run ? 3000 : 0))
                    .ok());
    EXPECT_EQ(verify_log(disk, "data", [](const VerifyFinding&) {}).value().damage > 0,
              has_later_run);
  }
}

TEST(SyncDeferral, ABurstBecomesVisibleWithoutAFlush) {
  weir::testing::LogFixture f;
  weir::testing::ManualExecutor executor(f.clock);
  EmbeddedLogOptions options = f.options();
  options.background = true;
  options.executor = &executor;
  options.wal_bytes_max = 64U << 20U;
  const std::unique_ptr<EmbeddedLog> log = EmbeddedLog::open("data", options).value();
  ASSERT_TRUE(log->admin().create_topic({"lines", 1, {}}).ok());
  const std::unique_ptr<RecordSink> sink = log->make_sink({}).value();
  const SinkTopic topic = sink->open_topic("lines").value().handle;
  const std::string value(100'000, 'v');  // a batch each; the last one stays open
  const RecordRef record{NullableBytes(), ByteView(value), f.clock.now(), {}};
  const auto visible = [&log] {
    return weir::testing::LogFixture::read_from(*log, "lines").size();
  };
  for (const std::size_t sent : {6U, 12U}) {
    for (int i = 0; i < 6; ++i) {
      ASSERT_TRUE(sink->send(topic, PartitionId(0), {&record, 1}).ok());
    }
    executor.run_ready();
    EXPECT_LT(visible(), sent - 1);
    f.clock.advance(SyncDeferral::kDelayMax);
    executor.run_ready();
    EXPECT_EQ(visible(), sent - 1);
  }
}

TEST(SyncDeferral, DefersOnlyASustainedStreamAndSyncsItRegularly) {
  SyncDeferral deferral;
  std::string decisions;
  for (const int ms : {0, 10, 20, 30, 200, 270, 280, 600, 610, 620}) {
    const MonotonicTime now = MonotonicTime() + std::chrono::milliseconds(1000 + ms);
    decisions += deferral.defers(128U << 10U, now) ? 'd' : 's';
  }
  EXPECT_EQ(decisions, "ssdddsdssd");
}

}  // namespace
}  // namespace weir::log::test::flushed_runs_test

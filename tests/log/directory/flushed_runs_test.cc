// Large runs of batches are synced in their segments, and the write-ahead log gets only marks.
#include "log/client/embedded/sync_deferral.h"
#include "tests/log/directory/directory_on_disk.h"
#include "tests/runtime/observe/capture.h"

#include <weir/log/log_verify.h>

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
  open();
  EXPECT_FALSE(recovered_without_damage());
  EXPECT_EQ(append(1).value().base_offset, Offset(8));
}

// Release 0.3 is this recovery without take_flush_marks(). It cuts the batches of an internal topic
// or a transaction that lie beyond its write-ahead log.
TEST_F(FlushedRuns, ARecoveryThatReadsMarksAsBatchesKeepsEverything) {
  send(1, 2);
  send_large();
  send(1, 1, 12'000);
  send_large();
  const std::vector<std::string> written = read_all(partition()).batches;
  Partition::OpenOptions options = partition().options();
  cut_power();

  options.clean = false;
  options.internal = options.recovery_point_known = true;
  options.watermark = nullptr;
  options.wal_tail = read_wal(disk, "data/wal").value().tail(options.topic_id, PartitionId(0));
  ASSERT_EQ(options.wal_tail->batches.size(), 4U);
  EXPECT_EQ(options.wal_tail->batches.back().header.records_count, 0);
  const LoadedLog loaded = load_partition({disk, clock}, options).value();
  EXPECT_TRUE(loaded.report.damaged.empty());
  EXPECT_EQ(loaded.log_end, Offset(11));
  EXPECT_EQ(file_text(disk, kSegment), written[0] + written[1] + written[2] + written[3]);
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

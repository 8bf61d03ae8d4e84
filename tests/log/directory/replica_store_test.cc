#include "log/format/record/segment_names.h"
#include "tests/log/directory/replica_on_disk.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <gmock/gmock.h>

#include <atomic>
#include <thread>

namespace weir::log::test {
namespace {

using StoredBatches = std::vector<std::string>;

// One record each, five to a segment of 1024 bytes.
StoredBatches leader_batches(std::int64_t from, std::int64_t to, std::int32_t epoch = 1,
                             char fill = 'v') {
  StoredBatches batches;
  for (std::int64_t offset = from; offset < to; ++offset) {
    batches.push_back(stamped(make_batch(1, 120, kStart, fill), offset, epoch));
  }
  return batches;
}

StoredBatches joined(StoredBatches first, const StoredBatches& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// Replaces two batches of a log that starts at offset 0 with a transaction and its ABORT marker.
StoredBatches with_aborted_record(StoredBatches all, std::int64_t record, std::int64_t end) {
  all.at(static_cast<std::size_t>(record)) = stamped(producer_batch({1, 0, 0, true}, 1), record, 1);
  all.at(static_cast<std::size_t>(end)) = stamped(marker(ControlType::kAbort, 1, 0), end, 1);
  return all;
}

struct ReplicatedLog : ::testing::Test, ReplicaOnDisk {
  explicit ReplicatedLog(TopicConfig config = {{"segment.bytes", "1024"}})
      : ReplicaOnDisk(std::move(config)) {}

  void fill(const StoredBatches& all) {
    ASSERT_TRUE(replicate(all).ok());
    log->advance_high_watermark(log->offsets().log_end);
    ASSERT_TRUE(directory.log->checkpoint().ok());
  }
  static std::string segment_file(std::int64_t base) {
    return join_path(kFolderOfLines, segment_file_name(Offset(base), kLogSuffix));
  }
  // Flips a bit in the value of a record of leader_batches().
  void rot(std::int64_t offset) {
    const std::uint64_t size = leader_batches(0, 1)[0].size();
    directory.disk.flip_bit(segment_file(offset / 5 * 5),
                            static_cast<std::uint64_t>(offset % 5) * size + 100, 3);
  }
  Status repair(std::int64_t from, std::int64_t to, const StoredBatches& all) {
    return store().repair(*log, {Offset(from), Offset(to)}, {slice_of_batches(all)});
  }
  void expect_intact(const StoredBatches& all) {
    for (int round = 0; round < 2; ++round) {
      EXPECT_EQ(damaged(), Ranges());
      EXPECT_TRUE(batches() == all);
      scrub();
      EXPECT_TRUE(directory.log->quarantined_ranges().empty());
      crash(true);
      open();
      EXPECT_TRUE(directory.recovered_without_damage());
    }
    const PartitionOffsets at = log->offsets();
    close();
    EXPECT_EQ(verify(at), StoredBatches());
    open();
  }
};

TEST_F(ReplicatedLog, SeparatesDurableEndFromHighWatermark) {
  directory.disk.hold_submits(true);
  ASSERT_TRUE(replicate(leader_batches(0, 3)).ok());
  EXPECT_EQ(log->durable_end(), Offset(0));
  complete_writes();
  EXPECT_EQ(log->durable_end(), Offset(3));
  EXPECT_TRUE(log->read(Offset(0), 1000)->batches.empty());
  log->advance_high_watermark(Offset(9));
  EXPECT_EQ(log->offsets().high_watermark, Offset(3));
}

TEST_F(ReplicatedLog, AcceptsAppendsOnlyInTheEpochThatItLeads) {
  AppendOptions options;
  options.leader_epoch = LeaderEpoch(4);
  EXPECT_EQ(log->append(make_batch(1, 9), options).error().code(), Errc::kClosed);
  ASSERT_TRUE(log->set_leader_epoch(LeaderEpoch(4)).ok());
  EXPECT_TRUE(log->append(make_batch(1, 9), options).ok());
  EXPECT_FALSE(replicate(leader_batches(1, 2, 4)).ok());
  ASSERT_TRUE(log->set_leader_epoch(LeaderEpoch(5)).ok());
  EXPECT_EQ(log->append(make_batch(1, 9), options).error().code(), Errc::kClosed);
}

TEST_F(ReplicatedLog, RefusesBatchesThatDoNotContinueIt) {
  fill(leader_batches(0, 3, 2));
  StoredBatches bad = leader_batches(3, 5, 2);
  bad[1][100] = '!';
  EXPECT_EQ(replicate(bad).error().code(), Errc::kCorrupt);
  EXPECT_EQ(replicate({bad[0].substr(0, 90)}).error().code(), Errc::kCorrupt);
  EXPECT_EQ(replicate({bad[0], bad[0]}).error().code(), Errc::kCorrupt);
  EXPECT_EQ(replicate(leader_batches(3, 4, 1)).error().code(), Errc::kCorrupt);
  EXPECT_EQ(replicate(leader_batches(2, 4, 2)).error().code(), Errc::kOffsetOutOfRange);
  EXPECT_EQ(replicate({stamped(make_batch(3, 9), 2, 2)}).error().code(), Errc::kOffsetOutOfRange);
  EXPECT_EQ(replicate({stamped(make_batch(1, 9), 1LL << 60, 2)}).error().code(),
            Errc::kOffsetOutOfRange);
  EXPECT_EQ(log->offsets().log_end, Offset(3));
}

TEST_F(ReplicatedLog, Kip101KeepsRecordsAboveTheHighWatermarkOverACrash) {
  fill(leader_batches(0, 2));
  ASSERT_TRUE(replicate(leader_batches(2, 4, 7)).ok());
  crash(true);
  open();
  EXPECT_EQ(log->offsets().high_watermark, Offset(2));
  EXPECT_EQ(log->offsets().log_end, Offset(4));
  EXPECT_EQ(log->last_epoch(), LeaderEpoch(7));
}

TEST_F(ReplicatedLog, Kafka10432RecoversEpochZero) {
  ASSERT_TRUE(replicate(leader_batches(0, 2, 0)).ok());
  crash(true);
  open();
  EXPECT_EQ(log->last_epoch(), LeaderEpoch(0));
}

TEST_F(ReplicatedLog, Kafka7415And10706StartAndDropEpochsWithoutBatches) {
  fill(joined(leader_batches(0, 2, 2), leader_batches(2, 3, 4)));
  ASSERT_TRUE(log->set_leader_epoch(LeaderEpoch(6)).ok());
  EXPECT_EQ(log->find_epoch_end(LeaderEpoch(5))->epoch, LeaderEpoch(4));  // KIP-279
  EXPECT_EQ(log->find_epoch_end(LeaderEpoch(5))->end, Offset(3));
  EXPECT_EQ(log->find_epoch_end(LeaderEpoch(1))->epoch, LeaderEpoch(1));
  EXPECT_EQ(log->find_epoch_end(LeaderEpoch(1))->end, Offset(0));
  EXPECT_FALSE(log->find_epoch_end(LeaderEpoch(7)).has_value());
  log->resign();
  ASSERT_TRUE(store().truncate_to(*log, Offset(3)).ok());
  EXPECT_EQ(log->last_epoch(), LeaderEpoch(4));
  ASSERT_TRUE(log->set_leader_epoch(LeaderEpoch(7)).ok());
  log->resign();
  ASSERT_TRUE(replicate(leader_batches(3, 4, 4)).ok());
  EXPECT_EQ(log->find_epoch_end(LeaderEpoch(3))->end, Offset(2));
}

TEST_F(ReplicatedLog, Kafka9491And6975RestartInsideABatch) {
  fill(leader_batches(0, 7));
  ASSERT_TRUE(store().restart_at(*log, Offset(101)).ok());
  EXPECT_EQ(log->offsets().high_watermark, Offset(101));
  const StoredBatches all = {stamped(make_batch(3, 9), 100, 2)};
  ASSERT_TRUE(replicate(all).ok());
  expect_intact(all);
  EXPECT_EQ(log->offsets().log_start, Offset(101));
}

TEST_F(ReplicatedLog, TruncatesWholeBatches) {
  fill({stamped(make_batch(3, 9), 0, 1), stamped(make_batch(3, 9), 3, 1)});
  ASSERT_TRUE(store().truncate_to(*log, Offset(4)).ok());
  EXPECT_EQ(log->offsets().log_end, Offset(3));
  EXPECT_EQ(log->offsets().high_watermark, Offset(3));
}

TEST_F(ReplicatedLog, ALateWriteOfTruncatedBatchesAcknowledgesNothing) {
  directory.disk.hold_submits(true);
  ASSERT_TRUE(replicate(leader_batches(0, 8)).ok());
  ASSERT_TRUE(store().truncate_to(*log, Offset(2)).ok());
  ASSERT_TRUE(replicate(leader_batches(2, 8, 2, 'w')).ok());
  ASSERT_GT(directory.disk.run_submitted(), 0U);
  const Offset durable = log->durable_end();
  crash(true);
  open();
  ASSERT_GE(log->offsets().log_end, durable);
  EXPECT_TRUE(batches() == joined(leader_batches(0, 2),
                                  leader_batches(2, log->offsets().log_end.value(), 2, 'w')));
}

TEST_F(ReplicatedLog, ARunningCheckpointDoesNotCoverWhatReplacesTruncatedBatches) {
  ASSERT_TRUE(replicate(leader_batches(0, 8)).ok());
  const Offset flushing = log->prepare_flush(FlushMode::kByFile)->end;
  ASSERT_TRUE(store().truncate_to(*log, Offset(2)).ok());
  ASSERT_TRUE(replicate(leader_batches(2, 9, 2)).ok());
  log->on_flushed(flushing);
  EXPECT_EQ(log->recovery_point(), Offset(2));
}

TEST_F(ReplicatedLog, RecognizesARetryOfWhatItCopiedAlsoAfterATruncation) {
  StoredBatches all;
  for (std::int32_t i = 0; i < 16; ++i) {
    all.push_back(stamped(producer_batch({1, 0, i, false}, 1), i, 1));
  }
  fill(all);
  ASSERT_TRUE(store().truncate_to(*log, Offset(15)).ok());
  AppendOptions options;
  options.leader_epoch = LeaderEpoch(2);
  ASSERT_TRUE(log->set_leader_epoch(options.leader_epoch).ok());
  for (std::int32_t i = 10; i < 16; ++i) {
    const auto appended = log->append(producer_batch({1, 0, i, false}, 1), options).value();
    EXPECT_EQ(appended.base_offset, Offset(i));
    EXPECT_EQ(appended.duplicate, i < 15);
  }
}

TEST_F(ReplicatedLog, GapsOfACompactedLeaderAreNotALoss) {
  const StoredBatches all = joined(joined(leader_batches(4, 9), leader_batches(20, 27, 2)),
                                   leader_batches(5'000'000'000, 5'000'000'002, 3));
  ASSERT_TRUE(replicate(all).ok());
  expect_intact(all);
}

TEST_F(ReplicatedLog, ReadersSeeNoDamageWhileItIsTruncated) {
  fill(leader_batches(0, 20));
  std::atomic<bool> is_done = false;
  std::thread reader([&] {
    for (std::int64_t i = 0; !is_done; ++i) {
      const Result<FetchResult> read = log->read(Offset(i % 20), 700, FetchIsolation::kLogEnd);
      EXPECT_TRUE(read.ok() || read.error().code() == Errc::kOffsetOutOfRange);
      directory.log->scrub_step();
      directory.log->cleaner_step();
      EXPECT_TRUE(directory.log->checkpoint().ok());
      std::this_thread::yield();
    }
  });
  for (std::int32_t epoch = 2; epoch < 20; ++epoch) {
    EXPECT_TRUE(store().truncate_to(*log, Offset(epoch)).ok());
    EXPECT_TRUE(replicate(leader_batches(epoch, 20, epoch)).ok());
  }
  is_done = true;
  reader.join();
  EXPECT_EQ(damaged(), Ranges());
}

TEST_F(ReplicatedLog, ATruncationOnAFullDiskCanBeRepeated) {
  fill(leader_batches(0, 12));
  directory.disk.set_fault([](auto operation, const std::string& /*path*/) {
    return operation == weir::testing::MemoryFileSystem::Operation::kCreate
               ? Status(Error(Errc::kNoSpace, "full"))
               : Status();
  });
  EXPECT_EQ(store().truncate_to(*log, Offset(3)).error().code(), Errc::kNoSpace);
  directory.disk.set_fault(nullptr);
  ASSERT_TRUE(store().truncate_to(*log, Offset(3)).ok());
  expect_intact(leader_batches(0, 3));
}

// --- Retention and compaction

struct ExpiringReplica : ReplicatedLog {
  ExpiringReplica() : ReplicatedLog({{"segment.bytes", "1024"}, {"retention.bytes", "1"}}) {}
};

TEST_F(ExpiringReplica, Kafka5634RetentionStopsAtTheLastStableOffset) {
  ASSERT_TRUE(replicate(joined(joined(leader_batches(0, 12),
                                      {stamped(producer_batch({1, 0, 0, true}, 1), 12, 1)}),
                               leader_batches(13, 30)))
                  .ok());
  log->advance_high_watermark(Offset(7));
  ASSERT_TRUE(directory.log->clean_now().ok());
  EXPECT_EQ(log->offsets().log_start, Offset(5));
  log->advance_high_watermark(Offset(30));
  ASSERT_TRUE(directory.log->clean_now().ok());
  EXPECT_EQ(log->offsets().log_start, Offset(10));
}

struct AgingReplica : ReplicatedLog {
  AgingReplica() : ReplicatedLog({{"retention.ms", "2"}}) {}

  // Deletes all records, and returns whether that was reported as a loss.
  bool warns_at_expiry() {
    // This disk stamps files with its count of operations, so at this time they are all new.
    directory.clock.set_now(10);
    log->advance_high_watermark(log->offsets().log_end);
    const weir::testing::CapturedLog captured;
    EXPECT_TRUE(directory.log->clean_now().ok());
    EXPECT_EQ(log->offsets().log_start, log->offsets().log_end);
    return captured.text().find("recently written records were deleted") != std::string::npos;
  }
  static SharedBytes old_batch() { return make_batch(1, 120, 1); }
};

TEST_F(AgingReplica, WarnsOnlyOfRecordsThatItTookFromAProducer) {
  ASSERT_TRUE(replicate({stamped(old_batch(), 0, 1)}).ok());
  EXPECT_FALSE(warns_at_expiry()) << "a follower that has caught up";

  ASSERT_TRUE(replicate({stamped(old_batch(), 1, 1)}).ok());
  AppendOptions options;
  options.leader_epoch = LeaderEpoch(4);
  ASSERT_TRUE(log->set_leader_epoch(LeaderEpoch(4)).ok());
  EXPECT_FALSE(warns_at_expiry()) << "a leader that has caught up as a follower";

  ASSERT_TRUE(log->append(old_batch(), options).ok());
  EXPECT_TRUE(warns_at_expiry());
}

struct CompactedReplica : ReplicatedLog {
  CompactedReplica() : ReplicatedLog({{"segment.bytes", "1024"}, {"cleanup.policy", "compact"}}) {}
};

TEST_F(CompactedReplica, Kafka13194AnUncommittedRecordReplacesNothing) {
  ASSERT_TRUE(replicate(leader_batches(0, 22)).ok());  // all with one key
  log->advance_high_watermark(Offset(10));
  ASSERT_TRUE(directory.log->compact_topic(kLines.topic).ok());
  ASSERT_TRUE(store().truncate_to(*log, Offset(10)).ok());
  expect_intact(leader_batches(9, 10));
}

TEST_F(CompactedReplica, IsTruncatedIntoAGapAndCompactedAgain) {
  fill(leader_batches(0, 22));
  ASSERT_TRUE(directory.log->compact_topic(kLines.topic).ok());
  ASSERT_TRUE(store().truncate_to(*log, Offset(7)).ok());
  const Offset end = log->offsets().log_end;
  EXPECT_LE(end, Offset(7));
  fill(leader_batches(end.value(), 40, 2));
  ASSERT_TRUE(directory.log->compact_topic(kLines.topic).ok());
  EXPECT_LE(batches().size(), 6U);
  expect_intact(batches());
}

// --- Repair

TEST_F(ReplicatedLog, RepairsWhatTheScrubberFoundInSteps) {
  fill(leader_batches(0, 18));
  for (const std::int64_t offset : {5, 6, 8, 9}) {
    rot(offset);
  }
  scrub();
  ASSERT_EQ(damaged(), (Ranges{{5, 7}, {8, 10}}));
  ASSERT_TRUE(repair(5, 6, leader_batches(5, 6)).ok());
  ASSERT_EQ(damaged(), (Ranges{{6, 7}, {8, 10}}));
  crash(true);
  open();
  ASSERT_EQ(damaged(), (Ranges{{6, 7}, {8, 10}}));
  ASSERT_TRUE(repair(8, 10, leader_batches(8, 12)).ok());
  ASSERT_TRUE(repair(6, 7, leader_batches(6, 7)).ok());
  EXPECT_EQ(repair(6, 7, leader_batches(6, 7)).error().code(), Errc::kNotFound);
  expect_intact(leader_batches(0, 18));
}

TEST_F(ReplicatedLog, RepairsTheActiveSegmentOfALeader) {
  fill(leader_batches(0, 8));
  AppendOptions options;
  options.leader_epoch = LeaderEpoch(2);
  ASSERT_TRUE(log->set_leader_epoch(options.leader_epoch).ok());
  rot(7);
  ASSERT_TRUE(store().inspect(*log, Offset(7)).ok());
  ASSERT_EQ(damaged(), (Ranges{{7, 8}}));
  EXPECT_EQ(repair(7, 8, {stamped(make_batch(2, 9), 7, 1)}).error().code(), Errc::kCorrupt);
  ASSERT_TRUE(repair(7, 8, leader_batches(7, 8)).ok());
  ASSERT_TRUE(log->append(make_batch(1, 120), options).ok());
  expect_intact(joined(leader_batches(0, 8), leader_batches(8, 9, 2)));
}

TEST_F(ReplicatedLog, RepairsLostFilesAndALostTail) {
  const StoredBatches all = joined(leader_batches(0, 21), leader_batches(21, 23, 3));
  fill(all);
  close();
  for (const std::int64_t base : {0, 10, 20}) {
    ASSERT_TRUE(directory.disk.remove_file(segment_file(base)).ok());
  }
  open();
  EXPECT_EQ(log->offsets().log_end, Offset(23));
  EXPECT_EQ(log->last_epoch(), LeaderEpoch(3));
  ASSERT_EQ(damaged(), (Ranges{{0, 5}, {10, 15}, {20, 23}}));
  ASSERT_TRUE(repair(20, 21, all).ok());
  ASSERT_TRUE(replicate(leader_batches(23, 24, 3)).ok());
  ASSERT_EQ(damaged(), (Ranges{{0, 5}, {10, 15}, {21, 23}}));
  ASSERT_TRUE(repair(21, 23, all).ok());
  ASSERT_TRUE(repair(0, 5, all).ok());
  ASSERT_TRUE(repair(10, 15, leader_batches(12, 13)).ok());  // the rest was compacted
  StoredBatches expected = joined(leader_batches(0, 10), leader_batches(12, 13));
  expected = joined(joined(expected, leader_batches(15, 21)), leader_batches(21, 24, 3));
  expect_intact(expected);
}

TEST_F(ReplicatedLog, ARepairRestoresAnAbortMarker) {
  const StoredBatches all = with_aborted_record(leader_batches(0, 20), 0, 8);
  fill(all);
  const Offset lost = log->segments()[1]->base_offset();
  const Offset lost_end = log->segments()[2]->base_offset();
  close();
  ASSERT_TRUE(directory.disk.remove_file(segment_file(lost.value())).ok());
  open();
  ASSERT_TRUE(repair(lost.value(), lost_end.value(), all).ok());
  EXPECT_EQ(log->offsets().last_stable, Offset(20));
  const FetchResult read = log->read(Offset(0), 100, FetchIsolation::kCommitted).value();
  ASSERT_EQ(read.aborted.size(), 1U);
  EXPECT_EQ(read.aborted[0].last_offset, Offset(8));
  expect_intact(all);
}

TEST_F(ReplicatedLog, AbortedRecordsStayHiddenBeforeAndBetweenRepairs) {
  const StoredBatches all = with_aborted_record(leader_batches(0, 30), 1, 8);
  fill(all);
  const Offset lost = log->segments()[1]->base_offset();
  const Offset lost_end = log->segments()[2]->base_offset();
  const std::vector<std::string> paths{log->segments()[1]->path(kLogSuffix),
                                       log->segments()[1]->path(kTransactionIndexSuffix),
                                       log->segments()[3]->path(kLogSuffix)};
  close();
  for (const std::string& path : paths) {
    ASSERT_TRUE(directory.disk.remove_file(path).ok());
  }
  open();
  log->advance_high_watermark(Offset(30));
  const auto read = [this](std::int64_t from) {
    return log->read(Offset(from), 1000, FetchIsolation::kCommitted);
  };
  EXPECT_EQ(read(0)->next_offset, Offset(1));
  EXPECT_EQ(read(1).error().code(), Errc::kCorrupt);

  ASSERT_TRUE(repair(lost.value(), lost_end.value(), all).ok());
  const AbortedTransactions aborted = read(0)->aborted;
  ASSERT_EQ(aborted.size(), 1U);
  EXPECT_EQ(aborted[0].first_offset, Offset(1));
  EXPECT_EQ(aborted[0].last_offset, Offset(8));

  ASSERT_TRUE(store().truncate_to(*log, lost_end.plus(1)).ok());  // removes the other loss
  crash(true);
  open();
  log->advance_high_watermark(lost_end);
  EXPECT_EQ(read(0)->aborted.size(), 1U);
  EXPECT_EQ(damaged(), Ranges());
  EXPECT_TRUE(ReplicaStore::may_be_damaged(*log));
  ASSERT_TRUE(store().finish_repairs(*log).ok());
  EXPECT_EQ(log->segments()[1]->aborted_transactions()->size(), 1U);
  crash(true);
  open();
  EXPECT_EQ(damaged(), Ranges());
  EXPECT_FALSE(ReplicaStore::may_be_damaged(*log));
}

TEST_F(CompactedReplica, AnAbortedRecordWhoseMarkerIsLostReplacesNothing) {
  const StoredBatches all = with_aborted_record(leader_batches(0, 40), 1, 22);
  fill(all);
  const std::vector<std::shared_ptr<Segment>> segments = log->segments();
  const auto after = std::ranges::upper_bound(segments, Offset(22), {}, &Segment::base_offset);
  const ReplicaStore::Range lost{(*std::prev(after))->base_offset(), (*after)->base_offset()};
  close();
  ASSERT_TRUE(directory.disk.remove_file(segment_file(lost.from.value())).ok());
  open();
  const auto refused = directory.log->compact_topic(kLines.topic);
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message(), ::testing::HasSubstr("transaction at offset 1"));

  ASSERT_TRUE(repair(lost.from.value(), lost.to.value(), all).ok());
  EXPECT_TRUE(batches() == all);
  EXPECT_TRUE(directory.log->compact_topic(kLines.topic).ok());
  EXPECT_LT(batches().size(), all.size());
}

TEST_F(ReplicatedLog, ATruncationForgetsTheDamageThatItRemoves) {
  fill(leader_batches(0, 13));
  rot(7);
  scrub();
  ASSERT_TRUE(store().truncate_to(*log, Offset(6)).ok());
  ASSERT_TRUE(replicate(leader_batches(6, 13, 2)).ok());
  crash(true);
  open();
  expect_intact(joined(leader_batches(0, 6), leader_batches(6, 13, 2)));
}

TEST(ReplicaRestart, BelowTheLogStartIsAtomicAtEveryCrash) {
  bool is_complete = false;
  for (std::uint64_t operation = 0; !is_complete && !::testing::Test::HasFailure(); ++operation) {
    SCOPED_TRACE(operation);
    ReplicaOnDisk replica({{"segment.bytes", "1024"}}, operation + 1);
    ASSERT_TRUE(replica.replicate(leader_batches(0, 12)).ok());
    ASSERT_TRUE(replica.directory.log->checkpoint().ok());
    ASSERT_TRUE(replica.replicate(leader_batches(12, 24)).ok());
    replica.log->advance_high_watermark(Offset(24));
    ASSERT_TRUE(replica.store().advance_log_start(*replica.log, Offset(20)).ok());
    replica.directory.disk.cut_power_at(operation);
    is_complete = replica.store().restart_at(*replica.log, Offset(3)).ok() &&
                  !replica.directory.disk.power_is_off();
    replica.crash(true);
    replica.open();
    EXPECT_TRUE(replica.directory.recovered_without_damage());
    const bool has_restarted = is_complete || replica.log->offsets().log_end == Offset(3);
    EXPECT_EQ(replica.log->offsets().log_start, Offset(has_restarted ? 3 : 20));
    EXPECT_TRUE(replica.batches() == (has_restarted ? StoredBatches() : leader_batches(20, 24)));
  }
}

TEST(ReplicaRepair, RestoresAnAbortMarkerDespiteACrash) {
  const StoredBatches all = with_aborted_record(leader_batches(0, 20), 0, 8);
  bool is_complete = false;
  for (std::uint64_t operation = 0; !is_complete && !::testing::Test::HasFailure();
       operation += weir::testing::apart(std::uint64_t{1})) {
    SCOPED_TRACE(operation);
    ReplicaOnDisk replica({{"segment.bytes", "1024"}}, operation + 1);
    ASSERT_TRUE(replica.replicate(all).ok());
    replica.log->advance_high_watermark(Offset(20));
    const ReplicaStore::Range lost{replica.log->segments()[1]->base_offset(),
                                   replica.log->segments()[2]->base_offset()};
    const std::string index = replica.log->segments()[1]->path(kTransactionIndexSuffix);
    replica.close();
    weir::testing::MemoryFileSystem& disk = replica.directory.disk;
    ASSERT_TRUE(disk.remove_file(ReplicatedLog::segment_file(lost.from.value())).ok());
    ASSERT_TRUE(disk.remove_file(index).ok() && disk.sync_directory(kFolderOfLines).ok());
    replica.open();
    const auto repair = [&] {
      return replica.store().repair(*replica.log, lost, {slice_of_batches(all)});
    };
    disk.cut_power_at(operation);
    is_complete = repair().ok() && !disk.power_is_off();
    replica.crash(true);
    replica.open();
    ASSERT_TRUE(replica.damaged().empty() || repair().ok());
    EXPECT_EQ(replica.log->read(Offset(0), 100, FetchIsolation::kCommitted)->aborted.size(), 1U);
  }
}

TEST(ReplicaRepair, IsAtomicAtEveryCrash) {
  bool is_complete = false;
  for (std::uint64_t operation = 0; !is_complete && !::testing::Test::HasFailure();
       operation += weir::testing::apart(std::uint64_t{1})) {
    SCOPED_TRACE(operation);
    ReplicaOnDisk replica({{"segment.bytes", "1024"}}, operation + 1);
    const StoredBatches all = leader_batches(0, 8);
    ASSERT_TRUE(replica.replicate(all).ok());
    ASSERT_TRUE(replica.directory.log->checkpoint().ok());
    replica.directory.disk.flip_bit(ReplicatedLog::segment_file(5), all[0].size() + 100, 1);
    replica.scrub();
    const auto repair = [&] {
      return replica.store().repair(*replica.log, {Offset(6), Offset(7)}, {slice_of_batches(all)});
    };
    replica.directory.disk.cut_power_at(operation);
    is_complete = repair().ok() && !replica.directory.disk.power_is_off();
    replica.crash(true);
    replica.open();
    replica.scrub();
    EXPECT_TRUE(replica.damaged().empty() || (!is_complete && repair().ok()));
    EXPECT_TRUE(replica.batches() == all);
  }
}

}  // namespace
}  // namespace weir::log::test

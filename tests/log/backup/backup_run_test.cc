#include "log/storage/segment/segment.h"
#include "tests/log/backup/backup_rig.h"
#include "tests/support/size_of_run.h"

#include <atomic>
#include <set>
#include <thread>

namespace weir::log::backup::test {
namespace {

class BackupRun : public BackupRig {
 public:
  void compact() {
    EXPECT_TRUE(succeeds(log->compact_topic("table")));
    clock.advance(std::chrono::seconds(1));
  }
  // Supersedes every key of the table, and deletes the events.
  void replace_everything() {
    append(kTable, 20);
    compact();
    compact();
    append(kEvents, 20);
    EXPECT_TRUE(succeeds(log->delete_records(kEvents, kNoOffset)));
  }
  std::vector<std::uint64_t> ids() {
    return BackupStore(*bucket.connect(), transfer()).ids().value();
  }
  std::set<std::string> unnamed_objects() {
    std::set<std::string> keys;
    for (const auto& [key, bytes] : bucket.objects()) {
      keys.insert(key);
    }
    for (const std::uint64_t id : ids()) {
      keys.erase(backup_manifest_key(id));
      const auto manifest = parse_backup_manifest(bucket.objects().at(backup_manifest_key(id)));
      for (const DataObject* object : manifest->objects()) {
        keys.erase(object->key());
      }
    }
    return keys;
  }
  void expect_all_intact() {
    for (const std::uint64_t id : ids()) {
      EXPECT_THAT(verify_backup(*bucket.connect(), id, transfer()).value().problems,
                  ::testing::IsEmpty());
    }
  }
  void reset_bucket(const std::map<std::string, std::string>& objects) {
    for (const auto& [key, bytes] : bucket.objects()) {
      bucket.erase_object(key);
    }
    for (const auto& [key, bytes] : objects) {
      bucket.set_object(key, bytes);
    }
  }
};

TEST_F(BackupRun, HasEveryKindOfPartitionAsItWasAtTheCut) {
  parallelism = 3;
  create("unused", {}, 2);
  create("emptied");
  append({"emptied", PartitionId(0)}, 3);
  ASSERT_TRUE(succeeds(log->delete_records({"emptied", PartitionId(0)}, kNoOffset)));
  append(kEvents, 40);
  ASSERT_TRUE(succeeds(log->delete_records(kEvents, Offset(21))));  // inside a batch
  append(kTable, 30);
  compact();
  const BackupInfo backup = back_up().value().backup;
  EXPECT_EQ(std::tuple(backup.id, backup.topics, backup.partitions), std::tuple(1U, 4U, 5U));
  EXPECT_EQ(at_cut.at("events-0").log_start, Offset(21));
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(BackupRun, ReadsAndUploadsOnlyWhatIsNew) {
  append(kEvents, 200);
  append(kTable, 100);
  const std::uint64_t all = back_up().value().backup.bytes;
  const Content first = at_cut;
  EXPECT_EQ(back_up().value().backup.added_bytes, 0U);

  append(kEvents, 1);
  append(kTable, 1);
  read_bytes = 0;
  EXPECT_LT(back_up().value().backup.added_bytes, 2 * kSmallChunk);
  EXPECT_LT(read_bytes, all / 4);
  EXPECT_EQ(restored(), at_cut);
  EXPECT_EQ(restored(1), first);

  // After a restart the compacted segments are read again, but the store has them.
  registry = std::make_shared<PinRegistry>(2, 1000);
  EXPECT_LT(back_up().value().backup.added_bytes, kSmallChunk);
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(BackupRun, MergesTheSmallChunksOfFrequentBackups) {
  for (int i = 0; i < 40; ++i) {
    append(kEvents, 1);
    const auto done = run_backup(*this, *bucket.connect(), {.keep = 1, .transfer = transfer()});
    ASSERT_TRUE(succeeds(done.status()));
    EXPECT_LE(newest().logs.at(0).chunks.size(), 6U);  // log2(40), rounded up
  }
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(BackupRun, FollowsCompactionAndDeletionBetweenBackups) {
  for (int i = 0; i < 3; ++i) {
    append(kEvents, 15);
    append(kTable, 15);
    ASSERT_TRUE(succeeds(back_up(1).status()));
    EXPECT_EQ(restored(), at_cut);
    compact();
    ASSERT_TRUE(succeeds(log->delete_records(kEvents, Offset(std::int64_t{13} * (i + 1)))));
  }
  EXPECT_THAT(unnamed_objects(), ::testing::IsEmpty());
}

TEST_F(BackupRun, IsNotAffectedByCompactionAndDeletionAfterTheCut) {
  append(kEvents, 30);
  append(kTable, 30);
  after_cut = [this] { replace_everything(); };
  ASSERT_TRUE(succeeds(back_up().status()));
  EXPECT_EQ(cuts, 1);
  EXPECT_NE(content_of(*log), at_cut);
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(BackupRun, TakesAnotherCutIfASegmentThatItCouldNotKeepOpenIsGone) {
  registry = std::make_shared<PinRegistry>(1, 1);
  append(kTable, 30);
  const auto segments = log->partition(kTable).value()->segments();
  after_cut = [&] {
    replace_everything();
    for (const std::shared_ptr<Segment>& segment : segments) {
      segment->close_file();
    }
  };
  ASSERT_TRUE(succeeds(back_up().status()));
  EXPECT_EQ(cuts, 2);
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(BackupRun, CopiesATieredTopicThatWasOnceCompacted) {
  MemoryBucket prefix(clock);
  log.reset();
  tiering = &prefix;
  log = open(disk, "data").value();
  append(kTable, 30);
  compact();
  ASSERT_TRUE(succeeds(log->alter_topic("table", {{"cleanup.policy", "delete"}}, {})));
  ASSERT_TRUE(succeeds(log->alter_topic(
      "table", {{"remote.storage.enable", "true"}, {"local.retention.bytes", "1"}}, {})));
  for (int round = 0; round < 3; ++round) {
    append(kTable, round == 0 ? 200 : 5);
    EXPECT_TRUE(succeeds(log->clean_now()));
    EXPECT_TRUE(succeeds(log->clean_now()));
    EXPECT_GT(log->partition(kTable).value()->offsets().log_start, Offset(400));
    read_bytes = 0;
    const Result<BackupResult> done = back_up();
    EXPECT_TRUE(succeeds(done.status()));
    EXPECT_EQ(restored(), at_cut);
    EXPECT_TRUE(round == 0 || (done.ok() && read_bytes < done->backup.bytes / 4)) << read_bytes;
  }
  pinned.reset();
  log.reset();
}

TEST_F(BackupRun, KeepsItsProgressWhenTheSourceFails) {
  append(kEvents, 200);
  int reads = 0;
  before_read = [&]() -> Status {
    append(kEvents, 1);
    return ++reads % 10 == 0 ? Status(Error(Errc::kUnavailable, "the leader changed")) : Status();
  };
  const std::uint64_t bytes = back_up().value().backup.bytes;
  EXPECT_GT(cuts, 3);
  EXPECT_LT(read_bytes, 2 * bytes);
  EXPECT_EQ(restored(), at_cut);

  before_read = [] { return Status(Error(Errc::kUnavailable, "there is no leader")); };
  EXPECT_TRUE(fails_with(back_up(), Errc::kUnavailable, "there is no leader"));
}

// The original is backed up after a copy was made of it, and the copy then takes its place.
class BackupOfACopy : public BackupRun {
 public:
  BackupOfACopy() {
    append(kEvents, 20);
    append(kTable, 20);
    EXPECT_TRUE(succeeds(log->close()));
    log.reset();
    log = open(disk, "data").value();
    EXPECT_TRUE(succeeds(log->checkpoint()));
    copy = disk.clone(1);
  }
  ~BackupOfACopy() override {
    pinned.reset();
    log.reset();
  }
  void back_up_and_switch() {
    ASSERT_TRUE(succeeds(back_up(1).status()));
    original = at_cut;
    pinned.reset();
    log = open(*copy, "data").value();
    clock.advance(std::chrono::seconds(1));
  }
  // As 0.3 wrote it, so that only the partitions can be compared.
  void forget_metadata_log() {
    BackupManifest manifest = newest();
    manifest.last_metadata_batch.reset();
    bucket.set_object(backup_manifest_key(manifest.id), encode_backup_manifest(manifest));
  }
  void expect_refusal(std::string_view difference) {
    for (const bool full : {false, true}) {
      EXPECT_TRUE(fails_with(
          run_backup(*this, *bucket.connect(), {.keep = 1, .full = full, .transfer = transfer()}),
          Errc::kInvalidConfig, difference));
    }
    EXPECT_EQ(restored(), original);
    MemoryBucket new_prefix(clock);
    EXPECT_TRUE(
        succeeds(run_backup(*this, *new_prefix.connect(), {.transfer = transfer()}).status()));
  }

  std::unique_ptr<MemoryFileSystem> copy;
  Content original;
};

TEST_F(BackupOfACopy, IsRefusedIfItIsBehind) {
  append(kEvents, 5);
  back_up_and_switch();
  const auto before = bucket.objects();
  expect_refusal("events-0 ends at offset 40, and in the backup at 50");
  EXPECT_EQ(bucket.objects(), before);
}

TEST_F(BackupOfACopy, IsRefusedIfItHasOtherRecordsAtTheSameOffsets) {
  append(kEvents, 5);
  back_up_and_switch();
  forget_metadata_log();
  append(kEvents, 6);
  expect_refusal("events-0 lacks the backup's record at offset 49");
}

TEST_F(BackupOfACopy, IsRefusedIfItHasOtherRecordsInACompactedTopic) {
  append(kTable, 5);
  back_up_and_switch();
  forget_metadata_log();
  append(kTable, 6);
  expect_refusal("table-0 lacks the backup's record at offset 49");
}

TEST_F(BackupOfACopy, IsRefusedIfItNeverHadATopic) {
  create("later");
  append({"later", PartitionId(0)}, 1);
  back_up_and_switch();
  expect_refusal("its metadata log lacks");
  for (const char* topic : {"a", "b", "c"}) {  // its metadata log becomes the longer one
    create(topic);
  }
  expect_refusal("its metadata log lacks");
}

TEST_F(BackupOfACopy, IsAcceptedIfItHasEverything) {
  back_up_and_switch();
  append(kEvents, 1);
  ASSERT_TRUE(succeeds(back_up(1).status()));
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(BackupRun, ContinuesAfterDeletionsCompactionAndACrash) {
  append(kEvents, 20);
  append(kTable, 20);
  const std::vector<std::function<void()>> changes{
      [] {}, [this] { replace_everything(); },
      [this] { EXPECT_TRUE(succeeds(log->delete_topic("events"))); }, [this] { create("events"); },
      [this] {
        pinned.reset();
        log.reset();
        disk.process_crash();
        log = open(disk, "data").value();
        append(kTable, 1);
      }};
  for (const std::function<void()>& change : changes) {
    change();
    ASSERT_TRUE(succeeds(back_up(1).status()));
    EXPECT_EQ(restored(), at_cut);
  }
}

TEST_F(BackupRun, RefusesADamagedLog) {
  append(kEvents, 30);
  ASSERT_TRUE(succeeds(log->checkpoint()));
  after_cut = [this] { disk.flip_bit("data/log/events-0/00000000000000000000.log", 100, 0); };
  EXPECT_TRUE(fails_with(back_up(), Errc::kCorrupt, "cannot read events-0 from offset 0"));
  EXPECT_THAT(ids(), ::testing::IsEmpty());
}

TEST_F(BackupRun, RefusesALogThatLacksASegment) {
  append(kEvents, 30);
  const auto segments = log->partition(kEvents).value()->segments();
  ASSERT_GT(segments.size(), 2U);
  ASSERT_TRUE(succeeds(log->close()));
  for (const std::shared_ptr<Segment>& segment : segments) {
    SCOPED_TRACE(segment->path(".log"));
    const std::unique_ptr<MemoryFileSystem> copy = disk.clone(1);
    ASSERT_TRUE(succeeds(copy->remove_file(segment->path(".log"))));
    log = open(*copy, "data").value();
    reads_at_cut = false;
    EXPECT_TRUE(fails_with(back_up(), Errc::kCorrupt, "events-0"));
    pinned.reset();
    log.reset();
  }
  EXPECT_THAT(ids(), ::testing::IsEmpty());
}

TEST_F(BackupRun, VerificationNamesWhatABackupLacks) {
  append(kEvents, 30);
  ASSERT_TRUE(succeeds(back_up().status()));
  const BackupManifest whole = newest();
  const auto problem_of = [&](const std::function<void(std::vector<BackedUpLog>&)>& change) {
    BackupManifest changed = whole;
    change(changed.logs);
    bucket.set_object(backup_manifest_key(1), encode_backup_manifest(changed));
    const auto verified = verify_backup(*bucket.connect(), {}, transfer());
    return verified.ok() ? verified->problems.at(0) : verified.error().message();
  };
  EXPECT_THAT(problem_of([](auto& logs) { logs.pop_back(); }), HasSubstr("lacks table-0"));
  EXPECT_THAT(problem_of([](auto& logs) { logs[0].chunks.pop_back(); }), HasSubstr("its end"));
  EXPECT_THAT(problem_of([](auto& logs) { logs[0].chunks.erase(logs[0].chunks.begin()); }),
              HasSubstr("not adjacent"));
  EXPECT_THAT(problem_of([](auto& logs) { ++logs[0].chunks[1].last_crc; }),
              HasSubstr("of events-0: it ends with another batch"));
  bucket.erase_object(whole.logs[0].chunks[1].object.key());
  EXPECT_THAT(problem_of([](auto& /*logs*/) {}), HasSubstr("of events-0: it is missing"));
}

TEST_F(BackupRun, RefusesTheBackupsOfAnotherLog) {
  ASSERT_TRUE(succeeds(back_up().status()));
  pinned.reset();
  log = open(disk, "other").value();
  const auto before = bucket.objects();
  EXPECT_TRUE(fails_with(back_up(1), Errc::kInvalidConfig, "has the backups of another log"));
  EXPECT_EQ(bucket.objects(), before);
}

TEST_F(BackupRun, ReplacesWhatTheStoreHasLost) {
  append(kEvents, 30);
  ASSERT_TRUE(succeeds(back_up().status()));
  bucket.erase_object(newest().logs.at(0).chunks.at(1).object.key());
  ASSERT_TRUE(succeeds(back_up().status()));
  EXPECT_EQ(restored(), at_cut);

  const DataObject damaged = newest().logs.at(0).chunks.at(0).object;
  bucket.set_object(damaged.key(), std::string(damaged.size, 'x'));
  ASSERT_TRUE(succeeds(
      run_backup(*this, *bucket.connect(), {.full = true, .transfer = transfer()}).status()));
  EXPECT_EQ(restored(), at_cut);

  // The objects of a manifest that cannot be read are unknown, so none is removed.
  bucket.set_object(backup_manifest_key(3), "{}");
  const BackupResult next = back_up(2).value();
  EXPECT_FALSE(next.removal.ok());
  EXPECT_EQ(next.removed_objects, 0U);
  EXPECT_EQ(restored(), at_cut);
  EXPECT_FALSE(list_backups(*bucket.connect(), transfer()).value().at(0).manifest.ok());
}

TEST_F(BackupRun, LosesToABackupThatFinishesFirst) {
  append(kEvents, 30);
  ASSERT_TRUE(succeeds(back_up().status()));
  for (const int others : {1, 2}) {
    append(kEvents, 10);
    bool is_racing = true;
    bucket.set_fault_hook([&](MemoryBucket::Operation operation, const std::string& key) {
      if (operation == MemoryBucket::Operation::kPut && key.starts_with(kManifestsPrefix) &&
          std::exchange(is_racing, false)) {
        for (int i = 0; i < others; ++i) {
          replace_everything();
          EXPECT_TRUE(succeeds(back_up(1).status()));
        }
      }
      return MemoryBucket::Fault::kNone;
    });
    EXPECT_TRUE(fails_with(back_up(1), Errc::kExists, "another backup"));
    bucket.set_fault_hook(nullptr);
    EXPECT_EQ(ids().size(), 1U);
    EXPECT_EQ(restored(), at_cut);
  }
}

// A store whose conditions are not atomic accepts both manifests, and keeps the later one.
TEST_F(BackupRun, RemovesNothingIfItsManifestWasOverwritten) {
  append(kEvents, 30);
  ASSERT_TRUE(succeeds(back_up().status()));
  replace_everything();
  const std::string contested = backup_manifest_key(2);
  bucket.set_fault_hook([&](MemoryBucket::Operation /*operation*/, const std::string& /*key*/) {
    if (bucket.objects().contains(contested)) {
      bucket.set_object(contested, "the manifest of another backup");
    }
    return MemoryBucket::Fault::kNone;
  });
  EXPECT_TRUE(fails_with(back_up(1), Errc::kExists, "another backup"));
  EXPECT_EQ(bucket.calls(MemoryBucket::Operation::kRemove), 0U);
}

TEST_F(BackupRun, SurvivesACrashAtEveryStepOfTheBackupAndThePruning) {
  using Fault = MemoryBucket::Fault;
  for (int i = 0; i < 2; ++i) {
    replace_everything();
    append(kEvents, 10);
    ASSERT_TRUE(succeeds(back_up().status()));
  }
  append(kEvents, 15);
  append(kTable, 5);
  const auto before = bucket.objects();
  for (const Fault fault : {Fault::kLoseRequest, Fault::kLoseReply, Fault::kApplyLate}) {
    for (std::uint64_t step = 0;; step += weir::testing::apart<std::uint64_t>(1)) {
      SCOPED_TRACE(fmt::format("fault {} at call {}", static_cast<int>(fault), step));
      reset_bucket(before);
      bucket.crash_at(step, fault);
      const Result<BackupResult> crashed = back_up(2);
      if (!bucket.has_failed()) {
        bucket.fail_at(UINT32_MAX, Fault::kNone);
        EXPECT_GT(crashed.value().removed_objects, 0U);
        break;
      }
      EXPECT_TRUE(!crashed.ok() || ids().back() == 3);
      expect_all_intact();
      ASSERT_TRUE(succeeds(back_up(2).value().removal));
      EXPECT_THAT(unnamed_objects(), ::testing::IsEmpty());
      bucket.apply_late_writes();
      expect_all_intact();
      EXPECT_EQ(ids().size(), 2U);
    }
    EXPECT_EQ(restored(), at_cut);
  }
}

TEST_F(BackupRun, ResumesAfterAnInterruption) {
  append(kEvents, 200);
  bucket.crash_at(25, MemoryBucket::Fault::kLoseRequest);
  ASSERT_FALSE(back_up().ok());
  const std::size_t kept = bucket.objects().size();
  const std::uint64_t puts = bucket.calls(MemoryBucket::Operation::kPut);
  ASSERT_TRUE(succeeds(back_up().status()));
  EXPECT_GT(kept, 20U);
  EXPECT_EQ(bucket.calls(MemoryBucket::Operation::kPut) - puts, bucket.objects().size() - kept);
}

TEST_F(BackupRun, RetriesAnUnreliableStore) {
  bucket.set_random_faults(weir::testing::seed_of_run(), 0.1);
  for (int i = 0; i < 5; ++i) {
    append(kEvents, 20);
    replace_everything();
    EXPECT_TRUE(succeeds(back_up(2).status()));
    bucket.apply_late_writes();
    EXPECT_EQ(restored(), at_cut);
  }
}

// A transaction appends to the first partition, then to the second, and then both markers at once.
TEST_F(BackupRun, CutsAllPartitionsAtOneInstant) {
  create("ledger", {}, 2);
  const std::vector<TopicPartition> both{{"ledger", PartitionId(0)}, {"ledger", PartitionId(1)}};
  ProducerIdAndEpoch producer = log->transactions().init("tx", 60'000).value();
  std::atomic<bool> is_done = false;
  std::thread writer([&] {
    for (int i = 0; i < 100; ++i) {
      EXPECT_TRUE(succeeds(log->transactions().add_partitions("tx", producer, both)));
      for (const TopicPartition& name : both) {
        append(name, 1, {producer.id, producer.epoch, 0, true});
      }
      producer = log->transactions().end("tx", producer, true).value();
    }
    is_done = true;
  });
  const std::set<std::pair<std::int64_t, std::int64_t>> possible{{0, 0}, {2, 0}, {2, 2}};
  while (!is_done) {
    PinnedCut cut(registry);
    EXPECT_TRUE(succeeds(cut_directory(*log, cut)));
    const NodeReport report = cut.pin();
    std::vector<std::int64_t> ends;
    const Cut assembled = assemble_cut({&report, 1}).value();
    for (const CutLog& one : assembled.logs) {
      if (one.name.topic == "ledger") {
        ends.push_back(one.end.value());
      }
    }
    const std::int64_t completed = ends.at(1) / 3 * 3;
    EXPECT_TRUE(possible.contains({ends[0] - completed, ends[1] - completed}))
        << ends[0] << " and " << ends[1];
  }
  writer.join();
}

}  // namespace
}  // namespace weir::log::backup::test

#include "tests/log/backup/backup_rig.h"
#include "tests/runtime/observe/capture.h"
#include "tests/support/size_of_run.h"

#include <set>

namespace weir::log::backup::test {
namespace {

class RestoreRun : public BackupRig {
 public:
  RestoreRun() {
    append(kEvents, 15);
    append(kTable, 8);
  }
  // Leaves it open if `commits` is nullopt.
  void transact(const std::string& id, std::optional<bool> commits) {
    const ProducerIdAndEpoch producer = log->transactions().init(id, 60'000).value();
    EXPECT_TRUE(succeeds(log->transactions().add_partitions(id, producer, {kEvents})));
    append(kEvents, 1, {producer.id, producer.epoch, 0, true});
    if (commits) {
      EXPECT_TRUE(succeeds(log->transactions().end(id, producer, *commits).status()));
    }
  }

  MemoryFileSystem target;
};

TEST_F(RestoreRun, KeepsSettingsAclsAndTheTombstoneHorizon) {
  const Acl acl{2, "events", 3, "User:alice", "*", 3, 3};
  ASSERT_TRUE(succeeds(log->create_acls({acl})));
  ASSERT_TRUE(succeeds(log->alter_topic_defaults({{"retention.ms", "12345678"}}, {})));
  BatchBuilder tombstone(1024);
  tombstone.append({ByteView("deleted"), {}, clock.now(), {}});
  ASSERT_TRUE(log->partition_for_append(kTable).value()->append(tombstone.seal()).ok());
  for (int pass = 0; pass < 2; ++pass) {
    append(kTable, 8);
    clock.advance(std::chrono::seconds(1));
    ASSERT_TRUE(succeeds(log->compact_topic("table")));
  }
  const auto horizon = log->tombstone_horizon(*log->partition(kTable).value());
  ASSERT_GT(horizon.value(), Offset(0));
  ASSERT_TRUE(succeeds(back_up().status()));
  ASSERT_TRUE(succeeds(restore(target).status()));

  const auto copy = open(target, "new").value();
  EXPECT_EQ(*copy->acls(), std::vector{acl});
  EXPECT_EQ(copy->describe_topic("table")->config, log->describe_topic("table")->config);
  EXPECT_EQ(copy->metadata().topic_defaults(),
            (TopicConfig{{"retention.ms", "12345678"},
                         {"weir.restored.ms", std::to_string(clock.now())}}));
  EXPECT_EQ(copy->metadata().features(), log->metadata().features());
  EXPECT_EQ(copy->tombstone_horizon(*copy->partition(kTable).value()), horizon);
  EXPECT_NE(copy->cluster_id(), log->cluster_id());
}

// It would hide the default that the restore sets.
TEST_F(RestoreRun, DropsTheHistoryIdOfAnUncleanElection) {
  ASSERT_TRUE(succeeds(log->alter_topic("events", {{"weir.restored.ms", "1"}}, {})));
  ASSERT_TRUE(succeeds(back_up().status()));
  ASSERT_TRUE(succeeds(restore(target).status()));
  const auto copy = open(target, "new").value();
  EXPECT_FALSE(copy->describe_topic("events")->config.contains("weir.restored.ms"));
}

TEST_F(RestoreRun, ContinuesAGrowthFromAnyPhase) {
  ASSERT_TRUE(succeeds(log->alter_topic("events", {{"weir.key.hash", "crc32"}}, {})));
  ASSERT_TRUE(succeeds(log->grow_topic("events", 2, OrderedGrowth::kRefuse)));
  log->growth_step();
  for (const char* phase : {"1>2:announced", "1>2:sealed", "1>2:30"}) {
    MemoryFileSystem files;
    ASSERT_TRUE(succeeds(back_up().status()));
    ASSERT_TRUE(succeeds(restore(files).status()));
    const auto copy = open(files, "new").value();
    EXPECT_EQ(copy->describe_topic("events")->config["weir.growth"], phase);
    ASSERT_TRUE(succeeds(copy->finish_growth(GrowthService::Topics::kAll)));
    EXPECT_EQ(copy->describe_topic("events")->config["weir.growth"], "1>2:30");
    clock.advance(std::chrono::seconds(1));
    log->growth_step();
  }
}

TEST_F(RestoreRun, AbortsOpenTransactionsAndKeepsTheOthers) {
  transact("committed", true);  // offsets 30 to 32
  transact("aborted", false);   // 33 to 35
  transact("open", {});         // 36 and 37
  ASSERT_TRUE(succeeds(back_up().status()));
  EXPECT_EQ(restore(target).value().aborted_transactions, 1U);

  const auto copy = open(target, "new").value();
  std::set<std::int64_t> aborted;
  for (Offset next(30); next < Offset(39);) {
    const FetchResult read =
        read_waiting(*copy->view(kEvents).value(), next, FetchIsolation::kCommitted);
    ASSERT_EQ(read.last_stable_offset, Offset(39));
    for (const AbortedTransaction& transaction : read.aborted) {
      aborted.insert(transaction.first_offset.value());
    }
    next = read.next_offset;
  }
  EXPECT_THAT(aborted, ::testing::ElementsAre(33, 36));
}

// A checkpoint or a committed offset from after the cut must not pass for one of the new log.
TEST_F(RestoreRun, SkipsTheEpochsAndProducerIdsThatWereUsedAfterTheCut) {
  clock.set_now(1'790'000'000'000);
  ASSERT_TRUE(succeeds(back_up().status()));
  LeaderEpoch used = log->partition(kEvents).value()->offsets().leader_epoch.plus(5000);
  ProducerId issued = log->next_producer_id().value().plus(5'000'000);
  for (int again = 0; again < 2; ++again) {
    clock.advance(std::chrono::minutes(1));
    MemoryFileSystem files;
    ASSERT_TRUE(succeeds(restore(files).status()));
    pinned.reset();
    log = open(files, "new").value();
    append(kEvents, 10);
    const std::shared_ptr<Partition> events = log->partition(kEvents).value();
    EXPECT_EQ(events->epoch_end_offset(used), Offset(30));
    EXPECT_GT(log->next_producer_id().value(), issued);
    used = events->offsets().leader_epoch;
    issued = log->next_producer_id().value();
    log.reset();
  }
}

TEST_F(RestoreRun, WarnsThatAnOldBackupExpires) {
  ASSERT_TRUE(succeeds(back_up().status()));
  using ::testing::_;
  using ::testing::Contains;
  using ::testing::Pair;
  weir::testing::LogCapture captured;
  EXPECT_EQ(restored(), at_cut);
  EXPECT_THAT(captured.lines(), ::testing::Not(Contains(Pair(_, HasSubstr("is old")))));
  clock.advance(std::chrono::days(8));
  EXPECT_EQ(restored(), at_cut);
  EXPECT_THAT(captured.lines(), Contains(Pair(_, HasSubstr("topics=1 first=events"))));
  EXPECT_THAT(captured.lines(), Contains(Pair(_, HasSubstr("offsets.retention.minutes"))));
}

TEST_F(RestoreRun, OnlyReadsTheStore) {
  ASSERT_TRUE(succeeds(back_up().status()));
  bucket.set_fault_hook([](MemoryBucket::Operation operation, const std::string& key) {
    EXPECT_TRUE(operation == MemoryBucket::Operation::kGet ||
                operation == MemoryBucket::Operation::kList)
        << key;
    return MemoryBucket::Fault::kNone;
  });
  EXPECT_EQ(restored(), at_cut);
}

TEST_F(RestoreRun, ReportsEveryMissingOrDamagedObject) {
  EXPECT_TRUE(fails_with(restore(target), Errc::kNotFound, "has no complete backup"));
  ASSERT_TRUE(succeeds(back_up().status()));
  EXPECT_TRUE(fails_with(restore(target, 2), Errc::kNotFound, "has no backup 2"));
  for (const auto& [key, bytes] : bucket.objects()) {
    std::string flipped = bytes;
    flipped[flipped.size() / 2] ^= 1;
    bucket.set_object(key, flipped);
    EXPECT_TRUE(fails_with(restore(target), Errc::kCorrupt, key));
    if (key.starts_with(kDataPrefix)) {
      EXPECT_THAT(verify_backup(*bucket.connect(), {}, transfer()).value().problems,
                  ::testing::ElementsAre(HasSubstr(key)));
      bucket.erase_object(key);
      EXPECT_TRUE(fails_with(restore(target), Errc::kCorrupt, "it is missing"));
      EXPECT_EQ(verify_backup(*bucket.connect(), {}, transfer()).value().damaged_objects, 1U);
    }
    EXPECT_TRUE(fails_with(open(target, "new"), Errc::kInvalidArgument, "has not finished"));
    bucket.set_object(key, bytes);
  }
  EXPECT_TRUE(succeeds(restore(target).status()));
}

TEST_F(RestoreRun, OverwritesNoLogAndKeepsTheState) {
  ASSERT_TRUE(succeeds(back_up().status()));
  ASSERT_TRUE(succeeds(target.create_directories("new/state/app")));
  ASSERT_TRUE(succeeds(restore(target).status()));
  EXPECT_TRUE(path_exists(target, "new/state/app"));
  EXPECT_TRUE(fails_with(restore(target), Errc::kInvalidArgument, "already holds 'log'"));

  append(kEvents, 150);
  ASSERT_TRUE(succeeds(back_up().status()));
  MemoryFileSystem small({.capacity_bytes = 20'000});
  EXPECT_TRUE(fails_with(restore(small), Errc::kNoSpace, "restore to a larger one"));
}

TEST_F(RestoreRun, LeavesAWholeLogOrNoneAfterACrashAtEveryStep) {
  transact("open", {});
  ASSERT_TRUE(succeeds(back_up().status()));
  const Content whole = restored();
  ASSERT_TRUE(succeeds(restore(target).status()));
  // A quick run tries every step that claims or publishes the directory, and samples the others.
  const auto stride = [total = target.operations()](std::uint64_t step) {
    return step < 4 || step + 25 > total ? 1 : weir::testing::apart<std::uint64_t>(11);
  };
  for (std::uint64_t step = 0;; step += stride(step)) {
    SCOPED_TRACE(fmt::format("operation {}", step));
    MemoryFileSystem files({.seed = weir::testing::seed_of_run() + step});
    files.cut_power_at(step);
    const bool is_acknowledged = restore(files).ok();
    const bool is_last = !files.power_is_off();
    if (is_last || step % 2 == 0) {
      files.power_cut();
    } else {
      files.process_crash();
    }
    if (!path_exists(files, "new/log")) {
      EXPECT_FALSE(is_acknowledged);
      if (const auto entries = files.list("new"); entries.ok() && !entries->empty()) {
        EXPECT_TRUE(fails_with(open(files, "new"), Errc::kInvalidArgument, "has not finished"));
      }
      ASSERT_TRUE(succeeds(restore(files).status()));
      files.power_cut();
    }
    ASSERT_EQ(content_of(*open(files, "new").value()), whole);
    if (is_last) {
      break;
    }
  }
}

TEST_F(RestoreRun, CanBeRepeatedAfterTheStoreFailsAtEveryStep) {
  ASSERT_TRUE(succeeds(back_up().status()));
  for (std::uint64_t step = 0;; ++step) {
    bucket.crash_at(step, MemoryBucket::Fault::kLoseRequest);
    const Result<RestoreResult> result = restore(target);
    if (!bucket.has_failed()) {
      ASSERT_TRUE(succeeds(result.status()));
      break;
    }
    EXPECT_TRUE(fails_with(result, Errc::kUnavailable, ""));
    EXPECT_FALSE(path_exists(target, "new/log"));
  }
  EXPECT_EQ(content_of(*open(target, "new").value()), at_cut);
}

class TieredRestore : public RestoreRun {
 public:
  // Transaction `slow` spans segments and is aborted; `open` stays open from offset 160 on.
  TieredRestore() {
    log.reset();
    tiering = &old_prefix;
    log = open(disk, "data").value();
    EXPECT_TRUE(succeeds(log->alter_topic(
        "events", {{"remote.storage.enable", "true"}, {"local.retention.bytes", "1"}}, {})));
    const ProducerIdAndEpoch slow = log->transactions().init("slow", 60'000).value();
    EXPECT_TRUE(succeeds(log->transactions().add_partitions("slow", slow, {kEvents})));
    append(kEvents, 1, {slow.id, slow.epoch, 0, true});  // offsets 30 and 31
    append(kEvents, 32);
    EXPECT_TRUE(succeeds(log->transactions().end("slow", slow, false).status()));  // offset 96
    transact("committed", true);
    append(kEvents, 30);
    transact("open", {});
    append(kEvents, 20);
    EXPECT_TRUE(succeeds(log->clean_now()));
    EXPECT_TRUE(succeeds(log->clean_now()));
    EXPECT_GT(log->partition(kEvents).value()->offsets().log_start, Offset(100));
    EXPECT_TRUE(succeeds(back_up().status()));
    pinned.reset();
    log.reset();
  }
  Result<RestoreResult> restore_to(MemoryBucket& prefix) {
    return restore_backup(
        *bucket.connect(), "new",
        {{}, &target, ++seed, transfer(), "memory://new", prefix.connect().get()});
  }
  // The restore adds the marker of the open transaction.
  void expect_events(LogDirectory& copy) {
    const PartitionContent events = content_of(copy).at("events-0");
    EXPECT_EQ(std::pair(events.log_start, events.end), std::pair(Offset(0), Offset(203)));
    EXPECT_TRUE(events.batches.starts_with(at_cut.at("events-0").batches));
    const auto view = copy.view(kEvents).value();
    for (const Offset first : {Offset(30), Offset(160)}) {
      EXPECT_THAT(read_waiting(*view, first, FetchIsolation::kCommitted).aborted,
                  ::testing::Contains(::testing::Field(&AbortedTransaction::first_offset, first)));
    }
  }

  MemoryBucket old_prefix{clock};
  MemoryBucket new_prefix{clock};
};

TEST_F(TieredRestore, NeedsNoBucketAndNeverWritesToTheOldOne) {
  const auto before = old_prefix.objects();
  EXPECT_TRUE(fails_with(restore_to(old_prefix), Errc::kInvalidConfig, ""));
  ASSERT_TRUE(succeeds(restore(target).status()));
  EXPECT_FALSE(open(target, "new").value()->clean_now().ok());
  EXPECT_EQ(old_prefix.objects(), before);
  tiering = nullptr;
  expect_events(*open(target, "new").value());
}

TEST_F(TieredRestore, MovesTheHistoryToANewPrefixAfterAnyInterruption) {
  for (std::uint64_t step = 0;; step += weir::testing::apart<std::uint64_t>(1)) {
    new_prefix.crash_at(step, static_cast<MemoryBucket::Fault>(1 + (step % 3)));
    if (restore_to(new_prefix).ok()) {
      break;
    }
    ASSERT_TRUE(new_prefix.has_failed());
  }
  new_prefix.fail_at(UINT32_MAX, MemoryBucket::Fault::kNone);
  new_prefix.apply_late_writes();
  tiering = &new_prefix;
  log = open(target, "new").value();
  const Offset local_start = log->partition(kEvents).value()->offsets().log_start;
  EXPECT_TRUE(local_start > Offset(100) && local_start <= Offset(160)) << local_start.value();
  expect_events(*log);
  // Tiering continues where the restore has ended.
  EXPECT_TRUE(succeeds(log->clean_now()));
  EXPECT_TRUE(succeeds(log->clean_now()));
  EXPECT_GT(log->partition(kEvents).value()->offsets().log_start, local_start);
  expect_events(*log);
  log.reset();
}

// The example of docs/internals/formats/backup.md, whose checksum was computed with another implementation.
std::string example_manifest() {
  return read_file(posix_file_system(), WEIR_TEST_DATA "/fuzz/log_files_fuzz/backup-manifest")
      .value()
      .substr(1);
}

TEST(BackupManifest, HasTheDocumentedFormat) {
  const std::string text = example_manifest();
  EXPECT_THAT(read_file(posix_file_system(), "docs/internals/formats/backup.md").value(),
              HasSubstr(text));
  const BackupManifest manifest = parse_backup_manifest(text).value();
  EXPECT_EQ(encode_backup_manifest(manifest), text);
  const Chunk& chunk = manifest.logs.at(0).chunks.at(1);
  EXPECT_EQ(std::tuple(chunk.from, chunk.end, chunk.object.size),
            std::tuple(Offset(90), Offset(93), 96U));
  EXPECT_THAT(chunk.object.key(), ::testing::StartsWith("backups/data/0000000002-"));
}

TEST(BackupManifest, RefusesWhatWouldRestoreAnotherLog) {
  const auto changed = [](std::string_view from, std::string_view to) {
    std::string text = example_manifest();
    text.replace(text.find(from), from.size(), to);
    return parse_backup_manifest(with_manifest_checksum(text.substr(text.find(',') + 1)));
  };
  EXPECT_TRUE(
      fails_with(changed(R"("version":1)", R"("version":2)"), Errc::kUnsupported, "version 2"));
  EXPECT_TRUE(fails_with(changed("96,90,93", "96,91,93"), Errc::kCorrupt, "not adjacent"));
  EXPECT_TRUE(
      fails_with(changed(R"("endOffset":93)", R"("endOffset":94)"), Errc::kCorrupt, "its end"));
  EXPECT_TRUE(fails_with(changed("orders", "../orders"), Errc::kCorrupt, "topic name"));
  EXPECT_TRUE(fails_with(changed(R"("id":2)", R"("id":1)"), Errc::kCorrupt, "out of range"));
  EXPECT_TRUE(fails_with(changed(R"("chunks")", R"("other")"), Errc::kCorrupt, "array"));
}

}  // namespace
}  // namespace weir::log::backup::test

#include "log/storage/remote/bucket.h"
#include "tests/log/directory/tiered_directory.h"
#include "tests/support/size_of_run.h"

#include <weir/log/bucket_takeover.h>
#include <weir/runtime/logger.h>

#include <gmock/gmock.h>

// Copies of a tiered directory. The disk in memory has no inode numbers, so each copy is like the
// snapshot of a volume.

namespace weir::log::bucket_lease_test {
namespace {

using std::chrono::minutes;
using test::kLines;
using test::succeeds;
using ::testing::HasSubstr;

constexpr const char* kLeasePath = "data/wal/remote-offsets.home";
constexpr const char* kOffsetsPath = "data/wal/remote-offsets";

struct Copy {
  std::unique_ptr<weir::testing::MemoryFileSystem> disk;
  std::unique_ptr<LogDirectory> log = {};

  Status tier() const { return log->tiering().run_now(); }
};

struct World : test::TieredDirectory {
  using TieredDirectory::TieredDirectory;

  void tier_ten_batches() {
    start_with_topic();
    write_plain(10);
    ASSERT_TRUE(succeeds(tier()));
  }
  Copy snapshot() { return {disk.clone(++copies)}; }
  void start_copy(Copy& copy) {
    LogDirectoryOptions settings = tiered_options();
    settings.files = copy.disk.get();
    settings.seed += ++copies;
    copy.log = LogDirectory::open("data", settings).value();
  }
  Status take_over(FileSystem& files) {
    return take_over_bucket("data", {&files, "", bucket.connect().get()}).status();
  }
  // The background work of `directory` that is due now.
  static void run_due(LogDirectory& directory) {
    while (directory.tiering().step() == Duration::zero()) {
    }
  }

  const std::string cluster_key{kClusterKey};
  std::uint64_t copies = 0;
};

struct Lease : ::testing::Test, World {};

TEST_F(Lease, ACopyReadsButChangesNothingUntilItTakesOver) {
  tier_ten_batches();
  Copy copy = snapshot();
  ASSERT_TRUE(succeeds(tier()));
  const auto objects = bucket.objects();
  start_copy(copy);
  EXPECT_THAT(copy.tier().error().message(), HasSubstr("weir log take-over"));
  const auto read = finish([&] { return copy.log->view(kLines).value()->read(Offset(0), 1); });
  EXPECT_EQ(read.value().batches.at(0).bytes.bytes, written.at(Offset(0)));
  ASSERT_TRUE(succeeds(copy.log->delete_topic(kLines.topic)));
  EXPECT_FALSE(copy.tier().ok());
  ASSERT_TRUE(succeeds(copy.disk->remove_file(kLeasePath)));
  EXPECT_FALSE(copy.tier().ok());
  EXPECT_EQ(bucket.objects(), objects);

  ASSERT_TRUE(succeeds(take_over(*copy.disk)));
  EXPECT_THAT(tier().error().message(), HasSubstr("another copy"));
  EXPECT_TRUE(succeeds(copy.tier()));
  EXPECT_TRUE(segment_keys().empty());
}

TEST_F(Lease, ASnapshotOfARunningLogLetsItRenewFirst) {
  tier_ten_batches();
  Copy copy = snapshot();
  start_copy(copy);
  for (int round = 0; round < 4; ++round) {
    run_due(*copy.log);
    run_due(*log);
    clock.advance(std::chrono::seconds(30));
  }
  EXPECT_EQ(log->tiering().problems(), "");
  EXPECT_THAT(copy.log->tiering().problems(), HasSubstr("another copy"));
}

TEST_F(Lease, TheOriginalLosesNothingToASnapshotThatStartsFirst) {
  delete_delay_ms = 3'600'000;
  tier_ten_batches();
  close();
  Copy copy = snapshot();
  start_copy(copy);
  ASSERT_TRUE(succeeds(copy.log->delete_records(kLines, Offset(20))));
  ASSERT_TRUE(succeeds(copy.tier()));
  clock.advance(minutes(20));
  ASSERT_TRUE(succeeds(copy.tier()));
  ASSERT_TRUE(succeeds(copy.log->delete_topic(kLines.topic)));
  ASSERT_TRUE(succeeds(copy.tier()));

  start();
  EXPECT_THAT(tier().error().message(), HasSubstr("another copy"));
  ASSERT_TRUE(succeeds(take_over(disk)));
  clock.advance(minutes(200));
  EXPECT_FALSE(copy.tier().ok());
  EXPECT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(0)));
}

TEST_F(Lease, ATakeoverInTheMiddleOfARoundStopsTheCommit) {
  tier_ten_batches();
  const Copy copy = snapshot();
  write_plain(6);
  const Manifest before = manifest();
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(12))));
  clock.advance(minutes(1));
  ASSERT_EQ(log->tiering().step(), Duration::zero());  // checks the bucket
  ASSERT_TRUE(succeeds(take_over(*copy.disk)));
  run_due(*log);
  EXPECT_EQ(manifest(), before);
  EXPECT_THAT(log->tiering().problems(), HasSubstr("another copy"));
}

struct OldCopy : Lease {
  // The original crashes twice, tiers more records, and is lost.
  void outlive_the_copy() {
    for (int crash = 0; crash < 2; ++crash) {
      write_plain(4);
      cut_power();
      start();
    }
    write_plain(4);
    ASSERT_TRUE(succeeds(tier()));
    close();
  }
  Status take_over_with(bool accept_loss) {
    return take_over_bucket("data", {copy.disk.get(), "", bucket.connect().get(), accept_loss})
        .status();
  }
  void continue_on_the_copy() {
    const Offset end = manifest().tiered_end();
    written.erase(written.lower_bound(end), written.end());
    start_copy(copy);
    log = std::move(copy.log);
    log->tiering().compare_with_bucket();
    EXPECT_EQ(view()->offsets().log_end, end);
    EXPECT_TRUE(has_all_from(Offset(0)));
    EXPECT_GT(partition().leading_epoch(), manifest().leader_epoch);
    EXPECT_TRUE(log->metadata().topic_defaults().contains("weir.restored.ms"));
    write_plain(7, 'n');
    EXPECT_TRUE(succeeds(tier()));
    EXPECT_GT(manifest().tiered_end(), end);
    EXPECT_TRUE(has_all_from(Offset(0)));
    log.reset();
    start_copy(copy);
    log = std::move(copy.log);
    EXPECT_TRUE(has_all_from(Offset(0)));
    log.reset();
  }

  Copy copy;
};

TEST_F(OldCopy, RefusesAppendsUntilItContinuesAfterTheTieredRecords) {
  tier_ten_batches();
  copy = snapshot();
  outlive_the_copy();
  start_copy(copy);
  copy.log->tiering().compare_with_bucket();
  EXPECT_THAT(copy.log->partition_for_append(kLines).error().message(),
              HasSubstr("is an older copy"));
  EXPECT_EQ(take_over_with(false).error().code(), Errc::kLocked);
  copy.log.reset();
  start_copy(copy);  // without asking the bucket
  EXPECT_FALSE(copy.log->partition_for_append(kLines).ok());
  copy.log.reset();
  ASSERT_TRUE(succeeds(take_over_with(false)));
  continue_on_the_copy();
}

TEST_F(OldCopy, GivesUpItsOwnRecordsOnlyOnRequest) {
  tier_ten_batches();
  copy = snapshot();
  start_copy(copy);
  ASSERT_TRUE(copy.log->partition_for_append(kLines).value()->append(test::make_batch(2, 40)).ok());
  ASSERT_TRUE(succeeds(std::exchange(copy.log, nullptr)->close()));
  outlive_the_copy();
  const auto objects = bucket.objects();
  EXPECT_THAT(take_over_with(false).error().message(), HasSubstr("--accept-loss"));
  EXPECT_EQ(bucket.objects(), objects);
  ASSERT_TRUE(succeeds(take_over_with(true)));
  continue_on_the_copy();
}

TEST_F(Lease, APrefixOfRelease03IsAdopted) {
  tier_ten_batches();
  const std::string id = log->cluster_id();
  close();
  bucket.set_object(cluster_key, R"({"version":1,"clusterId":")" + id + "\"}\n");
  ASSERT_TRUE(succeeds(replace_file(disk, kLeasePath, bucket.connect()->url() + "\n0\n")));
  Copy copy = snapshot();
  start();
  write_plain(6);
  EXPECT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(0)));
  start_copy(copy);
  EXPECT_THAT(copy.tier().error().message(), HasSubstr("another copy"));
}

TEST_F(Lease, OnlyTheRunningOwnerReplacesALostClusterObject) {
  tier_ten_batches();
  Copy copy = snapshot();
  start_copy(copy);
  bucket.erase_object(cluster_key);
  EXPECT_THAT(copy.tier().error().message(), HasSubstr("no cluster.json"));
  EXPECT_TRUE(succeeds(tier()));
}

TEST_F(Lease, ACopyKeepsItsLogStartWhenTheOwnerDeletesRecords) {
  tier_ten_batches();
  Copy copy = snapshot();
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(12))));
  ASSERT_TRUE(succeeds(tier()));
  start_copy(copy);
  EXPECT_FALSE(copy.tier().ok());
  const auto copied = copy.log->view(kLines).value();
  const auto read = finish([&] { return copied->read(Offset(0), 1); });
  EXPECT_EQ(read.error().code(), Errc::kCorrupt);
  EXPECT_THAT(read.error().message(), HasSubstr("has deleted the records below offset 12"));
  EXPECT_EQ(copied->offsets().log_start, Offset(0));
}

TEST_F(Lease, DeletionsReachTheBucketAfterTheDelay) {
  delete_delay_ms = 600'000;
  tier_ten_batches();
  const auto objects_after = [this](Duration wait) {
    EXPECT_TRUE(succeeds(tier()));
    clock.advance(wait);
    EXPECT_TRUE(succeeds(tier()));
    return segment_keys().size();
  };
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(6))));
  EXPECT_EQ(objects_after(minutes(9)), 6U);
  EXPECT_TRUE(has_all_from(Offset(6)));
  EXPECT_EQ(objects_after(minutes(1)), 4U);
  ASSERT_TRUE(succeeds(log->alter_topic(kLines.topic, {{"retention.bytes", "1000"}}, {})));
  write_plain(3);
  EXPECT_EQ(objects_after(minutes(9)), 6U);
  EXPECT_TRUE(has_all_from(Offset(18)));
  EXPECT_EQ(objects_after(minutes(11)), 2U);
  ASSERT_TRUE(succeeds(log->delete_topic(kLines.topic)));
  EXPECT_EQ(objects_after(minutes(9)), 2U);
  EXPECT_EQ(objects_after(minutes(1)), 0U);
}

TEST_F(Lease, AnUnknownLogStartIsAnError) {
  tier_ten_batches();
  close();
  ASSERT_TRUE(succeeds(disk.remove_file(kOffsetsPath)));
  open();
  EXPECT_THAT(view()->check_log_start().error().message(), HasSubstr("weir.remote.url"));
  close();
  start();
  EXPECT_EQ(finish([&] { return view()->check_log_start(); }).error().code(), Errc::kUnavailable);
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_TRUE(succeeds(view()->check_log_start()));
  EXPECT_TRUE(has_all_from(Offset(0)));
}

TEST_F(Lease, TheLocalStartIsNeverTakenForADeletion) {
  delete_delay_ms = 600'000;
  tier_ten_batches();
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(2))));
  close();
  ASSERT_TRUE(succeeds(disk.remove_file(kOffsetsPath)));
  start();
  ASSERT_TRUE(succeeds(tier()));
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(4))));
  for (int round = 0; round < 3; ++round) {
    clock.advance(minutes(10));
    ASSERT_TRUE(succeeds(tier()));
  }
  EXPECT_TRUE(has_all_from(Offset(4)));
}

TEST_F(Lease, UploadsResumeAlthoughTheLogStartKeepsMoving) {
  delete_delay_ms = 600'000;
  tier_ten_batches();
  Offset start_offset(20);
  for (int round = 0; round < 4; ++round, start_offset = start_offset.plus(2)) {
    write_plain(6);
    ASSERT_TRUE(succeeds(log->delete_records(kLines, start_offset)));
    ASSERT_TRUE(succeeds(tier()));
    clock.advance(minutes(10));
  }
  EXPECT_EQ(manifest().tiered_end(), Offset(66));
  EXPECT_TRUE(has_all_from(Offset(26)));
}

TEST_F(Lease, ANewNodeNeedsTheAdmissionOfAHolder) {
  const auto store = bucket.connect();
  Rng rng(1);
  const Uuid first = rng.uuid();
  const Uuid second = rng.uuid();
  const auto renew = [&](const Uuid& node, std::vector<std::string> members) -> Status {
    WEIR_TRY(disk.create_directories(node.to_string()));
    BucketLease lease(*store, disk, node.to_string(), node);
    const BucketLease::Claim claim{"shop/a", "ab", "", std::move(members)};
    WEIR_TRY_ASSIGN(const BucketOwner found, read_cluster_object(*store));
    WEIR_TRY(lease.check(found, claim));
    return lease.renew(found, claim, rng);
  };
  ASSERT_TRUE(succeeds(renew(first, {})));
  EXPECT_THAT(renew(second, {second.to_string()}).error().message(), HasSubstr("not admitted"));
  ASSERT_TRUE(succeeds(renew(first, {second.to_string()})));
  EXPECT_TRUE(succeeds(renew(second, {})));
}

TEST_F(Lease, ANodeGetsItsLeaseAlthoughAnotherRenewsDuringEachProbe) {
  using weir::testing::MemoryBucket;
  const auto store = bucket.connect();
  Rng rng(1);
  const Uuid first = rng.uuid();
  const Uuid second = rng.uuid();
  ASSERT_TRUE(succeeds(disk.create_directories("first")));
  ASSERT_TRUE(succeeds(disk.create_directories("second")));
  BucketLease holder(*store, disk, "first", first);
  BucketLease newcomer(*store, disk, "second", second);
  const BucketLease::Claim claim{"shop/a", "ab", "", {second.to_string()}};
  const auto renew = [&](BucketLease& lease) -> Status {
    WEIR_TRY_ASSIGN(const BucketOwner found, read_cluster_object(*store));
    WEIR_TRY(lease.check(found, claim));
    return lease.renew(found, claim, rng);
  };
  ASSERT_TRUE(succeeds(renew(holder)));
  bucket.set_fault_hook([&](MemoryBucket::Operation operation, const std::string& key) {
    if (operation == MemoryBucket::Operation::kPut && key != cluster_key) {
      EXPECT_TRUE(succeeds(renew(holder)));
    }
    return MemoryBucket::Fault::kNone;
  });
  EXPECT_EQ(renew(newcomer).error().code(), Errc::kFenced);
  EXPECT_TRUE(succeeds(renew(newcomer)));
  bucket.set_fault_hook(nullptr);
}

TEST_F(Lease, SegmentsWithoutAManifestAreKept) {
  tier_ten_batches();
  close();
  const std::string key = manifest_key(kLines, topic_id);
  const std::string lost = bucket.objects().at(key);
  bucket.erase_object(key);
  bucket.set_object(key + ".bak", lost);
  ASSERT_TRUE(succeeds(disk.remove_file(kOffsetsPath)));
  start();
  EXPECT_THAT(tier().error().message(), HasSubstr("but not their manifest"));
  EXPECT_FALSE(finish([&] { return view()->check_log_start(); }).ok());
  bucket.set_object(key, lost);
  EXPECT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(0)));
}

TEST_F(Lease, ADamagedLeaderEpochIsNoDivergence) {
  start_with_topic({{"local.retention.bytes", "-1"}});
  write_plain(10);
  ASSERT_TRUE(succeeds(tier()));
  close();
  disk.flip_bit("data/log/lines-0/00000000000000000012.log", 2 * kBatchBytes + 15, 2);
  start();
  const Result<bool> continues = continues_manifest(partition(), manifest());
  EXPECT_TRUE(!continues.ok() || *continues);
}

// The model is `written` and `log_start`.
class RandomHistory : public World {
 public:
  explicit RandomHistory(std::uint64_t seed) : World(seed), rng_(seed) { tier_ten_batches(); }

  void step() {
    switch (rng_.below(8)) {
      case 0:
        log_start_ = log_start_.plus(static_cast<std::int64_t>(rng_.below(3)));
        write_plain(1);
        EXPECT_TRUE(succeeds(log->delete_records(kLines, log_start_)));
        break;
      case 1:
        add_copy();
        break;
      case 2:
        bucket.set_outage(Error(Errc::kUnavailable, "connection refused"));
        EXPECT_FALSE(tier().ok());
        bucket.set_outage(std::nullopt);
        break;
      case 3:
        lose_files();
        break;
      case 4:
        write_plain(static_cast<int>(rng_.below(6)));
        break;
      default:
        use_a_copy();
    }
    clock.advance(minutes(rng_.below(3)));
    if (rng_.below(2) == 0) {
      EXPECT_TRUE(succeeds(tier()));
    }
    EXPECT_TRUE(has_all_from(log_start_));
  }

 private:
  void add_copy() {
    if (copies_.size() == 2) {
      copies_.erase(copies_.begin());
    }
    start_copy(*copies_.emplace_back(std::make_unique<Copy>(snapshot())));
    EXPECT_TRUE(succeeds(tier()));
  }
  void use_a_copy() {
    if (copies_.empty()) {
      return;
    }
    const Copy& copy = *copies_[rng_.below(copies_.size())];
    const auto objects = bucket.objects();
    if (const auto appendable = copy.log->partition_for_append(kLines); appendable.ok()) {
      EXPECT_TRUE((*appendable)->append(test::make_batch(2, 400)).ok());
      const Offset end = (*appendable)->offsets().high_watermark;
      EXPECT_TRUE(succeeds(rng_.below(4) == 0 ? copy.log->delete_topic(kLines.topic)
                                              : copy.log->delete_records(kLines, end)));
    }
    EXPECT_FALSE(copy.tier().ok());
    EXPECT_EQ(bucket.objects(), objects);
  }
  // The log must refuse, and work again after the remedy that it names.
  void lose_files() {
    EXPECT_TRUE(succeeds(tier()));
    rng_.below(2) == 0 ? close() : cut_power();
    const std::uint64_t lost = rng_.below(8);
    if ((lost & 1U) != 0) {
      EXPECT_TRUE(succeeds(disk.remove_file(kOffsetsPath)));
    }
    if ((lost & 2U) != 0) {
      EXPECT_TRUE(succeeds(disk.remove_file(kLeasePath)));
    }
    if ((lost & 4U) != 0) {
      bucket.erase_object(cluster_key);
    }
    // With the fixed seed, two starts in one millisecond would draw the same tokens.
    clock.advance(std::chrono::milliseconds(1));
    start();
    if (finish([&] { return view()->check_log_start(); }).ok()) {
      EXPECT_EQ(view()->offsets().log_start, log_start_);
    }
    if (lost > 1) {
      EXPECT_THAT(tier().error().message(), HasSubstr("weir log take-over"));
      EXPECT_TRUE(succeeds(take_over(disk)));
    }
    EXPECT_TRUE(succeeds(tier()));
  }

  Rng rng_;
  Offset log_start_ = Offset(0);
  std::vector<std::unique_ptr<Copy>> copies_;
};

TEST(LeaseModel, TheOriginalNeverLosesARecordThroughACopy) {
  const LogLevel level = log_level();
  set_log_level(LogLevel::kOff);
  for (std::uint64_t round = 0; round < weir::testing::rounds(10U, 500U) && !HasFailure();
       ++round) {
    SCOPED_TRACE(weir::testing::seed_of_run() + round);
    RandomHistory history(weir::testing::seed_of_run() + round);
    for (int step = 0; step < 40 && !HasFailure(); ++step) {
      history.step();
    }
  }
  set_log_level(level);
}

}  // namespace
}  // namespace weir::log::bucket_lease_test

#include "log/format/record/control_record.h"
#include "log/format/record/segment_names.h"
#include "log/storage/partition/partition_metadata.h"
#include "log/storage/remote/remote_offsets.h"
#include "tests/log/inspect/stored/stored_support.h"
#include "tests/log/storage/remote/uploaded_partition.h"
#include "tests/support/captured_log.h"

#include <weir/log/object_stores.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/testing/memory_backend.h>

#include <gmock/gmock.h>

#include <atomic>

namespace weir::log::stored_bucket_test {

using test::Ranges;
using test::read_stored;
using ::testing::HasSubstr;
using weir::testing::MemoryFileSystem;

constexpr const char* kUrl = "file:///bucket";

// Offsets 0 to 19 are tiered, 5 in each segment. 5 to 9 belong to an aborted transaction and 10 to
// 14 to a committed one. 15 to 19 are aborted by the marker at 20, which is only local.
class StoredBucketLog : public ::testing::Test {
 protected:
  StoredBucketLog() {
    const std::vector<std::pair<ProducerId, AbortedTransactions>> segments = {
        {kNoProducerId, {}},
        {ProducerId(1), {{0, ProducerId(1), Offset(5), Offset(9), Offset(10)}}},
        {ProducerId(1), {}},
        {ProducerId(2), {{0, ProducerId(2), Offset(15), Offset(20), Offset(21)}}}};
    partition_.stored.manifest.partitions = 2;
    for (const auto& [producer, aborted] : segments) {
      partition_.add_batch(5, 8, producer);
      EXPECT_TRUE(partition_.upload(aborted).ok());
    }
  }

  // A log directory with offsets 20 to 25.
  void write_directory(const std::string& url) {
    SharedBytes marker =
        build_end_transaction_marker(ControlType::kAbort, ProducerId(2), ProducerEpoch(0), 0, 1200);
    stamp_offset(marker.data(), Offset(20), LeaderEpoch(0));
    partition_.pending = marker.view();
    partition_.end = Offset(21);
    partition_.add_batch(5);
    const Uuid id = partition_.manifest().topic_id;
    ASSERT_TRUE(files_.create_directories("/data/log/t-0").ok());
    ASSERT_TRUE(files_.create_directories("/data/wal").ok());
    ASSERT_TRUE(replace_file(files_, "/data/log/t-0/" + segment_file_name(Offset(20), ".log"),
                             partition_.pending)
                    .ok());
    ASSERT_TRUE(
        replace_file(files_, "/data/log/t-0/partition.metadata", encode_partition_metadata(id))
            .ok());
    ASSERT_TRUE(write_remote_checkpoint(files_, "/data/wal/remote-offsets",
                                        {url, {{{id, PartitionId(0)}, {Offset(2), Offset(20)}}}})
                    .ok());
  }

  std::unique_ptr<StoredLog> open(const std::string& place, StoredLogOptions options = {}) {
    options.files = &files_;
    return StoredLog::open(place, std::move(options)).value();
  }

  std::string key_of(std::size_t segment) const {
    return segment_log_key(partition_.manifest(), partition_.manifest().segments[segment]);
  }

  // The bucket fails until the result is set to false.
  std::shared_ptr<std::atomic<bool>> begin_outage() {
    auto is_down = std::make_shared<std::atomic<bool>>(true);
    files_.set_fault([is_down](MemoryFileSystem::Operation /*operation*/, const std::string&) {
      return *is_down ? Status(Error(Errc::kIo, "down")) : Status();
    });
    return is_down;
  }

  void poll_until_waiting(RecordSource& source) const {
    ASSERT_TRUE(source.assign({name_}).ok() && source.seek(0, Offset(0)).ok());
    const weir::testing::CapturedLog captured;
    while (captured.text().find("waiting for the bucket") == std::string::npos) {
      ASSERT_TRUE(source.poll(std::chrono::milliseconds(5))->empty());
    }
  }

  MemoryFileSystem files_;
  std::shared_ptr<ObjectStore> store_ = open_object_store(kUrl, {.files = &files_}).value();
  test::UploadedPartition partition_{*store_, "t"};
  const TopicPartition name_{"t", PartitionId(0)};
};

TEST_F(StoredBucketLog, ReadsCommittedRecordsWithoutWriting) {
  const std::uint64_t operations = files_.operations();
  const auto log = open(kUrl);
  EXPECT_EQ(log->admin().describe_topic("t")->partitions, 2);
  EXPECT_EQ(read_stored(*log, name_).ranges, (Ranges{{0, 4}, {10, 14}}));
  EXPECT_EQ(log->report(name_)->offsets.log_end, Offset(20));
  EXPECT_EQ(log->admin().offset_for_time(name_, 1115).value(), Offset(12));
  EXPECT_EQ(log->admin().offsets({"t", PartitionId(1)})->log_end, Offset(0));
  EXPECT_EQ(read_stored(*open(kUrl, {.isolation = IsolationLevel::kReadUncommitted}), name_).ranges,
            (Ranges{{0, 19}}));
  EXPECT_EQ(files_.operations(), operations);
}

TEST_F(StoredBucketLog, WithholdsAnAddedPartitionUntilItsParentIsUploadedToTheCut) {
  const weir::testing::CapturedLog warnings;
  weir::testing::MemoryBackend own(system_clock());
  partition_.stored.manifest.partitions = 1;
  partition_.add_batch(1);
  ASSERT_TRUE(partition_.upload().ok());
  ASSERT_TRUE(read_topics_from(*open(kUrl), {"t"}, own).value()->make_group("g").ok());

  // The manifest of the highest partition is older than the cuts.
  test::UploadedPartition child(*store_, "t", 1);
  child.stored.manifest.partitions = 3;
  child.stored.manifest.config = {{"weir.key.hash", "murmur2"}, {"weir.growth", "1>3:23"}};
  child.add_batch(3);
  ASSERT_TRUE(child.upload().ok());
  test::UploadedPartition highest(*store_, "t", 2);
  highest.stored.manifest.config = {{"weir.key.hash", "murmur2"}, {"weir.growth", "1>3:sealed"}};
  ASSERT_TRUE(write_manifest(*store_, highest.stored).ok());

  const TopicPartition added{"t", PartitionId(1)};
  const auto early = open(kUrl);
  const auto overlay = read_topics_from(*early, {"t"}, own).value();
  EXPECT_EQ(weir::internal::family_count(*overlay, "t").value(), 1);
  EXPECT_EQ(overlay->admin().offsets(added)->high_watermark, Offset(0));
  const auto source = overlay->make_source({}).value();
  ASSERT_TRUE(source->assign({added}).ok());
  ASSERT_TRUE(source->seek(0, Offset(0)).ok());
  source->resume(0);
  EXPECT_TRUE(source->poll(std::chrono::milliseconds(20))->empty());
  EXPECT_TRUE(source->at_end(0));
  EXPECT_THAT(warnings.text(), HasSubstr("t-1 is not read, because offsets 21 to 22 of t-0"));
  const std::vector<PartitionOffset> offsets{{added, {Offset(0), kNoLeaderEpoch, ""}}};
  EXPECT_TRUE(overlay->make_group("g").value()->commit(offsets).ok());

  partition_.add_batch(2);
  ASSERT_TRUE(partition_.upload().ok());
  const auto late = open(kUrl);
  EXPECT_EQ(read_stored(*read_topics_from(*late, {"t"}, own).value(), added).ranges,
            (Ranges{{0, 2}}));
}

TEST_F(StoredBucketLog, StopsAtDamageUnlessItIsReported) {
  files_.flip_bit("/bucket/" + key_of(0), 70, 0);
  ASSERT_TRUE(store_->remove(key_of(3)).ok());
  EXPECT_EQ(read_stored(*open(kUrl), name_).status.error().code(), Errc::kCorrupt);
  Ranges lost;
  const auto on_loss = [&](const TopicPartition& /*name*/, const LostOffsets& offsets) {
    lost.emplace_back(offsets.from.value(), offsets.to.value() - 1);
  };
  EXPECT_EQ(read_stored(*open(kUrl, {.on_loss = on_loss}), name_).ranges, (Ranges{{10, 14}}));
  EXPECT_EQ(lost, (Ranges{{0, 4}, {15, 19}}));
}

TEST_F(StoredBucketLog, ReportsTheSegmentsOfAPartitionWithoutAManifest) {
  test::UploadedPartition other(*store_, "t", 1);
  other.add_batch(3);
  ASSERT_TRUE(other.upload().ok());
  const std::string key = manifest_key(name_, partition_.manifest().topic_id);
  ASSERT_TRUE(store_->remove(key).ok());

  const Error refused = open(kUrl)->report(name_).error();
  EXPECT_EQ(refused.code(), Errc::kCorrupt);
  EXPECT_THAT(refused.message(), HasSubstr(key));
  const auto log = open(kUrl, {.on_loss = [](const TopicPartition&, const LostOffsets&) {}});
  const LostOffsets lost = log->report(name_)->lost.at(0);
  EXPECT_EQ(std::pair(lost.from, lost.to), std::pair(Offset(0), Offset(20)));
  EXPECT_THAT(lost.what, HasSubstr(key));
  EXPECT_EQ(read_stored(*log, {"t", PartitionId(1)}).ranges, (Ranges{{0, 2}}));
}

TEST_F(StoredBucketLog, DoesNotReadAnEarlierTopicInPlaceOfOneWithoutAUsableManifest) {
  test::UploadedPartition newer(*store_, "t");
  newer.stored.manifest.topic_id.bytes[0] = 8;
  newer.add_batch(2);
  ASSERT_TRUE(newer.upload().ok());
  const std::string key = manifest_key(name_, newer.manifest().topic_id);
  files_.flip_bit("/bucket/" + key, 70, 0);
  EXPECT_THAT(open(kUrl)->report(name_).error().message(), HasSubstr(key));
  ASSERT_TRUE(store_->remove(key).ok());
  EXPECT_THAT(open(kUrl)->report(name_).error().message(), HasSubstr(key));
}

TEST_F(StoredBucketLog, ReportsAMissingObjectInATimeLookupAsDamage) {
  ASSERT_TRUE(store_->remove(key_of(2)).ok());
  EXPECT_EQ(open(kUrl)->admin().offset_for_time(name_, 1115).error().code(), Errc::kCorrupt);
}

TEST_F(StoredBucketLog, WaitsForAnOutageToEnd) {
  const auto log = open(kUrl);
  const auto impatient = open(kUrl, {.outage_max = Duration::zero()});
  ASSERT_TRUE(log->report(name_).ok() && impatient->report(name_).ok());
  const auto is_down = begin_outage();
  EXPECT_EQ(read_stored(*impatient, name_).status.error().code(), Errc::kUnavailable);
  const auto source = log->make_source({}).value();
  ASSERT_NO_FATAL_FAILURE(poll_until_waiting(*source));
  EXPECT_FALSE(source->at_end(0));
  *is_down = false;
  while (source->position(0) == Offset(0)) {
    for (const RecordBlock& block : source->poll(std::chrono::milliseconds(20)).value()) {
      ASSERT_EQ(block.records.size(), 5U);
    }
  }
}

TEST_F(StoredBucketLog, WaitsBehindAnOverlayUntilRecordsOrAWakeupArrive) {
  const auto log = open(kUrl);
  weir::testing::MemoryBackend own(system_clock());
  const auto overlay = read_topics_from(*log, {"t"}, own).value();
  ASSERT_TRUE(log->report(name_).ok());
  const auto is_down = begin_outage();
  const auto source = overlay->make_source({}).value();
  ASSERT_NO_FATAL_FAILURE(poll_until_waiting(*source));
  source->wakeup();
  EXPECT_TRUE(source->poll(std::chrono::hours(1))->empty());
  *is_down = false;  // the download is tried again only after a pause
  EXPECT_FALSE(source->poll(std::chrono::hours(1))->empty());
}

TEST_F(StoredBucketLog, PollsWithoutWaitingForAHungBucket) {
  const auto log = open(kUrl);
  ASSERT_TRUE(log->report(name_).ok());
  const auto is_hung = std::make_shared<std::atomic<bool>>(true);
  files_.set_fault([is_hung](MemoryFileSystem::Operation /*operation*/, const std::string&) {
    is_hung->wait(true);
    return Status();
  });
  const auto source = log->make_source({}).value();
  EXPECT_TRUE(source->assign({name_}).ok() && source->seek(0, Offset(0)).ok());
  EXPECT_TRUE(source->poll(std::chrono::milliseconds(5))->empty());
  *is_hung = false;
  is_hung->notify_all();
  EXPECT_EQ(source->poll(std::chrono::minutes(1))->at(0).records.size(), 5U);
}

TEST_F(StoredBucketLog, PrefersTheNewerOfTwoTopicsWithOneName) {
  test::UploadedPartition newer(*store_, "t");
  newer.stored.manifest.topic_id.bytes[0] = 8;
  newer.stored.manifest.written_ms = 1;
  newer.add_batch(2);
  ASSERT_TRUE(newer.upload().ok());
  const auto log = open(kUrl);
  EXPECT_EQ(read_stored(*log, name_).ranges, (Ranges{{0, 1}}));
  const std::string older = "t-" + partition_.manifest().topic_id.to_string();
  EXPECT_THAT(log->notes().at(0), HasSubstr(older));
  EXPECT_EQ(read_stored(*log, {older, PartitionId(0)}).records.size(), 10U);
}

TEST_F(StoredBucketLog, ContinuesFromTheBucketIntoTheDirectory) {
  write_directory(kUrl);
  for (const char* place : {"/data/log", "/data/log/"}) {
    const auto log = open(place);
    EXPECT_EQ(read_stored(*log, name_).ranges, (Ranges{{2, 4}, {10, 14}, {21, 25}}));
    EXPECT_TRUE(log->report(name_)->lost.empty());
    EXPECT_EQ(log->admin().offset_for_time(name_, 0).value(), Offset(2));
    EXPECT_EQ(log->admin().offset_for_time(name_, 1225).value(), Offset(23));
  }
}

TEST_F(StoredBucketLog, DoesNotStartLaterWithoutTheTieredOffsets) {
  write_directory("file:///elsewhere");
  const LostOffsets lost = open("/data/log")->report(name_)->lost.at(0);
  EXPECT_EQ(std::pair(lost.from, lost.to), std::pair(Offset(2), Offset(20)));
  write_directory("s3://b?endpoint=http://127.0.0.1:1");  // this program lacks weir::s3
  EXPECT_THAT(open("/data/log")->report(name_).error().message(),
              HasSubstr("offsets 2 to 19 are only in the bucket"));
}

}  // namespace weir::log::stored_bucket_test

#include "log/storage/remote/bucket.h"
#include "tests/log/storage/remote/uploaded_partition.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_object_store.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::log::bucket_format_test {

using ::testing::HasSubstr;
using weir::testing::MemoryBucket;
using Fault = MemoryBucket::Fault;

// Written from docs/internals/formats/bucket.md by a separate program.
std::string golden(const std::string& name) {
  return read_file(posix_file_system(), WEIR_TEST_DATA "/bucket/" + name).value();
}

TEST(BucketFormat, WritesTheDocumentedManifest) {
  Manifest manifest;
  manifest.name = {"orders", PartitionId(1)};
  manifest.topic_id = Uuid::parse("AAECAwQFBgcICQoLDA0ODw").value();
  manifest.partitions = 4;
  manifest.config = {{"remote.storage.enable", "true"}};
  manifest.leader_epoch = LeaderEpoch(3);
  manifest.revision = 9;
  manifest.written_ms = 7000;
  manifest.log_start = Offset(105);
  manifest.segments = {
      {Offset(100), Offset(200), LeaderEpoch(2), 0xabc, 0xff, 300, 5000, 6000, LeaderEpoch(1), 16}};
  EXPECT_EQ(encode_manifest(manifest), golden("manifest.json"));
  EXPECT_EQ(parse_manifest(golden("manifest.json")).value(), manifest);
  EXPECT_EQ(segment_log_key(manifest, manifest.segments[0]),
            "topics/orders-AAECAwQFBgcICQoLDA0ODw/1/00000000000000000100-2-00000000000000ff.log");
  for (const std::string& topic : {std::string(249, 'a'), std::string(".hidden")}) {
    EXPECT_TRUE(check_object_key(manifest_key({topic, PartitionId(0)}, manifest.topic_id)).ok());
  }
}

TEST(BucketFormat, WritesTheDocumentedMetaObject) {
  const SegmentMeta meta{Offset(100),
                         Offset(200),
                         {{0, 100, 1, Offset(150), 4000}, {100, 200, 2, Offset(200), 5000}},
                         {{0, ProducerId(8), Offset(190), Offset(210), Offset(211)}},
                         {{LeaderEpoch(1), Offset(100)}},
                         "snapshot"};
  EXPECT_EQ(encode_segment_meta(meta), golden("segment.meta"));
  EXPECT_EQ(parse_segment_meta(golden("segment.meta")).value(), meta);
}

TEST(BucketFormat, DetectsEveryChangedByteAndEveryTruncation) {
  const auto check = [](const std::string& whole, auto parse) {
    for (std::size_t i = 0; i < whole.size(); ++i) {
      std::string changed = whole;
      changed[i] ^= 1;
      EXPECT_FALSE(parse(changed).ok()) << i;
      EXPECT_FALSE(parse(whole.substr(0, i)).ok()) << i;
    }
  };
  check(golden("manifest.json"), parse_manifest);
  check(golden("segment.meta"), parse_segment_meta);
  EXPECT_EQ(parse_manifest(R"({"version":2})").error().code(), Errc::kUnsupported);
}

class Bucket : public ::testing::Test {
 protected:
  weir::testing::ManualClock clock_;
  MemoryBucket bucket_{clock_};
  std::shared_ptr<ObjectStore> store_ = bucket_.connect();
  Rng rng_{1};
};

TEST_F(Bucket, RefusesAnotherOwnerWithoutWriting) {
  ASSERT_TRUE(claim_bucket(*store_, "first", rng_).ok());
  ASSERT_TRUE(claim_bucket(*store_, "first", rng_).ok());
  const std::uint64_t puts = bucket_.calls(MemoryBucket::Operation::kPut);
  EXPECT_THAT(claim_bucket(*store_, "second", rng_).error().message(),
              HasSubstr("belongs to cluster first"));
  EXPECT_EQ(bucket_.calls(MemoryBucket::Operation::kPut), puts);
  EXPECT_EQ(bucket_.objects(), (std::map<std::string, std::string>{
                                   {"cluster.json", "{\"version\":1,\"clusterId\":\"first\"}\n"}}));
}

TEST_F(Bucket, RefusesTheLoserOfARaceForThePrefix) {
  bucket_.set_fault_hook([this](MemoryBucket::Operation operation, const std::string& key) {
    if (operation == MemoryBucket::Operation::kPut && key == kClusterKey) {
      bucket_.set_object(key, encode_cluster_object({"other"}));
    }
    return Fault::kNone;
  });
  EXPECT_EQ(claim_bucket(*store_, "mine", rng_).error().code(), Errc::kInvalidConfig);
}

TEST_F(Bucket, RefusesAStoreThatIgnoresConditions) {
  bucket_.set_ignores_conditions(true);
  EXPECT_THAT(claim_bucket(*store_, "first", rng_).error().message(),
              HasSubstr("ignores If-None-Match"));
  EXPECT_TRUE(bucket_.objects().empty());
}

TEST_F(Bucket, IsClaimedAfterAFaultAtAnyStep) {
  for (const Fault fault : {Fault::kLoseRequest, Fault::kLoseReply, Fault::kApplyLate}) {
    for (std::uint64_t step = 0; step < 7; ++step) {
      bucket_.erase_object("cluster.json");
      bucket_.fail_at(step, fault);
      EXPECT_TRUE(is_retriable(claim_bucket(*store_, "first", rng_).error().code()));
      EXPECT_TRUE(claim_bucket(*store_, "first", rng_).ok());
      bucket_.apply_late_writes();
      EXPECT_EQ(read_bucket_owner(*store_).value(), "first");
    }
  }
}

TEST_F(Bucket, ResolvesALostReplyAndFencesAnOutdatedWriter) {
  const StoredManifest first =
      write_manifest(*store_, test::UploadedPartition(*store_, "t").stored).value();
  bucket_.fail_at(0, Fault::kApplyLate);
  StoredManifest delayed = first;
  delayed.manifest.log_start = Offset(5);
  EXPECT_EQ(write_manifest(*store_, delayed).error().code(), Errc::kTimedOut);
  bucket_.fail_at(0, Fault::kLoseReply);
  const StoredManifest second = write_manifest(*store_, first).value();
  bucket_.apply_late_writes();
  EXPECT_EQ(write_manifest(*store_, delayed).error().code(), Errc::kFenced);
  const auto present = read_manifest(*store_, first.manifest.name, first.manifest.topic_id).value();
  EXPECT_EQ(present->manifest, second.manifest);
  EXPECT_EQ(present->version, second.version);
}

TEST_F(Bucket, KeepsNothingOfAFailedUpload) {
  test::UploadedPartition partition(*store_, "t");
  partition.add_batch(3);
  for (const std::uint64_t step : {0U, 1U}) {
    bucket_.fail_at(step, Fault::kLoseReply);
    EXPECT_FALSE(partition.upload().ok());
    EXPECT_TRUE(bucket_.objects().empty());
  }
  partition.pending.back() ^= 1;
  EXPECT_EQ(partition.upload().error().code(), Errc::kCorrupt);
  EXPECT_TRUE(bucket_.objects().empty());
}

}  // namespace weir::log::bucket_format_test

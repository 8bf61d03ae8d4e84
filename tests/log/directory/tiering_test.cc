#include "log/client/embedded/embedded_source.h"
#include "log/storage/remote/bucket.h"
#include "tests/log/directory/tiered_directory.h"
#include "tests/log/storage/partition/producer_support.h"
#include "tests/support/captured_log.h"

#include <weir/log/bucket_takeover.h>
#include <weir/log/log_verify.h>

#include <gmock/gmock.h>

namespace weir::log::tiering_test {
namespace {

using std::chrono::seconds;
using test::kLines;
using test::kStart;
using test::succeeds;
using ::testing::HasSubstr;

struct Tiering : ::testing::Test, test::TieredDirectory {
  // Three closed segments with the offsets 0 to 17, and one batch in the active segment.
  void tier_ten_batches(TopicConfig config = {}) {
    start_with_topic(std::move(config));
    write_plain(10);
    ASSERT_TRUE(succeeds(tier()));
  }
  Status alter(const TopicConfig& set) const { return log->alter_topic(kLines.topic, set, {}); }
  double metric(const std::string& name) const {
    std::vector<MetricSample> samples;
    log->tiering().collect(samples);
    const auto found = std::ranges::find(samples, name, &MetricSample::name);
    return found == samples.end() ? -1 : found->value;
  }
};

std::size_t count_of(const std::string& text, std::string_view part) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) {
    ++count;
  }
  return count;
}

TEST_F(Tiering, ClosedSegmentsLeaveTheDiskAndStayReadable) {
  start_with_topic();
  write_plain(10);
  ASSERT_EQ(std::ssize(written.begin()->second), kBatchBytes);
  EXPECT_EQ(view()->tier_offsets().last_tiered, kNoOffset);
  EXPECT_EQ(view()->tier_offsets().first_pending, Offset(0));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(local_start(), Offset(18));
  EXPECT_EQ(view()->tier_offsets().last_tiered, Offset(17));
  EXPECT_EQ(view()->tier_offsets().first_pending, kNoOffset);
  EXPECT_EQ(view()->segments().size(), 1U);
  EXPECT_TRUE(has_all_from(Offset(0)));
  EXPECT_EQ(fetch(Offset(7))->log_start, Offset(0));
  EXPECT_EQ(fetch(Offset(21)).error().code(), Errc::kOffsetOutOfRange);
  EXPECT_EQ(log->tombstone_horizon(partition()), Offset(0));
  EXPECT_EQ(metric("weir_tiered_bytes"), 9.0 * kBatchBytes);

  const std::uint64_t calls = bucket.calls();
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(bucket.calls(), calls + 2) << "an idle round only renews the lease";
}

TEST_F(Tiering, ARestartKeepsTheLogStartWithoutTheBucket) {  // KAFKA-15351
  tier_ten_batches();
  bucket.set_outage(Error(Errc::kUnavailable, "down"));
  cut_power();
  start();
  EXPECT_TRUE(recovered_without_damage());
  EXPECT_EQ(view()->offsets().log_start, Offset(0));
  while (log->scrub_progress().passes == 0) {
    log->scrub_step();
  }
  EXPECT_TRUE(log->quarantined_ranges().empty());
  close();
  std::vector<VerifyFinding> findings;
  const auto totals = verify_log(disk, "data", [&](const auto& one) { findings.push_back(one); });
  EXPECT_EQ(totals.value().damage, 0U);
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_THAT(findings[0].what, HasSubstr("not checked"));
  EXPECT_EQ(findings[0].next_offset, Offset(18));

  open();  // without any bucket
  EXPECT_EQ(view()->offsets().log_start, Offset(0));
  EXPECT_EQ(fetch(Offset(0)).error().code(), Errc::kUnavailable);
  EXPECT_THAT(tier().error().message(), HasSubstr("weir.remote.url is not set"));
}

TEST_F(Tiering, AReadOnlyProcessFollowsTheWriter) {
  start_with_topic();
  write_plain(10);
  LogDirectoryOptions reading = tiered_options();
  reading.read_only = true;
  const auto reader = LogDirectory::open("data", reading).value();
  const auto seen = reader->view(kLines).value();
  ASSERT_TRUE(succeeds(tier()));
  ASSERT_TRUE(succeeds(reader->refresh_partition(*reader->partition(kLines).value())));
  EXPECT_EQ(seen->tier_offsets().local_start, Offset(18));
  EXPECT_EQ(seen->offsets().log_start, Offset(0));
  const FetchResult read = finish([&] { return seen->read(Offset(2), 1); }).value();
  EXPECT_EQ(read.batches.at(0).bytes.bytes, written[Offset(2)]);
}

TEST_F(Tiering, TimeLookupsReachTieredRecords) {
  tier_ten_batches();
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(3))));
  const auto at = [this](Timestamp time) {
    return finish([&] { return view()->offset_for_time(time); }).value();
  };
  EXPECT_EQ(at(0), Offset(3));
  EXPECT_EQ(at(kStart + 5001), Offset(9));
  EXPECT_EQ(at(kStart + 9002), Offset(18));
  EXPECT_EQ(at(kStart + 10'002), std::nullopt);
}

TEST_F(Tiering, AnAbortedTransactionIsListedAlthoughItsMarkerIsLocal) {  // Redpanda 7819
  start_with_topic();
  write_plain(4);
  const Offset first = write(test::producer_batch({.id = 7, .transactional = true}, 1));
  write_plain(8);
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(manifest().tiered_end(), Offset(6)) << "an open transaction holds its segment back";
  const Offset marker = write(test::marker(ControlType::kAbort, 7, 0));
  ASSERT_TRUE(succeeds(tier()));
  ASSERT_GT(local_start(), first);
  ASSERT_LE(local_start(), marker);
  const FetchResult read = fetch(first, 1, FetchIsolation::kCommitted).value();
  ASSERT_EQ(read.aborted.size(), 1U);
  EXPECT_TRUE(read.aborted[0].covers(read.batches.at(0).header));
  EXPECT_EQ(read.aborted[0].last_offset, marker);
}

TEST_F(Tiering, AnActiveSegmentPastTheLocalRetentionIsRolledAndUploaded) {
  tier_ten_batches({{"local.retention.bytes", "-2"}, {"local.retention.ms", "60000"}});
  EXPECT_EQ(manifest().tiered_end(), Offset(18));
  EXPECT_EQ(local_start(), Offset(0));
  clock.advance(seconds(61));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(local_start(), Offset(20));
  EXPECT_TRUE(has_all_from(Offset(0)));
}

TEST_F(Tiering, RetentionBytesCountsARecordInBothTiersOnce) {  // KAFKA-20732
  tier_ten_batches({{"retention.bytes", "2100"}, {"local.retention.bytes", "2000"}});
  kill();
  start();
  ASSERT_TRUE(succeeds(log->clean_now()));
  EXPECT_TRUE(has_all_from(Offset(6)));
  write_plain(2);  // 2,700 bytes, of which 1,800 are in both tiers
  ASSERT_TRUE(succeeds(log->clean_now()));
  EXPECT_TRUE(has_all_from(Offset(6)));
  write_plain(1);
  ASSERT_TRUE(succeeds(log->clean_now()));
  EXPECT_TRUE(has_all_from(Offset(12)));
  EXPECT_EQ(segment_keys(), named_keys());
  EXPECT_EQ(manifest().segments.front().base_offset, Offset(12));
}

TEST_F(Tiering, RetentionMsEmptiesBothTiers) {
  tier_ten_batches({{"retention.ms", "60000"}});
  ASSERT_TRUE(has_all_from(Offset(0)));
  clock.advance(seconds(55));  // the first segment is 62 s old, the second 59 s
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(6)));
  EXPECT_EQ(fetch(Offset(5)).error().code(), Errc::kOffsetOutOfRange);
  clock.advance(seconds(10));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(20)));
  EXPECT_TRUE(segment_keys().empty());
}

TEST_F(Tiering, DeleteRecordsWorksInsideATieredSegmentAndBeyondTheTieredEnd) {
  tier_ten_batches();
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(9))));
  cut_power();
  start();
  EXPECT_TRUE(has_all_from(Offset(9)));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(manifest().log_start, Offset(9));
  EXPECT_EQ(segment_keys().size(), 4U);
  write_plain(6);
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(21))));  // inside a batch
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(local_start(), Offset(30));
  EXPECT_TRUE(has_all_from(Offset(21)));
  EXPECT_EQ(segment_keys(), named_keys());
}

TEST_F(Tiering, DisablingDeletesTheTieredRecordsOnlyIfConfirmed) {
  tier_ten_batches();
  EXPECT_THAT(alter({{"remote.storage.enable", "false"}}).error().message(),
              HasSubstr("remote.log.delete.on.disable=true"));
  EXPECT_FALSE(log->alter_topic(kLines.topic, {}, {"remote.storage.enable"}).ok());
  ASSERT_TRUE(
      succeeds(alter({{"remote.log.copy.disable", "true"}, {"local.retention.bytes", "-2"}})));
  write_plain(4);
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(manifest().tiered_end(), Offset(18));
  EXPECT_TRUE(has_all_from(Offset(0)));

  ASSERT_TRUE(succeeds(
      alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}})));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(18)));
  EXPECT_TRUE(segment_keys().empty());

  ASSERT_TRUE(succeeds(alter({{"remote.storage.enable", "true"},
                              {"remote.log.copy.disable", "false"},
                              {"local.retention.bytes", "1"}})));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(local_start(), Offset(24));
  EXPECT_TRUE(has_all_from(Offset(18)));
}

TEST_F(Tiering, ATopicThatWasCompactedCanBeTiered) {
  start();
  create({{"cleanup.policy", "compact"}, {"segment.bytes", "400"}});
  topic_id = partition().options().topic_id;
  for (std::int32_t i = 0; i < 30; ++i) {
    write(test::producer_batch({.id = 1, .sequence = i}, 1));  // all have the same key
  }
  ASSERT_TRUE(succeeds(log->compact_topic(kLines.topic)));
  const test::ReadBack compacted = test::read_all(partition());
  ASSERT_LT(compacted.batches.size(), 30U);
  written.clear();
  for (const std::string& batch : compacted.batches) {
    written[read_batch_header(batch).value().base_offset] = batch;
  }
  ASSERT_TRUE(succeeds(alter({{"cleanup.policy", "delete"},
                              {"remote.storage.enable", "true"},
                              {"local.retention.bytes", "0"}})));
  for (int round = 0; round < 2; ++round) {  // the second one rolls the active segment
    ASSERT_TRUE(succeeds(tier()));
  }
  EXPECT_EQ(local_start(), Offset(30));
  EXPECT_TRUE(has_all_from(Offset(0)));
}

TEST_F(Tiering, RefusesWhatKafkaRefuses) {
  const auto refusal = [this](TopicConfig config, const std::string& name = "t") {
    config["remote.storage.enable"] = "true";
    const auto created = log->create_topic({name, 1, std::move(config)});
    return created.ok() ? "accepted" : created.error().to_string();
  };
  open();
  EXPECT_THAT(refusal({}), HasSubstr("set weir.remote.url"));
  close();
  start();
  EXPECT_THAT(refusal({{"cleanup.policy", "compact,delete"}}), HasSubstr("INVALID_CONFIG"));
  EXPECT_THAT(refusal({{"local.retention.ms", "604800001"}}), HasSubstr("exceeds retention.ms"));
  EXPECT_THAT(refusal({{"local.retention.ms", "-1"}}), HasSubstr("exceeds retention.ms"));
  EXPECT_THAT(refusal({{"local.retention.bytes", "2"}, {"retention.bytes", "1"}}),
              HasSubstr("exceeds retention.bytes"));
  EXPECT_THAT(refusal({{"local.retention.bytes", "2"}, {"remote.log.copy.disable", "true"}}),
              HasSubstr("remote.log.copy.disable"));
  EXPECT_EQ(refusal({{"local.retention.ms", "604800000"}}), "accepted");
  EXPECT_FALSE(log->alter_topic("t", {{"retention.ms", "5"}}, {}).ok());
  EXPECT_FALSE(log->alter_topic("t", {{"cleanup.policy", "compact"}}, {}).ok());
}

TEST_F(Tiering, AnOutageKeepsTheOnlyCopyAndIsReportedOnce) {
  tier_ten_batches();
  const weir::testing::CapturedLog captured;
  bucket.set_outage(Error(Errc::kUnavailable, "connection refused"));
  write_plain(9);
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(log->clean_now().error().code(), Errc::kUnavailable);
  }
  EXPECT_EQ(count_of(captured.text(), "connection refused"), 1U);
  EXPECT_EQ(local_start(), Offset(18));
  EXPECT_TRUE(fetch(Offset(18)).ok());
  EXPECT_EQ(fetch(Offset(0)).error().code(), Errc::kUnavailable);
  EXPECT_THAT(log->tiering().problems(), HasSubstr("connection refused"));
  EXPECT_EQ(metric("weir_tiered_bucket_up"), 0);
  EXPECT_EQ(metric("weir_tiered_upload_lag_bytes"), 9.0 * kBatchBytes);

  EmbeddedSource source(*log, {});
  ASSERT_TRUE(succeeds(source.assign({kLines})));
  ASSERT_TRUE(succeeds(source.seek(0, Offset(0))));
  EXPECT_TRUE(source.poll(Duration::zero()).value().empty());
  EXPECT_FALSE(source.at_end(0));

  bucket.set_outage(std::nullopt);
  clock.advance(seconds(1));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_EQ(log->tiering().problems(), "");
  std::size_t records = 0;
  for (int poll = 0; poll < 100 && !source.at_end(0); ++poll) {
    const std::vector<RecordBlock> blocks = source.poll(Duration::zero()).value();
    for (const RecordBlock& block : blocks) {
      ASSERT_TRUE(succeeds(block.status));
      records += block.records.size();
    }
    downloads.run_ready();
  }
  EXPECT_EQ(records, 38U);
}

TEST_F(Tiering, NothingIsWrittenToAMisconfiguredBucket) {
  start_with_topic();
  write_plain(10);
  const auto refusal = [this] {
    const Status refused = tier();
    EXPECT_TRUE(segment_keys().empty());
    EXPECT_EQ(local_start(), Offset(0));
    EXPECT_EQ(count_of(log->tiering().problems(), "\n"), 1U);
    return refused.error().code();
  };
  bucket.set_outage(Error(Errc::kUnauthorized, "wrong credentials"));
  EXPECT_EQ(refusal(), Errc::kUnauthorized);
  bucket.set_outage(std::nullopt);
  bucket.set_ignores_conditions(true);
  EXPECT_EQ(refusal(), Errc::kUnsupported);
  bucket.set_ignores_conditions(false);
  bucket.set_object(std::string(kClusterKey), encode_cluster_object({"another"}));
  EXPECT_EQ(refusal(), Errc::kInvalidConfig);
  bucket.erase_object(std::string(kClusterKey));
  EXPECT_TRUE(succeeds(tier()));
}

TEST_F(Tiering, DamagedAndMissingObjectsAreErrorsUntilTheyAreRestored) {  // KAFKA-15511
  tier_ten_batches();
  const Manifest current = manifest();
  const std::string keys[] = {segment_meta_key(current, current.segments[1]),
                              segment_log_key(current, current.segments[1]),
                              manifest_key(kLines, topic_id)};
  for (const std::string& key : keys) {
    for (const bool is_missing : {false, true}) {
      SCOPED_TRACE(key + (is_missing ? " is missing" : " is damaged"));
      const std::string intact = bucket.objects().at(key);
      std::string damaged = intact;
      damaged[damaged.size() / 2] ^= 1;
      is_missing ? bucket.erase_object(key) : bucket.set_object(key, damaged);
      kill();
      start();
      EXPECT_EQ(fetch(Offset(8)).error().code(), Errc::kCorrupt);
      EXPECT_THAT(log->tiering().problems(), HasSubstr("lines-0"));
      bucket.set_object(key, intact);
      EXPECT_TRUE(has_all_from(Offset(0)));
    }
  }
}

TEST_F(Tiering, AnEmptiedBucketStopsTheDeletionOfLocalSegments) {
  tier_ten_batches({{"local.retention.bytes", "1500"}});
  ASSERT_EQ(local_start(), Offset(6));
  for (const auto& [key, bytes] : bucket.objects()) {
    bucket.erase_object(key);
  }
  write_plain(6);
  EXPECT_THAT(tier().error().message(), HasSubstr("offsets 0 to 5 of lines-0"));
  EXPECT_EQ(local_start(), Offset(6));
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(6))));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_GT(local_start(), Offset(6));
  EXPECT_TRUE(has_all_from(Offset(6)));
}

TEST_F(Tiering, AnOlderCopyOfTheDirectoryLeavesTheManifestAlone) {  // Redpanda 9959
  start_with_topic();
  write_plain(2);
  close();
  const auto copy = disk.clone(1);
  start();
  write_plain(8);
  ASSERT_TRUE(succeeds(tier()));
  auto objects = bucket.objects();
  LogDirectoryOptions restored = tiered_options();
  restored.files = copy.get();
  const auto older = LogDirectory::open("data", restored).value();
  for (int i = 0; i < 20; ++i) {  // other records at the same offsets, in the same epoch
    ASSERT_TRUE(older->partition(kLines).value()->append(test::make_batch(2, 110)).ok());
  }
  const auto store = bucket.connect();
  EXPECT_FALSE(take_over_bucket("data", {copy.get(), "", store.get()}).ok());
  ASSERT_TRUE(succeeds(take_over_bucket("data", {copy.get(), "", store.get(), true}).status()));
  EXPECT_THAT(older->tiering().run_now().error().message(), HasSubstr("an older copy"));
  EXPECT_EQ(older->partition(kLines).value()->offsets().log_start, Offset(0));
  objects[std::string(kClusterKey)] = bucket.objects().at(std::string(kClusterKey));
  EXPECT_EQ(bucket.objects(), objects);
}

TEST_F(Tiering, AMistypedUrlIsNotClaimedAndDoesNotReplaceTheRecordedOne) {
  const auto start_at = [this](const std::string& url) {
    LogDirectoryOptions with_url = tiered_options();
    with_url.tiering.connect = nullptr;
    with_url.tiering.url = url;
    log = LogDirectory::open("data", with_url).value();
  };
  start_with_topic();
  write_plain(10);
  close();
  for (const char* folder : {"archive", "archvie"}) {
    ASSERT_TRUE(succeeds(disk.create_directories(folder)));
  }
  start_at("file://archive");
  ASSERT_TRUE(succeeds(tier()));
  close();
  start_at("file://archvie");
  EXPECT_THAT(tier().error().message(), HasSubstr("are in file://archive"));
  close();
  start_at("");
  EXPECT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(0)));
  close();
  ASSERT_TRUE(succeeds(disk.remove_file("data/wal/remote-offsets")));
  start_at("file://archvie");
  EXPECT_THAT(tier().error().message(), HasSubstr("archive; correct"));
  EXPECT_FALSE(finish([&] { return view()->check_log_start(); }).ok());
}

TEST_F(Tiering, AFirstStartThatRecordedOnlyTheBucketCanBeRepeated) {
  ASSERT_TRUE(succeeds(disk.create_directories("new/wal")));
  ASSERT_TRUE(succeeds(write_remote_checkpoint(disk, "new/wal/remote-offsets", {})));
  EXPECT_TRUE(succeeds(LogDirectory::open("new", tiered_options()).status()));
}

TEST_F(Tiering, ALostOffsetsFileIsRebuiltFromTheBucket) {
  tier_ten_batches();
  close();
  disk.flip_bit("data/wal/remote-offsets", 20, 1);
  EXPECT_THAT(LogDirectory::open("data", tiered_options()).error().message(),
              HasSubstr("remove the file"));
  ASSERT_TRUE(succeeds(disk.remove_file("data/wal/remote-offsets")));
  start();
  EXPECT_TRUE(is_retriable(view()->read(Offset(5), 1).error().code())) << "no consumer is reset";
  ASSERT_TRUE(succeeds(log->delete_records(kLines, Offset(0))));
  ASSERT_TRUE(succeeds(tier()));
  EXPECT_TRUE(has_all_from(Offset(0)));
}

TEST_F(Tiering, ADamagedSegmentIsNeitherUploadedNorDeleted) {
  start_with_topic();
  write_plain(10);
  disk.flip_bit("data/log/lines-0/00000000000000000006.log", 500, 1);
  EXPECT_EQ(tier().error().code(), Errc::kCorrupt);
  EXPECT_EQ(manifest().tiered_end(), Offset(6));
  EXPECT_EQ(local_start(), Offset(6));
}

TEST(RemoteOffsetsFile, HasTheDocumentedFormat) {
  const Uuid id = Uuid::parse("AAAAAAAAAAAAAAAAAAAAAg").value();
  const RemoteCheckpoint checkpoint{
      "s3://b/p", {{{id, PartitionId(3)}, {Offset(5), Offset(90)}}}, "c"};
  const std::string text = "1\ns3://b/p\nc\nAAAAAAAAAAAAAAAAAAAAAg 3 5 90\n2dcc8c5a\n";
  EXPECT_EQ(encode_remote_checkpoint(checkpoint), text);
  EXPECT_EQ(parse_remote_checkpoint(text).value(), checkpoint);
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_FALSE(parse_remote_checkpoint(text.substr(0, size)).ok()) << size;
  }
}

}  // namespace
}  // namespace weir::log::tiering_test

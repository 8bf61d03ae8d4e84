#include "log/directory/growth_rules.h"
#include "tests/log/directory/tiered_directory.h"

#include <weir/log/bucket_takeover.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

namespace weir::log::growth_service_test {

using std::chrono::milliseconds;
using test::succeeds;
using ::testing::HasSubstr;

// Kafka's UtilsTest gives their murmur2 hashes. The number is the partition among eight.
const std::string kKey0 = "a-little-bit-long-string";
const std::string kKey4 = "21";
const std::string kKey6 = "foobar";

struct Sent {
  std::int32_t partition = 0;
  std::optional<std::string> key = {};
  BatchBuilder::Producer producer = {};
  AppendOrigin origin = AppendOrigin::kClient;
  Codec codec = Codec::kNone;
  NullableBytes value = ByteView("v");
  AfterRefusal after_refusal = AfterRefusal::kPlaceAgain;
};

// The topic "t" has two partitions.
struct GrowingDirectory : test::TieredDirectory {
  explicit GrowingDirectory(TopicConfig config = {}) {
    config.emplace("weir.key.hash", "murmur2");
    start();
    EXPECT_TRUE(succeeds(log->create_topic({"t", 2, std::move(config)}).status()));
  }

  std::shared_ptr<Partition> at(std::int32_t index) const {
    return log->partition_for_append({"t", PartitionId(index)}).value();
  }
  Result<Partition::Appended> put(const Sent& sent) {
    BatchBuilder builder(1024, {sent.codec, {}});
    builder.append({sent.key ? ByteView(*sent.key) : NullableBytes(), sent.value, clock.now(), {}});
    WEIR_TRY_ASSIGN(const auto partition,
                    log->partition_for_append({"t", PartitionId(sent.partition)}));
    AppendOptions options(sent.origin);
    options.after_refusal = sent.after_refusal;
    WEIR_TRY_ASSIGN(const Partition::Appended appended,
                    partition->append(builder.seal(sent.producer), options));
    WEIR_TRY(await_high_watermark(partition, appended.next_offset, std::chrono::seconds(60)));
    return appended;
  }
  std::optional<Errc> refusal(const Sent& sent) {
    const Result<Partition::Appended> appended = put(sent);
    return appended.ok() ? std::nullopt : std::optional(appended.error().code());
  }
  Status grow(std::int32_t partitions) const {
    return log->grow_topic("t", partitions, OrderedGrowth::kRefuse);
  }
  std::string growth() const { return log->describe_topic("t").value().config["weir.growth"]; }
  std::string step(std::int64_t after_ms = 0) {
    clock.advance(milliseconds(after_ms));
    log->growth_step();
    return growth();
  }
  std::string complete() {
    step();
    step(750);
    return step();
  }
  std::string grow_fully(std::int32_t partitions) {
    EXPECT_TRUE(succeeds(grow(partitions)));
    return complete();
  }
};

TEST(GrowthService, AnnouncesSealsAndOpens) {
  GrowingDirectory d;
  EXPECT_EQ(d.put({0, kKey6}).value().leader_epoch, LeaderEpoch(0));
  EXPECT_EQ(d.refusal({1, kKey6}), std::nullopt);  // nothing is checked before the first growth
  ASSERT_TRUE(succeeds(d.grow(4)));
  EXPECT_EQ(d.step(), "2>4:announced");
  EXPECT_EQ(d.refusal({2, kKey6}), Errc::kUnavailable);
  EXPECT_EQ(d.put({0, kKey6}).value().leader_epoch, LeaderEpoch(1));
  EXPECT_EQ(d.step(700), "2>4:announced");
  EXPECT_EQ(d.refusal({0, kKey4}), std::nullopt);
  EXPECT_EQ(d.step(749), "2>4:announced");

  EXPECT_EQ(d.step(1), "2>4:sealed");
  EXPECT_EQ(d.refusal({2, kKey6}), Errc::kUnavailable);
  EXPECT_THAT(d.put({0, kKey6}).error().message(),
              HasSubstr("t-0 refused a batch with a key that belongs in partition 2"));

  EXPECT_EQ(d.step(), "2>4:3/1");
  EXPECT_EQ(d.put({0, kKey4}).value().leader_epoch, LeaderEpoch(2));
  EXPECT_EQ(d.refusal({2, kKey6}), std::nullopt);
  EXPECT_EQ(d.refusal({2, kKey4}), Errc::kInvalidRecord);
  EXPECT_GT(d.log->growth_step(), std::chrono::hours(1));
}

Sent moving_key(std::int32_t partition, AfterRefusal after_refusal) {
  return {.partition = partition, .key = kKey6, .after_refusal = after_refusal};
}

TEST(GrowthService, AcceptsAndCountsWhatItsWriterCannotPlaceAgain) {
  GrowingDirectory d;
  ASSERT_TRUE(succeeds(d.grow(4)));
  EXPECT_EQ(d.refusal(moving_key(0, AfterRefusal::kRetry)), std::nullopt);
  EXPECT_EQ(d.refusal(moving_key(2, AfterRefusal::kRetry)), Errc::kUnavailable);
  EXPECT_EQ(d.refusal(moving_key(2, AfterRefusal::kNothing)), std::nullopt);
  EXPECT_EQ(d.complete(), "2>4:1/0");
  EXPECT_EQ(d.refusal(moving_key(0, AfterRefusal::kRetry)), std::nullopt);
  EXPECT_EQ(d.refusal(moving_key(0, AfterRefusal::kNothing)), std::nullopt);
  EXPECT_EQ(d.at(0)->traffic().misplaced_records(), 2U);

  ASSERT_TRUE(succeeds(d.log->alter_topic("t", {{"weir.ordered", "true"}}, {})));
  EXPECT_EQ(d.refusal(moving_key(0, AfterRefusal::kRetry)), Errc::kInvalidRecord);
  EXPECT_EQ(d.refusal(moving_key(0, AfterRefusal::kNothing)), std::nullopt);
  EXPECT_EQ(d.at(0)->traffic().misplaced_records(), 3U);
}

TEST(GrowthService, ChecksKeysOnEveryAppendPath) {
  GrowingDirectory d;
  d.grow_fully(4);
  for (const char* stored : {"producer", "zstd", "uncompressed"}) {
    ASSERT_TRUE(succeeds(d.log->alter_topic("t", {{"compression.type", stored}}, {})));
    for (const AppendOrigin origin :
         {AppendOrigin::kClient, AppendOrigin::kBuilder, AppendOrigin::kSink}) {
      for (const Codec codec : {Codec::kNone, Codec::kLz4}) {
        EXPECT_EQ(d.refusal({0, kKey6, {}, origin, codec}), Errc::kInvalidRecord);
        EXPECT_EQ(d.refusal({2, kKey6, {}, origin, codec}), std::nullopt);
        EXPECT_EQ(d.refusal({3, std::nullopt, {}, origin, codec}), std::nullopt);
      }
    }
  }
  EXPECT_EQ(d.at(0)->offsets().log_end, Offset(0));
}

TEST(GrowthService, FollowsLibrdkafkaUnderCrc32) {
  GrowingDirectory d(TopicConfig{{"weir.key.hash", "crc32"}});
  d.grow_fully(4);
  EXPECT_EQ(d.refusal({2, "123456789"}), std::nullopt);  // the check value 0xcbf43926
  EXPECT_EQ(d.refusal({0, "123456789"}), Errc::kInvalidRecord);
  EXPECT_EQ(d.refusal({3, ""}), std::nullopt);
}

TEST(GrowthService, KeepsEnforcingTheEarlierCountWhileTheNextIsAnnounced) {
  GrowingDirectory d;
  d.grow_fully(4);
  ASSERT_TRUE(succeeds(d.grow(8)));
  EXPECT_EQ(d.refusal({0, kKey6}), Errc::kInvalidRecord);
  EXPECT_EQ(d.refusal({2, kKey6}), std::nullopt);
  EXPECT_EQ(d.complete(), "2>4:0/0;4>8:0/0/1/0");
  EXPECT_EQ(d.refusal({2, kKey6}), Errc::kInvalidRecord);
  EXPECT_EQ(d.refusal({6, kKey6}), std::nullopt);
}

TEST(GrowthService, ARefusalNeitherHidesADuplicateNorUsesASequenceNumber) {
  GrowingDirectory d;
  const auto from = [](std::int64_t id, std::int32_t sequence) {
    return BatchBuilder::Producer{ProducerId(id), ProducerEpoch(0), sequence};
  };
  ASSERT_EQ(d.refusal({0, kKey6, from(1, 0)}), std::nullopt);
  d.grow_fully(4);
  EXPECT_TRUE(d.put({0, kKey6, from(1, 0)}).value().duplicate);
  for (const auto& [id, next] : {std::pair(1, 1), std::pair(2, 0)}) {
    EXPECT_EQ(d.refusal({0, kKey6, from(id, next)}), Errc::kInvalidRecord);
    EXPECT_EQ(d.refusal({0, kKey0, from(id, next + 1)}), Errc::kOutOfOrderSequence);
    EXPECT_EQ(d.refusal({0, kKey0, from(id, next)}), std::nullopt);
    EXPECT_EQ(d.refusal({0, kKey0, from(id, next + 1)}), std::nullopt);
  }
}

TEST(GrowthService, ATransactionSpansTheCut) {
  GrowingDirectory d;
  Transactions& transactions = d.log->transactions();
  ASSERT_TRUE(succeeds(transactions.start()));
  const auto add = [&](const char* id, ProducerIdAndEpoch producer, std::int32_t index) {
    EXPECT_TRUE(succeeds(transactions.add_partitions(id, producer, {{"t", PartitionId(index)}})));
    return d.refusal(
        {index, kKey6, {producer.id, producer.epoch, 0, true}, AppendOrigin::kBuilder});
  };
  const ProducerIdAndEpoch spanning = transactions.init("spanning", 60'000).value();
  const ProducerIdAndEpoch early = transactions.init("early", 60'000).value();
  EXPECT_EQ(add("spanning", spanning, 0), std::nullopt);
  ASSERT_TRUE(succeeds(d.grow(4)));
  EXPECT_EQ(add("early", early, 2), Errc::kUnavailable);
  EXPECT_TRUE(succeeds(transactions.end("early", early, false).status()));
  EXPECT_EQ(d.complete(), "2>4:1/0");
  EXPECT_EQ(add("spanning", spanning, 2), std::nullopt);
  EXPECT_EQ(d.at(0)->offsets().last_stable, Offset(0));
  EXPECT_TRUE(succeeds(transactions.end("spanning", spanning, true).status()));
  for (const std::int32_t index : {0, 2}) {
    test::wait_for(*d.at(index), d.at(index)->offsets().log_end);
    EXPECT_EQ(d.at(index)->offsets().last_stable, d.at(index)->offsets().log_end);
  }
}

TEST(GrowthService, RefusesWhatWouldBreakTheOrder) {
  GrowingDirectory d(TopicConfig{{"weir.ordered", "true"}});
  const auto problem = [&d](const TopicConfig& set, const std::vector<std::string>& remove) {
    const Status altered = d.log->alter_topic("t", set, remove);
    return altered.ok() ? "" : altered.error().message();
  };
  EXPECT_THAT(problem({{"weir.key.hash", "md5"}}, {}), HasSubstr("murmur2,crc32"));
  EXPECT_THAT(d.log->grow_topic("t", 5, OrderedGrowth::kForce).error().message(),
              HasSubstr("only by a multiple; give 6"));
  ASSERT_TRUE(succeeds(d.grow(4)));
  EXPECT_THAT(d.grow(8).error().message(), HasSubstr("still in progress"));
  EXPECT_THAT(problem({{"weir.key.hash", "crc32"}}, {}), HasSubstr("while the topic grows"));
  EXPECT_THAT(problem({}, {"weir.key.hash"}), HasSubstr("while the topic grows"));
  EXPECT_THAT(problem({{"weir.growth", "2>4:0/0"}}, {}), HasSubstr("read-only"));
  EXPECT_THAT(problem({}, {"weir.growth"}), HasSubstr("read-only"));
  EXPECT_EQ(problem(d.log->describe_topic("t")->config, {}), "");
  EXPECT_EQ(d.log->create_topic({"copy", 4, d.log->describe_topic("t")->config}).value().config,
            (TopicConfig{{"weir.key.hash", "murmur2"}, {"weir.ordered", "true"}}));
}

TEST(GrowthService, RemovingTheHashLiftsTheCheckAndKeepsTheCuts) {
  GrowingDirectory d;
  d.grow_fully(4);
  ASSERT_TRUE(succeeds(d.log->alter_topic("t", {}, {"weir.key.hash"})));
  EXPECT_EQ(d.refusal({0, kKey6}), std::nullopt);
  ASSERT_TRUE(succeeds(d.grow(5)));
  ASSERT_TRUE(succeeds(d.log->alter_topic("t", {{"weir.key.hash", "murmur2"}}, {})));
  EXPECT_EQ(d.refusal({4, kKey6}), std::nullopt);
  EXPECT_EQ(d.grow_fully(10), "2>4:0/0;5>10:1/0/0/0/1");
}

// The power fails at each operation of the disk in turn, until the growth gets through.
TEST(GrowthService, ResumesAfterAPowerCutAtAnyMoment) {
  std::set<std::string> found;
  for (std::uint64_t operation = 0; !found.contains("2>4:2/0"); ++operation) {
    ASSERT_LT(operation, 200U);
    GrowingDirectory d;
    ASSERT_EQ(d.refusal({0, kKey6}), std::nullopt);
    d.disk.cut_power_at(operation);
    const bool is_announced = d.grow(4).ok();
    const bool is_acknowledged = d.put({0, kKey6}).ok();
    d.complete();
    d.cut_power();
    d.start();
    const std::string before = *found.insert(d.growth()).first;
    if (before.empty()) {
      ASSERT_FALSE(is_announced);
      continue;
    }
    const Offset end = d.at(0)->offsets().log_end;
    EXPECT_GE(end, Offset(is_acknowledged ? 2 : 1));
    EXPECT_EQ(d.refusal({2, kKey6}).has_value(), before != "2>4:2/0");
    EXPECT_EQ(d.complete(), fmt::format("2>4:{}/0", end.value()));
    EXPECT_EQ(d.refusal({0, kKey6}), Errc::kInvalidRecord);
    EXPECT_EQ(d.refusal({2, kKey6}), std::nullopt);
  }
  EXPECT_THAT(found, ::testing::ElementsAre("", "2>4:2/0", "2>4:announced", "2>4:sealed"));
}

TEST(GrowthService, FinishesAtOnceOnlyWhatThisProcessHasNotWritten) {
  GrowingDirectory d;
  ASSERT_EQ(d.refusal({0, kKey6}), std::nullopt);
  ASSERT_TRUE(succeeds(d.grow(4)));
  ASSERT_TRUE(succeeds(d.log->finish_growth(GrowthService::Topics::kUnwritten)));
  EXPECT_EQ(d.growth(), "2>4:announced");
  d.close();
  d.start();
  ASSERT_TRUE(succeeds(d.log->finish_growth(GrowthService::Topics::kUnwritten)));
  EXPECT_EQ(d.growth(), "2>4:1/0");
}

TEST(GrowthService, AChildKeepsItsTombstonesWhileTheParentHasOlderValues) {
  GrowingDirectory d(
      TopicConfig{{"cleanup.policy", "compact,delete"}, {"delete.retention.ms", "0"}});
  ASSERT_EQ(d.refusal({0, kKey6}), std::nullopt);
  d.grow_fully(4);
  const auto horizon_after_compaction = [&d] {
    for (int pass = 0; pass < 2; ++pass) {
      d.clock.advance(std::chrono::seconds(1));
      EXPECT_TRUE(succeeds(d.log->compact_topic("t")));
    }
    return d.log->tombstone_horizon(*d.at(2));
  };
  ASSERT_EQ(d.refusal({.partition = 2, .key = kKey6, .value = {}}), std::nullopt);
  ASSERT_TRUE(succeeds(d.at(2)->roll_active()));
  EXPECT_EQ(horizon_after_compaction(), Offset(0));
  ASSERT_TRUE(succeeds(d.log->delete_records({"t", PartitionId(0)}, Offset(1))));
  EXPECT_EQ(horizon_after_compaction(), Offset(1));
}

TEST(GrowthService, TheBucketGetsTheCutsAndGivesThemToAnOlderCopy) {
  GrowingDirectory d(TopicConfig{{"remote.storage.enable", "true"}});
  ASSERT_TRUE(succeeds(d.tier()));
  const auto copy = d.disk.clone(1);
  ASSERT_EQ(d.refusal({0, kKey6}), std::nullopt);
  d.grow_fully(4);
  ASSERT_TRUE(succeeds(d.tier()));
  const std::string key = manifest_key({"t", PartitionId(0)}, d.at(0)->options().topic_id);
  const Manifest parent = parse_manifest(d.bucket.objects().at(key)).value();
  EXPECT_EQ(parent.config.at("weir.growth"), "2>4:1/0");
  EXPECT_EQ(parent.tiered_end(), Offset(1));
  d.close();

  ASSERT_TRUE(
      succeeds(take_over_bucket("data", {copy.get(), "", d.bucket.connect().get()}).status()));
  LogDirectoryOptions options = d.tiered_options();
  options.files = copy.get();
  const auto taken = LogDirectory::open("data", options).value();
  EXPECT_EQ(taken->describe_topic("t")->partitions, 4);
  EXPECT_EQ(taken->describe_topic("t")->config["weir.growth"], "2>4:1/0");
}

}  // namespace weir::log::growth_service_test

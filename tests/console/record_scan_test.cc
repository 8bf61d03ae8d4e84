#include "apps/lib/report/record_scan.h"

#include "tests/support/forwarding_source.h"
#include "tests/support/log_fixture.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <algorithm>

namespace weir::report::record_scan_test {
namespace {

using testing::succeeds;
using Texts = std::vector<std::string>;
constexpr ScanOrder kOldest = ScanOrder::kOldestFirst;
constexpr ScanOrder kNewest = ScanOrder::kNewestFirst;

// Answers every read of one partition with an error.
class FailingSource final : public test::ForwardingSource {
 public:
  FailingSource(std::unique_ptr<RecordSource> inner, std::uint32_t failing)
      : ForwardingSource(std::move(inner)), failing_(failing) {}

  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, ForwardingSource::poll(timeout));
    for (RecordBlock& block : blocks) {
      if (block.assignment == failing_) {
        block.records.clear();
        block.status = Error(Errc::kUnavailable, "no leader");
      }
    }
    return blocks;
  }

 private:
  std::uint32_t failing_;
};

// The queries of a scan, as a log without topic ids answers them.
class AdminWithoutIds final : public Admin {
 public:
  explicit AdminWithoutIds(Admin& inner) : inner_(inner) {}

  Result<TopicDescription> describe_topic(const std::string& name) override {
    WEIR_TRY_ASSIGN(TopicDescription topic, inner_.describe_topic(name));
    topic.id = Uuid();
    return topic;
  }
  Result<PartitionOffsets> offsets(const TopicPartition& partition) override {
    return inner_.offsets(partition);
  }

 private:
  using MaybeOffset = Result<std::optional<Offset>>;
  using Name = const std::string&;
  using Partition = const TopicPartition&;

  static Error unused() { return {Errc::kInternal, "a tail does not need this"}; }
  Result<TopicDescription> create_topic(const TopicSpec&) override { return unused(); }
  Result<std::vector<TopicDescription>> list_topics() override { return unused(); }
  Status delete_topic(Name) override { return unused(); }
  MaybeOffset offset_for_time(Partition, Timestamp) override { return unused(); }
  MaybeOffset epoch_end_offset(Partition, LeaderEpoch) override { return unused(); }
  MaybeOffset tombstone_horizon(Partition) override { return unused(); }
  Status delete_records(Partition, Offset) override { return unused(); }
  Status grow_topic(Name, std::int32_t, OrderedGrowth) override { return unused(); }
  Status alter_topic(Name, const TopicConfig&, const Texts&) override { return unused(); }
  Result<std::vector<TopicSetting>> topic_settings(Name) override { return unused(); }
  Result<Texts> list_groups() override { return unused(); }
  Result<std::vector<PartitionOffset>> group_offsets(Name) override { return unused(); }
  Status delete_group_offsets(Name, std::span<const TopicPartition>) override { return unused(); }

  Admin& inner_;
};

class RecordScans : public ::testing::Test, public Backend {
 public:
  RecordScans() { fixture.open(); }

  Admin& admin() override { return without_ids ? *without_ids : fixture.log->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return std::unique_ptr<RecordSource>(
        std::make_unique<FailingSource>(*fixture.log->make_source(options), failing));
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions&) override {
    return Error(Errc::kInternal, "a scan must not write");
  }
  Result<std::unique_ptr<Group>> make_group(const std::string&) override {
    return Error(Errc::kInternal, "a scan must not use a group");
  }

  void create(std::int32_t partitions, const TopicConfig& config = {}) {
    ASSERT_TRUE(succeeds(admin().create_topic({"t", partitions, config}).status()));
  }
  // Each value is also its record's key. Timestamps count from 1000.
  void send(std::int32_t partition, const Texts& values, std::optional<bool> commits = {}) {
    SinkOptions options;
    options.transactional_id = commits ? "writer" : "";
    const auto sink = *fixture.log->make_sink(options);
    const SinkTopic topic = sink->open_topic("t")->handle;
    ASSERT_TRUE(succeeds(commits ? sink->begin() : Status()));
    for (const std::string& value : values) {
      const RecordRef record{ByteView(value).substr(0, 8), ByteView(value), time++, {}};
      ASSERT_TRUE(succeeds(sink->send(topic, PartitionId(partition), {&record, 1})));
    }
    ASSERT_TRUE(succeeds(sink->flush().status()));
    ASSERT_TRUE(succeeds(commits ? sink->end(*commits).status() : Status()));
  }

  static RecordQuery query_of(ScanOrder order, std::string_view from = "") {
    const std::string_view usual = order == kOldest ? "earliest" : "latest";
    return {.topic = "t",
            .cursor = {.order = order, .start = *ScanStart::parse(from.empty() ? usual : from)},
            .formats = {.field_bytes_max = 8}};
  }
  // Reads one page into `page`, and advances the query through the text of its cursor.
  Texts next(RecordQuery& query) {
    page = (*RecordScan::read(environment, query))->take_page();
    query.cursor = *ScanCursor::decode("t", page.next);
    return values_of_page();
  }
  Texts values_of_page() const {
    Texts values;
    for (const ShownRecord& record : page.records) {
      values.push_back(record.value->text);
    }
    return values;
  }
  Texts all(RecordQuery query) {
    Texts values;
    do {
      std::ranges::move(next(query), std::back_inserter(values));
    } while (!page.is_complete && page.notices.empty());
    return values;
  }
  Texts notices() const {
    Texts kinds;
    for (const ScanNotice& notice : page.notices) {
      kinds.push_back(notice.kind);
    }
    return kinds;
  }

  testing::LogFixture fixture;
  std::optional<AdminWithoutIds> without_ids;
  const ScanEnvironment environment{.log = *this};
  std::uint32_t failing = UINT32_MAX;
  Timestamp time = 1000;
  RecordPage page;
};

// Among two partitions, "a" belongs to the first and "d" to the second.
TEST_F(RecordScans, KeepsTheOrderOfAKeyAcrossACutWhateverItsTimestamps) {
  create(1, {{"weir.key.hash", "murmur2"}});
  time = 2000;
  send(0, {"d", "b"});
  ASSERT_TRUE(succeeds(admin().grow_topic("t", 2)));
  time = 3000;
  send(0, {"a"});
  time = 1000;
  send(1, {"d"});
  for (const std::size_t records_max : {1U, 10U}) {
    RecordQuery forward = query_of(kOldest);
    RecordQuery backward = query_of(kNewest);
    forward.records_max = backward.records_max = records_max;
    EXPECT_EQ(all(forward), (Texts{"d", "b", "d", "a"}));
    EXPECT_EQ(all(backward), (Texts{"a", "d", "b", "d"}));
  }
}

TEST_F(RecordScans, PagesEqualAModelInBothOrders) {
  Rng rng(testing::seed_of_run());
  create(4);
  Texts committed;
  for (int batch = 0; batch < 40; ++batch) {
    Texts values(1 + rng.below(12));
    std::ranges::generate(values,
                          [&, n = 0]() mutable { return std::to_string(batch * 100 + n++); });
    const std::uint64_t kind = rng.below(3);
    send(static_cast<std::int32_t>(rng.below(3)), values,
         kind == 0 ? std::nullopt : std::optional(kind == 1));
    committed.insert(committed.end(), values.begin(), kind == 2 ? values.begin() : values.end());
  }
  for (const std::string contains : {"", "7"}) {
    Texts expected = committed;
    std::erase_if(expected, [&](const std::string& value) {
      return value.find(contains) == std::string::npos;
    });
    for (const ScanOrder order : {kOldest, kNewest}) {
      RecordQuery query = query_of(order);
      query.filter.contains = contains;
      query.records_max = 1 + rng.below(20);
      query.scanned_bytes_max = 50 + rng.below(200);
      EXPECT_EQ(all(query), expected) << "seed " << testing::seed_of_run();
      std::ranges::reverse(expected);
    }
  }
}

TEST_F(RecordScans, SeeksByOffsetTimeAndKey) {
  create(2);
  send(0, {"a", "b"});
  send(1, {"c", "ab"});
  send(0, {"e"});
  EXPECT_EQ(all(query_of(kOldest, "time:1002")), (Texts{"c", "ab", "e"}));
  EXPECT_EQ(all(query_of(kNewest, "time:1970-01-01T00:00:01.002Z")), (Texts{"c", "b", "a"}));
  EXPECT_EQ(all(query_of(kOldest, "offset:1")), (Texts{"b", "ab", "e"}));
  EXPECT_EQ(all(query_of(kOldest, "time:9007199254740993")), Texts());
  RecordQuery query = query_of(kNewest, "offset:1");
  query.cursor.has_all_partitions = false;
  query.cursor.positions = {{0, kNoOffset}};
  EXPECT_EQ(all(query), (Texts{"b", "a"}));
  ASSERT_EQ(page.ranges.size(), 1U);
  EXPECT_EQ(page.ranges[0].range.from, Offset(0));
  EXPECT_EQ(page.ranges[0].range.to, Offset(2));
  query = query_of(kNewest);
  query.filter.key = "a";
  EXPECT_EQ(all(query), Texts{"a"});
  EXPECT_EQ(page.scanned_records, 5U);
}

TEST_F(RecordScans, ReadsUncommittedRecordsOnRequest) {
  create(1);
  send(0, {"aborted"}, false);
  RecordQuery query = query_of(kNewest);
  EXPECT_EQ(all(query), Texts());
  query.cursor.read_committed = false;
  EXPECT_EQ(all(query), Texts{"aborted"});
}

// The windows grow over the gap, and must shrink again for the large records below it.
TEST_F(RecordScans, ReadsBackwardOverACompactionGapIntoLargeRecords) {
  create(32, {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}});
  Texts large;
  Texts expected;
  for (char letter = 'a'; letter <= 'h'; ++letter) {
    large.emplace_back(400'000, letter);
    expected.insert(expected.begin(), std::string(8, letter));
  }
  send(0, large);
  send(0, Texts(3000, "same"));
  send(0, {std::string(600'000, 'y'), std::string(600'000, 'z')});  // closes the segment
  ASSERT_TRUE(succeeds(fixture.log->compact_topic("t")));
  expected.insert(expected.begin(), {"zzzzzzzz", "yyyyyyyy", "same"});
  EXPECT_EQ(all(query_of(kNewest)), expected);
}

TEST_F(RecordScans, ATailSurvivesARestartMarkersAndNewPartitions) {
  create(1);
  send(0, {"old"});
  RecordQuery query = query_of(kNewest);
  EXPECT_EQ(next(query), Texts{"old"});
  query.cursor = *ScanCursor::decode("t", page.tail);
  send(0, {"a"}, true);
  send(0, {"never"}, false);
  EXPECT_EQ(next(query), Texts{"a"});
  fixture.log.reset();
  fixture.open();
  ASSERT_TRUE(succeeds(admin().grow_topic("t", 2)));
  send(1, {"b"});
  send(0, {"c"});
  EXPECT_EQ(next(query), (Texts{"b", "c"}));
  EXPECT_EQ(notices(), Texts());

  query.filter.contains = "e";
  const auto scan = *RecordScan::read(environment, query);
  ASSERT_TRUE(scan->may_wait());
  send(1, {"never"}, false);
  send(1, {"d", "e"});
  ASSERT_TRUE(succeeds(scan->wait(std::chrono::minutes(1))));
  page = scan->take_page();
  EXPECT_EQ(values_of_page(), Texts{"e"});
  query.cursor = *ScanCursor::decode("t", page.next);
  EXPECT_EQ(next(query), Texts());
}

TEST_F(RecordScans, ReportsRetentionOnce) {
  create(1);
  RecordQuery query = query_of(kOldest, "latest");
  next(query);
  send(0, {"a", "b", "c"});
  ASSERT_TRUE(succeeds(admin().delete_records({"t", PartitionId(0)}, Offset(2))));
  EXPECT_EQ(next(query), Texts{"c"});
  ASSERT_EQ(notices(), Texts{"retention"});
  EXPECT_EQ(
      page.notices[0].message,
      "Partition t-0 lost the offsets 0 to 1 to retention or deletion before they were read.");
  next(query);
  EXPECT_EQ(notices(), Texts());
}

TEST_F(RecordScans, StartsOverInARecreatedTopicAlsoWithoutTopicIds) {
  create(1);
  send(0, {"a", "b"});
  RecordQuery with_id = query_of(kOldest, "latest");
  next(with_id);
  RecordQuery without_id = with_id;
  without_id.cursor.topic_id = 0;
  RecordQuery unchanged = without_id;
  next(unchanged);
  EXPECT_EQ(notices(), Texts());

  ASSERT_TRUE(succeeds(admin().delete_topic("t")));
  create(1);
  send(0, {"x", "y", "z"});
  for (RecordQuery* query : {&with_id, &without_id}) {
    EXPECT_EQ(next(*query), (Texts{"x", "y", "z"}));
    EXPECT_EQ(notices(), Texts{"recreated"});
  }
}

TEST_F(RecordScans, AWaitingTailWithoutTopicIdsNoticesARecreatedTopic) {
  create(1);
  send(0, {"a", "b"});
  without_ids.emplace(fixture.log->admin());
  auto scan = *RecordScan::read(environment, query_of(kOldest, "latest"));
  send(0, {"c"});
  ASSERT_TRUE(succeeds(scan->wait(std::chrono::minutes(1))));
  page = scan->take_page();
  EXPECT_EQ(values_of_page(), Texts{"c"});
  EXPECT_EQ(notices(), Texts());

  scan = *RecordScan::read(environment, query_of(kOldest, "latest"));
  ASSERT_TRUE(succeeds(fixture.log->admin().delete_topic("t")));
  ASSERT_TRUE(succeeds(fixture.log->admin().create_topic({"t", 1, {}}).status()));
  send(0, {"w", "x", "y", "z"});
  ASSERT_TRUE(succeeds(scan->wait(std::chrono::minutes(1))));
  page = scan->take_page();
  EXPECT_EQ(values_of_page(), (Texts{"w", "x", "y", "z"}));
  EXPECT_EQ(notices(), Texts{"recreated"});
}

TEST_F(RecordScans, AnUnreadablePartitionKeepsItsPlace) {
  create(2);
  send(0, {"a"});
  send(1, {"b"});
  for (const ScanOrder order : {kOldest, kNewest}) {
    RecordQuery query = query_of(order);
    failing = 0;
    EXPECT_EQ(next(query), Texts{"b"});
    EXPECT_EQ(notices(), Texts{"unavailable"});
    EXPECT_FALSE(page.is_complete);
    failing = UINT32_MAX;
    EXPECT_EQ(next(query), Texts{"a"});
    EXPECT_TRUE(page.is_complete);
  }
}

TEST(ScanCursor, KeepsLargeOffsetsAndRefusesDamagedText) {
  const ScanCursor cursor{.has_all_partitions = false,
                          .topic_id = UINT64_MAX,
                          .positions = {{3, Offset(9007199254740993)}, {9, kNoOffset}}};
  const std::string text = cursor.encode("t");
  EXPECT_EQ(ScanCursor::decode("t", text)->positions, cursor.positions);
  EXPECT_FALSE(ScanCursor::decode("other", text).ok());
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_FALSE(ScanCursor::decode("t", text.substr(0, size)).ok()) << size;
  }
}

}  // namespace
}  // namespace weir::report::record_scan_test

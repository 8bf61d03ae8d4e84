#include "tests/operators/support/app_world.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>

namespace weir::record_path_test {

struct Bid {
  std::string item;
  std::int64_t time = 0;
};
BOOST_DESCRIBE_STRUCT(Bid, (), (item, time))

int& reads() {
  static int count = 0;
  return count;
}

}  // namespace weir::record_path_test

template <>
struct weir::Serde<weir::record_path_test::Bid> : JsonSerde<record_path_test::Bid> {
  static Result<record_path_test::Bid> read(ByteView bytes) {
    record_path_test::reads() += bytes.empty() ? 0 : 1;
    return JsonSerde::read(bytes);
  }
};

namespace weir::record_path_test {

using std::chrono::milliseconds;

constexpr Topic<std::string, Bid> kBids{"bids"};
constexpr KvStore<std::string, std::int64_t> kTotals{"totals"};
constexpr int kPerPartition = 700;

std::string item_of(const Bid& bid) {
  return bid.item;
}
std::int64_t time_of(const Bid& bid) {
  return bid.time;
}
std::string bid_text(const std::string& item, int time) {
  return fmt::format(R"({{"time": {}, "item": "{}", "unknown": 1}})", time, item);
}

class RecordPath : public ::testing::Test {
 protected:
  RecordPath() {
    reads() = 0;
    world_.make_topic("bids", 2);
    world_.make_topic("out", 2);
  }

  // The items "a" and "b" alternate, at the times 0 to kPerPartition - 1.
  void fill() {
    std::vector<std::string> values(kPerPartition);
    std::vector<RecordRef> records;
    for (int time = 0; std::string& value : values) {
      value = bid_text(time % 2 == 0 ? "a" : "b", time);
      records.push_back({.key = {}, .value = ByteView(value), .timestamp = 1, .headers = {}});
      ++time;
    }
    world_.produce("bids", 0, records);
    world_.produce("bids", 1, records);
  }
  void send(int partition, const std::string& item) {
    world_.produce("bids", partition, {{ByteView("k"), ByteView(bid_text(item, 1)), 1, {}}});
  }
  Status run(StreamBuilder& builder) {
    app_.reset();
    app_ = world_.make_app(std::move(builder).build(), options_);
    WEIR_TRY(app_->start());
    return test::drain(world_, *app_);
  }
  std::set<std::string> values(const std::string& topic) const {
    std::set<std::string> found;
    for (int partition = 0; partition < 2; ++partition) {
      for (const auto& record : world_.memory.records({topic, PartitionId(partition)})) {
        found.insert(record.value.value_or("null"));
      }
    }
    return found;
  }
  static void add_times(const GroupedStream<std::string, Bid>& bids) {
    bids.aggregate(
        kTotals, [] { return std::int64_t{0}; },
        [](const Bid& bid, std::int64_t sum) { return sum + bid.time; });
  }

  test::World world_;
  AppOptions options_ = [this] {
    AppOptions options = world_.options("app");
    options.passes = test::kWithoutWaves;
    return options;
  }();
  std::unique_ptr<App> app_;
  StreamBuilder builder_;
};

TEST_F(RecordPath, AWindowedCountDecodesEachValueOnceAndKeepsItForALateRecord) {
  builder_.from(kBids, time_of)
      .group_by(item_of)
      .windowed_by(TimeWindows::tumbling(milliseconds(100), kNoGrace))
      .count(WindowStore<std::string, std::int64_t>{"totals"})
      .to_stream()
      .map([](const Windowed<std::string>& key, std::int64_t count) {
        return std::pair(key.key + std::to_string(key.start), count);
      })
      .to(Topic<std::string, std::int64_t>{"out"});
  fill();
  ASSERT_TRUE(run(builder_).ok());
  test::Counts expected;
  for (int start = 0; start < kPerPartition; start += 100) {
    expected["a" + std::to_string(start)] = expected["b" + std::to_string(start)] = 100;
  }
  EXPECT_EQ(world_.last_counts("out"), expected);
  EXPECT_EQ(reads(), 2 * kPerPartition);
  EXPECT_TRUE(values("app-totals-repartition").contains(bid_text("b", 5)));
}

TEST_F(RecordPath, AnUnchangedValueKeepsItsBytesOnlyInARepartitionTopic) {
  const auto bids = builder_.from(kBids, time_of);
  add_times(bids.group_by(item_of));
  bids.to(Topic<std::string, Bid>{"out"});
  bids.map_values([](const Bid& bid) { return Bid{"new", bid.time}; })
      .select_key(item_of)
      .repartition({.name = "changed"});
  fill();
  ASSERT_TRUE(run(builder_).ok());
  EXPECT_EQ(app_->store(kTotals).get("a").value(), 2 * 349 * 350);
  EXPECT_EQ(reads(), 3 * 2 * kPerPartition);  // three sub-topologies
  EXPECT_TRUE(values("app-totals-repartition").contains(bid_text("b", 5)));
  EXPECT_TRUE(values("app-changed-repartition").contains(R"({"item":"new","time":5})"));
  EXPECT_TRUE(values("out").contains(R"({"item":"b","time":5})"));
}

TEST_F(RecordPath, CountsKeepNullsApartFromOmittedValues) {
  constexpr KvStore<std::string, std::int64_t> kOther{"other"};
  const auto grouped = builder_.from(Topic<std::string, std::optional<Bid>>{"bids"})
                           .group_by([](const std::optional<Bid>&) { return "all"; })
                           .named("group");
  grouped.count(kTotals);
  grouped.count(kOther);
  send(0, "a");
  world_.produce("bids", 1, {{ByteView("k"), {}, 1, {}}});
  send(1, "b");
  ASSERT_TRUE(run(builder_).ok());
  EXPECT_EQ(values("app-group-repartition"), (std::set<std::string>{"", "null"}));
  EXPECT_EQ(app_->store(kTotals).get("all").value(), 2);
  EXPECT_EQ(app_->store(kOther).get("all").value(), 2);
}

TEST_F(RecordPath, AProgramThatNeedsOmittedValuesStopsUnderEveryPolicy) {
  options_.deserialization_exception_handler = "continue";
  options_.repartition_omits_values = false;
  builder_.from(kBids).group_by(item_of).count(kTotals);
  send(0, "a");
  ASSERT_TRUE(run(builder_).ok());
  EXPECT_EQ(values("app-totals-repartition"), std::set{bid_text("a", 1)});
  ASSERT_TRUE(app_->stop(std::chrono::seconds(10)).ok());

  world_.produce("app-totals-repartition", 0, {{ByteView("a"), ByteView(""), 1, {}}});
  StreamBuilder next;
  add_times(next.from(kBids).group_by(item_of));
  const Status stopped = run(next);
  ASSERT_FALSE(stopped.ok());
  EXPECT_NE(stopped.error().message().find("weir.repartition.omit.values"), std::string::npos);
}

TEST_F(RecordPath, TheTestDriverShowsEncodedValues) {
  builder_.from(kBids).group_by(item_of).count(kTotals);
  testing::TopologyTestDriver driver(std::move(builder_).build());
  ASSERT_TRUE(driver.pipe_bytes("bids", {{}, ByteView(bid_text("a", 1)), 1, {}}).ok());
  EXPECT_EQ(driver.read_bytes("app-totals-repartition")->value, R"({"item":"a","time":1})");
}

TEST_F(RecordPath, ATableWithATimestampFunctionDecodesOnce) {
  constexpr KvStore<std::string, Bid> kRows{"rows"};
  builder_.table_from(kBids, kRows, time_of);
  send(0, "a");
  send(0, "b");
  ASSERT_TRUE(run(builder_).ok());
  EXPECT_EQ(reads(), 2);
  EXPECT_EQ(app_->store(kRows).get("k").value()->item, "b");
}

// The joining task holds its direct input until the repartitioned one has caught up.
TEST_F(RecordPath, AHeldInputKeepsEachDecodedValueWithItsRecord) {
  world_.make_topic("direct", 2);
  const auto latest =
      builder_.from(kBids, time_of).select_key(item_of).to_table(KvStore<std::string, Bid>{"rows"});
  int joined = 0;
  builder_.from(Topic<std::string, Bid>{"direct"}, time_of)
      .join(latest, [](const Bid& bid, const Bid& row) { return std::pair(bid.time, row.time); })
      .for_each([&](const std::string& /*key*/, const auto& times, const RecordContext& context) {
        EXPECT_EQ(times.first, context.timestamp);
        EXPECT_EQ(times.first, (2 * context.offset.value()) + 1);
        EXPECT_EQ(times.second, times.first - 1);
        ++joined;
      });
  fill();
  for (int time = 1; time < kPerPartition; time += 2) {
    world_.produce("direct", partition_for_key("a", 2).value(),
                   {{ByteView("a"), ByteView(bid_text("a", time)), 1, {}}});
  }
  ASSERT_TRUE(run(builder_).ok());
  EXPECT_EQ(joined, kPerPartition / 2);
}

TEST(RecordPathValues, StayInOrderWhileTheQueueIsNeverEmpty) {
  internal::DecodedValues<std::string> values;
  constexpr int kAhead = 10;
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(values.next(3)->read(ByteView(std::to_string(i)), nullptr).ok());
    values.keep(Offset(std::int64_t{2} * i));
    if (const int next = i - kAhead; next >= 0 && next % 3 != 0) {
      EXPECT_EQ(values.take(Offset((2 * next) - 1)), nullptr);
      EXPECT_EQ(values.take(Offset(std::int64_t{2} * next))->get(), std::to_string(next));
    }
  }
}

TEST_F(RecordPath, AssumedPartitioningNeedsNoTopicAndAWrongClaimStops) {
  builder_.from(kBids).select_key(item_of).assume_partitioned().group_by_key().count(kTotals);
  for (int i = 0; i < 6; ++i) {
    send(i % 2, std::to_string(i % 4));
  }
  ASSERT_TRUE(run(builder_).ok());
  EXPECT_FALSE(world_.memory.admin().describe_topic("app-totals-repartition").ok());
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(app_->store(kTotals).get(std::to_string(i)).value(), i < 2 ? 2 : 1);
  }
  send(1, "0");
  const Status stopped = test::drain(world_, *app_);
  ASSERT_FALSE(stopped.ok());
  EXPECT_NE(stopped.error().message().find("assume_partitioned"), std::string::npos);
}

TEST_F(RecordPath, AssumedPartitioningBeforeAJoinNeedsTheDefaultPartitioner) {
  const auto table = builder_.table_from(Topic<std::string, std::int64_t>{"out"}, kTotals);
  builder_.from(kBids).select_key(item_of).assume_partitioned().join(
      table, [](const Bid& bid, std::int64_t total) { return bid.time + total; });
  const int home = partition_for_key("a", 2).value();
  send(home, "a");
  ASSERT_TRUE(run(builder_).ok());
  send(1 - partition_for_key("b", 2).value(), "b");
  const Status stopped = test::drain(world_, *app_);
  ASSERT_FALSE(stopped.ok());
  EXPECT_NE(stopped.error().message().find("default partitioner"), std::string::npos);
}

}  // namespace weir::record_path_test

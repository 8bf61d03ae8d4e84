#include "tests/operators/upgrade/upgrade_world.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/state/aggregate_serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <limits>

namespace weir::test::top_and_columns_test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Driver = testing::TopologyTestDriver;
using Text = std::string;
using Grouped = GroupedStream<Text, Text>;

constexpr Topic<Text, Text> kText{"in"};
constexpr Topic<Text, Ranked<Text>> kRanks{"ranks"};
constexpr Topic<Windowed<Text>, Ranked<Text>> kWindowRanks{"ranks"};
constexpr Topic<Windowed<Text>, std::int64_t> kWindowCounts{"out"};

std::size_t length_of(const Text& text) {
  return text.size();
}
Text itself(const Text& text) {
  return text;
}
TimeWindows tens() {
  return TimeWindows::tumbling(milliseconds(10), kNoGrace);
}

Topology by_key(const std::function<void(const Grouped&)>& add) {
  StreamBuilder builder;
  add(builder.from(kText).group_by_key());
  return std::move(builder).build();
}
Topology by_value(const std::function<void(const Grouped&)>& add) {
  StreamBuilder builder;
  add(builder.from(kText).group_by(&itself));
  return std::move(builder).build();
}

void send(Driver& driver, const std::vector<Text>& values, Timestamp time) {
  for (const Text& value : values) {
    ASSERT_TRUE(driver.pipe(kText, "k", value, time).ok());
  }
}
template <class K>
std::vector<Text> ranks_in(Driver& driver, Topic<K, Ranked<Text>> topic) {
  std::vector<Text> ranks;
  for (const auto& record : driver.read_all(topic)) {
    ranks.push_back(
        fmt::format("{} {} @{}", record.value->rank, record.value->value, record.timestamp));
  }
  return ranks;
}
std::vector<Text> counts_in(Driver& driver) {
  std::vector<Text> counts;
  for (const auto& record : driver.read_all(kWindowCounts)) {
    counts.push_back(fmt::format("{} {}: {}", record.key->key, record.key->start, *record.value));
  }
  return counts;
}

template <class T>
void expect_sorted_scores(const std::vector<T>& scores) {
  Text previous;
  for (const T& score : scores) {
    Text bytes;
    internal::append_score(score, bytes);
    EXPECT_LT(previous, bytes);
    EXPECT_TRUE(previous.empty() || !bytes.starts_with(previous));
    previous = bytes;
  }
}

TEST(TopN, OrdersEveryKindOfScore) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  expect_sorted_scores<std::int64_t>({INT64_MIN, -1, 0, 1, 256, INT64_MAX});
  expect_sorted_scores<double>({-kInfinity, -2.5, -1e-300, -0.0, 1e-300, 2.5, kInfinity});
  expect_sorted_scores<Text>({"", Text(1, '\0'), Text(2, '\0'), "\1", "a", "ab", "b", "\xff"});
  expect_sorted_scores<std::pair<Text, milliseconds>>(
      {{"a", milliseconds(-1)}, {"a", milliseconds(5)}, {"ab", milliseconds(0)}});
}

TEST(TopN, EmitsOnlyTheRanksThatChange) {
  Driver driver(
      by_key([](const Grouped& in) { in.top("top", Top::highest(3), &length_of).to(kRanks); }));
  send(driver, {"aaaa", "bb"}, 5);
  EXPECT_THAT(ranks_in(driver, kRanks), ElementsAre("1 aaaa @5", "2 bb @5"));
  send(driver, {"ccc"}, 6);
  EXPECT_THAT(ranks_in(driver, kRanks), ElementsAre("2 ccc @6", "3 bb @5"));
  send(driver, {"d", "aa"}, 7);
  send(driver, {"bc"}, 5);
  EXPECT_THAT(ranks_in(driver, kRanks), IsEmpty());
  send(driver, {"ba"}, 5);
  EXPECT_THAT(ranks_in(driver, kRanks), ElementsAre("3 ba @5"));
  EXPECT_EQ(driver.rows("top").size(), 4U);
}

TEST(TopN, MovesRanksThatAreOnlyOnDisk) {
  StreamBuilder builder;
  builder.from(kText)
      .group_by(AllKeys{})
      .top("top", Top::highest(3), &itself)
      .map([](const Ranked<Text>& ranked) { return std::pair(ranked.value, ranked.rank); })
      .to(UpgradeWorld::kOut);
  const Topology topology = std::move(builder).build();
  UpgradeWorld world;
  world.store_mode = "direct";
  world.send("ab");
  EXPECT_EQ(world.run(topology), (Counts{{"b", 1}, {"a", 2}}));
  world.send("c");
  EXPECT_EQ(world.run(topology), (Counts{{"c", 1}, {"b", 2}, {"a", 3}}));
}

TEST(TopN, KeepsTiesAndDeletesDisplacedCandidates) {
  Driver driver(by_key([](const Grouped& in) {
    in.windowed_by(tens()).top("top", Top::highest(2).with_ties(), &length_of).to(kWindowRanks);
  }));
  for (std::size_t length = 1; length <= 100; ++length) {
    send(driver, {Text(length, 'x')}, 1);
  }
  EXPECT_LT(driver.rows("top").size(), 25U);
  send(driver, {"aaa", "c", "dd", "bb", "bb"}, 12);
  EXPECT_THAT(ranks_in(driver, kWindowRanks),
              ElementsAre("1 " + Text(100, 'x') + " @9", "2 " + Text(99, 'x') + " @9"));
  ASSERT_TRUE(driver.finish_input().ok());
  EXPECT_THAT(ranks_in(driver, kWindowRanks),
              ElementsAre("1 aaa @19", "2 bb @19", "2 bb @19", "2 dd @19"));
}

TEST(TopN, OfAllKeysFollowsFinalResults) {
  Driver driver(by_value([](const Grouped& in) {
    in.pre_aggregate()
        .windowed_by(TimeWindows::hopping(milliseconds(20), milliseconds(10), kNoGrace))
        .emit(Emit::kOnClose, ResultTime::kWindowEnd)
        .count({"counts"})
        .top_per_window("top", Top::highest(1).with_ties(), [](std::int64_t n) { return n; })
        .map_values([](const Ranked<std::int64_t>& ranked) { return ranked.value; })
        .to(kWindowCounts);
  }));
  send(driver, {"a", "a", "b"}, 15);
  send(driver, {"b", "c"}, 25);
  ASSERT_TRUE(driver.finish_input().ok());
  EXPECT_THAT(counts_in(driver), ElementsAre("a 0: 2", "a 10: 2", "b 10: 2", "b 20: 1", "c 20: 1"));
}

TEST(ProcessingTime, ClosesWithTheClockAndIgnoresTimestamps) {
  Driver driver(by_key([](const Grouped& in) {
                  in.windowed_by(tens().in_processing_time())
                      .emit(Emit::kOnClose)
                      .count({"counts"})
                      .to_stream()
                      .to(kWindowCounts);
                }),
                {.now = 103, .errors = {}, .idle_advance_ms = 1});
  send(driver, {"a"}, 5000);
  send(driver, {"a"}, 1);
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(6)).ok());
  EXPECT_THAT(counts_in(driver), IsEmpty());
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(1)).ok());
  EXPECT_THAT(counts_in(driver), ElementsAre("k 100: 2"));
  send(driver, {"a"}, 2);
  ASSERT_TRUE(driver.finish_input().ok());
  send(driver, {"a"}, 3);
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(100)).ok());
  EXPECT_THAT(counts_in(driver), ElementsAre("k 110: 1", "k 120: 1"));
}

TEST(DistinctCounts, StartAgainWhenTheirRowExpires) {
  constexpr KvStore<Text, std::int64_t> kStore{"values"};
  Driver driver(by_key([&](const Grouped& in) {
    in.count_distinct(kStore, &itself).expire_after(milliseconds(100));
  }));
  send(driver, {"a", "b", "a", ""}, 1);
  EXPECT_EQ(driver.get(kStore, "k"), 3);
  send(driver, {"a", "a"}, 500);
  EXPECT_EQ(driver.get(kStore, "k"), 1);
}

// Partial rows are searched while they are small, and indexed later.
TEST(DistinctCounts, KeepEachValueOnceInPartialRowsOfEverySize) {
  UpgradeWorld world;
  world.send("ab");
  Counts expected;
  std::vector<std::pair<Text, Text>> records;
  for (int size = 1; size <= 40; ++size) {
    expected[std::to_string(size)] = size;
    for (int i = 0; i < 3 * size; ++i) {
      records.emplace_back(std::to_string(size), std::to_string(i % size));
    }
  }
  StreamBuilder builder;
  builder.from(kText)
      .flat_map([&records](const Text& /*value*/) { return records; })
      .group_by_key()
      .pre_aggregate()
      .count_distinct({"values"}, &itself)
      .to_stream()
      .to(UpgradeWorld::kOut);
  EXPECT_EQ(world.run(std::move(builder).build()), expected);
}

TEST(DistinctCounts, SplitLargePartialRows) {
  UpgradeWorld world;
  world.send("ab");
  StreamBuilder builder;
  builder.from(kText)
      .flat_map_values([](const Text& /*value*/) {
        std::vector<Text> values;
        values.reserve(2000);
        for (int i = 0; i < 2000; ++i) {
          values.push_back(fmt::format("{:1000}", i % 1500));
        }
        return values;
      })
      .group_by([](const Text& /*value*/) { return Text("k"); })
      .pre_aggregate()
      .count_distinct({"values"}, &itself)
      .to_stream()
      .to(UpgradeWorld::kOut);
  EXPECT_EQ(world.run(std::move(builder).build()), (Counts{{"k", 1500}}));
  for (const auto& record : world.memory.records({"wc-values-repartition", PartitionId(0)})) {
    EXPECT_LT(record.value->size(), 140'000U);
  }
}

TEST(WindowPreAggregation, CountsNullValuesAndTheRecordsOfAnEarlierProgram) {
  const auto topology = [](bool is_combined) {
    StreamBuilder builder;
    const auto grouped = builder.from(Topic<Text, std::optional<Text>>{"in"})
                             .group_by([](const std::optional<Text>&) { return Text("k"); });
    (is_combined ? grouped.pre_aggregate().windowed_by(tens()).count({"counts"})
                 : grouped.windowed_by(tens()).count({"counts"}))
        .to_stream()
        .select_key([](const Windowed<Text>& key, std::int64_t) { return key.key; })
        .to(UpgradeWorld::kOut);
    return std::move(builder).build();
  };
  UpgradeWorld world;
  const RecordRef null_value{ByteView("k"), {}, 1000, {}};
  world.send("ab");
  EXPECT_EQ(world.run(topology(false)), (Counts{{"k", 2}}));
  world.produce("wc-counts-repartition", 0, {null_value});
  world.send("k", 0, "wc-counts-repartition");
  world.produce("in", 0, {null_value, null_value});
  EXPECT_EQ(world.run(topology(true)), (Counts{{"k", 6}}));
}

TEST(WindowUpgrades, RefuseOtherRanksAndClocksButAcceptOtherColumns) {
  struct Row {
    std::int64_t records = 0;
    std::int64_t values = 0;
  };
  const auto topology = [](std::size_t ranks, bool counts_records, const TimeWindows& windows) {
    return by_key([&](const Grouped& in) {
      const auto columns = Columns<Text, Row>().count_distinct(&Row::values, &itself);
      in.top("top", Top::highest(ranks), &length_of);
      in.aggregate({"rows"}, counts_records ? columns.count(&Row::records) : columns);
      in.windowed_by(windows).count({"counts"});
    });
  };
  UpgradeWorld world(2);
  world.send("abcd");
  world.run(topology(2, false, tens()));
  EXPECT_THAT(world.refusal(topology(3, false, tens())), HasSubstr("the 3 highest scores"));
  EXPECT_THAT(world.refusal(topology(2, false, tens().in_processing_time())),
              HasSubstr("in processing time"));
  world.send("abcd");
  world.run(topology(2, true, tens()), "loss:rows");
}

TEST(WindowMistakes, NameTheOperatorAndTheRemedy) {
  const Topology topology = by_key([](const Grouped& in) {
    const TimeWindows sliding = TimeWindows::sliding(milliseconds(5), kNoGrace);
    in.top("a", Top::highest(0), &length_of);
    in.top("b", Top::highest(1).with_ties(), &length_of);
    in.windowed_by(sliding).top("c", Top::highest(1), &length_of);
    in.windowed_by(sliding).count_distinct({"d"}, &itself);
    in.windowed_by(sliding.in_processing_time()).count({"e"});
    in.windowed_by(tens()).emit(Emit::kOnUpdate, ResultTime::kWindowEnd).count({"f"});
    in.windowed_by(tens()).count({"g"}).top_per_window("h", Top::highest(1),
                                                       [](std::int64_t n) { return n; });
  });
  ASSERT_FALSE(topology.status().ok());
  for (const char* text :
       {"'a' has 0 ranks", "'b': with_ties() needs windows", "'c': top() is not available",
        "'d': count_distinct() is not available", "processing time: use tumbling",
        "'f': only final results", "'h' must follow"}) {
    EXPECT_THAT(Text(topology.status().error().message()), HasSubstr(text));
  }
}

}  // namespace
}  // namespace weir::test::top_and_columns_test

#include "tests/operators/upgrade/upgrade_world.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/state/aggregate_serde.h>

#include <stdexcept>

namespace weir::test::skipped_and_discarded_test {

// Cannot be written with exactly two records.
struct Tally {
  std::int64_t records = 0;
  std::int64_t values = 0;
};
// Cannot be written if it is "z", and cannot be read if it is "y".
struct Letter {
  std::string text;
};

}  // namespace weir::test::skipped_and_discarded_test

namespace weir {

template <>
struct Serde<test::skipped_and_discarded_test::Tally> {
  using Tally = test::skipped_and_discarded_test::Tally;
  static constexpr std::string_view kName = "tally";
  static void write(const Tally& tally, std::string& out) {
    if (tally.records == 2) {
      throw std::runtime_error("two");
    }
    out += {static_cast<char>(tally.records), static_cast<char>(tally.values)};
  }
  static Result<Tally> read(ByteView bytes) { return Tally{bytes.at(0), bytes.at(1)}; }
};

template <>
struct Serde<test::skipped_and_discarded_test::Letter> {
  using Letter = test::skipped_and_discarded_test::Letter;
  static constexpr std::string_view kName = "letter";
  static void write(const Letter& letter, std::string& out) {
    if (letter.text == "z") {
      throw std::runtime_error("z");
    }
    out += letter.text;
  }
  static Result<Letter> read(ByteView bytes) {
    if (bytes == "y") {
      return Error(Errc::kCorrupt, "y");
    }
    return Letter{std::string(bytes)};
  }
};

}  // namespace weir

namespace weir::test::skipped_and_discarded_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using Driver = testing::TopologyTestDriver;
using Text = std::string;

constexpr Topic<Text, Text> kInput{"in"};
constexpr Topic<Text, std::int64_t> kNumbers{"out"};

Text text_of(const Text& text) {
  return text;
}
Text window_key(const Windowed<Text>& key, std::int64_t /*value*/) {
  return key.key;
}
TimeWindows days() {
  return TimeWindows::tumbling(std::chrono::hours(24), kNoGrace);
}
Driver::Options skipping(ErrorResponse ErrorPolicies::* handler) {
  Driver::Options options;
  options.errors.*handler = ErrorResponse::kContinue;
  return options;
}

TEST(DistinctCounts, IncludeValuesThatASkippedRecordHadFirst) {
  for (const bool has_windows : {false, true}) {
    StreamBuilder builder;
    const auto grouped = builder.from(kInput).group_by_key();
    const auto columns =
        Columns<Text, Tally>()
            .count(&Tally::records, [](const Text& text) { return text.size() == 1; })
            .count_distinct(&Tally::values, [](const Text& text) { return text.substr(0, 1); });
    const auto values = [](const Tally& tally) { return tally.values; };
    if (has_windows) {
      const auto rows = grouped.windowed_by(days()).aggregate({"rows"}, columns);
      rows.to_stream().map_values(values).select_key(&window_key).to(kNumbers);
    } else {
      grouped.aggregate({"rows"}, columns).to_stream().map_values(values).to(kNumbers);
    }
    Driver driver(std::move(builder).build(), skipping(&ErrorPolicies::processing));
    for (const char* value : {"a", "b", "aa", "bb", "bb"}) {  // "b" is skipped
      ASSERT_TRUE(driver.pipe(kInput, "k", value, 1).ok());
    }
    std::vector<std::int64_t> counts;
    for (const auto& record : driver.read_all(kNumbers)) {
      counts.push_back(record.value.value());
    }
    EXPECT_EQ(counts, (std::vector<std::int64_t>{1, 1, 2, 2})) << has_windows;
  }
}

TEST(TopN, SkippedCandidatesDisplaceNothing) {
  for (const auto& [handler, skipped] : {std::pair(&ErrorPolicies::production, "z"),
                                         std::pair(&ErrorPolicies::deserialization, "y")}) {
    StreamBuilder builder;
    builder.from(kInput)
        .map_values([](const Text& text) { return Letter{text}; })
        .group_by([](const Letter& /*letter*/) { return Text("all"); })
        .pre_aggregate()
        .top("top", Top::highest(1), &Letter::text)
        .map([](const Ranked<Letter>& best) { return std::pair(best.value.text, best.rank); })
        .to(kNumbers);
    Driver driver(std::move(builder).build(), skipping(handler));
    ASSERT_TRUE(driver.pipe(kInput, "k", skipped, 1).ok());
    ASSERT_TRUE(driver.pipe(kInput, "k", "a", 2).ok());
    const auto results = driver.read_all(kNumbers);
    ASSERT_EQ(results.size(), 1U) << skipped;
    EXPECT_EQ(results.front().key, "a");
  }
}

Topology distinct_counts_in(const Text& store) {
  StreamBuilder builder;
  builder.from(kInput)
      .group_by_key()
      .count_distinct(KvStore<Text, std::int64_t>::named(store), &text_of)
      .to_stream()
      .to(kNumbers);
  return std::move(builder).build();
}

TEST(DistinctCounts, AreNotKeptWithoutTheirValues) {
  UpgradeWorld world;
  world.send("a");
  world.run(distinct_counts_in("p"));
  world.send("a");
  EXPECT_THAT(world.refusal(distinct_counts_in("q"), "rename:p=q,discard:p-distinct"),
              AllOf(HasSubstr("without the entries of store p-distinct"), HasSubstr("discard:p.")));
  EXPECT_EQ(world.run(distinct_counts_in("q"), "rename:p=q,rename:p-distinct=q-distinct"),
            each_has("a", 1));
  world.send("a");
  EXPECT_EQ(world.run(distinct_counts_in("r"), "discard:q,rename:q-distinct=r-distinct,loss:r"),
            each_has("a", 1));
  world.send("a");
  EXPECT_EQ(world.run(distinct_counts_in("s"), "rename:r=s,discard:r-distinct,discard:r,loss:s"),
            each_has("a", 1));
}

TEST(DistinctCounts, MoveWithTheirValues) {
  UpgradeWorld world(2);
  world.send("abcdefgh");
  world.run(distinct_counts_in("p"));
  world.grow(3);
  world.send("abcdefgh");
  EXPECT_EQ(world.run(distinct_counts_in("p")), each_has("abcdefgh", 1));
  EXPECT_EQ(world.partitions("wc-p-distinct-changelog"), 3);
}

// Each record adds an entry to its key's map, and gives the sum of the entries.
template <class V>
Topology sum_of_map() {
  static constexpr MapState<std::int64_t, V> kEntries{"entries"};
  StreamBuilder builder;
  const auto add = [](const Record<Text, Text>& /*record*/, auto& key) {
    const auto entries = key.store(kEntries);
    entries.put(static_cast<std::int64_t>(entries.size()), 1);
    std::int64_t sum = 0;
    entries.for_each([&](std::int64_t /*field*/, V value) { sum += value; });
    key.forward(sum);
  };
  builder.from(kInput)
      .group_by_key()
      .process<void, std::int64_t>("sums", add, kEntries)
      .to(kNumbers);
  if constexpr (std::is_same_v<V, std::int64_t>) {
    builder.upgrade<std::int32_t>(kEntries, [](std::int32_t old) { return V{10} * old; });
  }
  return std::move(builder).build();
}

TEST(CompanionStores, OfAMapAreConvertedMovedAndDiscardedTogether) {
  UpgradeWorld world(2);
  world.send("abcdefghabcdefgh");
  EXPECT_EQ(world.run(sum_of_map<std::int32_t>()), each_has("abcdefgh", 2));
  EXPECT_THAT(world.refusal(sum_of_map<std::int16_t>(), "discard:entries"),
              HasSubstr("without the entries of store entries"));
  world.send("abcdefgh");
  EXPECT_EQ(world.run(sum_of_map<std::int64_t>()), each_has("abcdefgh", 21));
  world.grow(3);
  world.send("abcdefgh");
  EXPECT_EQ(world.run(sum_of_map<std::int64_t>()), each_has("abcdefgh", 22));
  world.send("abcdefgh");
  EXPECT_EQ(world.run(sum_of_map<std::int16_t>(), "discard:entries,discard:entries-index"),
            each_has("abcdefgh", 1));
}

TEST(CompanionStores, OfARollingFrameMoveTogetherAndRefuseAnotherFrame) {
  struct Frame {
    std::int64_t records = 0;
  };
  const auto last = [](std::int64_t records, const char* name = "last") {
    StreamBuilder builder;
    builder.from(kInput)
        .group_by_key()
        .rolling(name, Last::records(records), Columns<Text, Frame>().count(&Frame::records))
        .map_values(&Frame::records)
        .to(kNumbers);
    return std::move(builder).build();
  };
  UpgradeWorld world(2);
  world.send("abcdefghabcdefgh");
  world.run(last(3));
  world.grow(3);
  world.send("abcdefghabcdefgh");
  EXPECT_EQ(world.run(last(3)), each_has("abcdefgh", 3));
  EXPECT_THAT(world.refusal(last(4)), HasSubstr("of the last 3 records"));
  EXPECT_THAT(world.refusal(last(3, "other"), "rename:last=other,discard:last-frame"),
              HasSubstr("without the entries of store last-frame"));
}

TEST(CompanionStores, OfAJoinAreKeptOrDiscardedTogether) {
  const auto joined = [](const char* name) {
    StreamBuilder builder;
    builder.from(kInput)
        .join(builder.from(Topic<Text, Text>{"right"}), kJoinForever,
              [](const Text&, const Text&) { return std::int64_t{1}; }, {.name = name})
        .to(kNumbers);
    return std::move(builder).build();
  };
  UpgradeWorld world;
  world.make_topic("right", 1);
  world.send("a");
  world.run(joined("j"));
  EXPECT_THAT(world.refusal(joined("k"), "rename:j-join-keys=k-join-keys,discard:j-join-records"),
              HasSubstr("without the entries of store j-join-records"));
  EXPECT_THAT(
      world.refusal(joined("k"), "discard:j-join-keys,rename:j-join-records=k-join-records"),
      HasSubstr("without the entries of store j-join-keys"));
  world.send("a", 0, "right");
  EXPECT_EQ(
      world.run(joined("k"), "rename:j-join-keys=k-join-keys,rename:j-join-records=k-join-records"),
      each_has("a", 1));
}

TEST(ProcessingTime, KeepsTheClockAfterTheEndOfTheInput) {
  StreamBuilder builder;
  builder.from(kInput)
      .group_by_key()
      .windowed_by(days().in_processing_time())
      .emit(Emit::kOnClose)
      .count({"counts"})
      .to_stream()
      .map([](const Windowed<Text>& day, std::int64_t) { return std::pair(day.key, day.start); })
      .to(kNumbers);
  Driver driver(std::move(builder).build(), {.now = 103, .errors = {}});
  for (const std::int64_t start : {0, 86'400'000}) {
    ASSERT_TRUE(driver.pipe(kInput, "k", "a", 1).ok());
    ASSERT_TRUE(driver.finish_input().ok());
    const auto results = driver.read_all(kNumbers);
    ASSERT_EQ(results.size(), 1U);
    EXPECT_EQ(results.front().value, start);
    EXPECT_EQ(results.front().timestamp, 103);  // also that of the changelog record
  }
}

TEST(FutureResults, AreNotSkipped) {
  StreamBuilder builder;
  builder.from(kInput)
      .group_by_key()
      .windowed_by(days())
      .emit(Emit::kOnClose, ResultTime::kWindowEnd)
      .count({"counts"})
      .to_stream()
      .map([](const Windowed<Text>& day, std::int64_t) { return std::pair(day.key, Letter{"z"}); })
      .to(Topic<Text, Letter>{"out"});
  Driver driver(std::move(builder).build(), skipping(&ErrorPolicies::production));
  ASSERT_TRUE(driver.pipe(kInput, "k", "a", 1).ok());
  ASSERT_TRUE(driver.pipe(kInput, "k", "a", 86'400'000).ok());  // the first day's is skipped
  const Status finished = driver.finish_input();
  ASSERT_FALSE(finished.ok());
  EXPECT_THAT(Text(finished.error().message()), HasSubstr("future timestamp 172799999"));
}

TEST(FutureResults, AreWrittenAfterARestartIfATopicRefusedThem) {
  StreamBuilder builder;
  builder.from(kInput)
      .group_by_key()
      .windowed_by(days())
      .emit(Emit::kOnClose, ResultTime::kWindowEnd)
      .count({"counts"})
      .to_stream()
      .select_key(&window_key)
      .to(kNumbers);
  const Topology topology = std::move(builder).build();
  for (const char* guarantee : {"at_least_once", "exactly_once_v2"}) {
    UpgradeWorld world;
    world.guarantee = guarantee;
    world.on_exception = "continue";
    world.send("aa");
    {
      const std::unique_ptr<App> app = world.create(topology);
      ASSERT_TRUE(app->start().ok());
      ASSERT_TRUE(drain(world, *app).ok());
      world.memory.fail_next(testing::MemoryBackend::FaultPoint::kSend,
                             Error(Errc::kInvalidTimestamp, "too far ahead"));
      const auto watch = app->finish_input();
      ASSERT_TRUE(watch.ok());
      const Status finished = step_until(world, *app, [&] {
        const Result<bool> done = (*watch)->done();  // starts the closing rounds
        return done.ok() && *done;
      });
      ASSERT_FALSE(finished.ok());
      EXPECT_THAT(Text(finished.error().message()), HasSubstr("too far ahead"));
    }
    world.send("a");
    world.produce("in", 0, {{ByteView("b"), ByteView("b"), 86'400'000, {}}});
    EXPECT_EQ(world.run(topology), each_has("a", 3)) << guarantee;
  }
}

}  // namespace
}  // namespace weir::test::skipped_and_discarded_test

#include "operators/task/expiry_queue.h"
#include "tests/operators/support/model_world.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

namespace weir::test::event_time {
namespace {

using Driver = testing::TopologyTestDriver;
using Lines = std::vector<Text>;
using Ms = std::chrono::milliseconds;

constexpr Topic<Text, Text> kEvents{"in"};
constexpr Topic<Text, Text> kResults{"out"};
constexpr Topic<Text, Text> kRefused{"refused"};
constexpr KvStore<Text, Text> kLatest{"latest"};

Timestamp time_in(const Text& value) {
  return std::stoll(value);
}

std::optional<Text> last_digit(const Text& value) {
  return value.ends_with('0') ? std::nullopt : std::optional(value.substr(value.size() - 1));
}

template <class Records>
Lines lines_of(const Records& records) {
  Lines lines;
  lines.reserve(records.size());
  for (const auto& record : records) {
    lines.push_back(fmt::format("{}={}@{}", record.key.value_or("-"), record.value.value_or("-"),
                                record.timestamp));
  }
  return lines;
}

Topology copy_with_payload_time() {
  StreamBuilder builder;
  builder.from(kEvents, &time_in).to(kResults);
  return std::move(builder).build();
}

struct TimeWorld : ModelWorld {
  TimeWorld() : ModelWorld(1, {}) {
    for (const char* topic : {"other", "out", "refused"}) {
      make_topic(topic, 1);
    }
    settings.dead_letter_topic = "refused";
    settings.statestore_cache_max_bytes = 0;
  }
  void send(const Text& topic, const Lines& values) {
    std::vector<RecordRef> records;
    records.reserve(values.size());
    for (const Text& value : values) {
      records.push_back(
          {.key = ByteView("k"), .value = ByteView(value), .timestamp = 7, .headers = {}});
    }
    produce(topic, 0, records);
  }
  Status run(const Topology& topology, bool ends_in_crash = false) {
    const auto app = make_app(topology, settings);
    WEIR_TRY(app->start());
    WEIR_TRY(drain(*this, *app));
    return ends_in_crash ? Status() : app->stop(Ms(60'000));
  }
  AppOptions settings = options("m");
};

TEST(EventTime, MergesInputsByPayloadTime) {
  TimeWorld world;
  world.send("in", {"10", "40"});
  world.send("other", {"20", "30", "50"});
  StreamBuilder builder;
  builder.from({kEvents, Topic<Text, Text>{"other"}}, &time_in).to(kResults);
  ASSERT_TRUE(world.run(std::move(builder).build()).ok());
  EXPECT_EQ(lines_of(world.read("out", 0)),
            (Lines{"k=10@10", "k=20@20", "k=30@30", "k=40@40", "k=50@50"}));
}

TEST(EventTime, ExtractorErrorNamesItsRecord) {
  TimeWorld world;
  world.send("in", {"10", "20", "soon", "30"});
  const Status done = world.run(copy_with_payload_time());
  ASSERT_FALSE(done.ok());
  EXPECT_NE(done.error().message().find("in-0 offset 2"), Text::npos) << done.error().message();
}

TEST(EventTime, RefusedRecordsAreKeptAndDoNotAdvanceTime) {
  TimeWorld world;
  world.settings.processing_exception_handler = "continue";
  world.settings.timestamp_after_max_ms = 1000;
  world.settings.timestamp_extractor = "UsePartitionTimeOnInvalidTimestamp";
  world.send("in", {"soon", "10", "9000000000000000", "-1", "9000000000000001"});
  ASSERT_TRUE(world.run(copy_with_payload_time()).ok());
  world.send("in", {"-2"});
  ASSERT_TRUE(world.run(copy_with_payload_time()).ok());
  EXPECT_EQ(lines_of(world.read("out", 0)), (Lines{"k=10@10", "k=-1@10", "k=-2@10"}));
  EXPECT_EQ(lines_of(world.read("refused", 0)),
            (Lines{"k=soon@7", "k=9000000000000000@7", "k=9000000000000001@7"}));
}

TEST(EventTime, FutureLimitIsInclusive) {
  Driver::Options options;
  options.now = 1000;
  options.timestamp_after_max_ms = 50;
  options.errors.dead_letter_topic = "refused";
  StreamBuilder builder;
  builder.from(kEvents).to(kResults);
  Driver driver(std::move(builder).build(), options);
  ASSERT_TRUE(driver.pipe(kEvents, "k", "a", 1051).ok());
  ASSERT_TRUE(driver.pipe(kEvents, "k", "b", 1050).ok());
  EXPECT_EQ(lines_of(driver.read_all(kResults)), Lines{"k=b@1050"});
  EXPECT_EQ(lines_of(driver.read_all(kRefused)), Lines{"k=a@1051"});
  EXPECT_EQ(driver.dropped(), 1);
}

TEST(EventTime, TombstoneGetsPartitionTime) {
  StreamBuilder builder;
  const auto in_seconds = [](const Text& /*key*/, const Text& value) {
    return std::chrono::sys_seconds(std::chrono::seconds(time_in(value)));
  };
  builder.table_from(kEvents, kLatest, in_seconds).to_stream().to(kResults);
  Driver driver(std::move(builder).build());
  ASSERT_TRUE(driver.pipe(kEvents, "k", "3", 99'000).ok());
  ASSERT_TRUE(driver.pipe(kEvents, "k", std::nullopt, 99'000).ok());
  EXPECT_EQ(lines_of(driver.read_all(kResults)), (Lines{"k=3@3000", "k=-@3000"}));
}

TEST(EventTime, InvalidPlansAreRefused) {
  StreamBuilder builder;
  builder.from(kEvents).distinct("seen", Ms(0)).to_table().expire_after(Ms(5));
  builder.from(kEvents, &time_in).to_table(kLatest).expire_after(Ms(-1));
  const Topology topology = std::move(builder).build();
  ASSERT_FALSE(topology.status().ok());
  for (const char* part : {"distinct 'seen'", "pass a KvStore", "store 'latest'", "extractor"}) {
    EXPECT_NE(topology.status().error().message().find(part), Text::npos) << part;
  }
}

TEST(EventTime, IdleTimeExpiresRows) {
  Driver::Options options;
  options.idle_advance_ms = 10;
  StreamBuilder builder;
  builder.table_from(kEvents, kLatest).expire_after(Ms(100)).to_stream().to(kResults);
  Driver driver(std::move(builder).build(), options);
  ASSERT_TRUE(driver.advance_wall_clock(Ms(5000)).ok());
  ASSERT_TRUE(driver.pipe(kEvents, "k", "v", 20).ok());
  ASSERT_TRUE(driver.advance_wall_clock(Ms(90)).ok());
  EXPECT_EQ(driver.get(kLatest, "k"), "v");
  ASSERT_TRUE(driver.advance_wall_clock(Ms(10)).ok());
  EXPECT_EQ(lines_of(driver.read_all(kResults)), (Lines{"k=v@20", "k=-@120"}));
}

TEST(EventTime, RowsOfACogroupExpire) {
  constexpr Topic<Text, Text> kOther{"other"};
  const auto append = [](const Text& value, const Text& all) { return all + value; };
  StreamBuilder builder;
  builder.from(kEvents)
      .group_by_key()
      .cogroup(append)
      .cogroup(builder.from(kOther).group_by_key(), append)
      .aggregate(kLatest, [] { return Text(); })
      .expire_after(Ms(100))
      .to_stream()
      .to(kResults);
  Driver driver(std::move(builder).build());
  ASSERT_TRUE(driver.pipe(kEvents, "k", "a", 10).ok());
  ASSERT_TRUE(driver.pipe(kOther, "k", "b", 20).ok());
  ASSERT_TRUE(driver.pipe(kEvents, "k", "c", 120).ok());
  EXPECT_EQ(lines_of(driver.read_all(kResults)),
            (Lines{"k=a@10", "k=ab@20", "k=-@120", "k=c@120"}));
}

Topology changes_only() {
  StreamBuilder builder;
  builder.table_from(kEvents, kLatest).emit_on_change().to(kResults);
  return std::move(builder).build();
}

TEST(EventTime, EmitOnChangeRepeatsOnlyAfterAnAtLeastOnceCrash) {
  for (const bool is_exact : {false, true}) {
    TimeWorld world;
    world.settings.processing_guarantee = is_exact ? "exactly_once_v2" : "at_least_once";
    world.send("in", {"a", "a", "b", "b", "a"});
    ASSERT_TRUE(world.run(changes_only()).ok());
    world.send("in", {"a", "c"});
    ASSERT_TRUE(world.run(changes_only(), true).ok());
    for (int run = 0; run < 2; ++run) {
      world.send("in", {"c"});
      ASSERT_TRUE(world.run(changes_only()).ok());
    }
    Lines expected = {"k=a@7", "k=b@7", "k=a@7", "k=c@7", "k=c@7"};
    expected.resize(is_exact ? 4 : 5);
    EXPECT_EQ(lines_of(world.read("out", 0)), expected);
  }
}

ModelWorld::Shape three_partitions() {
  ModelWorld::Shape shape;
  shape.partitions = 3;
  shape.keys = 25;
  return shape;
}

void count_into(ModelRows& rows, const Text& key, Timestamp timestamp) {
  ModelRow& row = rows.try_emplace(key, ModelRow{"0", 0}).first->second;
  row = {std::to_string(std::stoll(row.value) + 1), std::max(row.timestamp, timestamp)};
}

// Compares the store "counts" with the model whenever a randomly crashing application is drained.
void expect_counts(ModelWorld& world, const Topology& topology,
                   const std::function<ModelRows(const std::vector<ModelRecord>&)>& model) {
  live(
      world, [&] { return topology; }, model_inputs(100'000),
      [&](const ModelLife& life) {
        if (!life.drained) {
          return;
        }
        ModelRows expected;
        for (const auto& partition : world.inputs) {
          expected.merge(model(partition));
        }
        EXPECT_EQ(world.last(world.changelog("counts"), ValueIs::kLong), expected);
      });
}

TEST(EventTime, DistinctAgreesWithModel) {
  ModelWorld world(model_seed(11), three_partitions());
  StreamBuilder builder;
  builder.from(kEvents).distinct("seen", Ms(800), &last_digit).group_by_key().count(kCounts);
  expect_counts(world, std::move(builder).build(), [](const std::vector<ModelRecord>& records) {
    ModelRows rows;
    std::map<std::pair<Text, Text>, Timestamp> first;
    Timestamp now = 0;
    for (const ModelRecord& record : records) {
      if (!record.key || !record.value) {
        continue;
      }
      if (const auto id = last_digit(*record.value)) {
        now = std::max(now, record.timestamp);
        std::erase_if(first, [&](const auto& seen) { return seen.second + 800 <= now; });
        const bool is_late = record.timestamp + 800 <= now;
        if (is_late || !first.try_emplace({*record.key, *id}, record.timestamp).second) {
          continue;
        }
      }
      count_into(rows, *record.key, record.timestamp);
    }
    return rows;
  });
  EXPECT_LT(world.last(world.changelog("seen")).size(), 250);  // of 675 identities
}

// The world writes its partitions in no common order of time, and rows expire by the time of all.
TEST(EventTime, TableTtlAgreesWithModel) {
  ModelWorld::Shape shape = three_partitions();
  shape.partitions = 1;
  ModelWorld world(model_seed(12), shape);
  world.make_topic("out", 1);
  StreamBuilder builder;
  builder.from(kEvents).group_by_key().count(kCounts).expire_after(Ms(700)).emit_on_change().to(
      Topic<Text, std::int64_t>{"out"});
  expect_counts(world, std::move(builder).build(), [](const std::vector<ModelRecord>& records) {
    ModelRows rows;
    Timestamp now = 0;
    for (const ModelRecord& record : records) {
      now = std::max(now, record.timestamp);
      std::erase_if(rows, [&](const auto& row) { return row.second.timestamp + 700 <= now; });
      if (record.key && record.value) {
        count_into(rows, *record.key, record.timestamp);
      }
    }
    return rows;
  });
  EXPECT_EQ(world.last_counts("out"), world.last_counts(world.changelog("counts")));
}

TEST(EventTime, ExpiryQueueHandlesMoreKeysThanItHolds) {
  const testing::ManualClock clock;
  const auto store = state::KeyValueStore::open({.name = "s", .mode = state::StoreMode::kMemory},
                                                nullptr, nullptr, clock)
                         .value();
  internal::ExpiryQueue queue(*store, 700);
  std::map<Text, Timestamp> model;
  Rng rng(model_seed(13));
  for (Timestamp step = 0; step < 2000; ++step) {
    const Timestamp now = step / 20;
    const Text key = std::to_string(rng.below(80));
    model[key] = now + rng.between(0, 6);
    ASSERT_TRUE(store->put(key, ByteView("v"), model[key]).ok());
    queue.written(key, model[key]);
    while (auto* entry = queue.pop(now).value()) {
      const Text expired(state::KeyValueStore::key(*entry));
      ASSERT_LE(model.at(expired), now);
      model.erase(expired);
      ASSERT_TRUE(store->put(entry, NullableBytes(), now).ok());
    }
    ASSERT_TRUE(std::ranges::all_of(model, [&](const auto& row) { return row.second > now; }));
  }
}

TEST(EventTime, ExpiryQueueSkipsMoreUpdatedRowsThanFitInMemory) {
  const testing::ManualClock clock;
  const auto database = state::make_memory_checkpoints();
  const auto checkpoints = database->open_store("s-0").value();
  const auto store = state::KeyValueStore::open({.name = "s", .hot_bytes_max = 100'000},
                                                checkpoints.get(), nullptr, clock)
                         .value();
  internal::ExpiryQueue queue(*store);
  ASSERT_EQ(queue.pop(0).value(), nullptr);
  const Text value(20'000, 'v');
  for (std::int64_t i = 0; i < 200; ++i) {
    const Text key = std::to_string(i % 100);
    const Timestamp time = i < 100 ? 1 : 50;
    ASSERT_TRUE(store->put(key, ByteView(value), time).ok());
    queue.written(key, time);
    ASSERT_TRUE(store->promote({.changelog_topic_id = {}, .next_offset = Offset(i + 1)}).ok());
  }
  const auto expired = queue.pop(49);
  ASSERT_TRUE(expired.ok()) << expired.error().message();
  EXPECT_EQ(*expired, nullptr);
  EXPECT_EQ(queue.oldest(), 50);
}

void expect_by_last_digit(const ModelWorld& world) {
  ModelRows counts;
  Counts sums;
  ModelRows greatest;
  for (const auto& partition : world.inputs) {
    for (const ModelRecord& record : partition) {
      if (const auto digit = last_digit(record.value.value_or("0"))) {
        count_into(counts, *digit, record.timestamp);
        sums[*digit] += std::stoll(*record.value);
        greatest[*digit] = {std::max(greatest[*digit].value, *record.value),
                            counts[*digit].timestamp};
      }
    }
  }
  EXPECT_EQ(world.last(world.changelog("counts"), ValueIs::kLong), counts);
  EXPECT_EQ(world.last(world.changelog("plain"), ValueIs::kLong), counts);
  EXPECT_EQ(world.last_counts(world.changelog("sums")), sums);
  EXPECT_EQ(world.last(world.changelog("latest")), greatest);
}

TEST(PreAggregation, AgreesWithModel) {
  ModelWorld world(model_seed(14), three_partitions());
  const auto topology = [] {
    StreamBuilder builder;
    const auto grouped = builder.from(kEvents).group_by(&last_digit).named("digits");
    grouped.pre_aggregate().count(kCounts);
    grouped.count(KvStore<Text, std::int64_t>{"plain"});
    grouped.pre_aggregate().reduce(kLatest,
                                   [](const Text& a, const Text& b) { return std::max(a, b); });
    grouped.pre_aggregate().aggregate(
        KvStore<Text, std::int64_t>{"sums"}, [] { return 0; },
        [](const Text& value, std::int64_t sum) { return sum + time_in(value); }, std::plus<>());
    return std::move(builder).build();
  };
  live(world, topology, model_inputs(100'000), [&](const ModelLife& life) {
    if (life.drained) {
      expect_by_last_digit(world);
    }
  });
}

TEST(PreAggregation, KeepsStateAndUnreadRecordsOfAPlainCount) {
  const auto topology = [](bool is_combined) {
    StreamBuilder builder;
    const auto grouped = builder.from(kEvents).group_by(&last_digit);
    is_combined ? grouped.pre_aggregate().count(kCounts) : grouped.count(kCounts);
    return std::move(builder).build();
  };
  TimeWorld world;
  world.send("in", {"1", "1", "2"});
  ASSERT_TRUE(world.run(topology(false)).ok());
  world.send("m-counts-repartition", {"8 bytes!", "x"});
  world.send("in", Lines(500, "1"));
  ASSERT_TRUE(world.run(topology(true)).ok());
  EXPECT_EQ(world.last_counts("m-counts-changelog"), (Counts{{"1", 502}, {"2", 1}, {"k", 2}}));
  EXPECT_LT(world.memory.admin().offsets({"m-counts-repartition", PartitionId(0)})->log_end,
            Offset(20));
}

TEST(PreAggregation, SkippedRecordLeavesThePartialIntact) {
  TimeWorld world;
  world.settings.processing_exception_handler = "continue";
  world.send("in", {"x1", "11", "y1", "21", "z2"});
  StreamBuilder builder;
  builder.from(kEvents)
      .group_by(&last_digit)
      .pre_aggregate()
      .aggregate(
          kLatest, [] { return Text(); },
          [](const Text& value, Text all) { return all += std::to_string(time_in(value)); },
          std::plus<>());
  ASSERT_TRUE(world.run(std::move(builder).build()).ok());
  EXPECT_EQ(world.last("m-latest-changelog"), (ModelRows{{"1", {"1121", 7}}}));
}

}  // namespace
}  // namespace weir::test::event_time

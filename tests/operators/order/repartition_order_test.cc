#include "operators/plan/order_plan.h"
#include "operators/task/input_progress.h"
#include "tests/operators/support/embedded_log_world.h"

#include <weir/operators/lanes.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace weir::test::repartition_order_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;
using Text = std::string;
using Ms = std::chrono::milliseconds;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, std::int64_t> kOut{"out"};
constexpr std::int32_t kPartitions = 4;

GroupedStream<Text, Text> by_value(const Stream<Text, Text>& stream, std::string_view name) {
  return stream.group_by([](const Text& value) { return value; }).named(name);
}

Table<Text, Text> latest(const GroupedStream<Text, Text>& grouped) {
  return grouped.reduce(KvStore<Text, Text>{"latest"},
                        [](const Text& /*older*/, const Text& newer) { return newer; });
}

Topology counts_per_second(Emit emit = Emit::kOnUpdate) {
  StreamBuilder builder;
  by_value(builder.from(kIn), "values")
      .windowed_by(TimeWindows::tumbling(Ms(1000), Grace{Ms(4000)}))
      .emit(emit)
      .count(WindowStore<Text, std::int64_t>{"counts"})
      .to_stream()
      .map([](const Windowed<Text>& window, std::int64_t count) {
        return std::pair(fmt::format("{}@{}", window.key, window.start), count);
      })
      .to(kOut);
  return std::move(builder).build();
}

TEST(OrderPlan, LeavesAPlainCountUnordered) {
  EXPECT_THAT(internal::plan_order(word_count().plan()).topics, IsEmpty());
}

TEST(OrderPlan, OrdersEveryTopicUpstreamOfAReduceAndNoOther) {
  StreamBuilder builder;
  const auto first = builder.from(kIn).repartition({.name = "first"});
  by_value(latest(by_value(first, "second")).to_stream(), "third").count(kCounts);

  EXPECT_THAT(internal::plan_order(std::move(builder).build().plan()).topics,
              ElementsAre("first-repartition", "second-repartition"));
}

TEST(OrderPlan, ReportsTheTopicsThatItCannotOrder) {
  constexpr Topic<Text, Text> kThrough{"through"};
  StreamBuilder builder;
  const auto input = builder.from(kIn);
  input.to(kThrough);
  latest(input.merge(input.repartition({.name = "loop"}))
             .merge(builder.from(kThrough))
             .group_by_key());

  const internal::OrderPlan plan = internal::plan_order(std::move(builder).build().plan());

  EXPECT_THAT(plan.topics, IsEmpty());
  EXPECT_THAT(plan.unordered, ElementsAre(Key("loop-repartition"), Key("through")));
}

// The number of keys that a left join has released after each record. As in Kafka Streams, the record at 16
// does not release the one at 5, although its window has closed.
TEST(LeftJoin, ReleasesAtTheSameRecordsAfterARestart) {
  World world;
  for (const char* topic : {"in", "right", "out"}) {
    world.make_topic(topic, 1);
  }
  std::vector<std::size_t> released;
  for (const Timestamp time : {0, 5, 8, 11, 16, 19}) {
    StreamBuilder builder;
    builder.from(kIn)
        .left_join(builder.from(Topic<Text, Text>{"right"}), JoinWindows{Ms(10), Ms(10), Ms(0)},
                   [](const Text& /*left*/, const Text* /*right*/) { return std::int64_t{1}; },
                   {.name = "pairs"})
        .to(kOut);
    const std::unique_ptr<App> app = world.make_app(std::move(builder).build(), world.options());
    ASSERT_TRUE(app->start().ok());
    const Text key = std::to_string(time);
    world.produce("in", 0, {{.key = ByteView(key), .value = ByteView(key), .timestamp = time}});
    ASSERT_TRUE(drain(world, *app).ok());
    released.push_back(world.last_counts("out").size());
  }

  EXPECT_THAT(released, ElementsAre(0U, 0U, 0U, 1U, 1U, 3U));
}

// Record i has the key k<i % 97>, the value v<i % 10> and the timestamp 10 i.
struct Replay : World {
  Replay() {
    make_topic("in", kPartitions);
    make_topic("out", 1);
  }
  void store(int begin, int end) {
    for (int i = begin; i < end; ++i) {
      const Text key = fmt::format("k{}", i % 97);
      const Text value = fmt::format("v{}", i % 10);
      produce("in", partition_for_key(key, kPartitions).value(),
              {{.key = ByteView(key), .value = ByteView(value), .timestamp = Timestamp{10} * i}});
      ++expected[fmt::format("{}@{}", value, i / 100 * 1000)];
    }
  }
  void start(Emit emit = Emit::kOnUpdate) {
    app.reset();
    app = make_app(counts_per_second(emit), settings);
    ASSERT_TRUE(app->start().ok());
  }
  bool has_committed_cursor() {
    return std::ranges::any_of(memory.admin().group_offsets("wc").value(), [](const auto& commit) {
      return !internal::progress_of(commit.second).cursor.empty();
    });
  }

  AppOptions settings = options();
  std::unique_ptr<App> app;
  Counts expected;
};

TEST(RepartitionOrder, CountsEveryRecordOfAReplay) {
  for (const std::int64_t threads : {1, 3}) {
    Replay replay;
    replay.store(0, 3000);
    replay.settings.num_stream_threads = threads;
    replay.start();

    ASSERT_TRUE(drain(replay, *replay.app).ok());

    EXPECT_EQ(replay.last_counts("out"), replay.expected) << threads << " threads";
  }
}

// Each partition stops at another time, and its records remain in the repartition topic.
TEST(RepartitionOrder, ResumesAnUnevenBacklogInAFewCommits) {
  constexpr int kInputs = 24;
  World world;
  world.make_topic("in", kInputs);
  world.make_topic("out", 1);
  Counts expected;
  const auto store = [&](bool is_first_part) {
    for (int i = 0; i < 50 * kInputs; ++i) {
      if ((i / kInputs <= 2 * (i % kInputs)) == is_first_part) {
        world.produce("in", i % kInputs, {{.key = {}, .value = ByteView("v"), .timestamp = i}});
        ++expected[fmt::format("v@{}", i / 1000 * 1000)];
      }
    }
  };
  store(true);
  AppOptions lazy = world.options();
  lazy.passes = test::kWithoutWaves;
  lazy.commit_interval_ms = 300'000;
  lazy.transaction_timeout_ms = 800'000;
  std::unique_ptr<App> app = world.make_app(counts_per_second(), lazy);
  ASSERT_TRUE(app->start().ok());
  ASSERT_TRUE(step_until(world, *app, [&] {
                return metric_total(*app, "weir_task_processed_records_total") >= kInputs * kInputs;
              }).ok());
  ASSERT_TRUE(app->stop(Ms(5000)).ok());
  app.reset();
  ASSERT_THAT(world.last_counts("out"), IsEmpty());
  store(false);

  app = world.make_app(counts_per_second(), world.options());
  ASSERT_TRUE(app->start().ok());
  ASSERT_TRUE(drain(world, *app).ok());

  EXPECT_EQ(world.last_counts("out"), expected);
  EXPECT_LE(metric_total(*app, "weir_app_commits_total"), 12);
}

TEST(RepartitionOrder, ByArrivalDropsRecordsOfAReplay) {
  Replay replay;
  replay.store(0, 3000);
  replay.settings.repartition_order = "arrival";
  replay.start();

  ASSERT_TRUE(drain(replay, *replay.app).ok());

  EXPECT_NE(replay.last_counts("out"), replay.expected);
  for (const auto& record : replay.memory.records({"wc-values-repartition", PartitionId(0)})) {
    EXPECT_TRUE(record.headers.view().empty());
  }
}

// All records are within the grace period, so only a lost or repeated one changes a count.
TEST(RepartitionOrder, ByArrivalContinuesExactlyInTheMiddleOfAnOrderedRun) {
  Replay replay;
  replay.store(0, 390);
  replay.settings.repartition_ahead_max_bytes = 2000;
  replay.start();
  ASSERT_TRUE(step_until(replay, *replay.app, [&] { return replay.has_committed_cursor(); }).ok());

  replay.settings.repartition_order = "arrival";
  replay.start();

  ASSERT_TRUE(drain(replay, *replay.app).ok());
  EXPECT_EQ(replay.last_counts("out"), replay.expected);
  EXPECT_FALSE(replay.has_committed_cursor());
  for (const auto& record : replay.memory.records({"out", PartitionId(0)})) {
    EXPECT_TRUE(record.headers.view().empty());
  }
}

TEST(RepartitionOrder, ContinuesWithUnreadRecordsThatHaveNoStamp) {
  Replay replay;
  replay.store(0, 300);
  replay.settings.repartition_order = "arrival";
  replay.settings.passes = test::kWithoutWaves;
  replay.start();
  const TopicPartition first{"in", PartitionId(0)};
  ASSERT_TRUE(step_until(replay, *replay.app, [&] {
                return replay.app->committed_offsets()[first] > Offset(0);
              }).ok());
  ASSERT_THAT(replay.last_counts("out"), IsEmpty());

  replay.store(300, 3000);
  replay.settings.repartition_order = "event_time";
  replay.settings.passes = {};
  replay.start();

  ASSERT_TRUE(drain(replay, *replay.app).ok());
  EXPECT_EQ(replay.last_counts("out"), replay.expected);
}

TEST(RepartitionOrder, DoesNotWaitForRecordsThatLanesSkipAtTheirStart) {
  Replay replay;
  replay.store(0, 100);
  replay.settings.auto_offset_reset = "latest";
  StreamBuilder builder;
  builder.from(kIn)
      .in_lanes(Lanes<Text, Text>{"lanes"},
                [](const Record<Text, Text>& record, auto& lane) {
                  lane.forward(record);
                  return Outcome::ok();
                })
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(Ms(1000), kNoGrace))
      .count(WindowStore<Text, std::int64_t>{"counts"})
      .to_stream()
      .map([](const Windowed<Text>& window, std::int64_t count) {
        return std::pair(window.key, count);
      })
      .to(kOut);
  const std::unique_ptr<App> app = replay.make_app(std::move(builder).build(), replay.settings);
  ASSERT_TRUE(app->start().ok());
  ASSERT_TRUE(step_until(replay, *app, [&] { return app->state() == AppState::kRunning; }).ok());

  replay.store(100, 101);

  ASSERT_TRUE(step_until(replay, *app, [&] { return !replay.last_counts("out").empty(); }).ok());
  EXPECT_EQ(replay.last_counts("out"), (Counts{{"k3", 1}}));
}

// With this allowance the replay takes many commits, and the clock jumps between them.
TEST(RepartitionOrder, KeepsIdleTimeFromClosingWindowsWhileInputIsUnread) {
  Replay replay;
  replay.store(0, 3000);
  replay.settings.idle_advance_ms = 1000;
  replay.settings.repartition_ahead_max_bytes = 20'000;
  replay.start(Emit::kOnClose);

  ASSERT_TRUE(step_until(replay, *replay.app, [&] {
                replay.clock.advance(Ms(6000));
                return replay.last_counts("out").size() == replay.expected.size();
              }).ok());

  EXPECT_EQ(replay.last_counts("out"), replay.expected);
}

}  // namespace
}  // namespace weir::test::repartition_order_test

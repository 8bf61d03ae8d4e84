#include "tests/operators/support/app_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

// Streams of topics with different numbers of partitions in an application, on several threads.

namespace weir::test::merge_app_test {
namespace {

using ::testing::HasSubstr;
using Text = std::string;

inline constexpr Topic<Text, Text> kNarrow{"narrow"};
inline constexpr Topic<Text, Text> kWide{"wide"};

struct MergeWorld : World {
  MergeWorld() {
    make_topic("narrow", 1);
    make_topic("wide", 4);
    make_topic("out", 2);
    make_topic("counted", 2);
    app_options = options("g");
    app_options.num_stream_threads = 2;
  }
  void send_everywhere(int records) {
    for (int i = 0; i < records; ++i) {
      for (std::int32_t p = 0; p < 4; ++p) {
        send("wide", p, "k" + std::to_string(i % 7));
      }
      send("narrow", 0, "k" + std::to_string(i % 7));
    }
  }
  void send(const Text& topic, std::int32_t partition, const Text& key) {
    produce(topic, partition,
            {{.key = ByteView(key), .value = ByteView("v"), .timestamp = 100, .headers = {}}});
    ++sent[key];
  }
  std::size_t written(const Text& topic) const {
    std::size_t count = 0;
    for (std::int32_t p = 0; p < partitions(topic); ++p) {
      count += memory.records({topic, PartitionId(p)}).size();
    }
    return count;
  }
  AppOptions app_options;
  Counts sent;
};

TEST(Merge, OfTopicsWithOneAndFourPartitionsLosesAndDoublesNothing) {
  MergeWorld world;
  StreamBuilder builder;
  builder.from(kNarrow).merge(builder.from(kWide)).to(Topic<Text, Text>{"out"});
  const std::unique_ptr<App> app = world.make_app(std::move(builder).build(), world.app_options);
  ASSERT_TRUE(app->start().ok());
  world.send_everywhere(50);
  ASSERT_TRUE(drain(world, *app).ok());

  EXPECT_EQ(world.written("out"), 250U);
}

constexpr Topic<Text, Text> kOther{"other"};

// narrow and other, one partition each, into ordered.
struct TwoInputs : MergeWorld {
  TwoInputs() {
    make_topic("other", 1);
    make_topic("ordered", 1);
  }
  void start() {
    StreamBuilder builder;
    builder.from(kNarrow).merge(builder.from(kOther)).to(Topic<Text, Text>{"ordered"});
    app = make_app(std::move(builder).build(), app_options);
    ASSERT_TRUE(app->start().ok());
  }
  void send_at(const Text& topic, Timestamp timestamp, const Text& value) {
    produce(topic, 0,
            {{.key = {}, .value = ByteView(value), .timestamp = timestamp, .headers = {}}});
  }
  std::unique_ptr<App> app;
};

// Many times more than one poll brings. With -1 a task takes what is there.
TEST(Merge, TakesBacklogsOfSeveralTopicsInTheOrderOfTheirTimestamps) {
  constexpr Timestamp kRecords = 600;
  for (const std::int64_t idle_ms : {0, -1}) {
    TwoInputs world;
    world.app_options.max_task_idle_ms = idle_ms;
    const Text value(10'000, 'v');
    for (Timestamp i = 0; i < kRecords; ++i) {
      world.send_at(i % 2 == 0 ? "narrow" : "other", 1'000 + i, value);
    }
    world.start();
    ASSERT_TRUE(drain(world, *world.app).ok());

    const auto written = world.memory.records({"ordered", PartitionId(0)});
    EXPECT_EQ(written.size(), static_cast<std::size_t>(kRecords));
    const bool is_ordered =
        std::is_sorted(written.begin(), written.end(),
                       [](const auto& a, const auto& b) { return a.timestamp < b.timestamp; });
    EXPECT_EQ(is_ordered, idle_ms == 0);
  }
}

// max.task.idle.ms: 10 ms pass with each step.
TEST(Merge, WaitsForAnEmptyTopicAsLongAsItIsTold) {
  TwoInputs world;
  world.app_options.max_task_idle_ms = 1'000;
  world.start();
  world.send_at("narrow", 2'000, "later");
  const auto written = [&world] { return world.written("ordered"); };

  EXPECT_FALSE(step_until(world, *world.app, [&] { return written() != 0; }, 50).ok());
  world.send_at("other", 1'000, "first");
  ASSERT_TRUE(step_until(world, *world.app, [&] { return written() != 0; }, 50).ok());
  EXPECT_EQ(written(), 1U);
  EXPECT_EQ(world.memory.records({"ordered", PartitionId(0)}).front().timestamp, 1'000);
  EXPECT_THAT(world.app->metrics().prometheus_text(),
              HasSubstr("weir_task_enforced_processing_total{task=\"0_0\"} 0"));
  EXPECT_TRUE(step_until(world, *world.app, [&] { return written() == 2; }, 150).ok());
  EXPECT_THAT(world.app->metrics().prometheus_text(),
              HasSubstr("weir_task_enforced_processing_total{task=\"0_0\"} 1"));
  // It was waited for already.
  world.send_at("narrow", 3'000, "at once");
  EXPECT_TRUE(step_until(world, *world.app, [&] { return written() == 3; }, 5).ok());
}

// A partition that is paused at its end gets more while the other catches up.
TEST(Merge, KeepsTheOrderBehindAPartitionThatWasPaused) {
  TwoInputs world;
  world.app_options.processing_guarantee = "at_least_once";  // shows output amid the backlog
  for (Timestamp i = 0; i < 2'000; ++i) {
    world.send_at("narrow", 10'000 + i, "paused");
  }
  for (Timestamp i = 0; i < 20'000; ++i) {
    world.send_at("other", i, std::string(200, 'o'));
  }
  world.start();
  ASSERT_TRUE(step_until(world, *world.app, [&] { return world.written("ordered") != 0; }).ok());
  for (Timestamp i = 2'000; i < 4'000; ++i) {
    world.send_at("narrow", 10'000 + i, "new");
  }
  ASSERT_TRUE(drain(world, *world.app).ok());

  const auto written = world.memory.records({"ordered", PartitionId(0)});
  EXPECT_EQ(written.size(), 24'000U);
  EXPECT_TRUE(std::is_sorted(written.begin(), written.end(), [](const auto& a, const auto& b) {
    return a.timestamp < b.timestamp;
  }));
}

TEST(Merge, BehindARepartitionCountsKeysOfAllPartitionsTogether) {
  MergeWorld world;
  StreamBuilder builder;
  builder.from(kNarrow)
      .merge(builder.from(kWide))
      .repartition({.name = "together", .partitions = 3})
      .group_by_key()
      .count(kCounts)
      .to_stream()
      .to(Topic<Text, std::int64_t>{"counted"});
  const Topology topology = std::move(builder).build();
  for (int life = 0; life < 3; ++life) {
    const std::unique_ptr<App> app = world.make_app(topology, world.app_options);
    ASSERT_TRUE(app->start().ok());
    world.send_everywhere(30);
    ASSERT_TRUE(drain(world, *app).ok());
    ASSERT_TRUE(app->stop(Duration(60'000'000'000)).ok());
  }
  EXPECT_EQ(world.last_counts("counted"), world.sent);
  EXPECT_EQ(world.last_counts("g-counts-changelog"), world.sent);
}

TEST(Merge, AggregatedWithoutRepartitionIsRefusedWithBothTopics) {
  MergeWorld world;
  StreamBuilder builder;
  builder.from(kNarrow)
      .merge(builder.from(kWide))
      .group_by_key()
      .count(kCounts)
      .to_stream()
      .to(Topic<Text, std::int64_t>{"counted"});
  const std::unique_ptr<App> app = world.make_app(std::move(builder).build(), world.app_options);

  const Status started = app->start();

  EXPECT_EQ(started.error().code(), Errc::kInvalidConfig);
  EXPECT_THAT(started.error().message(), HasSubstr("narrow (1 partitions)"));
  EXPECT_THAT(started.error().message(), HasSubstr("wide (4 partitions)"));
}

// A processor's state is by partition too.
TEST(Merge, ProcessedWithAStoreWithoutRepartitionIsRefused) {
  struct Ignore final : Processor<Text, Text> {
    void process(const Record<Text, Text>&) override {}
  };
  MergeWorld world;
  StreamBuilder builder;
  builder.from(kNarrow)
      .merge(builder.from(kWide))
      .process([] { return std::make_unique<Ignore>(); }, kCounts)
      .to(Topic<Text, Text>{"out"});
  const std::unique_ptr<App> app = world.make_app(std::move(builder).build(), world.app_options);

  EXPECT_EQ(app->start().error().code(), Errc::kInvalidConfig);
}

}  // namespace
}  // namespace weir::test::merge_app_test

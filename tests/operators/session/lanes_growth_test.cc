#include "tests/operators/support/app_world.h"

#include <weir/operators/lanes.h>
#include <weir/runtime/murmur2.h>

#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>

namespace weir::test::lanes_growth_test {
namespace {

using Text = std::string;

constexpr int kKeys = 13;
constexpr Timestamp kWindowMs = 100;

// Lanes number the records of each key. A window then folds those numbers in the order of arrival.
class GrowingLanes : public ::testing::TestWithParam<const char*> {
 public:
  GrowingLanes() {
    world.make_topic("in", 2);
    world.make_topic("out", 1);
    settings.processing_guarantee = GetParam();
    settings.repartition_ahead_max_bytes = 2'000;
  }

  static std::int64_t fold(std::int64_t hash, std::int64_t number) {
    return (hash * 31 + number) % 1'000'003;
  }
  static Text row_of(const Text& key, Timestamp window) {
    return key + "@" + std::to_string(window);
  }
  void start() {
    StreamBuilder builder;
    builder.from(Topic<Text, Text>{"in"})
        .in_lanes(Lanes<Text, std::int64_t, std::int64_t>{"lanes"},
                  [this](const Record<Text, Text>& record, auto& lane) {
                    const std::int64_t number = lane.state().value_or(0) + 1;
                    EXPECT_EQ(std::to_string(number), record.value) << record.key;
                    epochs.emplace(lane.attempt().fence);
                    lane.state() = number;
                    lane.forward({.key = record.key, .value = number});
                    return Outcome::ok();
                  })
        .group_by_key()
        .windowed_by(TimeWindows::tumbling(std::chrono::milliseconds(kWindowMs), kNoGrace))
        .reduce(WindowStore<Text, std::int64_t>{"hashes"},
                [](std::int64_t hash, std::int64_t number) { return fold(hash, number); })
        .to_stream()
        .map([](const Windowed<Text>& window, std::int64_t hash) {
          return std::pair(row_of(window.key, window.start), hash);
        })
        .to(Topic<Text, std::int64_t>{"out"});
    app = world.make_app(std::move(builder).build(), settings);
    const Status started = app->start();
    ASSERT_TRUE(started.ok()) << started.error().to_string();
  }
  void store(int count, Timestamp step) {
    for (int i = 0; i < count; ++i, time += step) {
      const Text key = "k" + std::to_string(i % kKeys);
      const std::int64_t number = ++sent[key];
      const Text value = std::to_string(number);
      world.produce(
          "in", partition_for_key(key, world.partitions("in")).value(),
          {{.key = ByteView(key), .value = ByteView(value), .timestamp = time, .headers = {}}});
      std::int64_t& hash = expected[row_of(key, time / kWindowMs * kWindowMs)];
      hash = fold(hash, number);
    }
  }
  void grow(std::int32_t count) {
    Admin& admin = world.memory.admin();
    ASSERT_TRUE(admin.alter_topic("in", {{"weir.key.hash", "murmur2"}}, {}).ok());
    ASSERT_TRUE(admin.grow_topic("in", count).ok());
  }
  void expect_results() {
    const Status drained = drain(world, *app);
    ASSERT_TRUE(drained.ok()) << drained.error().to_string();
    EXPECT_EQ(world.last_counts("out"), expected);
  }

  World world;
  AppOptions settings = world.options();
  std::unique_ptr<App> app;
  Timestamp time = 1'000;
  Counts sent;
  Counts expected;
  std::set<FencingToken> epochs;
};
INSTANTIATE_TEST_SUITE_P(, GrowingLanes, ::testing::Values("at_least_once", "exactly_once_v2"));

TEST_P(GrowingLanes, KeepRunningAndKeepTheirWindows) {
  start();
  store(60, 3);
  expect_results();
  const std::set<FencingToken> before = epochs;
  for (const std::int32_t count : {4, 8}) {
    store(60, 3);
    grow(count);
    store(60, 3);
    expect_results();
  }
  EXPECT_EQ(epochs, before);
  EXPECT_EQ(world.partitions("wc-lanes-in-session-changelog"), 2);
}

// The parents write more than the allowance before their children may start.
TEST_P(GrowingLanes, ReplayAHistoryThatHasGrown) {
  for (const std::int32_t count : {4, 8}) {
    store(150, 3);
    grow(count);
  }
  store(150, 3);
  start();
  expect_results();
}

TEST_P(GrowingLanes, KeepTheOrderIfAChildHasOlderTimestamps) {
  time = 1'050;
  store(kKeys, 1);
  grow(6);
  time = 1'010;
  store(kKeys, 1);
  start();
  expect_results();
}

}  // namespace
}  // namespace weir::test::lanes_growth_test

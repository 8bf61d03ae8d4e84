#include "tests/operators/support/model_world.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <set>

namespace weir::test::end_of_input {
namespace {

using Ms = std::chrono::milliseconds;
using Results = std::multiset<Text>;

constexpr Topic<Text, Text> kLeft{"in"};
constexpr Topic<Text, Text> kRight{"right"};
constexpr Topic<Text, Text> kFinal{"out"};

// "<key>@<start>" -> count
Stream<Text, Text> as_text(const Table<Windowed<Text>, std::int64_t>& counts) {
  return counts.to_stream().map([](const Windowed<Text>& window, std::int64_t count) {
    return std::pair(fmt::format("{}@{}", window.key, window.start), std::to_string(count));
  });
}

Stream<Text, Text> final_counts(const Stream<Text, Text>& stream, std::string_view store,
                                const TimeWindows& windows) {
  return as_text(stream.group_by_key()
                     .windowed_by(windows)
                     .emit(Emit::kOnClose)
                     .count(WindowStore<Text, std::int64_t>{store}));
}

Stream<Text, Text> outer_pairs(StreamBuilder& builder) {
  return builder.from(kLeft).outer_join(
      builder.from(kRight).repartition({.name = "right"}), JoinWindows{Ms(5000), Ms(5000), Ms(0)},
      [](const Text* left, const Text* right) {
        return fmt::format("{}+{}", left != nullptr ? *left : "", right != nullptr ? *right : "");
      },
      {.name = "pairs"});
}

Topology counts_per_second() {
  StreamBuilder builder;
  final_counts(builder.from(kLeft), "counts", TimeWindows::tumbling(Ms(1000), kNoGrace)).to(kFinal);
  return std::move(builder).build();
}

struct ClosingWorld : ModelWorld {
  explicit ClosingWorld(std::int32_t partition_count, std::uint64_t seed = 1)
      : ModelWorld(seed,
                   {.partitions = partition_count, .stores = {}, .internal = {}, .outputs = {}}) {
    make_topic("right", partition_count);
    make_topic("out", 1);
    settings.num_stream_threads = 2;
    settings.commit_interval_ms = 10;
  }
  void send(const Text& topic, ByteView key, Timestamp time) {
    produce(topic, 0, {{.key = key, .value = ByteView(topic), .timestamp = time, .headers = {}}});
  }
  // The previous instance crashes.
  void restart(const Topology& topology) {
    app.reset();
    app = make_app(topology, settings);
    EXPECT_TRUE(app->start().ok());
  }
  Status finish(int steps = 3000) {
    WEIR_TRY_ASSIGN(const auto watch, app->finish_input());
    return step_until(*this, *app, [&] { return watch->done().value(); }, steps);
  }
  void idle(Ms duration) {
    EXPECT_TRUE(drain(*this, *app).ok());
    const Timestamp until = clock.now() + duration.count();
    EXPECT_TRUE(step_until(*this, *app, [&] { return clock.now() >= until; }).ok());
  }
  Results results() const {
    Results all;
    for (const ModelRecord& record : read("out", 0)) {
      all.insert(fmt::format("{}={}", *record.key, *record.value));
    }
    return all;
  }

  AppOptions settings = options("m");
  std::unique_ptr<App> app;
};

void expect_each_window_once(const Topology& topology) {
  ClosingWorld world(1);
  world.send("in", "a", 100);
  world.send("in", "a", 200);
  world.restart(topology);
  world.idle(Ms(2000));
  EXPECT_EQ(world.results(), Results());
  ASSERT_TRUE(world.finish().ok());
  ASSERT_TRUE(world.finish().ok());
  world.restart(topology);
  world.send("in", "b", 300);
  world.send("in", "a", 1000);
  ASSERT_TRUE(world.finish().ok());
  EXPECT_EQ(world.results(), (Results{"a@0=2", "a@1000=1"}));
}

TEST(EndOfInput, ClosedWindowsStayClosedAndLaterOnesWork) {
  expect_each_window_once(counts_per_second());
}

TEST(EndOfInput, SuppressedWindowsStayClosed) {
  StreamBuilder builder;
  as_text(builder.from(kLeft)
              .group_by_key()
              .windowed_by(TimeWindows::tumbling(Ms(1000), kNoGrace))
              .count(WindowStore<Text, std::int64_t>{"counts"})
              .suppress(Suppressed::until_window_closes().named("final")))
      .to(kFinal);
  expect_each_window_once(std::move(builder).build());
}

TEST(EndOfInput, IdleTimeClosesWindowsAndSurvivesACrash) {
  ClosingWorld world(1);
  world.settings.idle_advance_ms = 50;
  world.send("in", "a", 100);
  world.restart(counts_per_second());
  world.idle(Ms(600));
  world.clock.advance(std::chrono::hours(1));  // downtime does not count
  world.restart(counts_per_second());
  world.idle(Ms(100));
  EXPECT_EQ(world.results(), Results());
  world.idle(Ms(400));
  world.restart(counts_per_second());
  world.send("in", "b", 900);
  world.idle(Ms(1000));
  EXPECT_EQ(world.results(), Results{"a@0=1"});
}

TEST(EndOfInput, UnmatchedRecordsReachADownstreamWindowBeforeItCloses) {
  for (const bool by_idle_time : {false, true}) {
    ClosingWorld world(1);
    world.settings.idle_advance_ms = by_idle_time ? 200 : 0;
    world.send("in", "both", 100);
    world.send("in", "left", 200);
    world.send("right", "both", 300);
    world.send("right", "right", 400);
    StreamBuilder builder;
    final_counts(outer_pairs(builder), "counts", TimeWindows::tumbling(Ms(1000), kNoGrace))
        .to(kFinal);
    world.restart(std::move(builder).build());
    if (by_idle_time) {
      world.idle(Ms(12'000));
    } else {
      ASSERT_TRUE(world.finish().ok());
    }
    EXPECT_EQ(world.results(), (Results{"both@0=1", "left@0=1", "right@0=1"}));
  }
}

TEST(EndOfInput, WaitingForAnUpstreamCommitMakesNoRecordLate) {
  constexpr int kRecords = 300;
  ClosingWorld world(1);
  world.settings.idle_advance_ms = 50;
  world.settings.commit_interval_ms = 1000;
  StreamBuilder builder;
  final_counts(builder.from(kLeft).repartition({.name = "keys"}), "counts",
               TimeWindows::tumbling(Ms(100), kNoGrace))
      .to(kFinal);
  world.restart(std::move(builder).build());
  Results expected;
  for (Timestamp time = 0; time < Timestamp{kRecords} * 10; time += 10) {
    world.send("in", "a", time);
    int steps = 1;
    ASSERT_TRUE(step_until(world, *world.app, [&] { return --steps < 0; }).ok());
    if (time % 100 == 0) {
      expected.insert(fmt::format("a@{}=10", time));
    }
  }
  ASSERT_TRUE(world.finish().ok());
  EXPECT_EQ(world.results(), expected);
}

TEST(EndOfInput, ACogroupWithSharedTimeWaitsForItsSlowestInput) {
  const auto add = [](const Text& /*value*/, std::int64_t count) { return count + 1; };
  StreamBuilder builder;
  const auto delayed =
      final_counts(builder.from(kRight), "first", TimeWindows::tumbling(Ms(5000), kNoGrace))
          .group_by([](const Text& /*count*/) { return Text("a"); });
  builder.from(kLeft)
      .group_by_key()
      .cogroup(add)
      .cogroup(delayed, add)
      .windowed_by(TimeWindows::tumbling(Ms(1000), kNoGrace))
      .with_shared_time()
      .aggregate(WindowStore<Text, std::int64_t>{"both"}, [] { return 0; })
      .suppress(Suppressed::until_window_closes().named("final"))
      .to_stream()
      .map([](const Windowed<Text>& window, const std::optional<std::int64_t>& count) {
        return std::pair(window.key, std::to_string(count.value_or(0)));
      })
      .to(kFinal);
  const Topology topology = std::move(builder).build();
  for (const bool by_idle_time : {false, true}) {
    ClosingWorld world(1);
    world.settings.idle_advance_ms = by_idle_time ? 200 : 0;
    world.send("in", "a", 100);
    world.send("right", "b", 200);
    world.restart(topology);
    if (by_idle_time) {
      world.idle(Ms(12'000));
    } else {
      ASSERT_TRUE(world.finish().ok());
    }
    EXPECT_EQ(world.results(), Results{"a=2"});
  }
}

// For each count, the number of windows that have it.
Results histogram_of(const ModelWorld& world) {
  std::map<std::pair<Text, Timestamp>, int> counts;
  for (const auto& partition : world.inputs) {
    for (const ModelRecord& record : partition) {
      if (record.key && record.value) {
        ++counts[{*record.key, record.timestamp / 1000}];
      }
    }
  }
  std::map<int, int> histogram;
  for (const auto& [window, count] : counts) {
    ++histogram[count];
  }
  Results expected;
  for (const auto& [count, windows] : histogram) {
    expected.insert(fmt::format("{}@0={}", count, windows));
  }
  return expected;
}

TEST(EndOfInput, ClosesStagesInOrderDespiteCrashes) {
  StreamBuilder builder;
  const auto by_count =
      final_counts(builder.from(kLeft), "first", TimeWindows::tumbling(Ms(1000), Grace{Ms(1001)}))
          .select_key([](const Text& count) { return count; });
  final_counts(by_count, "second", TimeWindows::tumbling(Ms(1'000'000), kNoGrace)).to(kFinal);
  const Topology topology = std::move(builder).build();
  for (const char* guarantee : {"at_least_once", "exactly_once_v2"}) {
    ClosingWorld world(3, model_seed(21));
    world.settings.processing_guarantee = guarantee;
    world.produce_random(1200);
    bool is_finished = false;
    for (int steps = 1; steps < 100 && !is_finished; ++steps) {
      world.restart(topology);
      is_finished = world.finish(steps).ok();
    }
    EXPECT_TRUE(is_finished);
    EXPECT_EQ(world.results(), histogram_of(world));
  }
}

}  // namespace
}  // namespace weir::test::end_of_input

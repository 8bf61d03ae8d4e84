#include "tests/operators/support/growth_pipelines.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app_snapshot.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

// Applications on the embedded log, whose inputs grow in order while they are written.
namespace weir::test::growth_run_test {
namespace {

using internal::GrowthPhase;
using testing::succeeds;
using Text = std::string;
using Results = std::vector<Text>;  // "key=value", sorted

struct Event {
  Text topic;
  Text key;
  std::optional<Text> value;
  Timestamp time = 0;
};

std::vector<Event> draw_events(Rng& rng) {
  std::vector<Event> events;
  for (int i = 0; i < 240; ++i) {
    const bool is_right = rng.chance(1, 4);
    events.push_back({is_right ? "right" : "in", fmt::format("k{}", rng.below(16)),
                      fmt::format("v{}", i), 1000 + (Timestamp{7} * i)});
    if (is_right && rng.chance(1, 3)) {
      events.back().value.reset();
    }
  }
  return events;
}

// Holds the records of a new partition back until it is open, as a Kafka producer does.
class GrowingInput {
 public:
  GrowingInput(Backend& log, Text topic) : log_(log), topic_(std::move(topic)) {
    EXPECT_TRUE(succeeds(
        log.admin().create_topic({topic_, 2, {{internal::kKeyHashSetting, "murmur2"}}}).status()));
    sink_ = log.make_sink({}).value();
  }

  int waited() const { return waited_; }
  bool is_growing() const { return grown().growth.is_in_progress(); }
  bool is_settled() const { return !is_growing() && waiting_.empty(); }
  void grow(std::int32_t partitions) {
    EXPECT_TRUE(succeeds(log_.admin().grow_topic(topic_, partitions)));
  }
  // A stale producer still uses the previous count, until the parents refuse that.
  void send(const Event& event, bool is_stale) {
    const internal::GrownTopic now = grown();
    const PartitionId partition = partition_for_key(event.key, now.partitions);
    if (is_settled() || partition.value() < now.growth.steps.back().from) {
      append(event, partition);
    } else if (is_stale && now.growth.steps.back().phase == GrowthPhase::kAnnounced &&
               std::ranges::count(waiting_, event.key, &Event::key) == 0) {
      append(event, partition_for_key(event.key, now.growth.steps.back().from));
    } else {
      waiting_.push_back(event);
      ++waited_;
    }
  }
  void retry() {
    for (const Event& event : is_growing() ? std::deque<Event>() : std::exchange(waiting_, {})) {
      append(event, partition_for_key(event.key, grown().partitions));
    }
  }

 private:
  internal::GrownTopic grown() const { return internal::describe_growth(log_, topic_).value(); }
  void append(const Event& event, PartitionId partition) {
    const RecordRef record{.key = ByteView(event.key),
                           .value = event.value ? NullableBytes(*event.value) : NullableBytes(),
                           .timestamp = event.time,
                           .headers = {}};
    EXPECT_TRUE(succeeds(sink_->send(sink_->open_topic(topic_)->handle, partition, {&record, 1})));
    EXPECT_TRUE(succeeds(sink_->flush().status()));
  }

  Backend& log_;
  const Text topic_;
  std::unique_ptr<RecordSink> sink_;
  std::deque<Event> waiting_;
  int waited_ = 0;
};

enum class Mode {
  kWithoutGrowth,
  kLive,
  kCrashes,    // and the clock moves on meanwhile
  kBacklog,    // stopped before the first growth
  kReplay,     // started after the last one
  kInstances,  // they come and go on a shared log
};

class GrowthRun {
 public:
  GrowthRun(Topology (*topology)(), Mode mode, std::uint64_t seed)
      : topology_(topology), mode_(mode), rng_(seed) {
    world_.claims_to_be_shared = mode == Mode::kInstances;
    EXPECT_TRUE(world_.admin().create_topic({"out", 1, {{"retention.ms", "-1"}}}).ok());
  }

  Results run(const std::vector<Event>& events) {
    if (mode_ != Mode::kReplay) {
      start("a");
    }
    std::deque<std::pair<GrowingInput*, int>> growths{{&in_, 4}, {&right_, 6}, {&in_, 8}};
    for (std::size_t i = 0; i < events.size(); ++i) {
      if (i == 20 && mode_ == Mode::kBacklog) {
        apps_.clear();
      }
      if (mode_ != Mode::kWithoutGrowth && !growths.empty() && i >= 180 - (50 * growths.size()) &&
          growths.front().first->is_settled()) {
        growths.front().first->grow(growths.front().second);
        growths.pop_front();
        stale_until_ = i + 8;
      }
      (events[i].topic == "in" ? in_ : right_).send(events[i], i < stale_until_);
      if (rng_.chance(1, 2)) {
        step();
        disturb();
      }
    }
    EXPECT_TRUE(mode_ == Mode::kWithoutGrowth || (growths.empty() && in_.waited() > 0));
    return finish();
  }

 private:
  void start(const Text& name) {
    AppOptions options = world_.options("app");
    options.state_dir = "/" + name;
    options.processing_guarantee = "exactly_once_v2";
    options.statestore_cache_max_bytes = 0;
    options.buffered_records_per_partition = 5;
    options.repartition_ahead_max_bytes = 2048;  // so that writers are paused
    apps_.erase(name);
    apps_[name] = world_.make_app(topology_(), options);
    EXPECT_TRUE(succeeds(apps_[name]->start()));
  }
  void step() {
    for (const auto& [name, app] : apps_) {
      EXPECT_TRUE(succeeds(app->run_once(Duration::zero())));
    }
    // After the applications have had a chance to see the end of a growth too early.
    in_.retry();
    right_.retry();
    world_.clock.advance(std::chrono::milliseconds(50));
    world_.executor.run_ready();
  }
  void disturb() {
    if (mode_ == Mode::kCrashes && rng_.chance(1, 10)) {
      in_.retry();  // the producers of a local log do not outlive it
      right_.retry();
      start("a");
    } else if (mode_ == Mode::kInstances && rng_.chance(1, 20) && apps_.erase("b") == 0) {
      start("b");
    }
  }
  Results finish() {
    for (int steps = 0; steps < 100 && !(in_.is_settled() && right_.is_settled()); ++steps) {
      step();
    }
    apps_.erase("b");
    if (apps_.empty()) {
      start("a");
    }
    App& app = *apps_.at("a");
    const auto watch = app.finish_input().value();
    EXPECT_TRUE(succeeds(step_until(world_, app, [&] { return watch->done().value(); })));
    EXPECT_EQ(app.snapshot().task_counts.front(), 2);
    return results();
  }
  Results results() {
    const auto source = world_.make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{"out", PartitionId(0)}}).ok() && source->seek(0, Offset(0)).ok());
    Results all;
    while (!source->at_end(0)) {
      const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();
      for (const RecordBlock& block : blocks) {
        for (const RecordView& record : block.records) {
          all.push_back(Text(record.key.view()) + "=" + Text(record.value.view()));
        }
      }
    }
    std::ranges::sort(all);
    return all;
  }

  SharedLogWorld world_;
  Topology (*topology_)();
  const Mode mode_;
  Rng rng_;
  GrowingInput in_{world_, "in"};
  GrowingInput right_{world_, "right"};
  std::size_t stale_until_ = 0;
  std::map<Text, std::unique_ptr<App>> apps_;
};

using Model = std::function<Results(const std::vector<Event>&)>;

void expect_results(Topology (*topology)(), const Model& model, const std::vector<Mode>& modes) {
  const std::vector<Mode> all{Mode::kLive, Mode::kCrashes, Mode::kBacklog, Mode::kReplay,
                              Mode::kInstances};
  for (std::uint64_t round = 0; round < testing::rounds<std::uint64_t>(1, 10); ++round) {
    const std::uint64_t seed = testing::seed_of_run() + round;
    Rng rng(seed);
    const std::vector<Event> events = draw_events(rng);
    Results expected =
        model ? model(events) : GrowthRun(topology, Mode::kWithoutGrowth, seed).run(events);
    std::ranges::sort(expected);
    ASSERT_GT(expected.size(), 50U);
    for (const Mode mode : testing::is_full_run() ? all : modes) {
      SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={} mode {}", seed, static_cast<int>(mode)));
      EXPECT_THAT(GrowthRun(topology, mode, seed).run(events), ::testing::ContainerEq(expected));
    }
  }
}

Model window_model(Text (*group)(const Event&)) {
  return [group](const std::vector<Event>& events) {
    Counts counts;
    for (const Event& event : events) {
      if (event.topic == "in") {
        ++counts[fmt::format("{}@{}", group(event), event.time / 100 * 100)];
      }
    }
    Results results;
    for (const auto& [window, count] : counts) {
      results.push_back(fmt::format("{}={}", window, count));
    }
    return results;
  };
}

TEST(GrowthRun, KeepsTheOrderOfEachKey) {
  const auto model = [](const std::vector<Event>& events) {
    std::map<Text, std::vector<Text>> values;
    Results results;
    for (const Event& event : events) {
      if (event.topic != "in") {
        continue;
      }
      std::vector<Text>& seen = values[event.key];
      seen.push_back(*event.value);
      Text recent;
      for (std::size_t i = seen.size() - std::min<std::size_t>(seen.size(), 4); i < seen.size();
           ++i) {
        recent += (recent.empty() ? "" : " ") + seen[i];
      }
      results.push_back(event.key + "=" + recent);
    }
    return results;
  };
  expect_results(recent_values, model, {Mode::kInstances, Mode::kBacklog});
}

TEST(GrowthRun, ClosesNoWindowEarly) {
  expect_results(final_counts, window_model([](const Event& event) { return event.key; }),
                 {Mode::kLive, Mode::kCrashes, Mode::kReplay});
}

TEST(GrowthRun, ClosesNoWindowEarlyAfterARepartition) {
  const auto last_character = [](const Event& event) { return Text(1, event.value->back()); };
  expect_results(regrouped_counts, window_model(last_character),
                 {Mode::kLive, Mode::kInstances, Mode::kBacklog});
}

TEST(GrowthRun, JoinsWithTheRowsAndTombstonesOfATable) {
  const auto model = [](const std::vector<Event>& events) {
    std::map<Text, std::optional<Text>> rows;
    Results results;
    for (const Event& event : events) {
      if (event.topic == "right") {
        rows[event.key] = event.value;
      } else {
        results.push_back(
            fmt::format("{}={}+{}", event.key, *event.value, rows[event.key].value_or("none")));
      }
    }
    return results;
  };
  expect_results(table_lookups, model, {Mode::kCrashes, Mode::kReplay});
}

TEST(GrowthRun, JoinsStreamsAsWithoutGrowth) {
  expect_results(stream_pairs, nullptr, {Mode::kLive, Mode::kBacklog});
}

TEST(GrowthRun, FiresTimersAsWithoutGrowth) {
  expect_results(silences, nullptr, {Mode::kCrashes, Mode::kReplay});
}

}  // namespace
}  // namespace weir::test::growth_run_test

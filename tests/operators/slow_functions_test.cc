#include "tests/operators/support/app_world.h"
#include "tests/support/succeeds.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <set>

// Wherever a slow function is, its results are committed every few seconds, and it runs once for each.
namespace weir::test::slow_functions_test {
namespace {

using std::chrono::milliseconds;
using testing::succeeds;
using Text = std::string;
using Numbers = Stream<Text, std::int64_t>;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOther{"other"};
constexpr milliseconds kCall{50};
constexpr milliseconds kTen{10};
constexpr int kKeys = 2000;
constexpr int kCallsPerCommitMax = 80;  // four seconds

// Runs a pipeline that ends in a slow function.
struct Rig : World {
  explicit Rig(Numbers (*pipeline)(StreamBuilder&), std::int32_t tasks = 1) : build(pipeline) {
    make_topic("in", tasks);
    make_topic("other", tasks);
    make_topic("word-counts", 1);
  }

  void send(int first, int end, Timestamp time, const char* topic = "in") {
    const std::int32_t tasks = partitions(topic);
    for (int i = first; i < end; ++i) {
      const Text key = std::to_string(i);
      produce(topic, i % tasks, {{ByteView(key), ByteView("v"), time, {}}});
    }
  }

  void call(const Text& key) {
    if (std::stoi(key) < first_slow_key) {
      return;
    }
    clock.advance(kCall);
    if (++calls == dies_at_call) {
      dying->die_at(dying->calls());
    }
    const Offset end = memory.admin().offsets({"word-counts", PartitionId(0)}).value().last_stable;
    withheld = std::exchange(committed_end, end) == end ? withheld + 1 : 1;
    withheld_max = std::max(withheld_max, withheld);
  }

  Status run(int results) {
    StreamBuilder builder;
    build(builder).peek([this](const Text& key, std::int64_t) { call(key); }).to(kWordCounts);
    backend = &dying.emplace(memory);
    AppOptions settings = options();
    settings.processing_guarantee = "exactly_once_v2";
    const std::unique_ptr<App> app = make_app(std::move(builder).build(), settings);
    WEIR_TRY(app->start());
    WEIR_TRY(step_until(*this, *app, [&] { return calls >= results || dying->is_dead(); }));
    WEIR_TRY(dying->count_call());
    WEIR_TRY(drain(*this, *app));
    return step_until(*this, *app, [steps = 0]() mutable { return ++steps > 30; });
  }

  // How often each key has a committed result.
  Counts results() {
    const auto source = memory.make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{"word-counts", PartitionId(0)}}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    Counts seen;
    while (!source->at_end(0)) {
      const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();
      for (const RecordBlock& block : blocks) {
        for (const RecordView& record : block.records) {
          ++seen[Text(record.key.view())];
        }
      }
    }
    return seen;
  }

  Numbers (*build)(StreamBuilder&);
  std::optional<DyingBackend> dying;
  int first_slow_key = 0;
  int dies_at_call = 0;
  int calls = 0;
  Offset committed_end;
  int withheld = 0;
  int withheld_max = 0;
};

Counts each_key(int keys, std::int64_t count = 1) {
  Counts counts;
  for (int i = 0; i < keys; ++i) {
    counts[std::to_string(i)] = count;
  }
  return counts;
}

Numbers mapped(StreamBuilder& builder) {
  return builder.from(kIn).map_values([](const Text&) { return std::int64_t{1}; });
}
Numbers counted(StreamBuilder& builder) {
  return builder.from(kIn).group_by_key().count(kCounts).to_stream();
}
auto windows(StreamBuilder& builder) {
  return builder.from(kIn).group_by_key().windowed_by(TimeWindows::tumbling(kTen, kNoGrace));
}
Text key_of(const Windowed<Text>& window, std::int64_t /*count*/) {
  return window.key;
}
Numbers closed(StreamBuilder& builder) {
  return windows(builder).emit(Emit::kOnClose).count({"w"}).to_stream().select_key(key_of);
}
Numbers suppressed(StreamBuilder& builder) {
  return windows(builder)
      .count({"w"})
      .suppress(Suppressed::until_window_closes().named("held"))
      .to_stream()
      .select_key(key_of);
}
Numbers closed_and_counted(StreamBuilder& builder) {
  return closed(builder).assume_partitioned().group_by_key().count(kCounts).to_stream();
}

template <TimerClock Time>
class Alarm final : public Processor<Text, Text, Text, std::int64_t> {
 public:
  static constexpr TimerStore<Text> kTimers{"alarms", Time};

  void init(Context& context) override {
    timers_ = context.timers(kTimers,
                             [&context](const Text& key, Timestamp) { context.forward({key, 1}); });
  }
  void process(const Input& record) override { timers_.set(record.key, record.timestamp + 10); }

 private:
  Timers<Text> timers_;
};
template <TimerClock Time>
Numbers alarmed(StreamBuilder& builder) {
  return builder.from(kIn).process([] { return std::make_unique<Alarm<Time>>(); },
                                   Alarm<Time>::kTimers);
}
Numbers keyed(StreamBuilder& builder) {
  return builder.from(kIn)
      .group_by([](const Text& key, const Text&) { return key; })
      .process(
          Keyed<Text, std::int64_t, bool>{"k"},
          [](const Record<Text, Text>& record, auto& context) {
            context.set_timer(record.timestamp + 10);
          },
          [](const Text& key, Timestamp, auto& context) { context.forward({key, 1}); });
}

struct Place {
  const char* name;
  Numbers (*build)(StreamBuilder&);
  bool waits_for_time = false;
  std::int32_t tasks = 1;
};
// NOLINTNEXTLINE(readability-identifier-naming): GoogleTest's name
void PrintTo(const Place& place, std::ostream* out) {
  *out << place.name;
}

class SlowFunction : public ::testing::TestWithParam<Place> {
 protected:
  // The last key releases the others, and has a result of its own.
  SlowFunction() {
    rig_.send(0, kKeys - 1, 100);
    rig_.send(kKeys - 1, kKeys, 1000);
    if (GetParam().waits_for_time) {
      rig_.send(0, 1, 2000);
    }
  }

  Rig rig_{GetParam().build, GetParam().tasks};
};

TEST_P(SlowFunction, RunsOnceForEachResultAndWithholdsFew) {
  ASSERT_TRUE(succeeds(rig_.run(kKeys)));
  EXPECT_EQ(rig_.calls, kKeys);
  EXPECT_LE(rig_.withheld_max, kCallsPerCommitMax);
  EXPECT_EQ(rig_.results(), each_key(kKeys));
}

TEST_P(SlowFunction, MayTurnSlowAfterFastWork) {
  rig_.first_slow_key = 500;
  ASSERT_TRUE(succeeds(rig_.run(kKeys - 500)));
  EXPECT_LE(rig_.calls, kKeys - 500 + kCallsPerCommitMax);
  EXPECT_LE(rig_.withheld_max, 2 * kCallsPerCommitMax);
  EXPECT_EQ(rig_.results(), each_key(kKeys));
  EXPECT_EQ(rig_.last_counts("word-counts"), each_key(kKeys));
}

TEST_P(SlowFunction, RepeatsFewCallsAfterACrash) {
  rig_.dies_at_call = kKeys / 2;
  ASSERT_FALSE(rig_.run(kKeys).ok());
  rig_.files.process_crash();
  ASSERT_TRUE(succeeds(rig_.run(kKeys)));
  EXPECT_LE(rig_.calls, kKeys + kCallsPerCommitMax);
  EXPECT_EQ(rig_.results(), each_key(kKeys));
  EXPECT_EQ(rig_.last_counts("word-counts"), each_key(kKeys));
}

INSTANTIATE_TEST_SUITE_P(
    After, SlowFunction,
    ::testing::Values(Place{"Source", mapped}, Place{"Cache", counted},
                      Place{"CachesOfEightTasks", counted, false, 8}, Place{"Window", closed, true},
                      Place{"Suppression", suppressed, true},
                      Place{"WindowAndCache", closed_and_counted, true},
                      Place{"EventTimers", alarmed<TimerClock::kEventTime>, true},
                      Place{"KeyedTimers", keyed, true},
                      Place{"WallClockTimers", alarmed<TimerClock::kWallClock>}),
    ::testing::PrintToStringParamName());

TEST(SlowFunctions, AJoinCommitsBetweenTheRecordsThatFanOut) {
  Rig rig([](StreamBuilder& builder) -> Numbers {
    return builder.from(kIn).join(builder.from(kOther), JoinWindows{kTen, kTen, kTen},
                                  [](const Text&, const Text&) { return std::int64_t{1}; }, {"j"});
  });
  for (int i = 0; i < 40; ++i) {
    rig.send(0, 50, 100, "other");
  }
  rig.send(0, 50, 101);
  ASSERT_TRUE(succeeds(rig.run(kKeys)));
  EXPECT_EQ(rig.results(), each_key(50, 40));
  EXPECT_LE(rig.withheld_max, kCallsPerCommitMax);
}

TEST(SlowFunctions, ACacheStillMergesTheUpdatesOfKeysThatRepeat) {
  Rig rig(counted);
  for (int i = 0; i < 100; ++i) {
    rig.send(0, 100, 100);
  }
  ASSERT_TRUE(succeeds(rig.run(100)));
  EXPECT_EQ(rig.last_counts("word-counts"), each_key(100, 100));
  EXPECT_LT(rig.calls, 1000);
}

}  // namespace
}  // namespace weir::test::slow_functions_test

#include "tests/support/window_model.h"

#include "tests/operators/support/model_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <gtest/gtest.h>

#include <set>

// Window operators in an App that crashes and aborts commits, against the reference model.

namespace weir::window_model_test {
namespace {

using std::chrono::milliseconds;
using test::ModelRecord;
using test::ModelWorld;
using testing::succeeds;
using window_model::Kind;
using window_model::Update;
using window_model::Value;
using Text = std::string;
using Long = std::int64_t;
// The results of each serialized key, in order.
using History = std::map<Text, std::vector<std::pair<Value, Timestamp>>>;

constexpr std::int32_t kPartitions = 3;
constexpr Long kSize = 240;
constexpr Long kGrace = 400;  // timestamps are out of order by up to 1000
constexpr Long kLimit = 300;

enum class Function { kCount, kReduce, kAggregate, kCogroup };
enum class Output { kOnUpdate, kOnClose, kSuppressed, kRateLimited };

struct Scenario {
  const char* name;
  Kind kind;
  Function function;
  Output output;
  Long advance = kSize;

  bool suppresses() const {
    return output == Output::kSuppressed || output == Output::kRateLimited;
  }
  // Without a topic for late records, a count reads raw records.
  bool has_late_topic() const { return function != Function::kCount; }
  friend std::ostream& operator<<(std::ostream& out, const Scenario& scenario) {
    return out << scenario.name;
  }
};

// Depends on the order of the records, and deletes some windows.
Value mix(const Text& aggregate, const Value& value) {
  const Long mixed = ((std::stoll(aggregate) * 31) + std::stoll(value.value_or("13"))) % 1'000'003;
  return value == "7" ? Value() : std::to_string(mixed);
}
Value fold(const Value& value, const Text& aggregate) {
  return mix(aggregate, value);
}
Text sum(const Text& a, const Text& b) {
  return std::to_string(std::stoll(a) + std::stoll(b));
}
Text zero() {
  return "0";
}
bool is_low(const Value& value) {
  return value < "5";
}

template <class K>
void write_results(Table<K, Value> table, Output output) {
  if (output == Output::kSuppressed) {
    table = table.suppress(Suppressed::until_window_closes().named("held"));
  } else if (output == Output::kRateLimited) {
    table = table.suppress(Suppressed::until_time_limit(milliseconds(kLimit))
                               .max_records(30)
                               .emit_early_when_full()
                               .named("held"));
  }
  table.to_stream().to(Topic<K, Text>{"out"});
}

template <class Windows, class... Merge>
Topology build(const Scenario& scenario, const Windows& windows, Merge... merge) {
  StreamBuilder builder;
  const auto in = builder.from(Topic<Text, Value>{"in"});
  const Topic<Text, Value> late{"late"};
  const Emit emit = scenario.output == Output::kOnClose ? Emit::kOnClose : Emit::kOnUpdate;
  const typename Windows::template Store<Text, Text> store{"s"};
  const auto windowed = in.group_by_key().windowed_by(windows).emit(emit);
  switch (scenario.function) {
    case Function::kCount:
      write_results(
          windowed.count({"s"}).map_values([](Long count) { return Value(std::to_string(count)); }),
          scenario.output);
      break;
    case Function::kReduce:
      write_results(windowed.late_to(late).reduce(store, mix), scenario.output);
      break;
    case Function::kAggregate:
      write_results(windowed.late_to(late).aggregate(store, zero, fold, merge...), scenario.output);
      break;
    case Function::kCogroup:
      write_results(in.filter(is_low)
                        .group_by_key()
                        .cogroup(fold)
                        .cogroup(in.filter_not(is_low).group_by_key(), fold)
                        .windowed_by(windows)
                        .emit(emit)
                        .late_to(late)
                        .aggregate(store, zero, merge...),
                    scenario.output);
  }
  return std::move(builder).build();
}

Topology topology_of(const Scenario& scenario) {
  const Grace grace{milliseconds(kGrace)};
  const milliseconds size(kSize);
  if (scenario.kind == Kind::kSession) {
    return build(scenario, SessionWindows::with_gap(size, grace), sum);
  }
  return build(scenario, scenario.kind == Kind::kSliding
                             ? TimeWindows::sliding(size, grace)
                             : TimeWindows::hopping(size, milliseconds(scenario.advance), grace));
}

window_model::Rules rules_of(const Scenario& scenario) {
  const Function function = scenario.function;
  window_model::Rules rules{scenario.kind, kSize, scenario.advance, kGrace,
                            scenario.output == Output::kOnClose};
  rules.initial = function == Function::kReduce ? Value() : zero();
  rules.add = [function](const Value& aggregate, const window_model::Input& input) -> Value {
    if (!aggregate.has_value()) {
      return input.value;
    }
    return function == Function::kCount ? sum(*aggregate, "1") : mix(*aggregate, input.value);
  };
  rules.merge = [function](const Value& aggregate, const Text& other) -> Value {
    if (!aggregate.has_value()) {
      return other;
    }
    return function == Function::kReduce ? mix(*aggregate, other) : sum(*aggregate, other);
  };
  return rules;
}

struct Expected {
  Scenario scenario;
  History results = {};
  std::multiset<ModelRecord> late = {};

  void add(const Update& update) {
    Text key = update.window.key;
    if (scenario.kind == Kind::kSession) {
      Serde<Long>::write(update.window.end, key);
    }
    Serde<Long>::write(update.window.start, key);
    results[key].emplace_back(update.value, update.time);
  }

  // In an application, a time limit follows all input, also the records that cause no update.
  void add_partition(const std::vector<ModelRecord>& records) {
    using window_model::Suppression;
    window_model::Aggregation model(rules_of(scenario));
    Suppression buffer(
        scenario.output == Output::kSuppressed
            ? Suppression::Options{.is_final = true,
                                   .delay = kGrace + (scenario.kind == Kind::kSession ? kSize : 0)}
            : Suppression::Options{.delay = kLimit, .records_max = 30, .emits_early = true});
    const auto release = [this](const std::vector<Suppression::Held>& released) {
      std::ranges::for_each(released, [this](const auto& held) { add(held.update); });
    };
    const auto take = [&](const Update& update) {
      scenario.suppresses() ? release(buffer.process({update})) : add(update);
    };
    for (const ModelRecord& record : records) {
      if (scenario.output == Output::kRateLimited) {
        release(buffer.advance(record.timestamp));
      }
      const window_model::Effects effects =
          model.process({record.key, record.value, record.timestamp});
      std::ranges::for_each(effects.results, take);
      if (effects.is_late && scenario.has_late_topic()) {
        late.insert(record);
      }
    }
    for (const auto& [window, update] : model.open()) {
      if (update.value.has_value()) {
        take(update);
      }
    }
    release(buffer.advance(INT64_MAX));
  }
};

History last_values(const History& history) {
  History last;
  for (const auto& [key, results] : history) {
    if (results.back().first.has_value()) {
      last[key] = {results.back()};
    }
  }
  return last;
}

class WindowModel : public ::testing::TestWithParam<Scenario> {
 protected:
  WindowModel() {
    world_.make_topic("out", 1);
    world_.make_topic("late", 1);
  }

  // A partition has about 50 rows of 100 bytes: ten times the small cache and the small hot tier.
  AppOptions random_options(const Text& guarantee) {
    Rng& rng = world_.rng;
    AppOptions options = world_.options("m");
    options.processing_guarantee = guarantee;
    options.store_mode = std::array{"hot", "hot", "memory", "direct"}[rng.below(4)];
    const bool is_small = options.store_mode == "hot" && rng.chance(1, 2);
    options.num_stream_threads = rng.between(1, 2);
    if (is_small && options.num_stream_threads == 1) {
      options.store_hot_max_bytes = 500;
    } else if (is_small) {
      options.memory_max_bytes = 4096;
    }
    options.commit_interval_ms = rng.between(1, 80);
    options.checkpoint_interval_ms = rng.between(20, 300);
    // The cache changes which intermediate results a suppress sees.
    const bool caches = guarantee == "at_least_once" && !GetParam().suppresses();
    options.statestore_cache_max_bytes = caches ? std::array{0, 500, 1 << 20}[rng.below(3)] : 0;
    return options;
  }

  // The tasks roll back and continue with the same stores.
  Status abort_a_commit(App& app) {
    world_.memory.fail_next(testing::MemoryBackend::FaultPoint::kCommit,
                            Error(Errc::kUnavailable, "a fault of the test"));
    return test::drain(world_, app);
  }

  void run(const Text& guarantee) {
    const Topology topology = topology_of(GetParam());
    const std::size_t records = testing::is_full_run() ? 20'000 : 600;
    while (world_.sent < records) {
      std::unique_ptr<App> app = world_.make_app(topology, random_options(guarantee));
      ASSERT_TRUE(succeeds(app->start()));
      for (int round = 0; round < 3; ++round) {
        world_.produce_random(50);
        if (world_.rng.chance(1, 5)) {
          ASSERT_TRUE(succeeds(abort_a_commit(*app)));
        }
        int steps = static_cast<int>(world_.rng.below(12));
        ASSERT_TRUE(succeeds(test::step_until(world_, *app, [&] { return --steps < 0; })));
      }
      app.reset();
      world_.files.process_crash();
    }
    const std::unique_ptr<App> app = world_.make_app(topology, random_options(guarantee));
    ASSERT_TRUE(succeeds(app->start()));
    const auto finished = app->finish_input().value();
    ASSERT_TRUE(succeeds(test::step_until(world_, *app, [&] { return finished->done().value(); })));

    for (const auto& partition : world_.inputs) {
      expected_.add_partition(partition);
    }
    for (const ModelRecord& record : world_.read("out", 0)) {
      results_[*record.key].emplace_back(record.value, record.timestamp);
    }
    late_ = world_.read("late", 0);
    ASSERT_GT(expected_.results.size(), 50U);
  }

  // The partitions are written in no common order of time, which a time limit would show.
  ModelWorld world_{test::model_seed(17),
                    {.partitions = GetParam().output == Output::kRateLimited ? 1 : kPartitions,
                     .stores = {},
                     .internal = {},
                     .outputs = {},
                     .keys = 25}};
  Expected expected_{GetParam()};
  History results_;
  std::vector<ModelRecord> late_;
};

TEST_P(WindowModel, WritesEachResultExactlyOnce) {
  ASSERT_NO_FATAL_FAILURE(run("exactly_once_v2"));
  EXPECT_EQ(results_, expected_.results);
  EXPECT_EQ(std::multiset(late_.begin(), late_.end()), expected_.late);
}

TEST_P(WindowModel, EndsWithTheSameTableAtLeastOnce) {
  ASSERT_NO_FATAL_FAILURE(run("at_least_once"));
  EXPECT_EQ(last_values(results_), last_values(expected_.results));
  EXPECT_EQ(std::set(late_.begin(), late_.end()),
            std::set(expected_.late.begin(), expected_.late.end()));
}

constexpr Scenario kScenarios[] = {
    {"TumblingCount", Kind::kHopping, Function::kCount, Output::kOnUpdate},
    {"TumblingReduceOnClose", Kind::kHopping, Function::kReduce, Output::kOnClose},
    {"TumblingRateLimited", Kind::kHopping, Function::kAggregate, Output::kRateLimited},
    {"HoppingCountOnClose", Kind::kHopping, Function::kCount, Output::kOnClose, 70},
    {"HoppingCogroup", Kind::kHopping, Function::kCogroup, Output::kOnUpdate, 120},
    {"HoppingSuppressed", Kind::kHopping, Function::kAggregate, Output::kSuppressed, 120},
    {"SlidingAggregate", Kind::kSliding, Function::kAggregate, Output::kOnUpdate},
    {"SlidingCountOnClose", Kind::kSliding, Function::kCount, Output::kOnClose},
    {"SessionReduce", Kind::kSession, Function::kReduce, Output::kOnUpdate},
    {"SessionAggregateOnClose", Kind::kSession, Function::kAggregate, Output::kOnClose},
    {"SessionCogroupOnClose", Kind::kSession, Function::kCogroup, Output::kOnClose},
    {"SessionCountSuppressed", Kind::kSession, Function::kCount, Output::kSuppressed},
};
INSTANTIATE_TEST_SUITE_P(Operators, WindowModel, ::testing::ValuesIn(kScenarios),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace weir::window_model_test

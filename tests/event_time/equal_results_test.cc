#include "tests/event_time/deployment.h"
#include "tests/event_time/model/reference.h"
#include "tests/event_time/model/scenario_topics.h"
#include "tests/event_time/model/topology.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/memory_budget.h>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

// Generated topologies give the results of a serial reference, however they are run on the
// EmbeddedLog.
namespace weir::test::event_time::equal_results_test {
namespace {

using Storing = ScenarioTopics::Storing;

Settings settings_of(const Scenario& scenario) {
  Settings settings{{"application.id", scenario.application_id()}};
  if (!scenario.has_cache) {
    settings["statestore.cache.max.bytes"] = "0";
  }
  return settings;
}

// One run of a scenario with random settings, instances, stops and crashes.
class DisturbedRun {
 public:
  DisturbedRun(const Scenario& scenario, bool has_threads, const Settings& overrides)
      : scenario_(scenario),
        rng_(~scenario.seed),
        has_threads_(has_threads),
        deployment_({.seed = scenario.seed, .has_threads = has_threads, .is_uneven = true},
                    [&scenario] { return build_topology(scenario); }),
        topics_(scenario, deployment_.log()),
        settings_(settings_of(scenario)),
        is_exactly_once_(rng_.chance(1, 2)),
        instances_max_(rng_.between(1, 3)) {
    settings_["processing.guarantee"] = is_exactly_once_ ? "exactly_once_v2" : "at_least_once";
    settings_["poll.ms"] = "10";
    maybe_set("commit.interval.ms", rng_.between(0, has_threads ? 20 : 200));
    maybe_set("buffered.records.per.partition", rng_.between(1, 50));
    maybe_set("weir.checkpoint.interval.ms", rng_.between(100, 1000));
    maybe_set("weir.repartition.ahead.max.bytes", rng_.between(1024, 4096));
    if (scenario.seed % 20 == 0) {  // stores evict, and releases take several commits
      settings_["weir.memory.max.bytes"] = std::to_string(4096U << (scenario.seed / 20 % 3));
    }
    settings_.insert(overrides.begin(), overrides.end());
    for (const auto& [name, value] : settings_) {
      history_ += fmt::format("{}={} ", name, value);
    }
  }

  Result<Results> run() {
    WEIR_TRY(topics_.create());
    const std::size_t total = scenario_.inputs.size();
    if (scenario_.mode == Mode::kCatchUp) {
      WEIR_TRY(run_live(total / 4));
      WEIR_TRY(end_instances(0));
    }
    if (scenario_.mode == Mode::kLive) {
      WEIR_TRY(run_live(total));
    } else {
      WEIR_TRY(run_behind(total));
    }
    if (rng_.chance(1, 2)) {
      WEIR_TRY(deployment_.drain());
    }
    WEIR_TRY(end_instances(1));
    WEIR_TRY(deployment_.finish_input());
    WEIR_TRY(deployment_.stop(deployment_.instances().begin()->first));
    return topics_.read_results();
  }

  Repeats repeats() const { return is_exactly_once_ ? Repeats::kRefused : Repeats::kAllowed; }
  const std::string& history() const { return history_; }

 private:
  void maybe_set(const std::string& name, std::int64_t value) {
    if (rng_.chance(1, 2)) {
      settings_[name] = std::to_string(value);
    }
  }

  Status store_some(std::size_t end, Storing storing) {
    const std::size_t begin =
        std::exchange(stored_, std::min<std::size_t>(end, stored_ + 1 + rng_.below(30)));
    return topics_.store(begin, stored_, storing);
  }

  Status run_live(std::size_t end) {
    WEIR_TRY(start_instances());
    while (stored_ < end) {
      WEIR_TRY(store_some(end, has_threads_ ? Storing::kOneByOne : Storing::kTogether));
      WEIR_TRY(deployment_.step(rng_.between(0, 10)));
      WEIR_TRY(rng_.chance(1, 8) ? disturb() : Status());
    }
    return {};
  }

  Status run_behind(std::size_t end) {
    while (stored_ < end) {
      WEIR_TRY(store_some(end, Storing::kTogether));
    }
    WEIR_TRY(start_instances());
    for (std::int64_t left = rng_.between(0, 3); left > 0; --left) {
      WEIR_TRY(deployment_.step(rng_.between(5, 40)));
      WEIR_TRY(disturb());
    }
    return {};
  }

  Status start(const std::string& name) {
    const std::int64_t threads = rng_.between(1, 3);
    history_ += fmt::format("\n  start {} with {} threads at input {}", name, threads, stored_);
    settings_["num.stream.threads"] = std::to_string(threads);
    return deployment_.start(name, settings_);
  }
  Status start_instances() {
    for (std::int64_t index = 0; index < instances_max_; ++index) {
      WEIR_TRY(start(std::string(1, static_cast<char>('a' + index))));
    }
    return {};
  }

  Status end(const std::string& name) {
    if (rng_.chance(1, 3)) {
      history_ += "\n  stop " + name;
      return deployment_.stop(name);
    }
    history_ += "\n  crash " + name;
    deployment_.crash(name);
    return {};
  }
  Status end_instances(std::size_t remaining) {
    while (deployment_.instances().size() > remaining) {
      WEIR_TRY(end(any_instance()));
    }
    return {};
  }
  std::string any_instance() {
    const auto& instances = deployment_.instances();
    return std::next(instances.begin(), rng_.between(0, std::ssize(instances) - 1))->first;
  }

  // An instance ends and returns, or is replaced by one without local state.
  Status disturb() {
    const std::string name = any_instance();
    WEIR_TRY(end(name));
    WEIR_TRY(deployment_.step(rng_.between(0, 10)));
    return start(rng_.chance(1, 4) ? name + "x" : name);
  }

  const Scenario& scenario_;
  Rng rng_;
  bool has_threads_;
  Deployment deployment_;
  ScenarioTopics topics_;
  Settings settings_;
  bool is_exactly_once_;
  std::int64_t instances_max_;
  std::size_t stored_ = 0;
  std::string history_;
};

Result<Results> undisturbed_replay(const Scenario& scenario) {
  Deployment deployment({.seed = scenario.seed}, [&] { return build_topology(scenario); });
  ScenarioTopics topics(scenario, deployment.log());
  WEIR_TRY(topics.create());
  WEIR_TRY(topics.store(0, scenario.inputs.size(), Storing::kTogether));
  WEIR_TRY(deployment.start("a", settings_of(scenario)));
  WEIR_TRY(deployment.finish_input());
  return topics.read_results();
}

Result<Results> expected_results(const Scenario& scenario) {
  Results expected = serial_results(scenario);
  if (!scenario.is_specified()) {
    WEIR_TRY_ASSIGN(const Results replayed, undisturbed_replay(scenario));
    for (std::size_t index = 0; index < expected.size(); ++index) {
      if (!scenario.steps[index].is_specified) {
        expected[index] = replayed[index];
      }
    }
  }
  return expected;
}

// Empty if the run gives the expected results.
std::string check(const Scenario& scenario, bool has_threads, const Settings& overrides = {}) {
  const testing::CapturedLog log;
  const Result<Results> expected = expected_results(scenario);
  std::string failure;
  std::string history;
  if (expected.ok()) {
    DisturbedRun run(scenario, has_threads, overrides);
    const Result<Results> actual = run.run();
    failure = actual.ok() ? find_difference(scenario, *expected, *actual, run.repeats())
                          : actual.error().to_string();
    history = run.history();
  } else {
    failure = "the undisturbed replay failed: " + expected.error().to_string();
  }
  if (failure.empty()) {
    return {};
  }
  const bool shows_log = testing::given_seed().has_value();
  return fmt::format("WEIR_TEST_SEED={}: {}{}\n{}\n{}", scenario.seed, scenario.describe(), history,
                     failure, shows_log ? log.text() : "");
}

// A given seed runs alone, except in a full run, where it is the first of many.
void check_seeds(std::uint64_t offset, std::uint64_t count, bool has_threads) {
  const bool is_alone = testing::given_seed().has_value() && !testing::is_full_run();
  const std::uint64_t first = testing::seed_of_run() + (is_alone ? 0 : offset);
  for (std::uint64_t seed = first; seed < first + (is_alone ? 1 : count); ++seed) {
    const std::string failure = check(generate_scenario(seed, kMidnight), has_threads);
    EXPECT_TRUE(failure.empty()) << failure;
  }
}

TEST(EqualResults, WithAnyInstancesStopsAndCrashes) {
  check_seeds(0, testing::rounds<std::uint64_t>(60, 2000), false);
}

// An input is then fetched only while it has no records that can be processed.
TEST(EqualResults, WhileTheBudgetForFetchesIsUsedUp) {
  MemoryCharge others(MemoryUse::kFetch);
  others.set(MemoryBudget::process().share(MemoryUse::kFetch));
  check_seeds(20'000, testing::rounds<std::uint64_t>(5, 500), false);
  EXPECT_EQ(MemoryBudget::process().used(MemoryUse::kFetch), others.bytes());
  EXPECT_EQ(MemoryBudget::process().used(MemoryUse::kOrdering), 0U);
}

// In these runs, finish_input() begins before the tasks of a departed instance have moved.
TEST(EqualResults, WhenTheInputEndsDuringARebalance) {
  EXPECT_EQ(check(generate_scenario(2025, kMidnight), false), "");
  EXPECT_EQ(check(generate_scenario(2042, kMidnight), false), "");
}

TEST(EqualResults, WithRealThreadsOnTheEmbeddedLog) {
  check_seeds(10'000, testing::rounds<std::uint64_t>(6, 200), true);
}

// Shows that the comparison can fail, and that the setting has an effect.
TEST(EqualResults, AreNotGivenInArrivalOrder) {
  int differences = 0;
  for (std::uint64_t seed = 1; seed <= 60 && differences < 2; ++seed) {
    const Scenario scenario = generate_scenario(seed, kMidnight);
    if (scenario.is_specified() && scenario.mode == Mode::kReplay) {
      const std::string failure = check(scenario, false, {{"weir.repartition.order", "arrival"}});
      differences += failure.find("results:") != std::string::npos ? 1 : 0;
    }
  }
  EXPECT_EQ(differences, 2);
}

TEST(GeneratedScenarios, CoverEveryOperatorAfterARepartition) {
  std::set<Op> ops;
  std::set<Window> windows;
  std::set<std::pair<Mode, Timing>> runs;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const Scenario scenario = generate_scenario(seed, kMidnight);
    EXPECT_LE(scenario.repartitions, 3);
    runs.emplace(scenario.mode, scenario.timing);
    for (const Step& step : scenario.steps) {
      if (step.is_specified && step.rekey != Rekey::kNone) {
        ops.insert(step.op);
        windows.insert(step.window);
      }
    }
  }
  EXPECT_EQ(ops.size(), 11U);
  EXPECT_EQ(windows.size(), 6U);
  EXPECT_EQ(runs.size(), 9U);
}

}  // namespace
}  // namespace weir::test::event_time::equal_results_test

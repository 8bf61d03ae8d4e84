#include "tests/event_time/deployment.h"
#include "tests/event_time/disturbed_run.h"
#include "tests/event_time/model/reference.h"
#include "tests/event_time/model/scenario_topics.h"
#include "tests/event_time/model/topology.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <set>

// Generated topologies give the results of a serial reference, however they are run on the
// EmbeddedLog.
namespace weir::test::event_time::equal_results_test {
namespace {

Result<Results> undisturbed_replay(const Scenario& scenario) {
  Deployment deployment({.seed = scenario.seed}, [&] { return build_topology(scenario); });
  ScenarioTopics topics(scenario, deployment.log());
  WEIR_TRY(topics.create());
  WEIR_TRY(topics.store(0, scenario.inputs.size(), ScenarioTopics::Storing::kTogether));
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

// These seeds have every operator and every kind of event.
constexpr std::uint64_t kUsualOffset = 16;
constexpr std::uint64_t kUsualSeeds = 33;

using Events = std::set<std::string>;

bool is_seed_alone() {
  return testing::given_seed().has_value() && !testing::is_full_run();
}

// Empty if the run gives the expected results. Adds the kinds of its events to `events`.
std::string check(const Scenario& scenario, const Disturbances& disturbances,
                  Events* events = nullptr) {
  const testing::CapturedLog log;
  const Result<Results> expected = expected_results(scenario);
  DisturbedRun run(scenario, disturbances);
  const Status outcome = expected.ok() ? run.check(*expected) : expected.status();
  if (events != nullptr) {
    events->insert(run.events().begin(), run.events().end());
  }
  if (outcome.ok()) {
    return {};
  }
  return fmt::format("WEIR_TEST_SEED={}: {}{}\n{}\n{}", scenario.seed, scenario.describe(),
                     run.history(), outcome.error().to_string(), is_seed_alone() ? log.text() : "");
}

// As check(), with the scenario and the disturbances of a seed.
std::string check_disturbed(std::uint64_t seed) {
  const Scenario scenario = generate_scenario(seed, kMidnight);
  return check(with_tombstones(scenario), Disturbances::draw(scenario));
}

// May also change the scenario.
using Choice = std::function<Disturbances(Scenario&)>;

// A given seed runs alone, except in a full run, where it is the first of many.
Events check_seeds(std::uint64_t offset, std::uint64_t count, const Choice& choose) {
  const std::uint64_t first = testing::seed_of_run() + (is_seed_alone() ? 0 : offset);
  Events events;
  for (std::uint64_t seed = first; seed < first + (is_seed_alone() ? 1 : count); ++seed) {
    Scenario scenario = generate_scenario(seed, kMidnight);
    const Disturbances disturbances = choose(scenario);
    const std::string failure = check(with_tombstones(scenario), disturbances, &events);
    EXPECT_TRUE(failure.empty()) << failure;
  }
  return events;
}

TEST(EqualResults, WithAnyInstancesCrashesGrowthAndProgramChanges) {
  const Events events = check_seeds(kUsualOffset, testing::rounds<std::uint64_t>(kUsualSeeds, 2000),
                                    Disturbances::draw);
  if (!is_seed_alone() && !testing::is_sanitized()) {
    EXPECT_EQ(events, (Events{"add a store", "add partitions", "add pre-aggregation",
                              "change filters", "change types", "crash", "die",
                              "die while starting", "die while stopping", "grow", "hang",
                              "more tasks", "remove a store", "rename", "split", "start", "stop"}));
  }
}

TEST(EqualResults, WhenTheSourceRejoinsItsRepartitionedRecords) {
  check_seeds(40'000, testing::rounds<std::uint64_t>(6, 200), [](Scenario& scenario) {
    scenario = rejoining_scenario(scenario.seed * 1000, kMidnight);
    return Disturbances::draw(scenario);
  });
}

// The other instance fences the departed threads after their successors have opened producers.
TEST(EqualResults, WhenAnInstanceRestartsAndStopsAtOnce) {
  EXPECT_EQ(check_disturbed(2722), "");
}

// The readers of the lanes wait for the stamp of an added partition, and its parent waits for them.
TEST(EqualResults, WhenTheInputOfPausedLanesGrows) {
  EXPECT_EQ(check_disturbed(238'873'209), "");
}

// A task must notice the new partitions of one input before it continues with the other. Few
// generated scenarios join their inputs in a live run without a repartition.
TEST(EqualResults, WhileJoinedInputsGrow) {
  check_seeds(30'000, testing::rounds<std::uint64_t>(6, 200), [](Scenario& scenario) {
    constexpr std::array kJoins{Op::kTableJoin, Op::kConnect, Op::kLeftJoin};
    scenario.mode = Mode::kLive;
    scenario.timing = Timing::kRising;
    scenario.disorder = 0;
    scenario.steps = {{.op = kJoins.at(scenario.seed % kJoins.size()),
                       .partitions = scenario.partitions,
                       .size = 10,
                       .advance = 10,
                       .grace = 1}};
    Timestamp time = kMidnight;
    for (Input& input : scenario.inputs) {
      input.topic = input.value % 3 == 0 ? 1 : 0;
      input.time = ++time;
    }
    return Disturbances{
        .is_shared = scenario.seed % 5 != 0,
        .growth = scenario.seed % 2 == 0 ? Growth::kOrdered : Growth::kByOtherTools};
  });
}

// An input is then fetched only while it has no records that can be processed.
TEST(EqualResults, WhileTheBudgetForFetchesIsUsedUp) {
  MemoryCharge others(MemoryUse::kFetch);
  others.set(MemoryBudget::process().share(MemoryUse::kFetch));
  check_seeds(20'000, testing::rounds<std::uint64_t>(3, 500), Disturbances::draw);
  EXPECT_EQ(MemoryBudget::process().used(MemoryUse::kFetch), others.bytes());
  EXPECT_EQ(MemoryBudget::process().used(MemoryUse::kOrdering), 0U);
}

// In these runs, finish_input() begins before the tasks of a departed instance have moved.
TEST(EqualResults, WhenTheInputEndsDuringARebalance) {
  EXPECT_EQ(check(generate_scenario(2025, kMidnight), {}), "");
  EXPECT_EQ(check(generate_scenario(2042, kMidnight), {}), "");
}

// The lanes fetch records above a cut before their gate would ask for it again.
TEST(EqualResults, WhenLanesReadPastACutThatTheyDoNotKnowYet) {
  EXPECT_EQ(check_disturbed(2871), "");
}

TEST(EqualResults, WithRealThreadsOnTheEmbeddedLog) {
  check_seeds(10'000, testing::rounds<std::uint64_t>(6, 200),
              [](const Scenario&) { return Disturbances{.has_threads = true}; });
}

// Shows that the comparison can fail, and that the setting has an effect.
TEST(EqualResults, AreNotGivenInArrivalOrder) {
  int differences = 0;
  for (std::uint64_t seed = 1; seed <= 60 && differences < 2; ++seed) {
    const Scenario scenario = generate_scenario(seed, kMidnight);
    if (scenario.is_specified() && scenario.mode == Mode::kReplay) {
      const std::string failure =
          check(scenario, {.settings = {{"weir.repartition.order", "arrival"}}});
      differences += failure.find("results:") != std::string::npos ? 1 : 0;
    }
  }
  EXPECT_EQ(differences, 2);
}

TEST(GeneratedScenarios, CoverEveryOperatorAfterARepartition) {
  std::set<Op> ops;
  std::set<Window> windows;
  std::set<std::pair<Mode, Timing>> runs;
  for (std::uint64_t seed = 1; seed <= kUsualSeeds; ++seed) {
    const Scenario scenario = generate_scenario(kUsualOffset + seed, kMidnight);
    EXPECT_LE(scenario.repartitions, 3);
    runs.emplace(scenario.mode, scenario.timing);
    for (const Step& step : scenario.steps) {
      if (step.is_specified && step.rekey != Rekey::kNone) {
        ops.insert(step.op);
        windows.insert(step.window);
      }
    }
  }
  EXPECT_EQ(ops.size(), 15U);
  EXPECT_EQ(windows.size(), 6U);
  EXPECT_EQ(runs.size(), 9U);
}

}  // namespace
}  // namespace weir::test::event_time::equal_results_test

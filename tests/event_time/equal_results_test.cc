#include "tests/event_time/graphs/checks.h"
#include "tests/event_time/graphs/generator.h"
#include "tests/event_time/graphs/service.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/app_snapshot.h>
#include <weir/runtime/memory_budget.h>

#include <gmock/gmock.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

// Generated graphs give the results of the reference, however their service is operated.
namespace weir::test::graphs::equal_results_test {
namespace {

using Kinds = std::set<std::string>;  // of events

Result<std::string> compare(const Graph& graph, const Run& run, const Results& expected,
                            Kinds* events = nullptr) {
  Service service(graph, run, build_program(graph, run.style).topology);
  const Status outcome = service.run();
  if (events != nullptr) {
    events->insert(service.events().begin(), service.events().end());
  }
  if (!outcome.ok()) {
    return Error(outcome.error().code(), outcome.error().message() + "\n" + service.history());
  }
  WEIR_TRY_ASSIGN(Results actual, service.results());
  if (expected.dropped > 0) {  // a crash repeats the count of a late record
    actual.dropped = 0;
  }
  const std::string difference = find_difference(expected, actual, run.repeats);
  return difference.empty() ? "" : difference + "\n" + service.history();
}

Result<std::string> compare_with_reference(const Graph& graph, const Run& run) {
  return compare(graph, run, expected_results(graph, run.style, interpret(graph)));
}

// A third are large and have a timestamp function. The tables of the others have tombstones.
Graph graph_of(std::uint64_t seed) {
  Graph graph = seed % 3 == 0 ? generate_graph(seed) : generate_small_graph(seed);
  for (Node& node : graph.nodes) {
    node.is_variant = node.is_variant || (node.op == Op::kTableSource && graph.has_record_times);
  }
  return graph;
}

Node window_of(std::size_t input, By by, Millis size) {
  return {.op = Op::kWindow, .inputs = {input}, .by = by, .size = size, .advance = size};
}

// Returns the kinds of event that have happened. No warning excuses a difference.
Kinds check_cases(const std::vector<std::uint64_t>& seeds,
                  const std::function<Graph(std::uint64_t)>& generate,
                  const std::function<void(Run&)>& adjust) {
  Kinds events;
  Checker checker([&events](const Graph& graph, const Run& run) {
    return compare(graph, run, expected_results(graph, run.style, interpret(graph)), &events);
  });
  for (const std::uint64_t seed : seeds) {
    const Graph graph = generate(seed);
    Run run = draw_operated_run(graph);
    adjust(run);
    checker.expect_to_pass(graph, run);
  }
  checker.expect_no_excuses();
  return events;
}

// Live input, and no other changes than those of the instances.
void keep_running(Run& run) {
  run.has_live_input = true;
  run.has_outage = run.has_sessions = run.changes_program = run.splits = false;
  run.growth = Growth::kNone;
}

TEST(EqualResults, WithAnyInstancesCrashesGrowthAndProgramChanges) {
  constexpr std::uint64_t kUsualSeeds = 33;
  Kinds events;
  Checker checker([&events](const Graph& graph, const graphs::Run& run) {
    return compare(graph, run, expected_results(graph, run.style, interpret(graph)), &events);
  });
  const std::vector<std::uint64_t> seeds = selected_seeds(kUsualSeeds, 2000);
  for (const std::uint64_t seed : seeds) {
    const Graph graph = graph_of(seed);
    checker.expect_to_pass(graph, draw_operated_run(graph));
  }
  checker.expect_few_excuses();
  if (seeds.size() >= kUsualSeeds) {
    EXPECT_THAT(events,
                ::testing::IsSupersetOf({"add partitions", "crash", "die", "die while starting",
                                         "die while stopping", "grow", "hang", "more tasks",
                                         "outage", "split", "start", "stop"}));
  }
}

// Few generated graphs allow every change.
TEST(EqualResults, WithEveryChangeOfTheProgram) {
  const auto generate = [](std::uint64_t seed) {
    Node counts = window_of(2, By::kUser, 20);
    counts.fold = Fold::kCount;
    counts.order = Order::kIsIrrelevant;
    counts.pre_aggregates = true;
    return generate_input({{},
                           {.op = Op::kAggregate, .inputs = {0}, .by = By::kShop},
                           {.op = Op::kToStream, .inputs = {1}},
                           counts},
                          seed);
  };
  constexpr std::uint64_t kUsualSeeds = 4;
  const std::vector<std::uint64_t> seeds = selected_seeds(kUsualSeeds, 200);
  const Kinds events = check_cases(seeds, generate, [](graphs::Run& run) {
    keep_running(run);
    run.changes_program = run.style.omits_pre_aggregation = true;
  });
  if (seeds.size() >= kUsualSeeds) {
    EXPECT_THAT(events,
                ::testing::IsSupersetOf({"add a store", "add pre-aggregation", "change filters",
                                         "change types", "remove a store", "rename"}));
  }
}

TEST(EqualResults, WhenTheSourceRejoinsItsRepartitionedRecords) {
  check_cases(
      selected_seeds(5, 200), [](std::uint64_t seed) { return generate_rejoining_graph(seed); },
      [](graphs::Run& /*run*/) {});
}

// A task must notice the new partitions of one input before it continues with the other. Few
// generated graphs join their inputs in a live run without a repartition.
TEST(EqualResults, WhileJoinedInputsGrow) {
  const auto generate = [](std::uint64_t seed) {
    const std::array joins{Node{.op = Op::kLookup, .inputs = {0, 1}, .join = Join::kLeft},
                           Node{.op = Op::kConnect, .inputs = {0, 1}},
                           Node{.op = Op::kStreamJoin,
                                .inputs = {0, 1},
                                .join = Join::kLeft,
                                .size = 10,
                                .advance = 10}};
    const Node& join = joins.at(seed % joins.size());
    return generate_input(
        {{}, {.op = join.op == Op::kLookup ? Op::kTableSource : Op::kSource}, join}, seed);
  };
  constexpr std::uint64_t kUsualSeeds = 6;
  const std::vector<std::uint64_t> seeds = selected_seeds(kUsualSeeds, 200);
  const Kinds events = check_cases(seeds, generate, [](graphs::Run& run) {
    keep_running(run);
    run.is_shared = run.seed % 5 != 0;
    run.growth = run.seed % 2 == 0 ? Growth::kOrdered : Growth::kByOtherTools;
  });
  if (seeds.size() >= kUsualSeeds) {
    EXPECT_THAT(events, ::testing::IsSupersetOf({"add partitions", "grow"}));
  }
}

Graph two_stages(std::uint64_t seed) {
  return generate_input(
      {{}, {.op = Op::kKeyed, .inputs = {0}, .by = By::kShop}, window_of(1, By::kUser, 7)}, seed);
}

// The other instance fences the departed thread after its successor has opened a producer. That
// takes an uneven schedule, in which the successor is slow to join.
Result<std::string> restart_and_stop(const Graph& graph, const Run& run) {
  event_time::Deployment deployment({.seed = run.seed, .is_uneven = true},
                                    [&] { return build_program(graph).topology; });
  GraphTopics topics(graph, deployment.log());
  const event_time::Settings settings{{"application.id", kApplicationId},
                                      {"processing.guarantee", "exactly_once_v2"},
                                      {"commit.interval.ms", "2000"},
                                      {"poll.ms", "10"}};
  const auto start_b = [&]() -> Status {
    WEIR_TRY(deployment.start("b", settings));
    const App& app = *deployment.instances().at("b").app;
    return deployment.step_until("a task", [&app] { return !app.snapshot().tasks.empty(); });
  };
  WEIR_TRY(topics.create(2));
  WEIR_TRY(deployment.start("a", settings));
  WEIR_TRY(start_b());
  WEIR_TRY(deployment.step(20));
  WEIR_TRY(deployment.stop("b"));
  WEIR_TRY(start_b());
  WEIR_TRY(topics.store(0, graph.inputs.size()));
  WEIR_TRY(deployment.step(10));
  WEIR_TRY(deployment.stop("b"));
  WEIR_TRY(deployment.finish_input());
  WEIR_TRY_ASSIGN(const Results actual, topics.results());
  return find_difference(expected_results(graph, {}, interpret(graph)), actual);
}

TEST(EqualResults, WhenAnInstanceRestartsAndStopsAtOnce) {
  Checker checker(restart_and_stop);
  for (const std::uint64_t seed : selected_seeds(3, 50)) {
    checker.expect_to_pass(generate_input({{}, {.op = Op::kKeyed, .inputs = {0}}}, seed),
                           {.mode = Mode::kService, .partitions = 2, .instances = 2, .seed = seed});
  }
  checker.expect_no_excuses();
}

// finish_input() begins before the tasks of a departed instance have moved.
TEST(EqualResults, WhenTheInputEndsDuringARebalance) {
  const Kinds events = check_cases({1, 2}, two_stages, [](graphs::Run& run) {
    keep_running(run);
    run.instances = 3;
  });
  EXPECT_TRUE(events.contains("finish during a rebalance"));
}

// The lanes read a topic that grows. Only some runs reach the situation that a test names.
void check_lanes(By window_key, const char* ahead_bytes_max) {
  constexpr std::uint64_t kReachesBoth = 6;
  std::vector<std::uint64_t> seeds = selected_seeds(0, 100);
  seeds.push_back(kReachesBoth);
  const auto generate = [window_key](std::uint64_t seed) {
    return generate_input({{}, {.op = Op::kLanes, .inputs = {0}}, window_of(1, window_key, 10)},
                          seed);
  };
  const Kinds events = check_cases(seeds, generate, [ahead_bytes_max](Run& run) {
    keep_running(run);
    run.growth = Growth::kOrdered;
    run.settings["weir.repartition.ahead.max.bytes"] = ahead_bytes_max;
  });
  EXPECT_TRUE(events.contains("grow"));
}

// The readers of the lanes wait for the stamp of an added partition, and its parent waits for them.
TEST(EqualResults, WhenTheInputOfPausedLanesGrows) {
  check_lanes(By::kShop, "1024");
}

// The lanes fetch records above a cut before their gate would ask for it again.
TEST(EqualResults, WhenLanesReadPastACutThatTheyDoNotKnowYet) {
  check_lanes(By::kKey, "");
}

constexpr Millis kDisorder = 20;

// Its records are stored up to kDisorder late.
Graph with_disorder(Graph graph) {
  Rng rng(graph.seed);
  std::multimap<Millis, Input> by_arrival;
  for (const Input& input : graph.inputs) {
    by_arrival.emplace(input.time() + rng.between(0, kDisorder), input);
  }
  graph.inputs.clear();
  for (const auto& [arrival, input] : by_arrival) {
    graph.inputs.push_back(input);
  }
  return graph;
}

// A live run is then promised only for functions that ignore the order, and after in_time_order().
TEST(EqualResults, WithDisorderWithinTheGracePeriod) {
  constexpr std::array kWindows{Window::kTumbling, Window::kSliding, Window::kSession};
  Checker checker([](const Graph& graph, const graphs::Run& run) {
    return compare(with_disorder(graph), run, expected_results(graph, run.style, interpret(graph)));
  });
  for (const std::uint64_t seed : selected_seeds(4, 200)) {
    Node window = window_of(2, By::kShop, 12);
    window.order = Order::kIsIrrelevant;
    window.window = kWindows.at(seed % kWindows.size());
    window.grace = kDisorder;
    const Graph graph = generate_input(
        {{},
         {},
         {.op = Op::kStreamJoin, .inputs = {0, 1}, .size = 8, .advance = 8, .grace = kDisorder + 1},
         window,
         {.op = Op::kInTimeOrder, .inputs = {0}, .by = By::kShop, .grace = kDisorder}},
        seed);
    graphs::Run run = draw_operated_run(graph);
    run.has_sessions = false;
    checker.expect_to_pass(graph, run);
  }
  checker.expect_no_excuses();
}

// The reference needs sorted input with distinct times, so an undisturbed run stands in for it.
Result<std::string> compare_with_calm_run(const Graph& sorted, const Run& run) {
  Graph graph = with_disorder(sorted);
  for (Input& input : graph.inputs) {
    input.row.at =
        std::chrono::floor<std::chrono::duration<Millis, std::ratio<1, 200>>>(input.row.at);
  }
  Service calm(graph, {.mode = Mode::kService, .partitions = run.partitions, .seed = run.seed},
               build_program(graph).topology);
  WEIR_TRY(calm.run());
  WEIR_TRY_ASSIGN(Results expected, calm.results());
  const Outputs outputs = interpret(sorted);
  std::erase_if(expected.nodes, [&outputs](const auto& node) {
    return outputs[node.first].certainty == Certainty::kNothing;
  });
  return compare(graph, run, expected);
}

TEST(EqualResults, ForStoredInputWithTiesAndLateRecords) {
  Checker checker(compare_with_calm_run);
  for (const std::uint64_t seed : selected_seeds(6, 500)) {
    const Graph graph = generate_small_graph(seed);
    graphs::Run run = draw_operated_run(graph);
    keep_running(run);  // ties are ordered by partition, which a growth changes
    run.has_live_input = false;
    checker.expect_to_pass(graph, run);
  }
  checker.expect_few_excuses();
}

// An input is then fetched only while it has no records that can be processed.
TEST(EqualResults, WhileTheBudgetForFetchesIsUsedUp) {
  MemoryCharge others(MemoryUse::kFetch);
  others.set(MemoryBudget::process().share(MemoryUse::kFetch));
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : selected_seeds(3, 500)) {
    const Graph graph = generate_small_graph(seed);
    checker.expect_to_pass(graph, draw_operated_run(graph));
  }
  checker.expect_few_excuses();
  EXPECT_EQ(MemoryBudget::process().used(MemoryUse::kFetch), others.bytes());
  EXPECT_EQ(MemoryBudget::process().used(MemoryUse::kOrdering), 0U);
}

TEST(EqualResults, WithRealThreadsOnTheEmbeddedLog) {
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : selected_seeds(6, 200)) {
    const Graph graph = generate_small_graph(seed);
    graphs::Run run = draw_operated_run(graph);
    keep_running(run);
    run.has_live_input = seed % 2 == 0;
    run.has_threads = true;
    run.is_interrupted = run.is_shared = false;
    run.settings["commit.interval.ms"] = std::to_string(1 + (run.seed % 20));
    checker.expect_to_pass(graph, run);
  }
  checker.expect_few_excuses();
}

// Shows that the comparison can fail, and that the setting has an effect.
TEST(EqualResults, AreNotGivenInArrivalOrder) {
  const testing::CapturedLog log;
  for (const std::uint64_t seed : {1U, 2U}) {
    const graphs::Run run{.mode = Mode::kService,
                          .partitions = 4,
                          .seed = seed,
                          .settings = {{"weir.repartition.order", "arrival"}}};
    EXPECT_THAT(compare_with_reference(two_stages(seed), run).value(),
                ::testing::HasSubstr("differs"));
  }
}

}  // namespace
}  // namespace weir::test::graphs::equal_results_test

#include "apps/lib/main/replay_comparison.h"
#include "tests/event_time/graphs/checks.h"
#include "tests/event_time/graphs/generator.h"
#include "tests/event_time/graphs/modes.h"
#include "tests/event_time/graphs/service.h"

#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

// Ranges, comparisons and renamed topics on generated graphs.
namespace weir::test::graphs::replay_test {
namespace {

constexpr std::uint64_t kFullSeeds = 2000;

struct Range {
  Millis from = 0;
  Millis to = 0;
};

// It ends while all parts of the graph still have input, and often at the time of a record.
Range draw_range(const Graph& graph, std::uint64_t seed) {
  Rng rng(seed);
  const Millis first = graph.inputs.front().time();
  const Millis span = graph.inputs.back().time() - first;
  const auto any_time = [&] {
    return rng.chance(1, 2) ? graph.inputs[rng.below(graph.inputs.size())].time()
                            : first + rng.between(0, span);
  };
  const Millis one = any_time();
  const Millis other = any_time();
  Millis to = std::max(one, other);
  for (const Timing& timing : timings_of(graph)) {
    to = timing.end > 0 ? std::min(to, timing.end) : to;
  }
  return {rng.chance(1, 2) ? 0 : std::min({one, other, to - 1}), to};
}

Events within(Events events, Range range) {
  std::erase_if(events, [&](const Event& event) {
    return event.time < range.from || event.time >= range.to;
  });
  return events;
}

// Whether the node's rows at the end of the range follow from the input before it alone: nothing is
// withheld on the way.
std::vector<bool> have_rows_as_of(const Graph& graph) {
  const std::vector<Timing> timings = timings_of(graph);
  std::vector<bool> have;
  for (std::size_t index = 0; index < graph.nodes.size(); ++index) {
    const Node& node = graph.nodes[index];
    have.push_back(
        timings[index].lag == 0 && node.op != Op::kSuppress &&
        std::ranges::all_of(node.inputs, [&](std::size_t input) { return have[input]; }));
  }
  return have;
}

Results expected_in_range(const Graph& graph, const Style& style, Range range) {
  const Outputs whole = interpret(graph);
  Graph cut = graph;
  std::erase_if(cut.inputs, [&](const Input& input) { return input.time() >= range.to; });
  cut.advances_to = range.to;
  const Outputs as_of = interpret(cut);
  const std::vector<bool> has_rows = have_rows_as_of(graph);
  Results expected;
  for (const auto& [index, lines] : expected_results(graph, style, whole).nodes) {
    const Node& node = graph.nodes[index];
    if (!node.is_table() || node.has_windows()) {
      expected.nodes[index] = lines_of(node, within(whole[index].events, range));
    } else if (has_rows[index] &&
               (range.from == 0 || whole[index].certainty == Certainty::kEverything)) {
      expected.nodes[index] = lines_of(node, within(as_of[index].events, {range.from, INT64_MAX}));
    }
  }
  return expected;
}

Result<std::string> check_range(const Graph& graph, const Run& run) {
  const Range range = draw_range(graph, run.seed);
  const ReplayOptions options{range.from > 0 ? std::optional(range.from) : std::nullopt, range.to};
  WEIR_TRY_ASSIGN(const Results actual, replay_graph(graph, run, options));
  const std::string difference =
      find_difference(expected_in_range(graph, run.style, range), actual);
  return difference.empty()
             ? ""
             : fmt::format("from {} to {}: {}",
                           range.from > 0 ? std::to_string(range.from - kOrigin) : "the start",
                           range.to - kOrigin, difference);
}

// The results of each node that only one side has.
struct Reported {
  std::map<std::string, Lines> stored;
  std::map<std::string, Lines> replayed;
};

Result<Reported> compare_with(Service& live, const Graph& graph, const Style& style) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-graphs"));
  WEIR_TRY_ASSIGN(const AppOptions options, AppOptions::parse(live.settings()));
  WEIR_TRY_ASSIGN(const auto replay,
                  main_program::Replay::prepare(path, build_program(graph, style).topology, options,
                                                {.runs_lanes = true}));
  const cli::Notices notices([](const std::string& /*text*/) {});
  WEIR_TRY_ASSIGN(
      main_program::ReplayComparison comparison,
      compare_with_live(*replay, live.log(), {path + "/none", kApplicationId}, notices));
  std::map<std::string, Node> writers;
  for (std::size_t node = 0; node < graph.nodes.size(); ++node) {
    writers[output_topic(node)] = graph.nodes[node];
  }
  Reported reported;
  const auto add = [&](const std::string& topic, const main_program::Difference& difference) {
    if (difference.stored.has_value()) {
      reported.stored[topic].insert(line_of(writers[topic], written({*difference.stored}).front()));
    }
    if (difference.replayed.has_value()) {
      reported.replayed[topic].insert(
          line_of(writers[topic], written({*difference.replayed}).front()));
    }
  };
  WEIR_TRY(comparison.drain(add).status());
  return reported;
}

std::string check_node_report(const Node& node, const Output& old_output, const Output& new_output,
                              const Lines& stored, const Lines& replayed) {
  const Lines before = lines_of(node, old_output.events);
  const Lines after = lines_of(node, new_output.events);
  if (const Lines missing = without(before, after); stored != missing) {
    return "has other stored differences: " + describe_difference(missing, stored);
  }
  if (const Lines additional = without(after, before); replayed != additional) {
    return "has other replayed differences: " + describe_difference(additional, replayed);
  }
  return {};
}

Result<std::string> check_report(Service& live, const Graph& graph, const Graph& changed,
                                 const Style& style) {
  WEIR_TRY_ASSIGN(Reported reported, compare_with(live, changed, style));
  const Outputs before = interpret(graph);
  const Outputs after = interpret(changed);
  for (std::size_t node = 0; node < graph.nodes.size(); ++node) {
    if (!is_written(graph, style, node) ||
        std::min(before[node].certainty, after[node].certainty) == Certainty::kNothing) {
      continue;
    }
    const std::string topic = output_topic(node);
    const std::string wrong = check_node_report(graph.nodes[node], before[node], after[node],
                                                reported.stored[topic], reported.replayed[topic]);
    if (!wrong.empty()) {
      return fmt::format("node {} {}", node, wrong);
    }
  }
  return std::string();
}

// A node whose function depends on its salt, and changes some result.
std::optional<std::size_t> node_to_change(const Graph& graph, std::uint64_t seed) {
  const Results results = expected_results(graph, {}, interpret(graph));
  for (std::size_t tries = 0; tries < graph.nodes.size(); ++tries) {
    const std::size_t node = (seed + tries) % graph.nodes.size();
    Graph changed = graph;
    ++changed.nodes[node].salt;
    if (graph.nodes[node].op != Op::kBranch &&
        expected_results(changed, {}, interpret(changed)).nodes != results.nodes) {
      return node;
    }
  }
  return std::nullopt;
}

Result<std::string> check_comparison(const Graph& graph, const Run& run) {
  Service live(graph, run, build_program(graph, run.style).topology);
  WEIR_TRY(live.run());
  WEIR_TRY_ASSIGN(const std::string unchanged, check_report(live, graph, graph, run.style));
  const std::optional<std::size_t> node = node_to_change(graph, run.seed);
  if (!unchanged.empty() || !node.has_value()) {
    return unchanged.empty() ? "" : "for the same program, " + unchanged;
  }
  Graph changed = graph;
  ++changed.nodes[*node].salt;
  WEIR_TRY_ASSIGN(const std::string wrong, check_report(live, graph, changed, run.style));
  return wrong.empty() ? "" : fmt::format("after a change of node {}, {}", *node, wrong);
}

Result<std::string> check_renaming(const Graph& graph, const Run& drawn) {
  Run run = drawn;
  run.style.chooses_topics = graph.seed % 4 != 0;
  std::map<std::string, std::string> names;
  for (const auto& [node, lines] : expected_results(graph, run.style, interpret(graph)).nodes) {
    names[output_topic(node)] = output_topic(node) + "-renamed";
  }
  WEIR_TRY_ASSIGN(
      const Topology renamed,
      internal::with_renamed_topics(build_program(graph, run.style).topology, names, "", {}));
  Service service(graph, run, renamed);
  Topics topics(service.log());
  for (const auto& [name, other] : names) {
    WEIR_TRY(topics.create(other, 1));
  }
  WEIR_TRY(service.run());
  const Results expected = expected_results(graph, run.style, interpret(graph));
  Results actual;
  for (const auto& [node, lines] : expected.nodes) {
    WEIR_TRY_ASSIGN(const auto original, topics.read(output_topic(node)));
    if (!original.empty()) {
      return Error(Errc::kCorrupt, fmt::format("node {} has written its original topic", node));
    }
    WEIR_TRY_ASSIGN(const auto records, topics.read(names.at(output_topic(node))));
    actual.nodes[node] = lines_of(graph.nodes[node], records);
  }
  return find_difference(expected, actual);
}

void check_seeds(const Check& check, std::uint64_t usual, Mode mode) {
  Checker checker(check);
  for (const std::uint64_t seed : selected_seeds(usual, kFullSeeds)) {
    checker.expect_to_pass(generate_graph(seed), draw_run(seed, mode));
  }
  checker.expect_few_excuses();
}

TEST(GraphReplays, GiveTheFilteredResultsOfTheWholeRunForARange) {
  check_seeds(check_range, 2 * seeds_for_all_forms(), Mode::kReplay);
}

TEST(GraphReplays, ReportExactlyTheResultsThatAChangedFunctionAlters) {
  check_seeds(check_comparison, 16, Mode::kService);
}

TEST(GraphReplays, ReportOnlyAChangedFunctionAfterAGrowth) {
  Checker checker(check_comparison);
  for (const std::uint64_t seed : selected_seeds(6, 400)) {
    const Graph graph = generate_small_graph(seed);
    graphs::Run run = draw_operated_run(graph);
    run.growth = Growth::kOrdered;
    run.repeats = Repeats::kRefused;
    run.has_sessions = run.changes_program = run.splits = false;
    checker.expect_to_pass(graph, run);
  }
  checker.expect_few_excuses();
}

TEST(GraphReplays, LeaveARenamedTopicUntouched) {
  check_seeds(check_renaming, 24, Mode::kService);
}

}  // namespace
}  // namespace weir::test::graphs::replay_test

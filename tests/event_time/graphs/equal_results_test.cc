#include "tests/event_time/graphs/checks.h"
#include "tests/event_time/graphs/generator.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

// A generated graph has the results of the reference, however it is run.
namespace weir::test::graphs::equal_results_test {
namespace {

Result<std::string> compare_with_reference(const Graph& graph, const graphs::Run& run) {
  WEIR_TRY_ASSIGN(const Results actual, run_graph(graph, run));
  return find_difference(expected_results(graph, run.style, interpret(graph)), actual);
}

void check_runs(const std::vector<Mode>& modes) {
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : selected_seeds(seeds_for_all_forms(), 2000)) {
    const Graph graph = generate_graph(seed);
    for (const graphs::Run& run : draw_runs(seed)) {
      if (std::ranges::count(modes, run.mode) > 0) {
        checker.expect_to_pass(graph, run);
      }
    }
  }
  checker.expect_few_excuses();
}

TEST(Graphs, GiveTheSerialResultsOnFiles) {
  check_runs({Mode::kFiles});
}

TEST(Graphs, GiveTheSerialResultsAsAService) {
  check_runs({Mode::kStoredInput, Mode::kLiveInput});
}

TEST(Graphs, GiveTheSerialResultsInAReplay) {
  check_runs({Mode::kReplay});
}

}  // namespace
}  // namespace weir::test::graphs::equal_results_test

#include "tests/event_time/graphs/checks.h"
#include "tests/event_time/graphs/generator.h"
#include "tests/event_time/graphs/modes.h"

#include <gtest/gtest.h>

// A generated graph has the results of the reference, however it is run.
namespace weir::test::graphs::equal_results_test {
namespace {

Result<std::string> compare_with_reference(const Graph& graph, const Run& run) {
  WEIR_TRY_ASSIGN(const Results actual, run_graph(graph, run));
  return find_difference(expected_results(graph, run.style, interpret(graph)), actual);
}

void check_runs(Mode mode) {
  Checker checker(compare_with_reference);
  const std::uint64_t rounds = mode == Mode::kService ? 1 : 3;  // a service takes the longest
  for (const std::uint64_t seed : selected_seeds(rounds * seeds_for_all_forms(), 2000)) {
    checker.expect_to_pass(generate_graph(seed), draw_run(seed, mode));
  }
  checker.expect_few_excuses();
}

TEST(Graphs, GiveTheSerialResultsOnFiles) {
  check_runs(Mode::kFiles);
}

TEST(Graphs, GiveTheSerialResultsAsAService) {
  check_runs(Mode::kService);
}

TEST(Graphs, GiveTheSerialResultsInAReplay) {
  check_runs(Mode::kReplay);
}

// Two records are the size of a sliding window apart. Timers fire at the end of the input, long
// after the sessions that are joined with them. A millisecond is split between two writes.
// Sessions with different starts end together. max_keys restarts among simultaneous keys.
TEST(Graphs, GiveTheSerialResultsInRareCases) {
  constexpr std::size_t kForms = 90;
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : {1079U, 1272U, 1588U, 869U, 1141U, 1648U}) {
    checker.expect_to_pass(generate_graph(seed, kForms), draw_run(seed, Mode::kService));
  }
}

// The cache before a suppress has older windows than the update that it flushes first. A result of
// the end of the input returns through a foreign-key join to a table that expires. Timers give
// windows a record that is more than their retention ahead of the next ones.
TEST(Graphs, GiveTheSerialResultsBehindWithheldResults) {
  constexpr std::size_t kForms = 96;
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : {475U, 1029U, 670U}) {
    checker.expect_to_pass(generate_graph(seed, kForms), draw_run(seed, Mode::kService));
  }
  Graph sliding = generate_graph(670, kForms);
  sliding.nodes.back().window = Window::kSliding;
  checker.expect_to_pass(sliding, draw_run(670, Mode::kService));
}

// Two operators of one task withhold results until the end of the input. Timers give a join a record
// that is more than its retention ahead of the next one. A window of a join ends before its record.
TEST(Graphs, GiveTheSerialResultsAtTheEndOfTheInput) {
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : {56838382U, 56839342U, 286129367U}) {
    checker.expect_to_pass(generate_graph(seed, 96), draw_run(seed, Mode::kReplay));
  }
}

// The input that would expire a row is the other side of a foreign-key join, or is joined with it.
TEST(Graphs, WarnOfAnInputThatExpiryCannotFollow) {
  Checker checker(compare_with_reference);
  for (const std::uint64_t seed : {3142130U, 698U}) {
    checker.expect_to_pass(generate_graph(seed, 96), draw_run(seed, Mode::kReplay));
  }
}

// The results of timers are counted in a table, which a stream of another input looks up.
TEST(Graphs, FireTimersBeforeALaterLookup) {
  Checker(compare_with_reference)
      .expect_to_pass(generate_graph(421299612, 96), draw_run(421299612, Mode::kReplay));
}

// Each of its tasks has an empty table that expires, and lags by more than a day.
TEST(Graphs, StartBehindALongLag) {
  Checker(compare_with_reference)
      .expect_to_pass(generate_graph(445, 96), draw_run(445, Mode::kReplay));
}

}  // namespace
}  // namespace weir::test::graphs::equal_results_test

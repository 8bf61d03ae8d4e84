#include "tests/event_time/graphs/checks.h"

#include "tests/event_time/graphs/reduction.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <exception>
#include <numeric>
#include <sstream>

namespace weir::test::graphs {
namespace {

const char* given_range() {
  return std::getenv("WEIR_TEST_SEEDS");  // NOLINT(concurrency-mt-unsafe): nothing sets it
}

bool is_one_seed() {
  return testing::given_seed().has_value() && !testing::is_full_run() && given_range() == nullptr;
}

// The same words about a record that was behind are no excuse, because the input is sorted.
bool has_warned_of_plan(const std::string& log) {
  std::istringstream lines(log);
  for (std::string line; std::getline(lines, line);) {
    const auto has = [&line](const char* words) { return line.find(words) != std::string::npos; };
    if ((has("can differ between runs") || has("order of arrival")) && !has("a record was")) {
      return true;
    }
  }
  return false;
}

// An exception fails one seed, and the others still run.
Result<std::string> call_check(const Check& check, const Graph& graph, const Run& run) {
  try {
    return check(graph, run);
  } catch (const std::exception& exception) {
    return Error(Errc::kCorrupt, fmt::format("exception: {}", exception.what()));
  }
}

}  // namespace

std::vector<std::uint64_t> selected_seeds(std::uint64_t usual, std::uint64_t full) {
  std::uint64_t first = testing::seed_of_run();
  std::uint64_t count = is_one_seed() ? 1 : testing::rounds(usual, full);
  if (const char* range = given_range(); range != nullptr) {
    char* rest = nullptr;
    first = std::strtoull(range, &rest, 10);
    count = *rest == '-'
                ? std::max<std::uint64_t>(std::strtoull(rest + 1, nullptr, 10), first) + 1 - first
                : 1;
  }
  std::vector<std::uint64_t> seeds(count);
  std::iota(seeds.begin(), seeds.end(), first);
  return seeds;
}

Checker::Verdict Checker::judge(const Graph& graph, const Run& run) const {
  const testing::CapturedLog log;
  const Result<std::string> outcome = call_check(check_, graph, run);
  Verdict verdict{.failure = outcome.ok() ? *outcome : outcome.error().to_string(),
                  .is_error = !outcome.ok(),
                  .log = log.text()};
  verdict.is_excused =
      !verdict.failure.empty() && !verdict.is_error && has_warned_of_plan(verdict.log);
  return verdict;
}

void Checker::expect_to_pass(const Graph& graph, const Run& run) {
  if (given_range() != nullptr) {  // in case the process aborts
    fmt::print(stderr, "seed {}: {}\n", graph.seed, run.describe());
  }
  const Verdict verdict = judge(graph, run);
  ++runs_;
  if (verdict.is_excused) {
    excused_.push_back(graph.seed);
  }
  if (verdict.is_excused && is_one_seed()) {
    fmt::print("excused: {}\n{}{}\nlog:\n{}", run.describe(), graph.describe(), verdict.failure,
               verdict.log);
  }
  if (verdict.failure.empty() || verdict.is_excused) {
    return;
  }
  std::string text = fmt::format("WEIR_TEST_SEED={}: {}\n{}{}", graph.seed, run.describe(),
                                 graph.describe(), verdict.failure);
  if (is_one_seed()) {
    Verdict last = verdict;
    const Graph small = reduce_graph(graph, [&](const Graph& candidate) {
      const Verdict next = judge(candidate, run);
      const bool fails_alike =
          !next.failure.empty() && !next.is_excused && next.is_error == verdict.is_error;
      last = fails_alike ? next : last;
      return fails_alike;
    });
    text += fmt::format("\nreduced:\n{}{}\nlog:\n{}", small.describe(), last.failure, last.log);
  }
  ADD_FAILURE() << text;
}

void Checker::expect_few_excuses() const {
  fmt::print("{} of {} runs differed after a warning: {}\n", excused_.size(), runs_, excused_);
  const auto most = given_range() != nullptr || is_one_seed() ? runs_ : runs_ / 3;
  EXPECT_LE(std::ssize(excused_), std::min(3 + (runs_ / 20), most));
}

void Checker::expect_no_excuses() const {
  EXPECT_TRUE(excused_.empty()) << fmt::format("these seeds differed after a warning: {}",
                                               excused_);
}

}  // namespace weir::test::graphs

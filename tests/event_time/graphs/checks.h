#pragma once

#include "tests/event_time/graphs/run.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

// Applies a check to the graphs of many seeds, and reports those that fail it.
//
//   WEIR_TEST_SEED=N       only this seed; a graph that fails is reduced
//   WEIR_TEST_SEEDS=A-B    the seeds from A to B
namespace weir::test::graphs {

// Returns what is wrong, or nothing. An error is never excused.
using Check = std::function<Result<std::string>(const Graph&, const Run&)>;

// The seeds that the environment selects. By default they are the first `usual`.
std::vector<std::uint64_t> selected_seeds(std::uint64_t usual, std::uint64_t full);

class Checker {
 public:
  explicit Checker(Check check) : check_(std::move(check)) {}

  // Adds a failure to the current test, unless the application has warned that its results depend on
  // the run.
  void expect_to_pass(const Graph& graph, const Run& run);
  void expect_few_excuses() const;
  void expect_no_excuses() const;

 private:
  struct Verdict {
    std::string failure;
    bool is_error = false;
    bool is_excused = false;
    std::string log;
  };
  Verdict judge(const Graph& graph, const Run& run) const;

  Check check_;
  int runs_ = 0;
  std::vector<std::uint64_t> excused_;  // seeds
};

}  // namespace weir::test::graphs

#pragma once

#include "tests/event_time/model/scenario.h"

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace weir::test::event_time {

struct Row {
  Timestamp time = 0;
  std::string key;
  std::int64_t value = 0;
  friend auto operator<=>(const Row&, const Row&) = default;
};

// The output of each step, in the order in which it was written.
using Results = std::vector<std::vector<Row>>;

enum class Repeats { kRefused, kAllowed };

// Describes the first step whose results differ. Empty if there is none.
std::string find_difference(const Scenario& scenario, const Results& expected,
                            const Results& actual, Repeats repeats);

}  // namespace weir::test::event_time

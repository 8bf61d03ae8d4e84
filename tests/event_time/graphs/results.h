#pragma once

#include "tests/event_time/graphs/program.h"
#include "tests/event_time/graphs/reference.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

// The results of a run and of the reference in one form, and their comparison.
namespace weir::test::graphs {

// A record of an output topic. Unlike FileRun::Output, it is also there in a build without programs.
struct Written {
  std::optional<std::string> key;
  std::optional<std::string> value;
  Millis timestamp = 0;
};

// For a stream, the time, key and value of each record. For a table, the key and value of each row.
using Lines = std::multiset<std::string>;

struct Results {
  std::map<std::size_t, Lines> nodes;  // those that are written
  std::uint64_t dropped = 0;
};

// Requires: `record` is no tombstone of a table.
std::string line_of(const Node& node, const Written& record);
Lines lines_of(const Node& node, const std::vector<Written>& records);
Lines lines_of(const Node& node, const Events& events);

// The results of the nodes that are written and determined.
Results expected_results(const Graph& graph, const Style& style, const Outputs& outputs);
Lines without(const Lines& lines, const Lines& others);
enum class Repeats { kRefused, kAllowed };
// Describes the first node of `expected` that differs, or the dropped records. Empty if all is equal.
std::string find_difference(const Results& expected, const Results& actual,
                            Repeats repeats = Repeats::kRefused);
std::string describe_difference(const Lines& expected, const Lines& actual);

}  // namespace weir::test::graphs

#pragma once

#include "tests/event_time/graphs/program.h"
#include "tests/event_time/graphs/reference.h"

#include <weir/main.h>

#include <map>
#include <set>
#include <string>
#include <vector>

// The results of a run and of the reference in one form, and their comparison.
namespace weir::test::graphs {

// For a stream, the time, key and value of each record. For a table, the key and value of each row.
using Lines = std::multiset<std::string>;

struct Results {
  std::map<std::size_t, Lines> nodes;  // those that are written
  std::uint64_t dropped = 0;
};

// Requires: `record` is no tombstone of a table.
std::string line_of(const Node& node, const FileRun::Output& record);
Lines lines_of(const Node& node, const std::vector<FileRun::Output>& records);
Lines lines_of(const Node& node, const Events& events);

// The results of the nodes that are written and determined.
Results expected_results(const Graph& graph, const Style& style, const Outputs& outputs);
Lines without(const Lines& lines, const Lines& others);
// Describes the first node of `expected` that differs, or the dropped records. Empty if all is equal.
std::string find_difference(const Results& expected, const Results& actual);
std::string describe_difference(const Lines& expected, const Lines& actual);

}  // namespace weir::test::graphs

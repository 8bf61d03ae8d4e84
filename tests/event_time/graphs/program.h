#pragma once

#include "tests/event_time/graphs/graph.h"

#include <weir/operators/topology.h>

#include <set>
#include <string>

// A graph as a program that uses the library.
namespace weir::test::graphs {

// Ways to write a program that must not change its results.
struct Style {
  bool names_operators = false;
  // Without the other sinks, the library can fuse more operators.
  bool writes_only_leaves = false;
  // Streams name the topic of every other record through `to(function)`.
  bool chooses_topics = false;
};

struct Program {
  Topology topology;
  std::set<std::string> operators;  // those that it calls, such as "Stream::filter"
};

Program build_program(const Graph& graph, const Style& style = {});
bool is_written(const Graph& graph, const Style& style, std::size_t node);
// The serialized key of a node's result, as the reference spells it.
std::string key_text(const Node& node, const std::string& bytes);

}  // namespace weir::test::graphs

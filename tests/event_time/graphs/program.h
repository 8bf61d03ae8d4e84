#pragma once

#include "tests/event_time/graphs/graph.h"

#include <weir/operators/session.h>
#include <weir/operators/topology.h>

#include <set>
#include <string>
#include <vector>

// A graph as a program that uses the library.
namespace weir::test::graphs {

// Ways to write a program that must not change its results.
struct Style {
  bool names_operators = false;
  // Without the other sinks, the library can fuse more operators.
  bool writes_only_leaves = false;
  // Streams name the topic of every other record through `to(function)`.
  bool chooses_topics = false;

  // A deployment can change the following (docs/tasks/change.md).
  bool omits_pre_aggregation = false;  // see can_add_pre_aggregation()
  bool has_new_types = false;          // see can_change_type()
  bool has_new_names = false;          // see renames()
  bool has_filters = false;            // a filter that passes everything follows each stream
  bool has_extra_store = false;        // kExtraStore counts the records of the first source
};
inline constexpr const char* kExtraStore = "extra";

struct Program {
  Topology topology;
  std::set<std::string> operators;  // those that it calls, such as "Stream::filter"
};

Program build_program(const Graph& graph, const Style& style = {});
bool is_written(const Graph& graph, const Style& style, std::size_t node);
// The serialized key of a node's result, as the reference spells it.
std::string key_text(const Node& node, const std::string& bytes);

bool can_add_pre_aggregation(const Node& node);
// Whether its store can hold texts instead of rows, with an upgrade function.
bool can_change_type(const Node& node);
// The name of a node's operator and of its main store.
std::string name_of(const Graph& graph, const Style& style, std::size_t node);
// The entries of weir.upgrade.accept for the change to Style::has_new_names.
std::vector<std::string> renames(const Graph& graph);

// Has the results of Op::kLanes without a salt or timers.
SessionHandler session_handler();

}  // namespace weir::test::graphs

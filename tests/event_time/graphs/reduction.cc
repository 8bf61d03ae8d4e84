#include "tests/event_time/graphs/reduction.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace weir::test::graphs {
namespace {

using Fails = std::function<bool(const Graph&)>;

// Its readers read `substitute` instead.
Graph without_node(Graph graph, std::size_t dropped, std::size_t substitute) {
  const auto renumber = [&](std::size_t& node) {
    node = node == dropped ? substitute : node;
    node -= node > dropped ? 1 : 0;
  };
  graph.nodes.erase(graph.nodes.begin() + static_cast<std::ptrdiff_t>(dropped));
  std::erase_if(graph.inputs, [dropped](const Input& input) { return input.source == dropped; });
  for (Node& node : graph.nodes) {
    std::ranges::for_each(node.inputs, renumber);
  }
  for (Input& input : graph.inputs) {
    renumber(input.source);
  }
  return graph;
}

std::vector<Graph> simpler_graphs(const Graph& graph, std::size_t index) {
  const Node& node = graph.nodes[index];
  std::vector<Graph> graphs;
  if (graph.is_leaf(index) && graph.nodes.size() > 2) {
    graphs.push_back(without_node(graph, index, index));
  }
  for (std::size_t other = 0; other < index && !graph.is_leaf(index); ++other) {
    const Node& substitute = graph.nodes[other];
    const bool is_near = other == 0 || std::ranges::count(node.inputs, other) > 0;
    if (is_near && substitute.is_table() == node.is_table() && substitute.op != Op::kMaxKeys) {
      graphs.push_back(without_node(graph, index, other));
    }
  }
  for (Millis Node::* period : {&Node::ttl, &Node::grace}) {
    if (node.*period != 0) {
      graphs.emplace_back(graph).nodes[index].*period = 0;
    }
  }
  return graphs;
}

bool simplify_nodes(Graph& graph, const Fails& fails) {
  bool has_changed = false;
  for (std::size_t index = graph.nodes.size(); index-- > 0;) {
    const std::vector<Graph> graphs = simpler_graphs(graph, index);
    if (const auto found = std::ranges::find_if(graphs, fails); found != graphs.end()) {
      graph = *found;
      has_changed = true;
    }
  }
  return has_changed;
}

void drop_inputs(Graph& graph, const Fails& fails) {
  for (std::ptrdiff_t count = std::ssize(graph.inputs) / 2; count > 0; count /= 2) {
    for (std::ptrdiff_t end = std::ssize(graph.inputs); end >= count; end -= count) {
      Graph shorter = graph;
      shorter.inputs.erase(shorter.inputs.begin() + end - count, shorter.inputs.begin() + end);
      if (!shorter.inputs.empty() && fails(shorter)) {
        graph = std::move(shorter);
      }
    }
  }
}

}  // namespace

Graph reduce_graph(Graph graph, const Fails& fails) {
  simplify_nodes(graph, fails);
  do {
    drop_inputs(graph, fails);
  } while (simplify_nodes(graph, fails));
  return graph;
}

}  // namespace weir::test::graphs

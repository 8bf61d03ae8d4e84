#include "apps/lib/report/application_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <vector>

namespace weir::report {
namespace {

// Such as KSTREAM-AGGREGATE-0000000009.
bool is_generated_name(std::string_view name) {
  return name.starts_with("KSTREAM-") || name.starts_with("KTABLE-") ||
         name.starts_with("COGROUPKSTREAM-");
}

bool is_repartition_name(const AppSnapshot& app, const std::string& topic) {
  return std::ranges::count(app.repartition_topics, topic) > 0;
}

bool feeds_node(const AppSnapshot& app, const OperatorSnapshot& from, const OperatorSnapshot& to) {
  return std::ranges::count(from.children, to.name) > 0 ||
         (from.kind == "sink" && to.kind == "source" &&
          std::ranges::any_of(from.topics, [&](const std::string& topic) {
            return is_repartition_name(app, topic) && std::ranges::count(to.topics, topic) > 0;
          }));
}

// The node and all that lead to it, nearest first.
std::vector<const OperatorSnapshot*> nodes_up_from(const AppSnapshot& app,
                                                   const OperatorSnapshot& node) {
  std::vector<const OperatorSnapshot*> nodes{&node};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    for (const OperatorSnapshot& other : app.operators) {
      if (feeds_node(app, other, *nodes[i]) && std::ranges::count(nodes, &other) == 0) {
        nodes.push_back(&other);
      }
    }
  }
  return nodes;
}

// "input orders", "inputs orders and payments".
std::string upstream_input_words(const AppSnapshot& app, const OperatorSnapshot& node) {
  std::set<std::string> topics;
  for (const OperatorSnapshot* earlier : nodes_up_from(app, node)) {
    if (earlier->kind != "sink") {
      topics.insert(earlier->topics.begin(), earlier->topics.end());
    }
  }
  std::erase_if(topics, [&](const std::string& topic) { return is_repartition_name(app, topic); });
  return topics.empty()
             ? "input"
             : fmt::format("input{} {}", topics.size() > 1 ? "s" : "", fmt::join(topics, " and "));
}

}  // namespace

std::string operator_words(const AppSnapshot& app, const std::string& name) {
  const auto node = std::ranges::find(app.operators, name, &OperatorSnapshot::name);
  if (node == app.operators.end()) {
    return "operator " + name;
  }
  const auto store = std::ranges::find_if_not(node->stores, is_generated_name);
  if (store != node->stores.end()) {
    return "store " + *store;
  }
  if (!is_generated_name(name)) {
    return "operator " + name;
  }
  for (const OperatorSnapshot* earlier : nodes_up_from(app, *node)) {
    if (const auto named = std::ranges::find_if_not(earlier->stores, is_generated_name);
        named != earlier->stores.end()) {
      return "an operator after store " + *named;
    }
  }
  return "an operator on " + upstream_input_words(app, *node);
}

std::string without_generated_names(const AppSnapshot& app, std::string text) {
  for (const OperatorSnapshot& node : app.operators) {
    const std::string quoted = fmt::format("operator '{}'", node.name);
    if (const std::size_t at = text.find(quoted);
        at != std::string::npos && is_generated_name(node.name)) {
      text.replace(at, quoted.size(), operator_words(app, node.name));
    }
  }
  return text;
}

bool is_repartition(const AppSnapshot& app, const TopicPartition& partition) {
  return is_repartition_name(app, partition.topic);
}

std::string partition_words(const AppSnapshot& app, const TopicPartition& partition) {
  const auto source = std::ranges::find_if(app.operators, [&](const OperatorSnapshot& node) {
    return node.kind == "source" && std::ranges::count(node.topics, partition.topic) > 0;
  });
  return is_repartition(app, partition) && source != app.operators.end()
             ? "the regrouped " + upstream_input_words(app, *source)
             : partition.to_string();
}

}  // namespace weir::report

#include "tests/simulation/program/oracle.h"

#include "tests/event_time/graphs/results.h"
#include "tests/event_time/graphs/row_json.h"
#include "tests/simulation/program/pipelines.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <vector>

namespace weir::test::simulation {
namespace {

using graphs::Node;
using graphs::Op;
using graphs::Written;
using Records = std::vector<Written>;

std::optional<std::string> bytes_in(const nlohmann::json& field) {
  if (!field.is_object()) {
    return field.is_null() ? std::nullopt : std::optional(field.get<std::string>());
  }
  const std::string hex = field.at("hex").get<std::string>();
  std::string bytes;
  for (std::size_t at = 0; at < hex.size(); at += 2) {
    bytes += static_cast<char>(std::stoi(hex.substr(at, 2), nullptr, 16));
  }
  return bytes;
}

// Each key's results, in the order in which they first occur.
template <class Record>
auto histories(const Node& node, const std::vector<Record>& records) {
  std::map<std::optional<std::string>, std::vector<std::string>> by_key;
  std::set<std::string> seen;
  for (const Record& record : records) {
    const std::string line = *lines_of(node, std::vector{record}).begin();
    if (seen.insert(line).second) {
      by_key[record.key].push_back(line);
    }
  }
  return by_key;
}

// Such a node gives its result for each record at once, in the task of the key.
bool keeps_order(const Node& node, const graphs::Output& output) {
  const bool is_function = node.op == Op::kKeyed || node.op == Op::kLanes;
  return (node.op == Op::kDistinct || node.op == Op::kToStream ||
          (is_function && node.size == 0)) &&
         output.certainty == graphs::Certainty::kEverything && !has_tie_within_key(output.events);
}

}  // namespace

std::string describe(const std::string& number_or_name) {
  const std::string id = find_pipeline(number_or_name);
  const auto [graph, partitions, has_cache] = pipeline_of(id);
  nlohmann::json topics;
  nlohmann::json inputs;
  std::vector<std::string> results;
  std::vector<std::string> groups{kApplicationId};
  for (std::size_t node = 0; node < graph.nodes.size(); ++node) {
    if (graph.nodes[node].is_source()) {
      topics[graphs::input_topic(node)] = partitions;
    }
    if (is_written(graph, {}, node)) {
      results.push_back(graphs::output_topic(node));
    }
    if (graph.nodes[node].op == Op::kLanes) {
      groups.push_back(fmt::format("{}-{}", kApplicationId, name_of(graph, {}, node)));
    }
  }
  for (const graphs::Input& input : graph.inputs) {
    inputs.push_back(
        {graphs::input_topic(input.source), input.row.user, bytes_of(input.row), input.time()});
  }
  return nlohmann::json{{"id", id},
                        {"groups", groups},
                        {"text", graph.describe()},
                        {"has_cache", has_cache},
                        {"topics", topics},
                        {"results", results},
                        {"inputs", inputs}}
      .dump();
}

std::string judge(const graphs::Graph& graph, std::istream& lines) {
  std::map<std::string, Records> topics;
  for (std::string line; std::getline(lines, line);) {
    const nlohmann::json record = nlohmann::json::parse(line);
    topics[record.at("topic").get<std::string>()].push_back(
        {bytes_in(record.at("key")), bytes_in(record.at("value")),
         record.at("timestamp").get<graphs::Millis>()});
  }
  const graphs::Outputs outputs = interpret(graph);
  const graphs::Results expected = expected_results(graph, {}, outputs);
  graphs::Results actual;
  for (const auto& [node, wanted] : expected.nodes) {
    actual.nodes[node] = lines_of(graph.nodes[node], topics[graphs::output_topic(node)]);
  }
  if (const std::string wrong = find_difference(expected, actual, graphs::Repeats::kAllowed);
      !wrong.empty()) {
    return "wrong: " + wrong + "\n";
  }
  for (std::size_t index = 0; index < graph.nodes.size(); ++index) {
    const Node& node = graph.nodes[index];
    if (outputs[index].certainty == graphs::Certainty::kNothing) {
      throw std::logic_error(fmt::format("the reference cannot judge node {}", index));
    }
    if (keeps_order(node, outputs[index]) &&
        histories(node, outputs[index].events) !=
            histories(node, topics[graphs::output_topic(index)])) {
      return fmt::format("order: node {} gives a key's results in another order\n", index);
    }
  }
  const std::string repeated = find_difference(expected, actual);
  return repeated.empty() ? "" : "repeat: " + repeated + "\n";
}

}  // namespace weir::test::simulation

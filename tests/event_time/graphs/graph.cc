#include "tests/event_time/graphs/graph.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

namespace weir::test::graphs {
namespace {

constexpr const char* kOpNames =
    "from table_from filter filter_not map_values flat_map_values map flat_map select_key peek "
    "merge branch repartition assume_partitioned distinct process_values process in_lanes keyed "
    "connect in_time_order stream_join join_until join_forever versioned_join "
    "join_asof global_join lookup window "
    "window_cogroup window_of_all window_top top_per_window to_table aggregate max_keys cogroup "
    "top to_stream emit_on_change table_filter table_filter_not table_map suppress table_join "
    "foreign_join regroup table_top group_top";

template <class Enum>
std::string word_at(const char* words, Enum value) {
  std::istringstream stream(words);
  std::string word;
  for (int index = 0; index <= static_cast<int>(value); ++index) {
    stream >> word;
  }
  return word;
}

std::string describe_node(const Node& node) {
  std::string text =
      fmt::format("{}({})", word_at(kOpNames, node.op), fmt::join(node.inputs, ", "));
  const auto add = [&text](bool applies, const std::string& word) {
    text += applies ? " " + word : "";
  };
  const bool folds = node.op == Op::kWindow || node.op == Op::kAggregate ||
                     node.op == Op::kMaxKeys || node.op == Op::kRegroup;
  add(node.by != By::kKey, word_at("by_key by_user by_shop", node.by));
  add(node.join != Join::kInner, word_at("inner left outer", node.join));
  add(node.keying != Keying::kPlain,
      word_at("plain large_state side_output three_inputs broadcast rolling", node.keying));
  add(node.pre_aggregates, "pre_aggregate");
  add(node.has_windows(),
      word_at("tumbling hopping calendar unlimited sliding session", node.window));
  add(node.has_windows(),
      word_at("on_close at_window_end suppressed every_update cached", node.emission));
  add(folds, word_at("count reduce aggregate count_distinct", node.fold));
  add(node.order == Order::kIsIrrelevant, "commutative");
  add(node.is_variant, "variant");
  add(node.size != 0, fmt::format("size={}", node.size));
  add(node.advance != 0, fmt::format("advance={}", node.advance));
  add(node.grace != 0, fmt::format("grace={}", node.grace));
  add(node.ttl != 0, fmt::format("expire_after={}", node.ttl));
  add(node.op == Op::kBranch, std::to_string(node.salt % kBranches));
  return text;
}

}  // namespace

bool Node::is_table() const {
  if (has_windows()) {
    return emission == Emission::kCached;
  }
  return op == Op::kTableSource ||
         (op >= Op::kToTable && op != Op::kToStream && op != Op::kEmitOnChange);
}

bool Node::is_terminal() const {
  return is_table() && (has_windows() || op == Op::kTop || op >= Op::kTableTop);
}

bool Node::groups() const {
  return (has_windows() && op != Op::kWindowOfAll) || op == Op::kAsofJoin ||
         (op >= Op::kKeyed && op <= Op::kInTimeOrder) || (op >= Op::kAggregate && op <= Op::kTop);
}

std::string Graph::describe() const {
  constexpr std::size_t kListedInputsMax = 16;
  std::string text = has_record_times ? "  with the timestamps of the records\n" : "";
  for (std::size_t index = 0; index < nodes.size(); ++index) {
    text += fmt::format("  {} = {}\n", index, describe_node(nodes[index]));
  }
  if (inputs.size() > kListedInputsMax) {
    return text + fmt::format("  {} inputs\n", inputs.size());
  }
  for (const auto& input : inputs) {
    text += fmt::format("  to {} at {}+{}us: {}/{}/{}\n", input.source, input.time() - kOrigin,
                        input.row.at.time_since_epoch().count() % 1000, input.row.user,
                        input.row.shop, input.row.n);
  }
  return text;
}

bool Graph::has(Op op) const {
  return std::ranges::contains(nodes, op, &Node::op);
}

bool Graph::is_leaf(std::size_t node) const {
  return std::ranges::none_of(
      nodes, [node](const Node& other) { return std::ranges::count(other.inputs, node) > 0; });
}

bool Graph::is_combined(std::size_t node) const {
  for (std::size_t reader = node + 1; reader < nodes.size(); ++reader) {
    const std::vector<std::size_t>& read = nodes[reader].inputs;
    if (std::ranges::count(read, node) > 0 && (read.size() > 1 || is_combined(reader))) {
      return true;
    }
  }
  return false;
}

std::string key_by(By by, const std::string& key, const Row& row) {
  if (by == By::kKey) {
    return key;
  }
  return by == By::kUser ? row.user : row.shop;
}

std::string input_topic(std::size_t source) {
  return "in" + std::to_string(source);
}

std::string output_topic(std::size_t node) {
  return "out" + std::to_string(node);
}

}  // namespace weir::test::graphs

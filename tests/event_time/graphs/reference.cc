#include "tests/event_time/graphs/reference.h"

#include "tests/event_time/graphs/reference_steps.h"

#include <algorithm>

namespace weir::test::graphs {
namespace {

Events read_source(const Graph& graph, std::size_t source) {
  Events events;
  for (const Input& input : graph.inputs) {
    const auto micros = static_cast<int>(input.row.at.time_since_epoch().count() % 1000);
    if (input.source == source) {
      events.push_back({input.row.user, input.row, input.time(), micros, {input.time(), micros}});
    }
  }
  return events;
}

// A stream that is joined with a suppressed table sees the updates that are withheld.
std::size_t input_at(const Graph& graph, const Node& node, std::size_t side) {
  std::size_t input = node.inputs[side];
  while (node.op == Op::kLookup && graph.nodes[input].op == Op::kSuppress) {
    input = graph.nodes[input].inputs.front();
  }
  return input;
}

Events received_events(const Graph& graph, const Node& node, const Outputs& earlier) {
  Events events;
  for (std::size_t side = 0; side < node.inputs.size(); ++side) {
    for (Event event : earlier[input_at(graph, node, side)].events) {
      if (node.groups()) {
        event.key = key_by(node.by, event.key, *event.value);
      }
      if (node.inputs.size() > 1) {
        event.path = extend_path(event.path, std::to_string(side));
      }
      event.is_second = side == 1;
      events.push_back(std::move(event));
    }
  }
  sort_by_moment(events);
  return events;
}

// For an operator of which only final rows are known: those before the end of the input, and what the
// end changes.
Output rows_around_end(const Step& step, Output (*final_rows_of)(const Step&)) {
  Step unfinished = step;
  std::erase_if(unfinished.events, [](const Event& event) { return event.moment == kEndOfInput; });
  Output output = final_rows_of(unfinished);
  for (Event& event : output.events) {
    event.moment = {step.timing.end};
  }
  std::map<std::string, Event> before = final_rows(output.events);
  std::map<std::string, Event> after = final_rows(final_rows_of(step).events);
  for (const auto& [key, row] : before) {
    after.try_emplace(key, Event{key, std::nullopt, row.time});
  }
  for (const auto& [key, row] : after) {
    if (row.value != before[key].value) {
      output.events.emplace_back(row).moment = kEndOfInput;
    }
  }
  return output;
}

Output apply_node(const Graph& graph, const Step& step) {
  switch (step.node.op) {
    case Op::kDistinct:
      return drop_duplicates(step);
    case Op::kProcess:
    case Op::kLanes:
    case Op::kKeyed:
    case Op::kConnect:
      return call_keyed_function(step);
    case Op::kInTimeOrder:
      return order_by_time(step);
    case Op::kStreamJoin:
    case Op::kJoinUntil:
    case Op::kJoinForever:
      return join_streams(step);
    case Op::kVersionedJoin:
      return look_up_versions(step);
    case Op::kAsofJoin:
      return join_as_of(step);
    case Op::kLookup:
      return look_up_rows(step);
    case Op::kTableSource:
    case Op::kToTable:
    case Op::kAggregate:
    case Op::kCogroup:
      return update_rows(step);
    case Op::kMaxKeys:
      return limit_keys(step);
    case Op::kToStream:
    case Op::kEmitOnChange:
      return stream_changes(step, graph.nodes[step.node.inputs.front()]);
    case Op::kTableFilter:
    case Op::kTableFilterNot:
    case Op::kTableMap:
      return derive_rows(step);
    case Op::kSuppress:
      return suppress_updates(step);
    case Op::kTableJoin:
      return join_tables(step);
    case Op::kForeignJoin:
      return rows_around_end(step, join_on_foreign_key);
    case Op::kRegroup:
      return regroup_rows(step);
    case Op::kTop:
    case Op::kTableTop:
    case Op::kGroupTop:
      return rows_around_end(step, rank_rows);
    default:
      return step.node.has_windows() ? aggregate_windows(step) : transform_records(step);
  }
}

// The most that a node can make of an input.
Certainty certainty_after(const Node& node, const Output& input) {
  if (node.op == Op::kLookup && input.certainty >= Certainty::kRows) {
    return input.is_behind_suppress ? Certainty::kNothing : Certainty::kEverything;
  }
  if (input.certainty == Certainty::kEverything) {
    return input.certainty;
  }
  if (!node.is_table()) {
    return Certainty::kNothing;
  }
  return node.op == Op::kSuppress ? std::min(input.certainty, Certainty::kFinalRows)
                                  : input.certainty;
}

}  // namespace

Output interpret_next(const Graph& graph, const Timing& timing, const Outputs& earlier) {
  const Node& node = graph.nodes[earlier.size()];
  Output output = apply_node(graph, {node, timing,
                                     node.is_source() ? read_source(graph, earlier.size())
                                                      : received_events(graph, node, earlier)});
  sort_by_moment(output.events);
  for (Event& event : output.events) {
    event.is_second = false;
    // Sessions run concurrently.
    event.path = node.op == Op::kLanes ? extend_path(event.path, event.key) : event.path;
  }
  for (std::size_t side = 0; side < node.inputs.size(); ++side) {
    const Output& input = earlier[input_at(graph, node, side)];
    output.certainty = std::min(output.certainty, certainty_after(node, input));
    output.is_behind_suppress |= node.is_table() && input.is_behind_suppress;
  }
  return output;
}

Outputs interpret(const Graph& graph) {
  Outputs outputs;
  for (const Timing& timing : timings_of(graph)) {
    outputs.push_back(interpret_next(graph, timing, outputs));
  }
  return outputs;
}

}  // namespace weir::test::graphs

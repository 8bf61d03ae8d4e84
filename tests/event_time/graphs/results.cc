#include "tests/event_time/graphs/results.h"

#include "tests/event_time/graphs/reference_steps.h"
#include "tests/event_time/graphs/row_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace weir::test::graphs {
namespace {

std::string line_of(const Node& node, const Event& event) {
  const std::string time = node.is_table() ? "" : fmt::format("{:5} ", event.time - kOrigin);
  return fmt::format("{}{}={}", time, event.key,
                     event.value.has_value() ? text_of(*event.value) : "null");
}

Event event_of(const Node& node, const Written& record) {
  return {record.key.has_value() ? key_text(node, *record.key) : "null",
          record.value.has_value() ? Serde<Row>::read(*record.value).value() : MaybeRow(),
          record.timestamp};
}

std::string first_of(const Lines& lines) {
  constexpr int kShownMax = 4;
  std::string text = std::to_string(lines.size());
  auto line = lines.begin();
  for (int shown = 0; shown < kShownMax && line != lines.end(); ++shown) {
    text += " [" + *line++ + "]";
  }
  return text;
}

}  // namespace

std::string line_of(const Node& node, const Written& record) {
  return line_of(node, event_of(node, record));
}

Lines lines_of(const Node& node, const std::vector<Written>& records) {
  Events events;
  for (const Written& record : records) {
    events.push_back(event_of(node, record));
  }
  return lines_of(node, events);
}

Lines lines_of(const Node& node, const Events& events) {
  Lines lines;
  if (node.is_table()) {
    for (const auto& [key, row] : final_rows(events)) {
      lines.insert(line_of(node, row));
    }
    return lines;
  }
  for (const Event& event : events) {
    lines.insert(line_of(node, event));
  }
  return lines;
}

Results expected_results(const Graph& graph, const Style& style, const Outputs& outputs) {
  Results results;
  for (std::size_t node = 0; node < outputs.size(); ++node) {
    if (is_written(graph, style, node) && outputs[node].certainty != Certainty::kNothing) {
      results.nodes[node] = lines_of(graph.nodes[node], outputs[node].events);
    }
  }
  return results;
}

Lines without(const Lines& lines, const Lines& others) {
  Lines rest;
  std::ranges::set_difference(lines, others, std::inserter(rest, rest.end()));
  return rest;
}

std::string describe_difference(const Lines& expected, const Lines& actual) {
  return fmt::format("of {} results\n  missing: {}\n  unexpected: {}", expected.size(),
                     first_of(without(expected, actual)), first_of(without(actual, expected)));
}

std::string find_difference(const Results& expected, const Results& actual, Repeats repeats) {
  std::string drops =
      actual.dropped == 0 ? "" : fmt::format("{} records were dropped. ", actual.dropped);
  for (const auto& [node, lines] : expected.nodes) {
    Lines found = actual.nodes.at(node);
    if (repeats == Repeats::kAllowed) {
      Lines copies = without(found, lines);
      std::erase_if(copies, [&lines](const std::string& line) { return !lines.contains(line); });
      found = without(found, copies);
    }
    if (lines != found) {
      return fmt::format("{}node {} differs: {}", drops, node, describe_difference(lines, found));
    }
  }
  return drops;
}

}  // namespace weir::test::graphs

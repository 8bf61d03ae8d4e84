#include "tests/event_time/model/results.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>

namespace weir::test::event_time {
namespace {

std::vector<Row> final_rows(const Step& step, std::vector<Row> rows) {
  if (step.is_table) {
    std::map<std::string, std::int64_t> last;
    for (const Row& row : rows) {
      last[row.key] = row.value;
    }
    rows.clear();
    for (const auto& [key, value] : last) {
      rows.push_back({0, key, value});
    }
  }
  std::erase_if(rows, [](const Row& row) { return row.value == kDeleted; });
  std::ranges::sort(rows);
  return rows;
}

std::vector<Row> without(const std::vector<Row>& rows, const std::vector<Row>& others) {
  std::vector<Row> rest;
  std::ranges::set_difference(rows, others, std::back_inserter(rest));
  return rest;
}

std::string list_rows(const char* label, const std::vector<Row>& rows) {
  std::string text = fmt::format("  {} {}\n", rows.size(), label);
  for (std::size_t index = 0; index < std::min<std::size_t>(rows.size(), 6); ++index) {
    text +=
        fmt::format("    {} = {} at {}\n", rows[index].key, rows[index].value, rows[index].time);
  }
  return text;
}

}  // namespace

std::string find_difference(const Scenario& scenario, const Results& expected,
                            const Results& actual, Repeats repeats) {
  for (std::size_t index = 0; index < scenario.steps.size(); ++index) {
    const std::vector<Row> wanted = final_rows(scenario.steps[index], expected[index]);
    const std::vector<Row> found = final_rows(scenario.steps[index], actual[index]);
    const std::vector<Row> missing = without(wanted, found);
    std::vector<Row> unexpected = without(found, wanted);
    if (repeats == Repeats::kAllowed) {
      std::erase_if(unexpected,
                    [&](const Row& row) { return std::ranges::binary_search(wanted, row); });
    }
    if (!missing.empty() || !unexpected.empty()) {
      return fmt::format("step {} should have {} results:\n{}{}", index + 1, wanted.size(),
                         list_rows("missing", missing), list_rows("unexpected", unexpected));
    }
  }
  return {};
}

}  // namespace weir::test::event_time

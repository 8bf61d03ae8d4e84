#include "tests/simulation/program/oracle.h"

#include "tests/event_time/model/reference.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace weir::test::simulation {
namespace {

using event_time::Op;
using event_time::Repeats;
using event_time::Results;
using event_time::Row;
using event_time::Scenario;
using event_time::Step;

// Two days before a run begins, so that the input is older than a producer's default expiry.
constexpr Timestamp kMidnight = 1'699'920'000'000;

// Each key's rows, in the order in which they first occur.
std::map<std::string, std::vector<Row>> histories(const std::vector<Row>& rows) {
  std::map<std::string, std::vector<Row>> by_key;
  std::set<Row> seen;
  for (const Row& row : rows) {
    if (seen.insert(row).second) {
      by_key[row.key].push_back(row);
    }
  }
  return by_key;
}

// Such a step gives its result for each record at once, and the order of its input is specified.
bool keeps_order(const Step& step) {
  return !step.is_table &&
         (step.op == Op::kFold || step.op == Op::kTtl || step.op == Op::kDistinct ||
          (step.op == Op::kLanes && step.rekey == event_time::Rekey::kNone));
}

}  // namespace

Scenario pipeline_of(std::uint64_t number) {
  for (std::uint64_t seed = number * 100;; ++seed) {
    Scenario scenario = number >= kFirstRejoiningPipeline
                            ? event_time::rejoining_scenario(seed, kMidnight)
                            : event_time::generate_scenario(seed, kMidnight);
    if (scenario.is_specified() && std::ranges::none_of(scenario.steps, &Step::loads_first) &&
        (scenario.mode != event_time::Mode::kReplay ||
         scenario.timing == event_time::Timing::kRising)) {
      return scenario;
    }
    seed = scenario.seed;  // the search for a rejoining one has passed those before it
  }
}

std::string describe(const Scenario& scenario) {
  nlohmann::json topics;
  nlohmann::json inputs;
  std::vector<std::string> groups{scenario.application_id()};
  if (scenario.steps.front().op == Op::kLanes) {
    groups.push_back(scenario.application_id() + "-step1");
  }
  for (std::size_t topic = 0; topic <= scenario.steps.size(); ++topic) {
    if (topic == 0 || scenario.steps[topic - 1].has_topic()) {
      topics[scenario.input_topic(topic)] = scenario.partitions_of(topic);
    }
  }
  for (const event_time::Input& input : scenario.inputs) {
    inputs.push_back({scenario.input_topic(input.topic), input.key, input.value, input.time});
  }
  return nlohmann::json{{"groups", groups},
                        {"text", scenario.describe()},
                        {"has_cache", scenario.has_cache},
                        {"times_rise", scenario.timing == event_time::Timing::kRising},
                        {"may_be_late", std::ranges::any_of(scenario.steps, &Step::may_be_late)},
                        {"topics", topics},
                        {"results", scenario.results_topic()},
                        {"inputs", inputs}}
      .dump();
}

std::string judge(const Scenario& scenario, std::istream& lines) {
  Results actual(scenario.steps.size());
  Row row;
  for (std::size_t step = 0; lines >> row.time >> step >> row.key >> row.value;) {
    actual.at(step - 1).push_back(row);
  }
  const Results expected = event_time::serial_results(scenario);
  if (const std::string wrong = find_difference(scenario, expected, actual, Repeats::kAllowed);
      !wrong.empty()) {
    return "wrong: " + wrong;
  }
  for (std::size_t index = 0; index < actual.size(); ++index) {
    if (keeps_order(scenario.steps[index]) &&
        histories(expected[index]) != histories(actual[index])) {
      return fmt::format("order: step {} gives a key's results in another order\n", index + 1);
    }
  }
  const std::string repeated = find_difference(scenario, expected, actual, Repeats::kRefused);
  return repeated.empty() ? "" : "repeat: " + repeated;
}

}  // namespace weir::test::simulation

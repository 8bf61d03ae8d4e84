#include "tests/event_time/graphs/generator.h"

#include "tests/event_time/graphs/checks.h"
#include "tests/event_time/graphs/run.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <fstream>
#include <regex>
#include <set>
#include <string>

// The default seeds call every public operator, and most of their results can be compared.
namespace weir::test::graphs::generator_test {
namespace {

// The public member functions of the classes in a header, such as "Stream::filter". It relies on
// clang-format, which indents members by two spaces and their bodies by more.
std::set<std::string> public_functions(const std::string& header) {
  static const std::regex class_start(R"(^class (\w+)[^;]*$)");
  static const std::regex function(
      R"(^  (?!using |static_assert|template |/)(?:[^ (][^(=]* )?([a-z_]+)\(.*)");
  std::ifstream file("operators/include/weir/operators/" + header);
  EXPECT_TRUE(file.is_open()) << header;
  std::set<std::string> functions;
  std::string owner;
  bool is_public = false;
  bool is_internal = false;
  std::smatch match;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("class ") && std::regex_match(line, match, class_start)) {
      owner = match[1];
    } else if (line == " public:" || line == " private:" || line == " protected:" || line == "};") {
      is_public = line == " public:";
    } else if (line.ends_with("@cond INTERNAL") || line.ends_with("@endcond")) {
      is_internal = line.ends_with("INTERNAL");
    } else if (is_public && !is_internal && std::regex_match(line, match, function)) {
      functions.insert(owner + "::" + match[1].str());
    }
  }
  return functions;
}

std::set<std::string> public_operators() {
  std::set<std::string> operators;
  for (const char* header : {"stream.h", "grouped_stream.h", "connected_streams.h",
                             "windowed_stream.h", "cogrouped_stream.h", "pre_aggregated_stream.h",
                             "pre_aggregated_windows.h", "table.h", "global_table.h"}) {
    operators.merge(public_functions(header));
  }
  operators.erase("GlobalStoreView::get");  // not an operator
  return operators;
}

TEST(GraphGenerator, CallsEveryPublicOperatorInTheDefaultSeeds) {
  std::set<std::string> called;
  for (std::uint64_t seed = 1; seed <= seeds_for_all_forms(); ++seed) {
    const Graph graph = generate_graph(seed);
    for (const Mode mode : {Mode::kFiles, Mode::kService}) {
      called.merge(build_program(graph, draw_run(seed, mode).style).operators);
    }
  }
  // The calls that the headers lack would show that the scan misses declarations.
  EXPECT_THAT(called, ::testing::ContainerEq(public_operators()));
}

TEST(GraphGenerator, DeterminesTheResultsOfMostOperators) {
  int operators = 0;
  int compared = 0;
  for (std::uint64_t seed = 1; seed <= seeds_for_all_forms(); ++seed) {
    const Graph graph = generate_graph(seed);
    const Outputs outputs = interpret(graph);
    for (std::size_t node = 0; node < outputs.size(); ++node) {
      const bool is_operator = !graph.nodes[node].is_source();
      operators += is_operator ? 1 : 0;
      compared += is_operator && outputs[node].certainty != Certainty::kNothing ? 1 : 0;
    }
  }
  fmt::print("{} of {} operators are compared\n", compared, operators);
  EXPECT_GE(compared * 100, operators * 85);
}

// Otherwise an operator could find a record late although the input is sorted.
TEST(GraphReference, GivesNoOperatorARecordFromBeforeItsTime) {
  for (const std::uint64_t seed : selected_seeds(seeds_for_all_forms(), 2000)) {
    const Graph graph = generate_graph(seed);
    const Outputs outputs = interpret(graph);
    const std::vector<Timing> timings = timings_of(graph);
    for (std::size_t node = 0; node < outputs.size(); ++node) {
      const auto is_late = [&timing = timings[node]](const Event& event) {
        return event.time < std::min(event.moment.clock, timing.end) - timing.lag;
      };
      for (const std::size_t input : graph.nodes[node].inputs) {
        EXPECT_TRUE(std::ranges::none_of(outputs[input].events, is_late))
            << "WEIR_TEST_SEED=" << seed << ": node " << node << " of\n"
            << graph.describe();
      }
    }
  }
}

}  // namespace
}  // namespace weir::test::graphs::generator_test

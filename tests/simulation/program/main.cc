// The generated pipelines of a simulated deployment, their oracle and its producers.
//
//   simulation_program pipeline ID [OPTION]...           with the options of run_main()
//   simulation_program counts NAME [OPTION]...           counts the keys of NAME.in, without end
//   simulation_program describe NUMBER|NAME              also prints its ID
//   simulation_program judge ID <RESULTS
//   simulation_program feed LOG CLIENT [SETTING=VALUE]... <LINES
#include "tests/event_time/graphs/program.h"
#include "tests/simulation/program/feeder.h"
#include "tests/simulation/program/oracle.h"
#include "tests/simulation/program/pipelines.h"

#include <weir/main.h>

#include <chrono>
#include <iostream>
#include <string>
#include <tuple>
#include <vector>

namespace weir::test::simulation {
namespace {

// With a repartition topic, a store and windows that expire.
Topology counts_of(const std::string& name) {
  StreamBuilder builder;
  const auto keys =
      builder.from(Topic<std::string, std::string>::named(name + ".in"))
          .group_by([](const std::string& key, const std::string&) { return "r" + key; });
  keys.count({"totals"}).to_stream().to(Topic<std::string, std::int64_t>::named(name + ".out"));
  std::ignore = keys.windowed_by(TimeWindows::tumbling(std::chrono::seconds(10),
                                                       Grace{std::chrono::minutes(2)}))
                    .count({"recent"});
  return std::move(builder).build();
}

int run(int argc, char** argv) {
  const std::vector<std::string> arguments(argv, argv + argc);
  const std::string& command = arguments.at(1);
  if (command == "feed") {
    std::map<std::string, std::string> settings;
    for (std::size_t index = 4; index < arguments.size(); ++index) {
      const std::size_t equals = arguments[index].find('=');
      settings[arguments[index].substr(0, equals)] = arguments[index].substr(equals + 1);
    }
    const Status done = feed(arguments.at(2), arguments.at(3), settings, std::cin);
    std::cerr << (done.ok() ? "" : done.error().to_string() + "\n");
    return done.ok() ? 0 : 1;
  }
  if (command == "counts") {
    argv[2] = argv[0];
    return run_main(argc - 2, argv + 2, counts_of(arguments.at(2)),
                    {.application_id = arguments.at(2)});
  }
  if (command == "describe") {
    std::cout << describe(arguments.at(2));
    return 0;
  }
  const graphs::Graph graph = pipeline_of(arguments.at(2)).graph;
  if (command == "pipeline") {
    argv[2] = argv[0];
    return run_main(argc - 2, argv + 2, graphs::build_program(graph).topology,
                    {.application_id = kApplicationId});
  }
  std::cout << judge(graph, std::cin);
  return 0;
}

}  // namespace
}  // namespace weir::test::simulation

int main(int argc, char** argv) {
  return weir::test::simulation::run(argc, argv);
}

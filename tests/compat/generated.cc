// Runs a generated topology of tests/event_time on a cluster, for generated_test.py.
//
//   generated BOOTSTRAP_SERVER SEED MIDNIGHT COMMAND [SETTING=VALUE]...
//
//   create    creates the topics, stores the first third of the input and describes the scenario
//   second    stores the second third
//   third     stores the rest
//   run       runs one instance until a signal
//   drain     runs one instance until the group has processed the input
//   check     closes the windows and compares the results with the serial reference
#include "tests/event_time/model/reference.h"
#include "tests/event_time/model/scenario_topics.h"
#include "tests/event_time/model/topology.h"

#include <weir/log/kafka_backend.h>
#include <weir/operators/app.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <chrono>
#include <span>
#include <string>

namespace weir::test::event_time {
namespace {

// The first scenario from `seed` on that has several stages and whose live run is specified.
Scenario demanding_scenario(std::uint64_t seed, Timestamp midnight) {
  for (;; ++seed) {
    Scenario scenario = generate_scenario(seed, midnight);
    if (scenario.is_specified() && scenario.timing == Timing::kRising &&
        scenario.repartitions >= 2 && scenario.steps.size() >= 2 && scenario.partitions >= 3) {
      return scenario;
    }
  }
}

using Watch = Result<std::unique_ptr<DrainWatch>> (App::*)();

// The caller limits the time.
Status run_until_done(const Scenario& scenario, const AppOptions& options, Backend& backend,
                      Watch begin_watch) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(build_topology(scenario), options, backend,
          {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  WEIR_TRY_ASSIGN(const auto watch, (app.*begin_watch)());
  Mutex mutex;
  const MutexLock lock(mutex);
  for (bool done = false; !done; CondVar().wait_for(mutex, std::chrono::milliseconds(20))) {
    WEIR_TRY(app.error());
    WEIR_TRY_ASSIGN(done, watch->done());
  }
  return app.stop(std::chrono::seconds(120));
}

Status run_application(const Scenario& scenario, const std::string& command,
                       std::span<char*> arguments, Backend& backend) {
  std::map<std::string, std::string> settings{{"application.id", scenario.application_id()}};
  if (!scenario.has_cache) {
    settings["statestore.cache.max.bytes"] = "0";
  }
  for (const std::string argument : arguments) {
    settings[argument.substr(0, argument.find('='))] = argument.substr(argument.find('=') + 1);
  }
  WEIR_TRY_ASSIGN(const AppOptions options, AppOptions::parse(settings));
  if (command == "run") {
    return run_until_signal(build_topology(scenario), options, backend);
  }
  if (command == "drain") {
    return run_until_done(scenario, options, backend, &App::watch_drain);
  }
  WEIR_TRY(run_until_done(scenario, options, backend, &App::finish_input));
  WEIR_TRY_ASSIGN(const Results actual, ScenarioTopics(scenario, backend).read_results());
  const std::string difference = find_difference(
      scenario, serial_results(scenario), actual,
      options.processing_guarantee == "at_least_once" ? Repeats::kAllowed : Repeats::kRefused);
  return difference.empty() ? Status() : Error(Errc::kInvalidRecord, difference);
}

Status run(std::span<char*> arguments) {
  const Scenario scenario = demanding_scenario(std::stoull(arguments[2]), std::stoll(arguments[3]));
  const std::string command = arguments[4];
  WEIR_TRY_ASSIGN(const auto kafka,
                  log::KafkaBackend::open(arguments[1], {.api_timeout = std::chrono::seconds(60)}));
  ScenarioTopics topics(scenario, *kafka);
  const std::size_t third = scenario.inputs.size() / 3;
  if (command == "create") {
    fmt::print("{}\n{}", scenario.application_id(), scenario.describe());
    WEIR_TRY(topics.create());
    return topics.store(0, third, ScenarioTopics::Storing::kTogether);
  }
  if (command == "second") {
    return topics.store(third, 2 * third, ScenarioTopics::Storing::kOneByOne);
  }
  if (command == "third") {
    return topics.store(2 * third, scenario.inputs.size(), ScenarioTopics::Storing::kOneByOne);
  }
  return run_application(scenario, command, arguments.subspan(5), *kafka);
}

}  // namespace
}  // namespace weir::test::event_time

int main(int argc, char** argv) {
  const weir::Status status = weir::test::event_time::run({argv, static_cast<std::size_t>(argc)});
  if (!status.ok()) {
    fmt::print(stderr, "{}\n", status.error().to_string());
  }
  return status.ok() ? 0 : 1;
}

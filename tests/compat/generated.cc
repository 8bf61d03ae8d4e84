// Runs a generated graph of tests/event_time/graphs on a cluster, for generated_test.py.
//
//   generated BOOTSTRAP_SERVER SEED MIDNIGHT COMMAND [SETTING=VALUE]...
//
//   create    creates the topics, stores the first third of the input and describes the graph
//   second    stores the second third
//   third     stores the rest
//   run       runs one instance until a signal
//   drain     runs one instance until the group has processed the input
//   check     closes the windows and compares the results with the serial reference
#include "tests/event_time/graphs/deployed.h"
#include "tests/event_time/graphs/generator.h"
#include "tests/event_time/graphs/topics.h"

#include <weir/log/kafka_backend.h>
#include <weir/operators/app.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <chrono>
#include <span>
#include <string>

namespace weir::test::graphs {
namespace {

// The first graph from `seed` on that has several stages. Its topics have names of their own.
Graph demanding_graph(std::uint64_t seed, Timestamp midnight) {
  for (;; ++seed) {
    Graph graph = generate_small_graph(seed, midnight);
    if (can_be_deployed(graph, midnight) && count_repartitions(graph) >= 2) {
      graph.topic_prefix = fmt::format("g{}-", seed);
      return graph;
    }
  }
}

std::string application_id(const Graph& graph) {
  return graph.topic_prefix + "app";
}

using Watch = Result<std::unique_ptr<DrainWatch>> (App::*)();

// The caller limits the time.
Status run_until_done(const Graph& graph, const AppOptions& options, Backend& backend,
                      Watch begin_watch) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(build_program(graph).topology, options, backend,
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

Status run_application(const Graph& graph, const std::string& command, std::span<char*> arguments,
                       Backend& backend) {
  std::map<std::string, std::string> settings{{"application.id", application_id(graph)}};
  if (graph.seed % 3 == 0) {
    settings["statestore.cache.max.bytes"] = "0";
  }
  for (const std::string argument : arguments) {
    settings[argument.substr(0, argument.find('='))] = argument.substr(argument.find('=') + 1);
  }
  WEIR_TRY_ASSIGN(const AppOptions options, AppOptions::parse(settings));
  if (command == "run") {
    return run_until_signal(build_program(graph).topology, options, backend);
  }
  if (command == "drain") {
    return run_until_done(graph, options, backend, &App::watch_drain);
  }
  WEIR_TRY(run_until_done(graph, options, backend, &App::finish_input));
  WEIR_TRY_ASSIGN(const Results actual, GraphTopics(graph, backend).results());
  const std::string difference = find_difference(
      expected_results(graph, {}, interpret(graph)), actual,
      options.processing_guarantee == "at_least_once" ? Repeats::kAllowed : Repeats::kRefused);
  return difference.empty() ? Status() : Error(Errc::kInvalidRecord, difference);
}

Status run(std::span<char*> arguments) {
  const Graph graph = demanding_graph(std::stoull(arguments[2]), std::stoll(arguments[3]));
  const std::string command = arguments[4];
  WEIR_TRY_ASSIGN(const auto kafka,
                  log::KafkaBackend::open(arguments[1], {.api_timeout = std::chrono::seconds(60)}));
  GraphTopics topics(graph, *kafka);
  const std::size_t third = graph.inputs.size() / 3;
  if (command == "create") {
    fmt::print("{}\n{}", application_id(graph), graph.describe());
    WEIR_TRY(topics.create(graph.seed % 2 == 0 ? 4 : 3));
    return topics.store(0, third);
  }
  if (command == "second") {
    return topics.store(third, 2 * third, GraphTopics::Storing::kOneByOne);
  }
  if (command == "third") {
    return topics.store(2 * third, graph.inputs.size(), GraphTopics::Storing::kOneByOne);
  }
  return run_application(graph, command, arguments.subspan(5), *kafka);
}

}  // namespace
}  // namespace weir::test::graphs

int main(int argc, char** argv) {
  const weir::Status status = weir::test::graphs::run({argv, static_cast<std::size_t>(argc)});
  if (!status.ok()) {
    fmt::print(stderr, "{}\n", status.error().to_string());
  }
  return status.ok() ? 0 : 1;
}

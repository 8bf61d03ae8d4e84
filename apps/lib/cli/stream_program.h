#pragma once

#include "apps/lib/cli/console_options.h"
#include "apps/lib/cli/options.h"

#include <weir/log/producer.h>
#include <weir/operators/app.h>
#include <weir/operators/application_state.h>
#include <weir/operators/topology.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

// Runs an application as a service: for run_main(), and for the samples.

namespace weir::cli {

struct StreamOptions {
  CommonOptions common;
  std::string application_id;
  std::string input;
  std::string output;                      // empty: the program creates its output topics
  std::optional<std::int32_t> partitions;  // of topics that are made, 1
  std::int64_t threads = 1;
  std::string from_dir;  // of the input topic; empty: the data directory
  bool until_end = false;
  std::vector<std::string> allowed_losses;  // by reason
  std::optional<std::size_t> top;
  std::string http;                       // [HOST:]PORT; empty: none
  std::vector<std::string> config;        // of the application, "k=v"
  std::vector<std::string> other_inputs;  // further input topics
  ConsoleSettings console;
};

// Adds the options of every application: the log, its settings and its endpoints.
void add_application_options(CLI::App& app, StreamOptions& options);

// Sends an input to a topic. Threading: run() on one thread; stop() from any.
class Feeder {
 public:
  virtual ~Feeder() = default;
  // Runs before the application starts, until it is done or stop() is called.
  virtual Status preload(log::Producer& /*producer*/) { return {}; }
  // Until the end of the input or stop(); returns when all of it is acknowledged.
  virtual Status run(log::Producer& producer, const std::string& topic) = 0;
  virtual void stop() = 0;
  // Whether something of the input was not sent: the program then ends with exit code 1.
  virtual bool refused() const { return false; }
};

// Work that runs beside the application, on its log. Threading: stop() from any thread, and the
// others from the program's.
class ProgramJobs {
 public:
  virtual ~ProgramJobs() = default;
  // Starts what feeds the application. Returns when `inputs` can be checked, or after stop().
  virtual Status start_inputs(Backend& log, const std::vector<std::string>& inputs) = 0;
  // Starts what reads its outputs, which exist by now. The returned thread, if any, uses `app`.
  virtual std::jthread start_outputs(Backend& log, App& app) = 0;
  virtual void collect_metrics(std::vector<MetricSample>& samples) = 0;
  virtual Status failure() = 0;
  virtual void stop() = 0;
  // Ends all jobs. If the application has reached its end, they deliver its output first.
  virtual Status finish(Backend& log, bool has_ended) = 0;
};

// Shows the results of the application. Threading: confined to the program's thread.
class ResultDisplay {
 public:
  virtual ~ResultDisplay() = default;
  // Refuses to run, before anything is created. The application reads `inputs` from `backend`.
  virtual Status check(Backend& /*backend*/, const ApplicationFolder& /*application*/,
                       const std::vector<std::string>& /*inputs*/) {
    return {};
  }
  // Called before each attempt to start the application. `log` outlives this object.
  virtual Status open(Backend& log, const ApplicationFolder& application) = 0;
  // Called several times a second while the application runs.
  virtual Status update() = 0;
  // Reads the last results, which print() then shows without the log.
  virtual Status load() = 0;
  virtual Status print() = 0;
};

struct StreamProgram {
  std::string name;
  // Called after the input topic has been created.
  std::function<Result<Topology>(Admin&, const ApplicationFolder&)> topology;
  // Null: nothing is fed.
  std::function<Result<std::unique_ptr<Feeder>>(Backend&)> open_feeder = {};
  std::unique_ptr<ResultDisplay> display = {};  // null: results go only to their topics
  // Whether --until-end also closes the open windows and fires the pending timers.
  bool finishes_input = false;
  // The settings that the command line does not give.
  AppOptions defaults = {};
  std::function<Status()> before_commit = {};  // see Environment
  ProgramJobs* jobs = nullptr;
  // Returns the schema registry that replaces that of `defaults`.
  std::function<Result<std::shared_ptr<SchemaRegistry>>(Backend&)> open_registry = {};
};

// Returns `defaults` with the given settings. Errors: as AppOptions::parse().
Result<AppOptions> override_settings(AppOptions defaults,
                                     const std::map<std::string, std::string>& settings);

// Creates a topic with the partitions of --partitions, or says that an existing one has others.
Status make_topic(Admin& admin, const std::string& program, const StreamOptions& options,
                  const std::string& name, const TopicConfig& config);

// Runs the program until its end (StreamOptions::until_end), a signal or an error, and drains it.
// Returns the exit code.
int run_stream_program(StreamProgram program, const StreamOptions& options);

}  // namespace weir::cli

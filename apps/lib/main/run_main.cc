#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/history_config.h"
#include "apps/cli/program.h"
#include "apps/cli/stream_program.h"
#include "apps/lib/main/job_runner.h"
#include "apps/lib/main/load_command.h"
#include "apps/lib/main/program_end.h"
#include "apps/lib/main/read_command.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>

#include <CLI/CLI.hpp>

#include <filesystem>
#include <map>

namespace weir {
namespace main_program {
namespace {

// An invalid line is rejected input, not damage to stored data.
int report_file_error(const std::string& program, const Error& error) {
  const Errc code = error.code() == Errc::kCorrupt ? Errc::kInvalidRecord : error.code();
  return cli::report(program.c_str(), Error(code, cli::escaped(error.message())));
}

int run_on_log(cli::StreamProgram program, const Topology& topology, cli::StreamOptions options) {
  const internal::UserTopics topics = internal::user_topics(topology);
  std::map<std::string, TopicConfig> others;
  for (const auto& [name, topic] : topics.outputs) {
    // A replay writes results with old timestamps, and --finish fires timers of the future.
    others[name] = cli::history_config();
    others[name]["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);
  }
  for (const auto& [name, topic] : topics.inputs) {
    // A topic that the application writes itself need not exist yet.
    if (!topic.is_global && !topics.outputs.contains(name)) {
      options.other_inputs.push_back(name);
    } else if (!options.common.is_cluster()) {
      others.try_emplace(name, cli::history_config());
    }
  }
  program.topology = [&](Admin& admin, const ApplicationFolder&) -> Result<Topology> {
    WEIR_TRY(create_missing_topics(admin, others, options.partitions.value_or(1)));
    return topology;
  };
  return cli::run_stream_program(std::move(program), options);
}

int run_parsed(int argc, char** argv, const Topology& topology, cli::StreamProgram program,
               std::vector<Job> jobs) {
  cli::StreamOptions options;
  options.application_id =
      program.defaults.application_id.empty() ? program.name : program.defaults.application_id;
  options.threads = program.defaults.num_stream_threads;
  FileOptions files;
  CLI::App app("Runs a Weir pipeline on a data directory, a cluster or files", program.name);
  cli::add_application_options(app, options);
  app.add_flag("--finish", program.finishes_input,
               "Like --until-end, but also close the open windows and fire the pending timers, "
               "which cannot be undone");
  add_file_options(app, files);
  bool resyncs = false;
  if (std::ranges::any_of(jobs, [](const Job& job) { return job.source != nullptr; })) {
    app.add_flag("--resync", resyncs, "Read the sources of the imports from their beginning");
  }
  if (int code = 0; !cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  if (!topology.status().ok()) {
    return cli::report(program.name.c_str(), topology.status().error());
  }
  end_at_closed_pipe();
  if (!files.read.empty()) {
    const Result<int> code =
        run_read_command(program.name, topology, program.defaults, options, files);
    return code.ok() ? *code : report_file_error(program.name, code.error());
  }
  options.until_end = options.until_end || program.finishes_input;
  if (!files.load.empty()) {
    const Status loaded =
        run_load_command(program.name, topology, program.defaults, options, files);
    if (!loaded.ok() || !options.until_end) {
      return loaded.ok() ? cli::kOk : report_file_error(program.name, loaded.error());
    }
  }
  program.before_commit = flush_stdout;
  JobRunner runner(std::move(jobs), topology, {!options.until_end, resyncs, options.partitions});
  program.jobs = &runner;
  return run_on_log(std::move(program), topology, std::move(options));
}

}  // namespace
}  // namespace main_program

int run_main(int argc, char** argv, Topology topology, AppOptions options) {
  return run_main(argc, argv, std::move(topology), std::move(options), {});
}

int run_main(int argc, char** argv, Topology topology, AppOptions options, std::vector<Job> jobs) {
  // Log messages can use the name until the process ends.
  static const std::string name = argc > 0 ? std::filesystem::path(argv[0]).filename() : "weir";
  const Topology owned = std::move(topology);
  cli::StreamProgram program;
  program.name = name;
  program.defaults = std::move(options);
  program.defaults.manual_stepping = false;
  return cli::run_program(name.c_str(), argc, argv, [&](int count, char** arguments) {
    return main_program::run_parsed(count, arguments, owned, std::move(program), std::move(jobs));
  });
}

}  // namespace weir

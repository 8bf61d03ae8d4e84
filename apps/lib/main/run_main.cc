#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/program.h"
#include "apps/lib/cli/stream_program.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/file_plan.h"
#include "apps/lib/main/follow_command.h"
#include "apps/lib/main/follow_service.h"
#include "apps/lib/main/help_text.h"
#include "apps/lib/main/job_runner.h"
#include "apps/lib/main/load_command.h"
#include "apps/lib/main/program_end.h"
#include "apps/lib/main/program_parts.h"
#include "apps/lib/main/read_command.h"
#include "apps/lib/main/replay_command.h"
#include "apps/lib/main/run_files.h"

#include <weir/main.h>
#include <weir/operators/internal/optimize.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/logger.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <filesystem>
#include <map>
#include <set>

namespace weir {
namespace main_program {
namespace {

// An invalid line is rejected input, not damage to stored data.
int report_file_error(const std::string& program, const Error& error) {
  const Errc code = error.code() == Errc::kCorrupt ? Errc::kInvalidRecord : error.code();
  return cli::report(program.c_str(), Error(code, cli::escaped(error.message())));
}

// A row that does not change gets no newer record.
Status warn_of_expiring_rows(Admin& admin, const internal::UserTopics& topics) {
  for (const auto& [name, topic] : topics.outputs) {
    if (topic.is_table) {
      WEIR_TRY(internal::adopt_topic(admin, name, {{"cleanup.policy", "compact"}},
                                     internal::Adoption::kWarn));
    }
  }
  return {};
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
    if ((!topic.is_global || !options.from_dir.empty()) && !topics.outputs.contains(name)) {
      options.other_inputs.push_back(name);
    } else if (!options.common.is_cluster()) {
      others.try_emplace(name, cli::history_config());
    }
  }
  program.topology = [&](Admin& admin, const ApplicationFolder&) -> Result<Topology> {
    WEIR_TRY(create_missing_topics(admin, others, options.partitions.value_or(1)));
    WEIR_TRY(warn_of_expiring_rows(admin, topics));
    return topology;
  };
  return cli::run_stream_program(std::move(program), options);
}

// What the command line asks for.
struct CommandLine {
  cli::StreamOptions options;
  FileOptions files;
  ReplayFlags replay;
  std::vector<std::string> renames;
  bool resyncs = false;
  bool explains = false;
  bool names_log = false;

  bool runs_on_files() const {
    return !files.read.empty() || (!files.follow.empty() && !names_log);
  }
};

// An export follows its topic. An import names its topics itself, so it cannot.
Result<Topology> rename_topics(const Topology& topology, const AppOptions& defaults,
                               CommandLine& line, std::vector<Job>& jobs) {
  WEIR_TRY(Status(topology.status()));
  if (line.renames.empty()) {
    return topology;
  }
  const auto names = cli::parse_pairs(line.renames);
  if (!names.ok() || names->size() != line.renames.size()) {
    return Error(Errc::kInvalidArgument, "write --topic as NAME=OTHER, once for each topic");
  }
  std::set<std::string> others;
  const auto rename = [&](std::string& topic) {
    others.insert(topic);
    topic = names->contains(topic) ? names->at(topic) : topic;
  };
  const bool runs_jobs = !line.runs_on_files() && !line.replay.replays;
  for (Job& job : jobs) {
    rename(job.export_options.topic);
    rename(job.export_options.dead_letter_topic);
    for (const auto& [name, other] : *names) {
      if (runs_jobs && job.source != nullptr && name.starts_with(job.import_options.name + ".")) {
        WEIR_WARN(
            "import {} still writes topic {}, although the pipeline reads {}; to leave it "
            "untouched, give the import another name in the program",
            job.import_options.name, name, other);
      }
    }
  }
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(defaults, line.options));
  if (const auto other = names->find(settings.dead_letter_topic); other != names->end()) {
    constexpr std::string_view kSetting = "errors.dead.letter.queue.topic.name=";
    std::erase_if(line.options.config, [&](const auto& one) { return one.starts_with(kSetting); });
    line.options.config.push_back(std::string(kSetting) + other->second);
  }
  return internal::with_renamed_topics(topology, *names, settings.dead_letter_topic,
                                       std::move(others));
}

// It opens no log, so it cannot know whether a replay has just one partition.
Result<std::string> explain(const Topology& topology, const AppOptions& defaults,
                            const CommandLine& line) {
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(defaults, line.options));
  if (line.files.read.empty()) {
    return internal::explain({topology}, settings);
  }
  WEIR_TRY_ASSIGN(const std::vector<InputSource> sources,
                  input_sources(line.files, internal::user_topics(topology)));
  WEIR_TRY_ASSIGN(const FilePlan plan,
                  plan_files({}, topology, sources, settings, line.replay.selection));
  return internal::explain(plan.input, plan.trial.options);
}

// The ids in the topics of --from-dir are not those of the program's own log.
void add_registry(cli::StreamProgram& program, const Topology& topology,
                  const cli::StreamOptions& options, ProgramParts& parts) {
  if (!options.from_dir.empty() && !parts.registry->is_external()) {
    return;
  }
  program.open_registry = std::bind_front(&ProgramRegistry::open, parts.registry);
  const internal::UserTopics topics = internal::user_topics(topology);
  for (Job& job : parts.jobs) {
    ExportOptions& exported = job.export_options;
    const auto output = topics.outputs.find(exported.topic);
    if (exported.schema_registry == nullptr && output != topics.outputs.end() &&
        has_registry_serde(output->second)) {
      exported.schema_registry = parts.registry;
    }
  }
}

int run_service(cli::StreamProgram program, const Topology& topology, CommandLine line,
                ProgramParts& parts) {
  cli::StreamOptions& options = line.options;
  options.until_end = options.until_end || program.finishes_input;
  if (line.files.format.time_unit == "ms") {
    program.defaults.timestamp_unit = "ms";
  }
  std::unique_ptr<FileLoad> load;
  if (!line.files.load.empty()) {
    Result<std::unique_ptr<FileLoad>> read =
        FileLoad::read(program.name, topology, program.defaults, options, line.files);
    const bool feeds_application = options.until_end && line.files.speed > 0;
    const Status loaded =
        !read.ok() || feeds_application ? read.status() : (*read)->run_alone(*parts.registry);
    if (!loaded.ok() || !options.until_end) {
      return loaded.ok() ? cli::kOk : report_file_error(program.name, loaded.error());
    }
    load = feeds_application ? *std::move(read) : nullptr;
  }
  if (load != nullptr) {
    program.open_feeder = [&load, &parts](Backend& log) -> Result<std::unique_ptr<cli::Feeder>> {
      WEIR_TRY(load->open(log, *parts.registry));
      return std::unique_ptr<cli::Feeder>(std::move(load));
    };
  }
  if (!line.files.follow.empty()) {
    if (const Status added = add_following(program, topology, options, line.files, parts.registry);
        !added.ok()) {
      return report_file_error(program.name, added.error());
    }
  }
  program.before_commit = flush_stdout;
  add_registry(program, topology, options, parts);
  JobRunner runner(std::move(parts.jobs), topology,
                   {!options.until_end, line.resyncs, options.partitions});
  program.jobs = &runner;
  return run_on_log(std::move(program), topology, options);
}

void add_options(CLI::App& app, CommandLine& line, cli::StreamProgram& program,
                 const std::vector<Job>& jobs) {
  cli::StreamOptions& options = line.options;
  options.application_id =
      program.defaults.application_id.empty() ? program.name : program.defaults.application_id;
  options.threads = program.defaults.num_stream_threads;
  cli::add_application_options(app, options);
  app.add_flag("--finish", program.finishes_input,
               "Like --until-end, but also close the open windows and fire the pending timers, "
               "which cannot be undone");
  app.add_option("--topic", line.renames,
                 "Use topic OTHER wherever the program reads or writes NAME; repeatable")
      ->type_name("NAME=OTHER")
      ->expected(1)
      ->take_all();
  app.add_flag("--explain", line.explains,
               "Print the plan and each optimization with its reason, instead of running");
  add_file_options(app, line.files);
  add_replay_options(app, line.replay, options, line.files.format.time_zone);
  if (std::ranges::any_of(jobs, [](const Job& job) { return job.source != nullptr; })) {
    app.add_flag("--resync", line.resyncs, "Read the sources of the imports from their beginning")
        ->excludes("--replay");
  }
}

int run_parsed(int argc, char** argv, const Topology& given, cli::StreamProgram program,
               ProgramParts& parts) {
  CommandLine line;
  cli::StreamOptions& options = line.options;
  CLI::App app("Runs a Weir pipeline on a data directory, a cluster or files", program.name);
  add_options(app, line, program, parts.jobs);
  app.set_version_flag("--version", program.name + " (Weir " WEIR_VERSION ")",
                       "Print the version of Weir and exit");
  set_help_text(app, given);
  if (const Status added = parts.options.add_to(app); !added.ok()) {
    return cli::report(program.name.c_str(), added.error());
  }
  if (int code = 0; !cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  if (const Status confirmed = parts.options.confirm(app); !confirmed.ok()) {
    return cli::report(program.name.c_str(), confirmed.error());
  }
  line.names_log = names_log(app);
  line.files.allowed_losses = options.allowed_losses;
  parts.registry->configure(options.config, program.defaults.schema_registry);
  const Result<Topology> topology = rename_topics(given, program.defaults, line, parts.jobs);
  if (!topology.ok()) {
    return cli::report(program.name.c_str(), topology.error());
  }
  end_at_closed_pipe();
  if (line.explains) {
    const Result<std::string> text = explain(*topology, program.defaults, line);
    fmt::print("{}", text.ok() ? *text : "");
    return text.ok() ? cli::kOk : cli::report(program.name.c_str(), text.error());
  }
  if (line.runs_on_files()) {
    program.defaults.schema_registry = parts.registry->open_empty();
    const Result<int> code = line.files.follow.empty()
                                 ? run_read_command(program.name, *topology, program.defaults,
                                                    options, line.files, line.replay.selection)
                                 : run_follow_command(program.name, *topology, program.defaults,
                                                      options, line.files, program.finishes_input);
    return code.ok() ? *code : report_file_error(program.name, code.error());
  }
  if (line.replay.replays) {
    const Result<int> code =
        run_replay_command(program, *topology, options, line.files, line.replay, *parts.registry);
    return code.ok()
               ? *code
               : cli::report(program.name.c_str(),
                             Error(code.error().code(), cli::escaped(code.error().message())));
  }
  return run_service(std::move(program), *topology, std::move(line), parts);
}

// `define` returns the topology, and may change the options.
int run_defined(int argc, char** argv, AppOptions options,
                const std::function<Topology(ProgramParts&, AppOptions&)>& define) {
  // Log messages can use the name until the process ends.
  static const std::string name = argc > 0 ? std::filesystem::path(argv[0]).filename() : "weir";
  return cli::run_program(name.c_str(), argc, argv, [&](int count, char** arguments) {
    ProgramParts parts{OwnOptions(count, arguments)};
    const Topology topology = define(parts, options);
    cli::StreamProgram program;
    program.name = name;
    program.defaults = std::move(options);
    program.defaults.manual_stepping = false;
    return run_parsed(count, arguments, topology, std::move(program), parts);
  });
}

}  // namespace
}  // namespace main_program

int run_main(int argc, char** argv, Topology topology, AppOptions options) {
  return run_main(argc, argv, std::move(topology), std::move(options), {});
}

int run_main(int argc, char** argv, Topology topology, AppOptions options, std::vector<Job> jobs) {
  const auto define = [&](main_program::ProgramParts& parts, AppOptions& /*options*/) {
    parts.jobs = std::move(jobs);
    return std::move(topology);
  };
  return main_program::run_defined(argc, argv, std::move(options), define);
}

int run_main(int argc, char** argv, AppOptions options,
             const std::function<void(Program&)>& define) {
  const auto build = [&](main_program::ProgramParts& parts, AppOptions& defaults) {
    Program program(parts, std::move(defaults));
    define(program);
    defaults = std::move(program.options);
    return std::move(program.builder).build();
  };
  return main_program::run_defined(argc, argv, std::move(options), build);
}

}  // namespace weir

// The Nexmark benchmark: generates the events of an auction site and runs queries on them.
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/program.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/samples/common/sample_program.h"
#include "apps/samples/nexmark/generate_command.h"
#include "apps/samples/nexmark/queries.h"

#include <weir/operators/stream_builder.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace weir::nexmark {
namespace {

constexpr const char* kProgram = "nexmark";

int run_generator(int argc, char** argv) {
  cli::CommonOptions common;
  GenerateOptions options;
  CLI::App app("Writes persons, auctions and bids to their topics", "nexmark generate");
  cli::add_common_options(app, common);
  app.add_option("--events", options.events.events, "Number of events")->capture_default_str();
  app.add_option("--seed", options.events.seed, "Equal seeds give equal events")
      ->capture_default_str();
  app.add_option("--rate", options.events.rate, "Events per second of event time")
      ->check(CLI::Range(0.01, 1e7))
      ->capture_default_str();
  app.add_flag("--no-bids", options.events.omits_bids, "Leave out the events that are bids");
  app.add_option("--partitions", options.partitions, "Number of partitions for new topics")
      ->capture_default_str();
  app.add_option("--limit", options.limit, "Stop after writing this many of the events");
  app.add_option("--skip", options.skip, "Continue a run that wrote this many events");
  app.add_option("--json-dir", options.json_dir, "Also write JSON Lines files to this folder")
      ->type_name("FOLDER")
      ->excludes("--skip");
  int code = 0;
  if (!cli::parse(app, argc, argv, common, &code)) {
    return code;
  }
  const Status generated = generate(common, options);
  return generated.ok() ? cli::kOk : cli::report(kProgram, generated.error());
}

std::string help_footer() {
  std::string text = "Queries:\n";
  for (const Query& query : all_queries()) {
    text += fmt::format("  {:<17}{}\n", query.name, query.summary);
  }
  return text.append(
      "Examples:\n"
      "  nexmark generate --events 100000      # see nexmark generate --help\n"
      "  nexmark q5 --until-end\n"
      "  weir consume nexmark-q5");
}

void add_query_options(CLI::App& app, std::string& query, cli::StreamOptions& options) {
  app.add_option("query", query, "The query to run, or generate")
      ->type_name("QUERY")
      ->required()
      ->check([](const std::string& name) {
        if (name == "generate") {
          return std::string("write generate before its options");
        }
        return std::ranges::count(all_queries(), name, &Query::name) != 0
                   ? std::string()
                   : fmt::format("there is no query '{}'; --help lists them", name);
      });
  cli::add_stream_options(app, options, "rows");
  for (const char* unused : {"--input", "--from-dir", "--top"}) {
    app.remove_option(app.get_option(unused));
  }
  app.get_option("--application-id")->default_str("nexmark-QUERY");
  app.get_option("--output")->default_str("nexmark-QUERY");
  app.get_option("--until-end")
      ->description("Process the current input, close all windows and exit");
  app.set_version_flag("--version", "nexmark " WEIR_VERSION);
  app.footer(help_footer());
}

int run_query(int argc, char** argv) {
  cli::StreamOptions options;
  std::string name;
  CLI::App app("Runs a query of the Nexmark benchmark and writes its result to a topic", kProgram);
  add_query_options(app, name, options);
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  const Query& query = *std::ranges::find(all_queries(), name, &Query::name);
  for (std::string* chosen : {&options.application_id, &options.output}) {
    if (chosen->empty()) {
      *chosen = fmt::format("nexmark-{}", name);
    }
  }
  options.input = query.inputs.front();
  options.other_inputs = {query.inputs.begin() + 1, query.inputs.end()};
  const auto topology = [&](Admin&, const ApplicationFolder&) -> Result<Topology> {
    StreamBuilder builder;
    query.add(builder, options.output);
    return std::move(builder).build();
  };
  return cli::run_sample({.name = kProgram, .topology = topology, .finishes_input = true},
                         {.output_config = cli::history_config()}, options);
}

int run(int argc, char** argv) {
  const bool generates = argc > 1 && std::string_view(argv[1]) == "generate";
  return generates ? run_generator(argc - 1, argv + 1) : run_query(argc, argv);
}

}  // namespace
}  // namespace weir::nexmark

int main(int argc, char** argv) {
  return weir::cli::run_program("nexmark", argc, argv, weir::nexmark::run);
}

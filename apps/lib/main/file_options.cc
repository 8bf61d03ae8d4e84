#include "apps/lib/main/file_options.h"

#include "apps/lib/cli/format_options.h"
#include "apps/lib/input/member_key.h"
#include "apps/lib/input/parquet/converter_process.h"
#include "apps/lib/main/own_options.h"

#include <weir/runtime/http_settings.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

using TopicAndText = std::pair<std::string, std::string>;

// "TOPIC=TEXT", or just the text if the topology has one input.
Result<TopicAndText> split_topic(const std::string& argument, const internal::UserTopics& topics) {
  const std::size_t equals = argument.find('=');
  if (equals != std::string::npos && topics.inputs.contains(argument.substr(0, equals))) {
    return TopicAndText(argument.substr(0, equals), argument.substr(equals + 1));
  }
  if (topics.inputs.size() == 1) {
    return TopicAndText(topics.inputs.begin()->first, argument);
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("'{}' must start with an input topic and '='; the topics are {}",
                           argument, fmt::join(std::views::keys(topics.inputs), ", ")));
}

// The last of `arguments` that names this topic or none.
std::string text_for_topic(const std::vector<std::string>& arguments, const std::string& topic,
                           const internal::UserTopics& topics) {
  std::string text;
  for (const std::string& argument : arguments) {
    const Result<TopicAndText> given = split_topic(argument, topics);
    if (!given.ok() || given->first == topic) {
      text = given.ok() ? given->second : argument;
    }
  }
  return text;
}

void add_csv_text_option(CLI::App& app, exporting::CsvText& form) {
  const auto choose = [&form](const std::string& name) {
    form = name == "plain" ? exporting::CsvText::kPlain : exporting::CsvText::kSpreadsheet;
  };
  app.add_option_function<std::string>(
         "--csv-text", choose,
         "Quote all text of -o csv; plain adds no apostrophe to formulas, and spreadsheet also "
         "keeps 00501 from becoming a number")
      ->check(cli::one_of_values({"plain", "spreadsheet"}))
      ->type_name("plain|spreadsheet");
}

// A program's own option can replace one of run_main.
bool is_given(const CLI::App& app, const std::string& name) {
  return app.count(name) > 0 && app.get_option(name)->get_group() != kOwnOptionsGroup;
}

void check_parquet_output(const std::string& option) {
  if (const Result<std::string> found = parquet::find_converter(); !found.ok()) {
    throw CLI::ValidationError(option, found.error().message());
  }
  if (cli::stdout_is_terminal()) {
    throw CLI::ValidationError(option, "a terminal cannot show it; add > results.parquet");
  }
}

void check_printing_options(const CLI::App& app, const FileOptions& options) {
  const bool prints = app.count("--read") + app.count("--replay") > 0;
  const std::string format = "--output-format " + options.table_format;
  if (!options.table_format.empty() && !prints) {
    throw CLI::RequiresError(format, "--read or --replay; for a topic, use `weir export`");
  }
  if (options.table_format == "parquet") {
    check_parquet_output(format);
  }
  if (options.table_format != "csv" && app.count("--csv-text") > 0) {
    throw CLI::RequiresError("--csv-text", "--output-format csv");
  }
  for (const std::string name : {"--compare", "--why"}) {
    if (!options.table_format.empty() && is_given(app, name)) {
      throw CLI::ExcludesError(name, format);
    }
  }
  for (const std::string name :
       {"--from-time", "--to-time", "--print-store", "--why", "--readable"}) {
    if (!prints && is_given(app, name) && (options.follow.empty() || name != "--readable")) {
      throw CLI::RequiresError(name, "--read or --replay");
    }
  }
  const bool has_end = prints || is_given(app, "--until-end") || is_given(app, "--finish") ||
                       (!options.follow.empty() && !names_log(app));
  if (!has_end && is_given(app, "--allow-loss")) {
    throw CLI::RequiresError("--allow-loss", "--read, --replay, --until-end or --finish");
  }
}

void add_follow_option(CLI::App& app, FileOptions& options) {
  app.add_option_function<std::string>(
         "--follow", [&options](const std::string& file) { options.follow = {file}; },
         "Run on the lines of this growing file or pipe (- is stdin) as they arrive, and print "
         "each result at once; with --data or --bootstrap-server, a file resumes after a restart")
      ->type_name("[TOPIC=]FILE")
      ->excludes("--read", "--load");
}

void check_follow_options(const CLI::App& app) {
  for (const std::string name : {"--partitions", "--console", "--http", "--listen",
                                 "--server-config", "--cluster-id", "--state-dir"}) {
    if (app.count("--follow") > 0 && app.count(name) > 0 && !names_log(app)) {
      throw CLI::RequiresError(name + " with --follow", "--data or --bootstrap-server");
    }
  }
}

}  // namespace

bool names_log(const CLI::App& app) {
  return app.count("--data") + app.count("--bootstrap-server") > 0;
}

void add_file_options(CLI::App& app, FileOptions& options) {
  CLI::Option* const read =
      app.add_option(
             "--read", options.read,
             "Run on this file or folder (text, JSON, CSV or Parquet, also compressed; - is "
             "stdin) in event-time order, and print the results; repeatable")
          ->type_name("[TOPIC=]FILE")
          ->excludes("--bootstrap-server", "--partitions", "--http", "--listen");
  CLI::Option* const load =
      app.add_option("--load", options.load,
                     "Write such a file to its input topic in event-time order and exit, unless "
                     "--until-end or --finish is given; repeatable")
          ->type_name("[TOPIC=]FILE")
          ->excludes(read);
  add_follow_option(app, options);
  std::vector<CLI::Option*> dependent = cli::add_format_options(app, options.format);
  dependent.push_back(
      app.add_option("--key", options.keys,
                     "Member or column that becomes the key of a file's records; repeatable")
          ->type_name("[TOPIC=]MEMBER"));
  dependent.push_back(app.add_option("--columns", options.columns, cli::kColumnsHelp)
                          ->type_name("[TOPIC=]NAME,..."));
  dependent.push_back(app.add_option("--records", options.records, cli::kRecordsHelp)
                          ->type_name("[TOPIC=]POINTER"));
  dependent.push_back(app.add_option("--input-format", options.format.input_format,
                                     "Format of the files (default: detected)")
                          ->type_name("csv|jsonl|parquet|text"));
  dependent.push_back(app.add_option("--null-marker", options.format.null_markers,
                                     "Text that stands for a missing value; repeatable")
                          ->type_name("TEXT"));
  dependent.push_back(app.add_option("--row-time", options.format.row_time,
                                     "Give rows without an event time the time of their reading")
                          ->type_name("clock"));
  dependent.push_back(
      app.add_option("--empty-topic", options.empty_topics,
                     "Input topic that has no file in a run without a log; repeatable")
          ->type_name("TOPIC"));
  dependent.push_back(
      app.add_flag("--as-written", options.keeps_order, "Keep the order of the files' lines"));
  add_csv_text_option(app, options.csv_text);
  app.add_option("--speed", options.speed,
                 "Write the records of --load at N times the pace of their event times")
      ->type_name("N")
      ->check([](const std::string& text) {
        const bool is_valid = CLI::Range(0.001, 1e12)(text).empty();
        return is_valid ? "" : fmt::format("'{}' is not a number from 0.001 to 1e12", text);
      })
      ->needs(load)
      ->excludes("--as-written");
  app.add_flag("--readable", options.prints_readably,
               "Print times as ISO 8601 in the windows' zone, and members in their struct's order");
  app.get_option("--output-format")
      ->description(
          "Output format; json prints one object per line, and csv and parquet require --read or "
          "--replay")
      ->type_name("text|json|csv|parquet")
      ->transform([&options](const std::string& format) {
        options.table_format = format == "csv" || format == "parquet" ? format : "";
        return options.table_format.empty() ? format : "text";
      });
  app.callback([&app, &options, dependent, read, load] {
    check_printing_options(app, options);
    check_follow_options(app);
    for (const CLI::Option* const option : dependent) {
      if (option->count() > 0 && read->count() + load->count() == 0 && options.follow.empty()) {
        throw CLI::RequiresError(option->get_name(), "--read or --load");
      }
    }
  });
}

Result<std::vector<InputSource>> input_sources(const FileOptions& options,
                                               const internal::UserTopics& topics) {
  std::map<std::string, std::string> members;
  for (const std::string& argument : options.keys) {
    WEIR_TRY_ASSIGN(const TopicAndText key, split_topic(argument, topics));
    members[key.first] = key.second;
  }
  std::vector<InputSource> sources;
  const std::vector<std::string>& whole = options.read.empty() ? options.load : options.read;
  for (const std::string& argument : whole.empty() ? options.follow : whole) {
    WEIR_TRY_ASSIGN(const TopicAndText given, split_topic(argument, topics));
    InputSource source{FileInput(given.first, given.second), members[given.first]};
    if (!source.key_member.empty()) {
      source.file.key_of = [member = source.key_member,
                            layout = topics.inputs.at(given.first).key_layout](ByteView value) {
        return cli::key_of_member(value, member, layout);
      };
    }
    source.file.format = options.format;
    source.file.format.records = text_for_topic(options.records, given.first, topics);
    if (const std::string names = text_for_topic(options.columns, given.first, topics);
        !names.empty()) {
      source.file.format.columns = cli::column_names(names);
    }
    source.file.keeps_order = options.keeps_order;
    sources.push_back(std::move(source));
  }
  return sources;
}

std::optional<std::string> find_input_without_file(const internal::UserTopics& topics,
                                                   const std::vector<std::string>& given) {
  for (const std::string& name : std::views::keys(topics.inputs)) {
    if (!topics.outputs.contains(name) && !std::ranges::contains(given, name)) {
      return name;
    }
  }
  return std::nullopt;
}

Result<AppOptions> given_settings(AppOptions defaults, const cli::StreamOptions& options) {
  defaults.num_stream_threads = options.threads;
  WEIR_TRY_ASSIGN(auto settings, cli::parse_pairs(options.config));
  WEIR_TRY(cli::take_console_settings(settings, options.console).status());
  std::erase_if(settings, [](const auto& one) { return one.first.starts_with(kHttpSettings); });
  return cli::override_settings(std::move(defaults), settings);
}

cli::Notices notices_of(const std::string& program, const internal::UserTopics& topics,
                        const cli::CommonOptions& common) {
  cli::Notices notices(
      [program](const std::string& text) { cli::say("{}: warning: {}\n", program, text); },
      topics.time_zones);
  if (common.quiet) {
    notices.silence_readers();
  }
  return notices;
}

}  // namespace weir::main_program

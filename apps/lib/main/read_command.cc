#include "apps/lib/main/read_command.h"

#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/lib/main/csv_results.h"
#include "apps/lib/main/program_end.h"
#include "apps/lib/main/record_order.h"
#include "apps/lib/main/run_files.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <utility>

namespace weir::main_program {
namespace {

// Strings have no quotes, and the elements of an array are columns.
std::string columns_of(const std::string& json) {
  if (!json.starts_with('"') && !json.starts_with('[')) {
    return cli::escaped(json);
  }
  std::vector<std::string> columns;
  std::ranges::transform(plain_strings(json), std::back_inserter(columns), cli::escaped);
  if (columns.empty()) {
    std::ranges::transform(element_texts(json), std::back_inserter(columns), cli::escaped);
  }
  return fmt::format("{}", fmt::join(columns, "\t"));
}

Status print_results(OrderedRun& run, const internal::UserTopics& topics, cli::Format format) {
  cli::Output out;
  for (auto& entry : run.outputs) {
    const std::string& name = entry.first;
    const auto found = topics.outputs.find(name);
    const internal::UserTopic topic =
        found == topics.outputs.end() ? internal::UserTopic{"string", "string"} : found->second;
    WEIR_TRY(entry.second.drain([&](const FileRun::Output& record) {
      const std::string key = output_json(topic.key_layout, record.key);
      const std::string value = output_json(topic.value_layout, record.value);
      if (format == cli::Format::kJson) {
        out.line(fmt::format(R"({{"topic":{},"key":{},"value":{},"timestamp":{}}})",
                             json_string(name), key, value, record.timestamp));
      } else {
        out.line((run.outputs.size() > 1 ? name + "\t" : "") + columns_of(key) + "\t" +
                 columns_of(value));
      }
      return !out.broken();
    }));
  }
  return {};
}

Status print_csv_results(OrderedRun& run, internal::OutputTypes types) {
  for (const auto& entry : run.outputs) {  // the dead-letter topic has no type
    types.try_emplace(entry.first, internal::OutputType{"string", "string"});
  }
  CsvResults table(types);
  for (auto& entry : run.outputs) {
    Status added;
    WEIR_TRY(entry.second.drain([&](const FileRun::Output& record) {
      added = table.add(entry.first, record);
      return added.ok();
    }));
    WEIR_TRY(std::move(added));
  }
  cli::Output out;
  return table.print(out);
}

// Empty if the program or its settings have asked for such records to be dropped.
std::string_view remedy_for_loss(const std::string& reason, const AppOptions& settings,
                                 const FileOptions& files) {
  if (reason == "late") {
    return files.keeps_order ? "omit --as-written or raise the grace period"
                             : "raise the grace period";
  }
  if (reason == "null_key") {
    return "pass --key MEMBER to give the records keys";
  }
  return reason == "future_timestamp" && settings.timestamp_after_max_ms < 0
             ? "check their times, or raise weir.timestamp.after.max.ms"
             : "";
}

// Returns whether something was lost that the user has not accepted.
bool report_losses(const std::string& program, const OrderedRun& run, const AppOptions& settings,
                   const FileOptions& files) {
  bool has_loss = false;
  const auto report = [&](const std::string& what, const std::string& reason,
                          std::string_view remedy) {
    if (remedy.empty() || std::ranges::count(files.allowed_losses, reason) > 0) {
      cli::say("{}: {}\n", program, what);
    } else {
      cli::say("{}: {}; {}, or accept this with --allow-loss {}\n", program, what, remedy, reason);
      has_loss = true;
    }
  };
  for (const auto& [reason, count] : run.dropped) {
    report(fmt::format("dropped {} with reason {}", cli::count_with_noun(count, "record"), reason),
           reason, remedy_for_loss(reason, settings, files));
  }
  for (const auto& [store, count] : run.unfired_timers) {
    report(fmt::format("{} of '{}' did not fire", cli::count_with_noun(count, "timer"), store),
           "timers", "the end of the input fires only event-time timers that were set before it");
  }
  if (run.join_misses > 0) {
    cli::say("{}: {} found no row in a joined table\n", program,
             cli::count_with_noun(run.join_misses, "record"));
  }
  return has_loss;
}

}  // namespace

Result<int> run_read_command(const std::string& program, const Topology& topology,
                             AppOptions defaults, const cli::StreamOptions& options,
                             const FileOptions& files) {
  const internal::UserTopics topics = internal::user_topics(topology);
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(std::move(defaults), options));
  WEIR_TRY_ASSIGN(const std::vector<InputSource> sources, input_sources(files, topics));
  cli::Notices notices = notices_of(program, topics);
  for (const auto& entry : topics.inputs) {
    const auto is_read = [&](const InputSource& source) {
      return source.file.topic == entry.first;
    };
    if (!topics.outputs.contains(entry.first) && std::ranges::none_of(sources, is_read)) {
      notices.warn(fmt::format("topic {0} is empty; to fill it, add --read {0}=FILE", entry.first));
    }
  }
  WEIR_TRY_ASSIGN(std::unique_ptr<Scratch> scratch,
                  Scratch::create({program, !topics.outputs.empty()}));
  WEIR_TRY_ASSIGN(OrderedRun run,
                  run_files_in(scratch->path(), topology, sources, settings, notices));
  scratch.reset();
  std::signal(SIGPIPE, SIG_IGN);  // `| head` must not hide a loss
  flush_stdout().ignore("run_program() reports it");
  WEIR_TRY(files.prints_csv ? print_csv_results(run, internal::output_types(topology))
                            : print_results(run, topics, options.common.format));
  return report_losses(program, run, settings, files) ? cli::kRuntimeFailure : cli::kOk;
}

}  // namespace weir::main_program

#include "apps/lib/main/result_printer.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/set_aside.h"
#include "apps/lib/input/byte_search.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/program_end.h"
#include "apps/lib/main/record_order.h"
#include "apps/lib/main/result_table.h"
#include "apps/lib/main/why_lines.h"

#include <weir/runtime/json_text.h>
#include <weir/state/schemas/compiled_schema.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

// Neither JSON nor a table would escape a character of it.
bool is_plain_key(const ResultForm& form, NullableBytes key) {
  const auto is_special = [](auto byte) {
    return (byte < ' ') | (byte > '~') | (byte == '"') | (byte == '\\');
  };
  const ByteView text = key.view_or_empty();
  return form.has_text_keys() && !text.empty() &&
         cli::find_byte(text, text.data(), is_special) == text.data() + text.size();
}

std::size_t columns_in(std::string_view json) {
  std::string text;
  append_columns(json, text);
  return static_cast<std::size_t>(std::ranges::count(text, '\t')) + 1;
}

// "KEY", or "KEY 1" and "KEY 2".
void add_headings(const char* name, std::size_t count, cli::Columns::Row& heading) {
  for (std::size_t i = 1; i <= count; ++i) {
    heading.push_back(count == 1 ? name : fmt::format("{} {}", name, i));
  }
}

void add_key_headings(const ResultForm& form, NullableBytes key, cli::Columns::Row& heading) {
  const bool has_window = form.keys().split(key.view_or_empty()).has_value();
  const std::size_t times = form.keys().has_sessions() ? 2 : 1;
  add_headings("KEY", columns_in(form.key_json(key)) - (has_window ? times : 0), heading);
  if (has_window) {
    heading.emplace_back("WINDOW START");
    heading.insert(heading.end(), times - 1, "WINDOW END");
  }
}

cli::Columns::Row difference_heading(const internal::UserTopic& topic, const ResultForm& form,
                                     const Difference& difference, bool names_topic) {
  const std::optional<std::string> key =
      difference.replayed.value_or(difference.stored.value_or(FileRun::Output())).key;
  cli::Columns::Row heading{"DIFFERENCE"};
  add_headings("TOPIC", names_topic ? 1 : 0, heading);
  add_key_headings(form, key.has_value() ? NullableBytes(*key) : NullableBytes(), heading);
  add_headings("TIME", topic.is_table ? 0 : 1, heading);
  heading.insert(heading.end(), {"STORED", "REPLAYED"});
  return heading;
}

Status print_results(OrderedRun& run, const ResultForms& forms, cli::Format format) {
  cli::Output out;
  const auto column =
      run.outputs.size() > 1 ? ResultLines::Name::kColumn : ResultLines::Name::kOmitted;
  const bool has_tables = format == cli::Format::kText && cli::stdout_is_terminal();
  std::string_view gap;
  for (auto& [name, output] : run.outputs) {
    ResultLines lines(name, forms.at(name), format, column);
    std::optional<cli::LineTable> table;
    WEIR_TRY(output.drain([&](const RecordView& record) {
      if (has_tables && !table.has_value()) {
        out.write(std::exchange(gap, "\n"));
        table.emplace(out, lines.heading(record));
      }
      has_tables ? table->add(lines.of(record)) : out.write(lines.of(record));
      return !out.broken();
    }));
  }
  return {};
}

Status print_table(OrderedRun& run, const ResultForms& forms, const FileOptions& files) {
  ResultTable table(
      forms, files.table_format == "csv" ? make_csv_format(files.csv_text) : make_parquet_format());
  for (auto& entry : run.outputs) {
    Status added;
    WEIR_TRY(entry.second.drain([&](const RecordView& record) {
      added = table.add(entry.first, record);
      return added.ok();
    }));
    WEIR_TRY(std::move(added));
  }
  cli::Output out;
  return table.print(out);
}

// The kind, the topic if there are several, the key, the time in a stream, and both values.
std::string difference_line(const std::string& name, const internal::UserTopic& topic,
                            const ResultForm& form, const Difference& difference,
                            cli::Format format, bool names_topic) {
  const FileRun::Output record =
      difference.replayed.value_or(difference.stored.value_or(FileRun::Output()));
  const char* const one_sided = difference.stored.has_value() ? "missing" : "added";
  const char* const kind =
      difference.stored.has_value() && difference.replayed.has_value() ? "changed" : one_sided;
  const auto view = [](const std::optional<std::string>& bytes) {
    return bytes.has_value() ? NullableBytes(*bytes) : NullableBytes();
  };
  const std::string key = form.key_json(view(record.key));
  const auto value_of = [&](const std::optional<FileRun::Output>& side, const char* absent) {
    return side.has_value() ? form.value_json(view(side->value)) : absent;
  };
  if (format == cli::Format::kJson) {
    return fmt::format(
        R"({{"difference":"{}","topic":{},"key":{},"stored":{},"replayed":{},"timestamp":{}}})",
        kind, json_string(name), key, value_of(difference.stored, "null"),
        value_of(difference.replayed, "null"), form.timestamp_json(record.timestamp));
  }
  const std::string time = form.is_readable() ? form.keys().time_text(record.timestamp)
                                              : event_time_text(record.timestamp);
  std::string columns = names_topic ? name + "\t" : "";
  append_columns(key, columns);
  return fmt::format("{}\t{}\t{}{}\t{}", kind, columns, topic.is_table ? "" : time + "\t",
                     cli::escaped(value_of(difference.stored, "-")),
                     cli::escaped(value_of(difference.replayed, "-")));
}

Result<ComparisonCounts> print_differences(ReplayComparison& comparison, const ResultForms& forms,
                                           cli::Format format) {
  cli::Output out;
  std::optional<cli::LineTable> table;
  std::string shown;  // its topic
  const bool names_topic = comparison.outputs.size() > 1;
  return comparison.drain([&](const std::string& name, const Difference& difference) {
    const internal::UserTopic& topic = comparison.outputs.at(name).records.topic();
    const ResultForm& form = forms.at(name);
    const std::string line = difference_line(name, topic, form, difference, format, names_topic);
    if (format == cli::Format::kText && std::exchange(shown, name) != name) {
      table.emplace(out, difference_heading(topic, form, difference, names_topic));
    }
    table.has_value() ? table->add(line + "\n") : out.line(line);
  });
}

// As it was understood, which reveals a number that was taken for milliseconds.
std::string range_text(const TimeRange& times) {
  return (times.has_start() ? " from " + event_time_text(times.from) : "") +
         (times.has_end() ? " before " + event_time_text(times.to) : "");
}

std::string summary_of(const ComparisonCounts& counts) {
  const auto clause = [](std::uint64_t count, const char* before, const char* after) {
    return count == 0 ? "" : fmt::format("{}{}{}", before, count, after);
  };
  return fmt::format("{} equal, {} changed, {} added, {} missing", counts.equal, counts.changed,
                     counts.added, counts.missing) +
         clause(counts.pending, "; left out ",
                counts.has_compacted
                    ? " that are compacted, of open windows or of input in progress"
                    : " of open windows or of input in progress") +
         clause(counts.undecided, ", of which ", " differ so far") +
         clause(counts.repeated, "; left out ", " that were stored more than once");
}

void begin_printing() {
  std::signal(SIGPIPE, SIG_IGN);  // `| head` must not hide a loss
  flush_stdout().ignore("run_program() reports it");
}

}  // namespace

ResultLines::ResultLines(const std::string& name, ResultForm form, cli::Format format, Name column)
    : form_(std::move(form)), is_json_(format == cli::Format::kJson) {
  if (is_json_) {
    line_ = fmt::format(R"({{"topic":{},"key":)", json_string(name));
  } else if (column == Name::kColumn) {
    line_ = name + "\t";
  }
  start_ = line_.size();
}

const std::string& ResultLines::of(const RecordView& record) {
  line_.erase(start_);
  if (is_json_) {
    (line_ += form_.key_json(record.key)) += R"(,"value":)";
    (line_ += form_.value_json(record.value)) += R"(,"timestamp":)";
    (line_ += form_.timestamp_json(record.timestamp)) += '}';
  } else {
    if (is_plain_key(form_, record.key)) {
      line_ += record.key.view();
    } else {
      append_columns(form_.key_json(record.key), line_);
    }
    append_columns(form_.value_json(record.value), line_ += '\t');
  }
  return line_ += '\n';
}

cli::Columns::Row ResultLines::heading(const RecordView& record) const {
  cli::Columns::Row heading;
  add_headings("TOPIC", start_ > 0 ? 1 : 0, heading);
  add_key_headings(form_, record.key, heading);
  add_headings("VALUE", columns_in(form_.value_json(record.value)), heading);
  return heading;
}

ResultPrinter::ResultPrinter(std::string program, const AppOptions& settings,
                             const cli::CommonOptions& common, const FileOptions& files)
    : program_(std::move(program)), settings_(settings), common_(common), files_(files) {
  internal::enable_message_text();
}

// Empty if the program or its settings have asked for such records to be dropped.
std::string_view ResultPrinter::remedy_for_loss(const std::string& reason) const {
  const bool reads_files = !files_.read.empty() || !files_.follow.empty();
  if (reason == "late" && files_.keeps_order && files_.follow.empty()) {
    return "omit --as-written or raise the grace period";
  }
  if (reason == "dead_letter") {
    return reads_files ? "correct the rows or the handler" : "correct the handler";
  }
  if (reason == "null_key" && reads_files) {
    return "pass --key MEMBER or give the records keys in the program";
  }
  return reason == "future_timestamp" && settings_.timestamp_after_max_ms < 0
             ? "check their times, or raise weir.timestamp.after.max.ms"
             : cli::remedy_for_set_aside(reason);
}

Result<bool> ResultPrinter::report_losses(RunLosses& losses, bool accepts_all) const {
  WEIR_TRY(losses.dead_letters.drain([this](const FileRun::DeadLetter& letter) {
    cli::say("{}: {}\n", program_, dead_letter_line(letter));
  }));
  bool has_loss = false;
  const auto report = [&](const std::string& what, const std::string& reason,
                          std::string_view remedy) {
    if (accepts_all || remedy.empty() || std::ranges::count(files_.allowed_losses, reason) > 0) {
      cli::say("{}: {}\n", program_, what);
    } else {
      cli::say("{}: {}; {}, or accept this with --allow-loss {}\n", program_, what, remedy, reason);
      has_loss = true;
    }
  };
  for (const auto& [reason, count] : losses.dropped) {
    report(fmt::format("dropped {} with reason {}", cli::count_with_noun(count, "record"), reason),
           reason, remedy_for_loss(reason));
  }
  for (const GraceAdvice& advice : losses.grace_advice) {
    cli::say("{}: {}\n", program_, grace_advice_text(advice));
  }
  for (const auto& [store, count] : losses.unfired_timers) {
    report(fmt::format("{} of '{}' did not fire", cli::count_with_noun(count, "timer"), store),
           "timers", "the end of the input fires only event-time timers that were set before it");
  }
  if (losses.join_misses > 0) {
    cli::say(
        "{}: {} found no row in the join {}; if that is unexpected, compare the keys and times of "
        "both sides\n",
        program_, cli::count_with_noun(losses.join_misses, "record"),
        fmt::format("{}", fmt::join(losses.joins, " or the join ")));
  }
  return has_loss;
}

// Without --readable, only a table shows the zone and the end of a window, and only of a topic.
ResultForm ResultPrinter::form_of(const std::string& name, const internal::UserTopic& output,
                                  const Topology& topology, const Selection& selection) const {
  internal::OutputType type{output.key_layout, output.value_layout};
  if (!files_.table_format.empty() &&
      selection.store.empty()) {  // dead letters and chosen topics have no entry
    type = internal::output_types(topology).try_emplace(name, type).first->second;
  }
  if (!files_.prints_readably) {
    return {type, ResultForm::Style::kStored};
  }
  type.windows = selection.store.empty() ? internal::shown_topic_windows(topology, name)
                                         : internal::shown_store_windows(topology, name);
  return {type, ResultForm::Style::kReadable};
}

// The changes before a failure may explain it.
Result<int> ResultPrinter::print_why(OrderedRun& run, const Topology& topology) const {
  const auto style =
      files_.prints_readably ? ResultForm::Style::kReadable : ResultForm::Style::kStored;
  WEIR_TRY_ASSIGN(const std::uint64_t printed,
                  print_history(*run.history, topology, common_.format, style));
  WEIR_TRY(Status(run.failure));
  const std::string key = cli::escaped(*run.selection.why);
  const bool has_occurred = run.history->has_occurred();
  if (!has_occurred) {
    cli::say(
        "{}: no stored row has the key '{}', and no record with it was dropped; spell it as the "
        "results print it, without a window\n",
        program_, key);
  } else if (printed == 0) {
    cli::say("{}: warning: the key '{}' has no changes{}\n", program_, key,
             range_text(run.selection.times));
  }
  WEIR_TRY_ASSIGN(const bool has_loss, report_losses(run.losses, false));
  return has_loss || !has_occurred ? cli::kRuntimeFailure : cli::kOk;
}

Result<int> ResultPrinter::print(OrderedRun& run, const Topology& topology) const {
  begin_printing();
  if (run.history != nullptr) {
    return print_why(run, topology);
  }
  ResultForms forms;
  for (const auto& [name, output] : run.outputs) {
    forms.emplace(name, form_of(name, output.topic(), topology, run.selection));
  }
  WEIR_TRY(files_.table_format.empty() ? print_results(run, forms, common_.format)
                                       : print_table(run, forms, files_));
  WEIR_TRY(Status(run.failure));
  if (const std::string range = range_text(run.selection.times);
      !range.empty() &&
      std::ranges::none_of(std::views::values(run.outputs), &OrderedOutput::has_visited)) {
    cli::say("{}: warning: there are no results{}\n", program_, range);
  }
  WEIR_TRY_ASSIGN(const bool has_loss, report_losses(run.losses, false));
  return has_loss ? cli::kRuntimeFailure : cli::kOk;
}

Result<int> ResultPrinter::print(ReplayComparison& comparison, const Topology& topology) const {
  begin_printing();
  ResultForms forms;
  for (const auto& [name, output] : comparison.outputs) {
    forms.emplace(name, form_of(name, output.records.topic(), topology, {}));
  }
  WEIR_TRY_ASSIGN(const ComparisonCounts counts,
                  print_differences(comparison, forms, common_.format));
  WEIR_TRY(report_losses(comparison.losses, true).status());
  if (!common_.quiet) {
    cli::say("{}: {}\n", program_, summary_of(counts));
  }
  for (const std::string& topic : comparison.dropped_outputs) {
    cli::say("{}: all results of topic {} are missing, because this program does not write it\n",
             program_, topic);
  }
  const bool is_undecided = counts.undecided > 0 && !comparison.is_application_running;
  if (is_undecided) {
    cli::say(
        "{}: {} of the results differ, but the stopped application may have processed more input "
        "than it has committed; let it catch up, and compare again\n",
        program_, counts.undecided);
  }
  if (counts.differences() == 0 && counts.equal > 0) {
    return is_undecided || !comparison.dropped_outputs.empty() ? cli::kRuntimeFailure : cli::kOk;
  }
  if (counts.differences() == 0) {
    cli::say(
        "{}: no result could be compared; let the application process input and close a window, "
        "or widen the range of time\n",
        program_);
    return cli::kRuntimeFailure;
  }
  if (counts.copies > 0) {
    comparison.other_causes.push_back(
        fmt::format("{} of the missing results are stored more than once, as after weir app reset",
                    counts.copies));
  }
  for (const std::string& cause : comparison.other_causes) {
    cli::say("{}: note: {}\n", program_, cause);
  }
  return cli::kRuntimeFailure;
}

}  // namespace weir::main_program

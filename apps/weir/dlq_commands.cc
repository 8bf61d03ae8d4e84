#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/json_text.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/dead_letter_index.h"
#include "apps/lib/report/dead_letters.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"

#include <weir/log/internal/log_survey.h>
#include <weir/operators/dead_letters.h>
#include <weir/operators/internal/retired_letters.h>
#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/internal/pause.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <optional>

namespace weir::cli {
namespace {

DeadLetterFilter filter_of(const DlqOptions& options) {
  DeadLetterFilter filter{options.session, options.reason, options.group, options.error};
  if (options.partition && options.offset) {
    filter.record = {PartitionId(*options.partition), Offset(*options.offset)};
  }
  return filter;
}

// A mistyped selection must not look like a finished job.
Status check_selection(LogHandle& log, const DlqOptions& options) {
  if (!options.error && !options.offset) {
    return {};
  }
  bool is_found = false;
  WEIR_TRY(read_dead_letters(log.backend(), options.topic, filter_of(options),
                             [&](const StoredDeadLetter&) {
                               is_found = true;
                               return Status();
                             }));
  if (is_found) {
    return {};
  }
  const std::string what = options.offset
                               ? fmt::format("at offset {} in partition {}", *options.offset,
                                             options.partition.value_or(0))
                               : fmt::format("whose whole error message or class is '{}'",
                                             escaped(options.error.value_or("")));
  const bool has_others =
      options.session || options.reason || options.group || (options.error && options.offset);
  return Error(Errc::kNotFound,
               fmt::format("{0} has no record {1}{2}; see weir dlq list {0}", options.topic, what,
                           has_others ? " that matches the other options" : ""));
}

std::string letter_topics_text(LogHandle& log) {
  report::DeadLetterIndex index(log.backend(), nullptr);
  const auto topics = index.topics({.wait_max = std::chrono::seconds(10)});
  if (!topics.ok()) {
    return "they cannot be listed: " + topics.error().message();
  }
  std::vector<std::string> choices;
  for (const report::DeadLetterTopic& one : *topics) {
    choices.push_back(fmt::format("{} ({}{} pending)", one.topic,
                                  one.failure.ok() ? "" : "at least ", one.counts.pending));
  }
  return fmt::format("there {}{}", choices.empty() ? "is none" : "are: ", fmt::join(choices, ", "));
}

Error missing_topic(LogHandle& log) {
  return {Errc::kInvalidArgument, fmt::format("name a dead-letter topic; {}; see weir dlq --help",
                                              letter_topics_text(log))};
}

std::string printable(std::string_view bytes) {
  return is_utf8(bytes) ? escaped(bytes) : "0x" + hex_text(bytes);
}

std::string session_text(const StoredDeadLetter& letter) {
  return letter.session.is_null() ? "(null)" : printable(letter.session.view());
}

std::string redriven_text(const StoredDeadLetter& letter) {
  if (letter.is_discarded) {
    return "discarded";
  }
  return letter.is_redriven ? "yes" : "no";
}

Status show(LogHandle& log, const CommonOptions& common, const DlqOptions& options) {
  WEIR_TRY(check_selection(log, options));
  Output out;
  return read_dead_letters(
      log.backend(), options.topic, filter_of(options),
      [&](const StoredDeadLetter& letter) -> Status {
        if (common.format == Format::kJson) {
          out.line(json_record(letter.partition, letter.record));
          return {};
        }
        const auto text = [](const NullableBytes& bytes) {
          return bytes.is_null() ? std::string("(null)") : printable(bytes.view());
        };
        out.line(fmt::format("key        {}", text(letter.record.key)));
        out.line(fmt::format("value      {}", text(letter.record.value)));
        out.line(fmt::format("timestamp  {}", letter.record.timestamp));
        out.line(fmt::format("redriven   {}", redriven_text(letter)));
        for (const HeaderView& header : letter.record.headers) {
          out.line(fmt::format("header     {} = {}", printable(header.name), text(header.value)));
        }
        return {};
      });
}

Columns::Row letter_row(const StoredDeadLetter& letter) {
  return {std::to_string(letter.partition.partition.value()),
          std::to_string(letter.record.offset.value()),
          session_text(letter),
          std::string(letter.reason),
          std::string(letter.attempts),
          report::source_text(letter),
          redriven_text(letter),
          printable(letter.error_message)};
}

Status list(LogHandle& log, const CommonOptions& common, const DlqOptions& options) {
  const auto for_each_letter = [&](const auto& visit) {
    return read_dead_letters(log.backend(), options.topic, filter_of(options),
                             [&](const StoredDeadLetter& letter) -> Status {
                               visit(letter);
                               return {};
                             });
  };
  Output out;
  if (common.format == Format::kJson) {
    return for_each_letter([&](const StoredDeadLetter& letter) {
      out.line(report::json_text(report::dead_letter_json(letter)));
    });
  }
  // The topic is read twice, so that the widths are known without keeping the rows.
  Columns columns(
      {"PARTITION", "OFFSET", "SESSION", "REASON", "ATTEMPTS", "SOURCE", "REDRIVEN", "ERROR"});
  bool has_rows = false;
  WEIR_TRY(for_each_letter([&](const StoredDeadLetter& letter) {
    columns.measure(letter_row(letter));
    has_rows = true;
  }));
  if (!has_rows) {
    return {};
  }
  out.line(columns.heading());
  return for_each_letter(
      [&](const StoredDeadLetter& letter) { out.line(columns.line(letter_row(letter))); });
}

RedriveTarget target_of(const DlqOptions& options) {
  return options.to_source ? RedriveTarget::kSource : RedriveTarget::kGroup;
}

void say_redrive_warning(const std::string& text) {
  say("{}: warning: {}\n", kProgram, printable(text));
}

bool is_export_group(std::string_view group) {
  return group.starts_with(internal::kExportGroupPrefix);
}

// Only its destination knows how far an export is.
void report_exports(const CommonOptions& common,
                    const std::vector<RedriveDestination>& destinations) {
  for (const RedriveDestination& one : destinations) {
    if (is_export_group(one.group) && !common.quiet) {
      say("{}: the export of {} reads the records from topic {} while it follows, or at its next "
          "run with the same destination\n",
          kProgram, one.source, one.topic);
    }
  }
}

// Only the group can show that it reads its redrive topic.
void report_unfinished(LogHandle& log, const CommonOptions& common,
                       const std::vector<RedriveDestination>& destinations) {
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::seconds(10);
  for (const RedriveDestination& one : destinations) {
    const auto is_finished = [&] {
      const Result<bool> unfinished = has_unfinished_redrive(log.backend(), one.group, one.source);
      return unfinished.ok() && !*unfinished;
    };
    if (one.group.empty() || is_export_group(one.group)) {
      continue;
    }
    const Result<GroupDescription> group = log.admin().describe_group(one.group);
    const bool is_running = group.ok() && !group->members.empty();
    while (is_running && !is_finished() && system_clock().monotonic() < deadline) {
      internal::pause_for(std::chrono::milliseconds(100));
    }
    if (is_running && !is_finished()) {
      say_redrive_warning(fmt::format(
          "group {0} has not finished the records in topic {1} yet; see `weir group describe {0}`. "
          "It needs permission to read that topic",
          one.group, one.topic));
    } else if (!is_running && !common.quiet) {
      say("{}: the records wait in topic {} until group {} starts\n", kProgram, one.topic,
          one.group);
    }
  }
}

RedriveOptions redrive_options(const DlqOptions& options) {
  return {.topic = options.topic,
          .filter = filter_of(options),
          .redrives_max = options.redrives_max,
          .executes = options.execute,
          .target = target_of(options),
          .on_warning = say_redrive_warning};
}

Status redrive(LogHandle& log, const CommonOptions& common, const DlqOptions& options) {
  WEIR_TRY(check_selection(log, options));
  // Letters that went and are not yet noted as gone would go twice: it comes to its end.
  std::optional<StopSignal> signal;
  if (options.execute) {
    signal.emplace(
        [] { say("{}: finishing the redrive; interrupt again to exit immediately\n", kProgram); });
  }
  Output out;
  bool has_pipeline_records = false;
  const RedriveOptions redriving = redrive_options(options);
  WEIR_TRY_ASSIGN(
      const RedriveResult result,
      redrive_dead_letters(
          log.backend(), redriving, [&](const StoredDeadLetter& letter, std::string_view held) {
            has_pipeline_records =
                has_pipeline_records ||
                (held.empty() && letter.is_from_pipeline && !is_export_group(letter.group));
            if (!held.empty()) {
              say("{}: the record at offset {} of partition {} is held back (session {}): {}\n",
                  kProgram, letter.record.offset.value(), letter.partition.partition.value(),
                  session_text(letter), held);
            }
          }));
  if (options.execute) {
    report_unfinished(log, common, result.destinations);
    report_exports(common, result.destinations);
  }
  if (has_pipeline_records) {
    say("{}: warning: a pipeline processes a redriven record from its source again, including the "
        "operators before the one that failed\n",
        kProgram);
  }
  if (common.format == Format::kJson) {
    out.line(report::json_text(report::redrive_result_json(redriving, result)));
    return {};
  }
  out.line(fmt::format(
      "{} {}, {} already redriven, {} held back", count_with_noun(result.redriven, "record"),
      options.execute ? "redriven" : "would be redriven", result.already, result.held));
  if (!options.execute) {
    out.line("Nothing was changed; add --execute to redrive.");
  }
  if (!common.quiet && result.redriven > 0) {
    say("{}: redriven records are processed after any newer records of their session, unless the "
        "session was quarantined\n",
        kProgram);
  }
  return {};
}

Result<DiscardResult> discard_unquarantined(LogHandle& log, const DlqOptions& options) {
  const internal::LetterTest is_chosen = internal::outside_quarantine(filter_of(options));
  WEIR_TRY_ASSIGN(const std::uint64_t count,
                  internal::count_pending_letters(log.backend(), options.topic, is_chosen));
  if (options.execute) {
    WEIR_TRY(internal::retire_dead_letters(log.backend(), options.topic, is_chosen));
  }
  return DiscardResult{.records = count};
}

Result<DiscardResult> discard_sessions(LogHandle& log, const CommonOptions& common,
                                       const DlqOptions& options) {
  WEIR_TRY_ASSIGN(DiscardResult result,
                  discard_quarantined(log.backend(), {.topic = options.topic,
                                                      .session = options.session,
                                                      .is_first_only = options.first_only,
                                                      .executes = options.execute,
                                                      .group = options.group,
                                                      .target = target_of(options),
                                                      .on_warning = say_redrive_warning}));
  if (result.sessions == 0 && result.held == 0 && !common.quiet) {
    say("{}: no quarantined session was found; --unquarantined gives up other dead letters\n",
        kProgram);
  }
  return result;
}

Status discard(LogHandle& log, const CommonOptions& common, const DlqOptions& options) {
  WEIR_TRY(check_selection(log, options));
  const bool selects = options.reason || options.error || options.offset;
  WEIR_TRY_ASSIGN(const DiscardResult result,
                  options.unquarantined ? discard_unquarantined(log, options)
                  : selects ? discard_dead_letters(log.backend(), redrive_options(options))
                            : discard_sessions(log, common, options));
  Output out;
  if (options.execute) {
    report_unfinished(log, common, result.destinations);
  }
  for (const std::string& text : report::discard_obstacles(result)) {
    say("{}: {}\n", kProgram, text);
  }
  if (common.format == Format::kJson) {
    report::Json json =
        report::discard_result_json({.topic = options.topic, .executes = options.execute}, result);
    if (selects) {
      json["kept"] = report::wide(result.kept);
    }
    out.line(report::json_text(json));
    return {};
  }
  const std::string sessions = count_with_noun(result.sessions, "quarantined session");
  const bool is_by_session = !selects && !options.unquarantined;
  out.line(fmt::format("{}{} {}{}", count_with_noun(result.records, "record"),
                       is_by_session ? " of " + sessions : "",
                       options.execute ? "discarded" : "would be discarded",
                       selects && result.sessions > 0 ? ", which releases " + sessions : ""));
  if (!options.execute) {
    out.line("Nothing was changed; add --execute to discard.");
  }
  return {};
}

using DlqCommand = Status (*)(LogHandle&, const CommonOptions&, const DlqOptions&);

int run_dlq_command(const CommonOptions& common, const DlqOptions& options, DlqCommand command) {
  const bool has_topic = !options.topic.empty();
  return with_log(common, options.execute && has_topic ? Access::kWrite : Access::kRead,
                  [&](LogHandle& log) {
                    return has_topic ? command(log, common, options) : Status(missing_topic(log));
                  });
}

}  // namespace

int dlq_list(const CommonOptions& common, const DlqOptions& options) {
  return run_dlq_command(common, options, list);
}

int dlq_show(const CommonOptions& common, const DlqOptions& options) {
  return run_dlq_command(common, options, show);
}

int dlq_redrive(const CommonOptions& common, const DlqOptions& options) {
  return run_dlq_command(common, options, redrive);
}

int dlq_discard(const CommonOptions& common, const DlqOptions& options) {
  return run_dlq_command(common, options, discard);
}

}  // namespace weir::cli

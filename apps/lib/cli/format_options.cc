#include "apps/lib/cli/format_options.h"

#include "apps/lib/input/date_text.h"
#include "apps/lib/input/text/escape.h"

#include <weir/operators/internal/time_zone.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

Status check_choice(std::string_view option, const std::string& value,
                    std::initializer_list<std::string_view> choices) {
  if (value.empty() || std::ranges::count(choices, value) > 0) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} takes one of {}, not '{}'", option,
                           fmt::join(choices.begin(), choices.end(), ", "), escaped(value)));
}

}  // namespace

std::vector<CLI::Option*> add_format_options(CLI::App& command, FileFormat& format) {
  const auto add = [&command](const char* name, std::string& value, const char* type,
                              const char* help) {
    return command.add_option(name, value, help)->type_name(type);
  };
  return {
      add("--time-zone", format.time_zone, "ZONE",
          "Zone of the times without an offset, such as Europe/Berlin (default: that of the "
          "program's windows, or UTC)"),
      add("--repeated-hour", format.repeated_hour, "earlier|later",
          "Which time is meant if the clocks show it twice (default: by the order of the rows)"),
      add("--date-format,--time-format", format.date_format, "FORMAT",
          "Dates and times: mdy, dmy, ymd or a strptime pattern (default: detected)"),
      add("--time-unit", format.time_unit, "s|ms|us|ns|spreadsheet",
          "Unit of the times that are written as numbers"),
      add("--delimiter", format.delimiter, "CHAR",
          "Delimiter of CSV; ' ' stands for runs of spaces and tabs (default: detected)")
          ->transform([](const std::string& text) { return text == "\\t" ? "\t" : text; }),
      add("--decimal-mark", format.decimal_mark, "point|comma",
          "Decimal mark of CSV (default: detected)"),
      add("--quote", format.quote, "none|rfc4180",
          "Quoting of CSV; both keep the blanks around fields and the marks for spreadsheets"),
      add("--totals-row", format.totals_row, "skip|data",
          "Whether to read a last row of CSV with a label such as Total (default: refuse a sum)"),
      add("--comment", format.comment, "TEXT", "Skip the lines that start with this text"),
      add("--round", format.round, "half-even|half-up|down",
          "Round the numbers that have more places than their decimal type (default: refuse them)"),
      command
          .add_option("--decompression-mib", format.decompression_mib,
                      "Largest window of zstd and xz; zstd --long=31 needs 2048 (default: 128)")
          ->type_name("N"),
      add("--encoding", format.encoding, "NAME",
          "Encoding, such as windows-1252; binary keeps all bytes (default: UTF-8 or UTF-16)")};
}

std::vector<std::string> column_names(const std::string& list) {
  std::vector<std::string> names;
  for (std::size_t at = 0; at <= list.size();) {
    const std::size_t end = std::min(list.find(',', at), list.size());
    names.push_back(list.substr(at, end - at));
    at = end + 1;
  }
  return names;
}

Status check_format(const FileFormat& format) {
  WEIR_TRY(
      check_choice("--input-format", format.input_format, {"csv", "jsonl", "parquet", "text"}));
  WEIR_TRY(check_choice("--decimal-mark", format.decimal_mark, {"point", "comma"}));
  WEIR_TRY(check_choice("--time-unit", format.time_unit, {"s", "ms", "us", "ns", "spreadsheet"}));
  WEIR_TRY(check_choice("--quote", format.quote, {"none", "rfc4180"}));
  WEIR_TRY(check_choice("--totals-row", format.totals_row, {"skip", "data"}));
  WEIR_TRY(check_choice("--repeated-hour", format.repeated_hour, {"earlier", "later"}));
  WEIR_TRY(check_choice("--row-time", format.row_time, {"clock"}));
  WEIR_TRY(check_choice("--round", format.round, {"half-even", "half-up", "down"}));
  if (!format.records.empty() && !format.records.starts_with('/')) {
    return Error(Errc::kInvalidArgument,
                 "--records takes a JSON Pointer such as /features, or / for the whole document");
  }
  if (!format.records.empty() && format.input_format == "csv") {
    return Error(Errc::kInvalidArgument, "--records applies to JSON; omit it for CSV");
  }
  if (!format.columns.empty() && format.records.empty() && !format.input_format.empty() &&
      format.input_format != "csv") {
    return Error(Errc::kInvalidArgument, "--columns applies to CSV; omit it or --input-format");
  }
  if (format.delimiter.size() > 1 || format.delimiter.find_first_of("\"\r\n") == 0) {
    return Error(Errc::kInvalidArgument,
                 "--delimiter takes one ASCII character other than a line end or a quotation mark");
  }
  WEIR_TRY(format.date_format.empty() ? Status() : check_date_format(format.date_format));
  if (!format.time_zone.empty() && !internal::TimeZone::load(format.time_zone)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("unknown time zone '{}'; --time-zone takes UTC, -05:00 or a name from "
                             "/usr/share/zoneinfo, such as America/New_York",
                             escaped(format.time_zone)));
  }
  return {};
}

}  // namespace weir::cli

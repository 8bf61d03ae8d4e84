// Averages prices: quotes of a CSV text go to a topic, each symbol's sum and number are kept in a
// store, and the averages go to a topic.
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/program.h"
#include "apps/lib/cli/window_text.h"
#include "apps/samples/averages/average_table.h"
#include "apps/samples/averages/partitioning.h"
#include "apps/samples/averages/pipeline.h"
#include "apps/samples/averages/quote_feeder.h"
#include "apps/samples/averages/window_pipeline.h"
#include "apps/samples/common/sample_program.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::averages {
namespace {

constexpr const char* kProgram = "averages";

void add_csv_options(CLI::App& app, CsvOptions& csv) {
  const auto option = [&app](const char* name, std::string& value, const char* type,
                             const char* help) {
    return app.add_option(name, value, help)
        ->type_name(type)
        ->needs("--quotes")
        ->group("File format (detected by default)");
  };
  option("--symbol", csv.symbol, "NAME",
         "Symbol for a file without a symbol column (default: the file name)");
  option("--symbol-column", csv.symbol_column, "COLUMN", "Name or number of the symbol column")
      ->excludes("--symbol");
  option("--date-column", csv.date_column, "COLUMN", "Name or number of the date column");
  option("--time-column", csv.time_column, "COLUMN",
         "Name or number of a separate column with the time of day, or none");
  option("--price-column", csv.price_column, "COLUMN", "Name or number of the price column");
  option("--date-format", csv.date_format, "FORMAT",
         "mdy, dmy, ymd or a strptime pattern such as %d/%m/%Y")
      ->check([](const std::string& format) -> std::string {
        const Status checked = cli::check_date_format(format);
        return checked.ok() ? "" : std::string(checked.error().message());
      });
  option("--decimal", csv.decimal, "point|comma", "Decimal separator")
      ->check(CLI::IsMember({"point", "comma"}).description(""));
  option("--encoding", csv.encoding, "NAME", "Character encoding, such as windows-1252");
}

void add_file_options(CLI::App& app, QuoteFeeder::Options& quotes) {
  app.add_option("file,--quotes", quotes.path,
                 "CSV file of prices to send to the input topic, or - for stdin")
      ->type_name("FILE|-")
      ->excludes("--from-dir");
  app.add_flag("--follow", quotes.follow,
               "Resume where the last run stopped and wait for new rows, across file rotation")
      ->needs("--quotes")
      ->excludes("--until-end");
  app.add_option(
         "--bad-lines", quotes.bad_lines,
         "Report invalid rows and exit with 1 (default), only count them, or stop at the first")
      ->type_name("report|skip|stop")
      ->transform(
          CLI::CheckedTransformer(std::map<std::string, BadLines>{{"report", BadLines::kReport},
                                                                  {"skip", BadLines::kSkip},
                                                                  {"stop", BadLines::kStop}})
              .description(""));
  add_csv_options(app, quotes.csv);
}

const std::map<std::string, CalendarUnit>& units() {
  static const std::map<std::string, CalendarUnit> by_name{{"day", CalendarUnit::kDay},
                                                           {"week", CalendarUnit::kWeek},
                                                           {"month", CalendarUnit::kMonth},
                                                           {"quarter", CalendarUnit::kQuarter},
                                                           {"year", CalendarUnit::kYear}};
  return by_name;
}

void add_window_options(CLI::App& app, WindowOptions& windows) {
  cli::add_duration_option(app, "--window", windows.size,
                           "Average over windows of this size, such as 30d");
  cli::add_duration_option(app, "--advance", windows.advance,
                           "Start a window this often, for a moving average (default: its size)")
      ->needs("--window");
  app.add_option_function<std::string>(
         "--calendar", [&windows](const std::string& unit) { windows.calendar = units().at(unit); },
         "Average over calendar periods; weeks start on Monday")
      ->type_name("day|week|month|quarter|year")
      ->check(CLI::IsMember(units()).description(""))
      ->excludes("--window");
  cli::add_duration_option(
      app, "--grace", windows.grace,
      "How late a quote may arrive for its window; bounds the state (default: unlimited)");
  app.add_option("--time-zone", windows.time_zone,
                 "Time zone of --calendar and of dates without an offset, such as Asia/Tokyo "
                 "(default: UTC)")
      ->type_name("ZONE")
      ->check([](const std::string& zone) -> std::string {
        const Status known = TimeWindows::calendar(CalendarUnit::kDay, zone, kNoGrace).validate();
        return known.ok() ? "" : known.error().message();
      });
}

// Such as "month-Asia-Tokyo".
std::string calendar_name(const std::string& unit, std::string zone) {
  std::ranges::replace(zone, '/', '-');
  std::ranges::replace(zone, '+', '_');
  return zone.empty() || zone == "UTC" ? unit : fmt::format("{}-{}", unit, zone);
}

// By default, each kind of window has its own application and output topic.
Status use_windows(const CLI::App& app, WindowOptions windows, cli::StreamOptions& options,
                   cli::StreamProgram& program, cli::SampleResults& results) {
  constexpr int kOverlapMax = 10'000;
  if (windows.advance.count() == 0) {
    windows.advance = windows.size;
  }
  if (windows.advance > windows.size || windows.advance * kOverlapMax < windows.size) {
    return Error(Errc::kInvalidArgument,
                 "--advance must be at most --window and at least 1/10000 of it");
  }
  if (!windows.calendar && !windows.time_zone.empty() && !options.common.quiet) {
    cli::say("averages: --window is aligned to UTC; use --calendar for local days or weeks\n");
  }
  std::string name = fmt::format(
      "averages-{}{}",
      windows.calendar ? calendar_name(app["--calendar"]->as<std::string>(), windows.time_zone)
                       : cli::duration_text(windows.size),
      windows.advance == windows.size ? ""
                                      : fmt::format("-{}", cli::duration_text(windows.advance)));
  if (windows.grace != cli::kUnlimitedGrace) {
    name += fmt::format("-grace-{}", cli::duration_text(windows.grace));
  }
  if (app.count("--application-id") == 0) {
    options.application_id = name;
  }
  if (app.count("--output") == 0) {
    options.output = name;
  }
  program.topology = [&options, windows](Admin&, const ApplicationFolder&) -> Result<Topology> {
    return average_windows(options.input, options.output, windows);
  };
  results.store = kWindowStore;
  results.table = make_window_table(windows);
  if (windows.calendar) {
    results.window_end = [all = windows.definition()](Timestamp start) {
      return all.end_of(start);
    };
  }
  return {};
}

int run(int argc, char** argv) {
  cli::StreamOptions options;
  options.application_id = "averages";
  options.input = "quotes";
  options.output = "averages";
  QuoteFeeder::Options quotes;
  CLI::App app("Computes the exact average price of each symbol in a CSV file or a topic",
               kProgram);
  cli::add_stream_options(app, options, "symbols");
  app.set_version_flag("--version", "averages " WEIR_VERSION);
  add_file_options(app, quotes);
  WindowOptions windows;
  add_window_options(app, windows);
  app.footer(
      "A file without a header has the columns symbol, date, price.\n"
      "Examples:\n  averages quotes.csv --until-end\n"
      "  averages AAPL.csv --price-column 'Adj Close' --until-end\n"
      "  averages AAPL.csv --window 30d --advance 1d --until-end\n"
      "  averages 7203.csv --calendar week --time-zone Asia/Tokyo --until-end\n"
      "  averages quotes.csv --follow\n"
      "  averages --application-id again --until-end      # reprocess the whole topic");
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  quotes.quiet = options.common.quiet;
  quotes.csv.time_zone = windows.time_zone;
  const auto topology = [&options](Admin& admin,
                                   const ApplicationFolder& application) -> Result<Topology> {
    WEIR_TRY_ASSIGN(const std::int32_t repartitions,
                    choose_repartitions(admin, application, options.input));
    return average_prices(options.input, options.output, repartitions);
  };
  cli::StreamProgram program{.name = kProgram, .topology = topology};
  cli::SampleResults results{.store = "means", .table = std::make_unique<AverageTable>()};
  if (windows.size.count() != 0 || windows.calendar) {
    if (const Status used = use_windows(app, windows, options, program, results); !used.ok()) {
      return cli::report(kProgram, used.error());
    }
  } else if (windows.grace != cli::kUnlimitedGrace) {
    return cli::report(kProgram,
                       Error(Errc::kInvalidArgument, "--grace requires --window or --calendar"));
  }
  if (!quotes.path.empty()) {
    program.open_feeder = [&quotes](Backend& log) { return QuoteFeeder::open(log, quotes); };
  }
  return cli::run_sample(std::move(program), std::move(results), options);
}

}  // namespace
}  // namespace weir::averages

int main(int argc, char** argv) {
  return weir::cli::run_program("averages", argc, argv, weir::averages::run);
}

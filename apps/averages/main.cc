// Averages prices: quotes of a CSV text go to a topic, each symbol's sum and number are kept in a
// store, and the averages go to a topic.
#include "apps/averages/average_table.h"
#include "apps/averages/partitioning.h"
#include "apps/averages/pipeline.h"
#include "apps/averages/quote_feeder.h"
#include "apps/cli/program.h"
#include "apps/cli/stream_program.h"

#include <CLI/CLI.hpp>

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
  option("--price-column", csv.price_column, "COLUMN", "Name or number of the price column");
  option("--date-format", csv.date_format, "FORMAT",
         "mdy, dmy, ymd or a strptime pattern such as %d/%m/%Y")
      ->check([](const std::string& format) -> std::string {
        return is_date_format(format) ? "" : "expected mdy, dmy, ymd or a pattern such as %d/%m/%Y";
      });
  option("--decimal", csv.decimal, "point|comma", "Decimal separator")
      ->check(CLI::IsMember({"point", "comma"}).description(""));
  option("--encoding", csv.encoding, "NAME", "Character encoding, such as windows-1252");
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
  app.footer(
      "A file without a header has the columns symbol, date, price.\n"
      "Examples:\n  averages quotes.csv --until-end\n"
      "  averages AAPL.csv --price-column 'Adj Close' --until-end\n"
      "  averages quotes.csv --follow\n"
      "  averages --application-id again --until-end      # reprocess the whole topic");
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  quotes.quiet = options.common.quiet;
  const auto topology = [&options](Admin& admin,
                                   const ApplicationFolder& application) -> Result<Topology> {
    WEIR_TRY_ASSIGN(const std::int32_t repartitions,
                    choose_repartitions(admin, application, options.input));
    return average_prices(options.input, options.output, repartitions);
  };
  cli::StreamProgram program{.name = kProgram,
                             .topology = topology,
                             .open_feeder = {},
                             .store = "means",
                             .table = std::make_unique<AverageTable>()};
  if (!quotes.path.empty()) {
    program.open_feeder = [&quotes](log::EmbeddedLog& log) {
      return QuoteFeeder::open(log, quotes);
    };
  }
  return cli::run_stream_program(std::move(program), options);
}

}  // namespace
}  // namespace weir::averages

int main(int argc, char** argv) {
  return weir::cli::run_program("averages", argc, argv, weir::averages::run);
}

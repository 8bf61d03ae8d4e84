// Joins orders with payments and customers, and reports the revenue of each region and window.
#include "apps/lib/cli/program.h"
#include "apps/samples/common/sample_program.h"
#include "apps/samples/common/window_table.h"
#include "apps/samples/orders/event_files.h"
#include "apps/samples/orders/events.h"
#include "apps/samples/orders/pipeline.h"
#include "apps/samples/orders/revenue.h"

#include <CLI/CLI.hpp>

#include <algorithm>

namespace weir::orders {
namespace {

constexpr const char* kProgram = "orders";

Result<cli::WindowTable::Numbers> revenue_numbers(ByteView bytes) {
  WEIR_TRY_ASSIGN(const Revenue revenue, Serde<Revenue>::read(bytes));
  return cli::WindowTable::Numbers{cents_text(revenue.cents), std::to_string(revenue.payments)};
}

void add_options(CLI::App& app, Inputs& files, Inputs& topics, Periods& periods) {
  const auto add_file = [&app](const char* name, std::string& path, const char* help) {
    app.add_option(name, path, help)->type_name("FILE|-")->excludes("--from-dir");
  };
  add_file("file,--orders", files.orders, "Orders to send to the input topic, or - for stdin");
  add_file("--customers", files.customers, "Customers to send to their topic");
  add_file("--payments", files.payments, "Payments to send to their topic");
  app.add_option("--customers-topic", topics.customers, "Topic of the customers")
      ->capture_default_str();
  app.add_option("--payments-topic", topics.payments, "Topic of the payments")
      ->capture_default_str();
  cli::add_duration_option(app, "--window", periods.window, "Window size (default: 1d)");
  cli::add_duration_option(app, "--pay-within", periods.pay_within,
                           "Longest time from an order to its payment (default: 30d)");
  cli::add_duration_option(
      app, "--grace", periods.grace,
      "How late orders and payments may arrive; bounds the state (default: unlimited)");
  app.footer(R"(Files have one JSON object per line:
  customers  {"id":"c1","region":"north"}
  orders     {"id":"o1","customer":"c1","time":"2026-03-01T09:00:00Z"}
  payments   {"id":"p1","order":"o1","amount":19.99,"time":"2026-03-01T09:05:00Z"}
Examples:
  orders orders.jsonl --customers customers.jsonl --payments payments.jsonl --until-end
  orders --application-id weekly --output weekly --window 7d --until-end   # stored history)");
}

// A record that the log refuses for its time would stop the application at every start.
void drop_future_records(std::vector<std::string>& config) {
  const std::string setting = "weir.timestamp.after.max.ms=";
  const auto is_setting = [&](const std::string& pair) { return pair.starts_with(setting); };
  if (std::ranges::none_of(config, is_setting)) {
    config.push_back(setting + std::to_string(kFutureMsMax));
  }
}

int run(int argc, char** argv) {
  cli::StreamOptions options;
  options.application_id = "orders";
  options.input = "orders";
  options.output = "revenue";
  Inputs files;
  Inputs topics{.customers = "customers", .orders = {}, .payments = "payments"};
  Periods periods;
  CLI::App app("Reports the revenue of paid orders by region and window", kProgram);
  cli::add_stream_options(app, options, "windows");
  app.set_version_flag("--version", "orders " WEIR_VERSION);
  add_options(app, files, topics, periods);
  int code = 0;
  if (!cli::parse(app, argc, argv, options.common, &code)) {
    return code;
  }
  drop_future_records(options.config);
  topics.orders = options.input;
  options.other_inputs = {topics.customers, topics.payments};
  UnmatchedPayments unmatched;
  std::int32_t payment_partitions = 0;
  const auto topology = [&](Admin& admin, const ApplicationFolder&) -> Result<Topology> {
    const Result<TopicDescription> payments = admin.describe_topic(topics.payments);
    payment_partitions = payments.ok() ? payments->partitions : 0;
    return revenue_by_region(topics, options.output, periods, unmatched);
  };
  cli::StreamProgram program{.name = kProgram, .topology = topology};
  cli::SampleResults results{
      .store = kRevenueStore,
      .table = std::make_unique<cli::WindowTable>(
          cli::WindowTable::Layout{
              "region", {"revenue", "payments"}, revenue_numbers, revenue_numbers},
          periods.windows(), periods.grace)};
  if (!files.customers.empty() || !files.orders.empty() || !files.payments.empty()) {
    program.open_feeder = [&](Backend&) { return open_event_files(files, topics); };
  }
  code = cli::run_sample(std::move(program), std::move(results), options);
  if (!options.common.quiet) {
    cli::say_text(unmatched.report(topics.payments, payment_partitions));
  }
  return code;
}

}  // namespace
}  // namespace weir::orders

int main(int argc, char** argv) {
  return weir::cli::run_program("orders", argc, argv, weir::orders::run);
}

// The program of docs/tutorial.md.

#include <weir/state/json_serde.h>
#include <weir/weir.h>

#include <iostream>

struct Sale {
  std::string item;
  std::int64_t cents = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Sale, item, cents)
template <>
struct weir::Serde<Sale> : weir::JsonSerde<Sale> {};

inline constexpr weir::Topic<std::string, Sale> kSales{"sales"};
inline constexpr weir::Topic<std::string, std::int64_t> kRevenue{"revenue"};
inline constexpr weir::KvStore<std::string, std::int64_t> kTotals{"totals"};

inline weir::Topology revenue_by_item() {
  weir::StreamBuilder builder;
  builder.from(kSales)
      .filter([](const Sale& sale) { return sale.cents > 0; })
      .group_by([](const Sale& sale) { return sale.item; })
      .aggregate(
          kTotals, [] { return std::int64_t{0}; },
          [](const Sale& sale, std::int64_t total) { return total + sale.cents; })
      .to_stream()
      .to(kRevenue);
  return std::move(builder).build();
}

namespace {

weir::Status create_topics(weir::Admin& admin) {
  for (const std::string_view name : {kSales.name, kRevenue.name}) {
    const auto created = admin.create_topic({.name = std::string(name), .partitions = 2});
    if (!created.ok() && created.error().code() != weir::Errc::kTopicExists) {
      return created.status();
    }
  }
  return {};
}

weir::Status feed(weir::log::EmbeddedLog& log) {
  WEIR_TRY_ASSIGN(const auto producer, weir::log::Producer::open(log));
  WEIR_TRY(producer->send(kSales, "london", Sale{"tea", 250}));
  WEIR_TRY(producer->send(kSales, "paris", Sale{"cake", 400}));
  WEIR_TRY(producer->send(kSales, "paris", Sale{"tea", 300}));
  return producer->close();
}

weir::Status catch_up(weir::App& app) {
  WEIR_TRY_ASSIGN(const auto backlog, app.watch_drain());
  bool done = false;
  while (!done) {
    WEIR_TRY(app.run_once(std::chrono::milliseconds(10)));
    WEIR_TRY_ASSIGN(done, backlog->done());
  }
  return {};
}

weir::Status print_totals(const weir::App& app) {
  WEIR_TRY_ASSIGN(const auto rows, app.store(kTotals).all());
  for (const auto& row : rows) {
    std::cout << row.key << ' ' << row.value << '\n';
  }
  return {};
}

weir::Status process(weir::log::EmbeddedLog& log) {
  const auto executor = weir::make_asio_executor(1);  // writes store checkpoints
  const weir::AppOptions options{
      .application_id = "shop", .state_dir = log.state_directory(), .manual_stepping = true};
  weir::App app(revenue_by_item(), options, log,
                {weir::system_clock(), weir::posix_file_system(), *executor});
  WEIR_TRY(app.start());
  WEIR_TRY(catch_up(app));
  WEIR_TRY(print_totals(app));
  return app.stop(std::chrono::seconds(30));
}

weir::Status run() {
  WEIR_TRY_ASSIGN(const auto log, weir::log::SharedLog::open("weir-data"));
  WEIR_TRY(create_topics(log->admin()));
  WEIR_TRY(feed(*log));
  WEIR_TRY(process(*log));
  return log->close();
}

}  // namespace

int main() {
  const weir::Status status = run();
  if (!status.ok()) {
    std::cerr << status.error().message() << '\n';
  }
  return status.ok() ? 0 : 1;
}

#include "bench/app_fixture.h"
#include "bench/jobs.h"
#include "bench/log_fixture.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/rng.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <unordered_map>

// ordering: a replay of JSON records through a repartition, in event-time order and in arrival
// order. The grace period covers the whole history, so that arrival order drops no record and both
// do the same work.

namespace weir::bench {

struct Purchase {
  std::string id;
  std::string customer;
  std::string product;
  std::string channel;
  std::string address;
  std::int64_t quantity = 0;
  std::int64_t cents = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Purchase, id, customer, product, channel, address, quantity,
                                   cents)

}  // namespace weir::bench

template <>
struct weir::Serde<weir::bench::Purchase> : weir::JsonSerde<weir::bench::Purchase> {};

namespace weir::bench {
namespace {

constexpr std::int32_t kPurchasePartitions = 4;

struct OrderingShape {
  bool has_window = true;  // otherwise the latest purchase of each customer
  int repartitions = 1;
  int threads = 1;
};

Topology purchases_by_customer(const OrderingShape& shape) {
  StreamBuilder builder;
  auto purchases = builder.from(Topic<std::string, Purchase>{"purchases"});
  if (shape.repartitions == 2) {
    purchases = purchases.select_key([](const Purchase& purchase) { return purchase.product; })
                    .repartition({.name = "by-product"});
  }
  const auto grouped =
      purchases.group_by([](const Purchase& purchase) { return purchase.customer; });
  if (shape.has_window) {
    grouped.windowed_by(TimeWindows::tumbling(std::chrono::minutes(1), Grace{std::chrono::days(1)}))
        .aggregate(
            WindowStore<std::string, std::int64_t>{"spent"}, [] { return std::int64_t{0}; },
            [](const Purchase& purchase, std::int64_t cents) { return cents + purchase.cents; })
        .to_stream()
        .to(Topic<Windowed<std::string>, std::int64_t>{"results"});
  } else {
    grouped
        .reduce(KvStore<std::string, Purchase>{"latest"},
                [](const Purchase&, const Purchase& later) { return later; })
        .to_stream()
        .map_values([](const Purchase& purchase) { return purchase.cents; })
        .to(Topic<std::string, std::int64_t>{"results"});
  }
  return std::move(builder).build();
}

struct PurchaseTotals {
  std::uint64_t cents = 0;
  std::unordered_map<std::string, std::int64_t> latest;
};

// One purchase per millisecond, in random partitions.
Result<PurchaseTotals> send_purchases(Backend& log, std::uint64_t count) {
  WEIR_TRY_ASSIGN(const auto sink, open_sink(log));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("purchases"));
  Timestamp time = system_clock().now() - static_cast<Timestamp>(count);
  PurchaseTotals totals;
  Rng rng(1);
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::string id = fmt::format("{:016x}{:016x}", rng.next(), i);
    const std::string customer = fmt::format("customer-{:06}", rng.below(10'000));
    const std::int64_t cents = rng.between(100, 50'000);
    const std::string json = fmt::format(
        R"({{"id":"{}","customer":"{}","product":"product-{:05}","channel":"mobile-application",)"
        R"("address":"{} Market Street, Apartment 12, Springfield, 62704, United States",)"
        R"("quantity":2,"cents":{}}})",
        id, customer, rng.below(2'000), i % 1000, cents);
    totals.cents += static_cast<std::uint64_t>(cents);
    totals.latest[customer] = cents;
    const RecordRef record{ByteView(id), ByteView(json), time++, {}};
    const PartitionId partition(static_cast<std::int32_t>(rng.below(kPurchasePartitions)));
    WEIR_TRY(sink->send(topic.handle, partition, {&record, 1}));
  }
  WEIR_TRY(sink->flush().status());
  return totals;
}

Status verify_purchases(Backend& log, const OrderingShape& shape, const PurchaseTotals& totals,
                        bool is_ordered) {
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets({"results", PartitionId(0)}));
  WEIR_TRY_ASSIGN(const auto source, open_source(log, "results"));
  std::unordered_map<std::string, std::int64_t> last;
  WEIR_TRY(read_records(*source, static_cast<std::uint64_t>(offsets.high_watermark.value()),
                        [&](const RecordBlock& block) {
                          for (const RecordView& record : block.records) {
                            last[std::string(record.key.view())] =
                                load_be<std::int64_t>(record.value.view().data());
                          }
                        }));
  if (!shape.has_window) {
    return expect(is_ordered ? last == totals.latest : last.size() == totals.latest.size(),
                  "the latest purchase of each customer");
  }
  std::uint64_t cents = 0;
  for (const auto& [window, sum] : last) {
    cents += static_cast<std::uint64_t>(sum);
  }
  return expect_equal(cents, totals.cents, "the sum over all windows");
}

Status replay_purchases(Run& run, const OrderingShape& shape, const std::string& order) {
  WEIR_TRY_ASSIGN(const auto log, open_log(run.folder()));
  WEIR_TRY(make_topic(log->admin(), "purchases", "fsync", kPurchasePartitions));
  WEIR_TRY(make_topic(log->admin(), "results", "fsync"));
  WEIR_TRY_ASSIGN(const PurchaseTotals totals, send_purchases(*log, run.items()));
  WEIR_TRY_ASSIGN(const AppOptions options,
                  AppOptions::parse({{"application.id", "bench"},
                                     {"state.dir", log->state_directory()},
                                     {"num.stream.threads", std::to_string(shape.threads)},
                                     {"weir.repartition.order", order}}));
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(purchases_by_customer(shape), options, *log,
          {system_clock(), posix_file_system(), *executor});
  run.start();
  WEIR_TRY(app.start());
  WEIR_TRY(run_until_drained(app));
  const std::uint64_t commits = metric(app, "weir_app_commits_total");
  WEIR_TRY(app.stop(std::chrono::minutes(5)));
  run.stop();
  run.note("commits", static_cast<double>(commits), "commits");
  WEIR_TRY(verify_purchases(*log, shape, totals, order != "arrival"));
  return log->close();
}

Case ordering_case(const char* name, const OrderingShape& shape) {
  Case one;
  one.name = name;
  one.unit = "record";
  one.items = 500'000;
  one.rounds = 3;
  one.show_rss = true;
  one.contenders = {
      {"weir", [shape](Run& run) { return replay_purchases(run, shape, "event_time"); }},
      {"arrival", [shape](Run& run) { return replay_purchases(run, shape, "arrival"); }}};
  return one;
}

}  // namespace

std::vector<Case> ordering_cases() {
  return {ordering_case("window", {}), ordering_case("window.2_threads", {.threads = 2}),
          ordering_case("window.2_repartitions", {.repartitions = 2}),
          ordering_case("reduce", {.has_window = false})};
}

}  // namespace weir::bench

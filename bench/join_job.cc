#include "bench/join_job.h"

#include "bench/log_fixture.h"

#include <weir/operators/app.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/rng.h>

#include <functional>

// join: a stream with random keys is joined with a loaded table through App, and the results are
// written to a topic. The baseline writes the same results without a lookup. In the other cases
// the state exceeds the hot tier, and a stream-stream join pairs two records of each key.

namespace weir::bench {
namespace {

using JoinTopic = Topic<std::string, std::string>;

constexpr std::int64_t kSmallHotBytes = 16LL << 20;

std::string region_of(std::string_view customer) {
  return std::string("region-").append(customer);
}

Topology order_enrichment(bool joins) {
  StreamBuilder builder;
  const auto customers =
      builder.table_from(JoinTopic{"customers"}, KvStore<std::string, std::string>{"customers"});
  const auto orders = builder.from(JoinTopic{"orders"});
  const auto enriched =
      joins ? orders.join(customers, [](const std::string& order,
                                        const std::string& region) { return region + order; })
            : orders.map_values([](const std::string& key, const std::string& order) {
                return region_of(key) + order;
              });
  enriched.to(JoinTopic{"enriched"});
  return std::move(builder).build();
}

Status send_customers(RecordSink& sink, std::uint64_t rows) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic("customers"));
  for (std::uint64_t i = 0; i < rows; ++i) {
    const std::string key = std::to_string(i);
    const std::string value = region_of(key);
    const RecordRef record{ByteView(key), ByteView(value), system_clock().now(), {}};
    WEIR_TRY(sink.send(topic.handle, PartitionId(0), {&record, 1}));
  }
  return sink.flush().status();
}

Status send_orders(RecordSink& sink, std::uint64_t orders, std::uint64_t rows) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic("orders"));
  const Timestamp now = system_clock().now();
  Rng rng(1);
  for (std::uint64_t i = 0; i < orders; ++i) {
    const std::string key = std::to_string(rng.below(rows));
    const RecordRef record{ByteView(key), ByteView(":1"), now, {}};
    WEIR_TRY(sink.send(topic.handle, PartitionId(0), {&record, 1}));
  }
  return sink.flush().status();
}

Status step_until_drained(App& app) {
  WEIR_TRY_ASSIGN(const auto watch, app.watch_drain());
  for (bool done = false; !done;) {
    WEIR_TRY(app.run_once(std::chrono::milliseconds(1)));
    WEIR_TRY_ASSIGN(done, watch->done());
  }
  return {};
}

Status verify_enriched(Backend& log, std::uint64_t orders) {
  WEIR_TRY_ASSIGN(const auto source, open_source(log, "enriched"));
  std::uint64_t correct = 0;
  WEIR_TRY(read_records(*source, orders, [&](const RecordBlock& block) {
    for (const RecordView& record : block.records) {
      correct += record.value.view() == region_of(record.key.view()) + ":1" ? 1U : 0U;
    }
  }));
  return expect_equal(correct, orders, "correct results");
}

// Runs `prepare` while the application is paused, and measures the processing of what it sends last.
using Preparation = std::function<Status(App&, RecordSink&)>;

Status measure_join(Run& run, Topology topology, std::int64_t hot_bytes, std::uint64_t results,
                    const Preparation& prepare) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  WEIR_TRY_ASSIGN(const auto log, open_log(run.folder()));
  for (const char* topic : {"customers", "orders", "enriched"}) {
    WEIR_TRY(make_topic(log->admin(), topic, "fsync"));
  }
  AppOptions options;
  options.application_id = "bench";
  options.state_dir = log->state_directory();
  options.manual_stepping = true;  // the application must pause while the orders are produced
  options.store_hot_max_bytes = hot_bytes;
  App app(std::move(topology), options, *log, {system_clock(), posix_file_system(), *executor});
  WEIR_TRY_ASSIGN(const auto sink, open_sink(*log));
  WEIR_TRY(app.start());
  WEIR_TRY(prepare(app, *sink));
  run.start();
  WEIR_TRY(step_until_drained(app));
  run.stop();
  return verify_enriched(*log, results);
}

Status enrich_orders(Run& run, std::uint64_t rows, bool joins,
                     std::int64_t hot_bytes = AppOptions().store_hot_max_bytes) {
  return measure_join(run, order_enrichment(joins), hot_bytes, run.items(),
                      [&](App& app, RecordSink& sink) -> Status {
                        WEIR_TRY(send_customers(sink, rows));
                        WEIR_TRY(step_until_drained(app));
                        return send_orders(sink, run.items(), rows);
                      });
}

Status send_pairs(RecordSink& sink, std::uint64_t pairs) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo customers, sink.open_topic("customers"));
  WEIR_TRY_ASSIGN(const SinkTopicInfo orders, sink.open_topic("orders"));
  const Timestamp start = system_clock().now() - static_cast<Timestamp>(pairs / 100);
  for (std::uint64_t i = 0; i < pairs; ++i) {
    const std::string key = std::to_string(i);
    const std::string region = region_of(key);
    const Timestamp time = start + static_cast<Timestamp>(i / 100);
    const RecordRef customer{ByteView(key), ByteView(region), time, {}};
    const RecordRef order{ByteView(key), ByteView(":1"), time, {}};
    WEIR_TRY(sink.send(customers.handle, PartitionId(0), {&customer, 1}));
    WEIR_TRY(sink.send(orders.handle, PartitionId(0), {&order, 1}));
  }
  return sink.flush().status();
}

template <class Bounds>
Status pair_streams(Run& run, const Bounds& bounds, std::int64_t hot_bytes) {
  StreamBuilder builder;
  builder.from(JoinTopic{"customers"})
      .join(builder.from(JoinTopic{"orders"}), bounds,
            [](const std::string& region, const std::string& order) { return region + order; },
            {.name = "pairs"})
      .to(JoinTopic{"enriched"});
  const std::uint64_t pairs = run.items() / 2;
  return measure_join(run, std::move(builder).build(), hot_bytes, pairs,
                      [&](App& /*app*/, RecordSink& sink) { return send_pairs(sink, pairs); });
}

void add_cold_case(std::vector<Case>& cases, const char* name,
                   const std::function<Status(Run&, std::int64_t hot_bytes)>& join) {
  Case& one = cases.emplace_back();
  one.name = name;
  one.unit = "record";
  one.items = 1'000'000;
  one.counted = 200'000;
  one.rounds = 1;
  one.contenders = {
      {"weir", [join](Run& run) { return join(run, kSmallHotBytes); }},
      {"in_memory", [join](Run& run) { return join(run, AppOptions().store_hot_max_bytes); }}};
}

}  // namespace

std::vector<Case> join_cases() {
  std::vector<Case> cases;
  for (const std::uint64_t rows : {1'000U, 1'000'000U}) {
    Case& one = cases.emplace_back();
    one.name = rows == 1'000 ? "stream-table.1k" : "stream-table.1M";
    one.unit = "record";
    one.items = 5'000'000;
    one.counted = 1'000'000;
    one.rounds = 3;
    one.budget_ns = 300;
    one.contenders = {{"weir", [rows](Run& run) { return enrich_orders(run, rows, true); }},
                      {"no_lookup", [rows](Run& run) { return enrich_orders(run, rows, false); }}};
  }
  add_cold_case(cases, "stream-table.cold", [](Run& run, std::int64_t hot_bytes) {
    return enrich_orders(run, 1'000'000, true, hot_bytes);
  });
  add_cold_case(cases, "stream-stream.cold", [](Run& run, std::int64_t hot_bytes) {
    const std::chrono::hours hour(1);
    return pair_streams(run, JoinWindows(hour, hour, Grace{hour}), hot_bytes);
  });
  add_cold_case(cases, "forever.cold", [](Run& run, std::int64_t hot_bytes) {
    return pair_streams(run, kJoinForever, hot_bytes);
  });
  return cases;
}

}  // namespace weir::bench

#include "bench/join_job.h"

#include "bench/log_fixture.h"

#include <weir/operators/app.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/allocator.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <algorithm>
#include <functional>

// join: a stream with random keys is joined with a loaded table through App, and the results are
// written to a topic. The baseline writes the same results without a lookup. In the other cases
// the state exceeds the memory budget, and a stream-stream join pairs two records of each key.

namespace weir::bench {
namespace {

using JoinTopic = Topic<std::string, std::string>;

// The cold table has 2,000,000 rows of about 310 bytes in memory, which is ten times its budget.
constexpr std::uint64_t kColdRows = 2'000'000;
constexpr std::size_t kColdRowBytes = 200;
constexpr std::int64_t kColdTableBudget = 60LL << 20;
constexpr std::int64_t kColdPairsBudget = 32LL << 20;
constexpr std::int32_t kColdPartitions = 4;

struct JoinSetup {
  std::int64_t memory_max_bytes = 0;
  std::int32_t partitions = 1;
  std::size_t row_bytes = 0;  // of the table's values, which are padded to it
};

std::string region_of(std::string_view customer) {
  return std::string("region-").append(customer);
}

Topology order_enrichment(bool joins) {
  StreamBuilder builder;
  const auto customers =
      builder.table_from(JoinTopic{"customers"}, KvStore<std::string, std::string>{"customers"});
  const auto orders = builder.from(JoinTopic{"orders"});
  const auto enriched =
      joins ? orders.join(customers,
                          [](const std::string& order, const std::string& row) {
                            return row.substr(0, row.find(' ')) + order;
                          })
            : orders.map_values([](const std::string& key, const std::string& order) {
                return region_of(key) + order;
              });
  enriched.to(JoinTopic{"enriched"});
  return std::move(builder).build();
}

Status send_customers(RecordSink& sink, std::uint64_t rows, std::size_t row_bytes) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic("customers"));
  for (std::uint64_t i = 0; i < rows; ++i) {
    const std::string key = std::to_string(i);
    std::string value = region_of(key);
    value.resize(std::max(value.size(), row_bytes), ' ');
    const RecordRef record{ByteView(key), ByteView(value), system_clock().now(), {}};
    WEIR_TRY(sink.send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1}));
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
    WEIR_TRY(sink.send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1}));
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
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets,
                  log.admin().offsets({"enriched", PartitionId(0)}));
  const auto end = static_cast<std::uint64_t>(offsets.high_watermark.value());
  std::uint64_t results = 0;
  WEIR_TRY(read_records(*source, end, [&](const RecordBlock& block) {
    results += block.records.size();
    for (const RecordView& record : block.records) {
      correct += record.value.view() == region_of(record.key.view()) + ":1" ? 1U : 0U;
    }
  }));
  WEIR_TRY(expect_equal(results, orders, "count of results"));
  return expect_equal(correct, orders, "correct results");
}

// Runs `prepare` while the application is paused, and measures the processing of what it sends last.
using Preparation = std::function<Status(App&, RecordSink&)>;

Status measure_join(Run& run, Topology topology, const JoinSetup& setup, std::uint64_t results,
                    const Preparation& prepare) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  WEIR_TRY_ASSIGN(const auto log, open_log(run.folder()));
  WEIR_TRY(make_topic(log->admin(), "customers", "fsync", setup.partitions));
  WEIR_TRY(make_topic(log->admin(), "orders", "fsync", setup.partitions));
  WEIR_TRY(make_topic(log->admin(), "enriched", "fsync"));
  AppOptions options;
  options.application_id = "bench";
  options.state_dir = log->state_directory();
  options.manual_stepping = true;  // the application must pause while the orders are produced
  options.memory_max_bytes = setup.memory_max_bytes;
  allow_allocator_tuning();  // as run_main() does
  App app(std::move(topology), options, *log, {system_clock(), posix_file_system(), *executor});
  WEIR_TRY_ASSIGN(const auto sink, open_sink(*log));
  WEIR_TRY(app.start());
  WEIR_TRY(prepare(app, *sink));
  run.start();
  WEIR_TRY(step_until_drained(app));
  run.stop();
  return verify_enriched(*log, results);
}

Status enrich_orders(Run& run, std::uint64_t rows, bool joins, const JoinSetup& setup = {}) {
  return measure_join(run, order_enrichment(joins), setup, run.items(),
                      [&](App& app, RecordSink& sink) -> Status {
                        WEIR_TRY(send_customers(sink, rows, setup.row_bytes));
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
Status pair_streams(Run& run, const Bounds& bounds, std::int64_t budget) {
  StreamBuilder builder;
  builder.from(JoinTopic{"customers"})
      .join(builder.from(JoinTopic{"orders"}), bounds,
            [](const std::string& region, const std::string& order) { return region + order; },
            {.name = "pairs"})
      .to(JoinTopic{"enriched"});
  const std::uint64_t pairs = run.items() / 2;
  return measure_join(run, std::move(builder).build(), {.memory_max_bytes = budget}, pairs,
                      [&](App& /*app*/, RecordSink& sink) { return send_pairs(sink, pairs); });
}

void add_cold_case(std::vector<Case>& cases, const char* name, std::int64_t budget,
                   const std::function<Status(Run&, std::int64_t budget)>& join) {
  Case& one = cases.emplace_back();
  one.name = name;
  one.unit = "record";
  one.items = 1'000'000;
  one.counted = 200'000;
  one.rounds = 1;
  one.contenders = {{"weir", [join, budget](Run& run) { return join(run, budget); }},
                    {"in_memory", [join](Run& run) { return join(run, 0); }}};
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
    one.contenders = {{"weir", [rows](Run& run) { return enrich_orders(run, rows, true); }},
                      {"no_lookup", [rows](Run& run) { return enrich_orders(run, rows, false); }}};
  }
  add_cold_case(cases, "stream-table.cold", kColdTableBudget, [](Run& run, std::int64_t budget) {
    // A short run has a smaller table, and a budget to match.
    const std::uint64_t rows = std::min(kColdRows, 2 * run.items());
    const auto divisor = static_cast<std::int64_t>(std::min<std::uint64_t>(kColdRows / rows, 16));
    return enrich_orders(run, rows, true, {budget / divisor, kColdPartitions, kColdRowBytes});
  });
  add_cold_case(cases, "stream-stream.cold", kColdPairsBudget, [](Run& run, std::int64_t budget) {
    const std::chrono::hours hour(1);
    return pair_streams(run, JoinWindows(hour, hour, Grace{hour}), budget);
  });
  add_cold_case(cases, "forever.cold", kColdPairsBudget, [](Run& run, std::int64_t budget) {
    return pair_streams(run, kJoinForever, budget);
  });
  return cases;
}

}  // namespace weir::bench

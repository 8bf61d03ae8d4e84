#include "bench/join_job.h"

#include "bench/log_fixture.h"

#include <weir/operators/app.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/rng.h>

// join: a stream with random keys is joined with a loaded table through App, and the results are
// written to a topic. The baseline writes the same results without a lookup.

namespace weir::bench {
namespace {

using JoinTopic = Topic<std::string, std::string>;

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

Status enrich_orders(Run& run, std::uint64_t rows, bool joins) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  WEIR_TRY_ASSIGN(const auto log, open_log(run.folder()));
  for (const char* topic : {"customers", "orders", "enriched"}) {
    WEIR_TRY(make_topic(log->admin(), topic, "fsync"));
  }
  AppOptions options;
  options.application_id = "bench";
  options.state_dir = log->state_directory();
  options.manual_stepping = true;  // the application must pause while the orders are produced
  App app(order_enrichment(joins), options, *log, {system_clock(), posix_file_system(), *executor});
  WEIR_TRY_ASSIGN(const auto sink, open_sink(*log));
  WEIR_TRY(send_customers(*sink, rows));
  WEIR_TRY(app.start());
  WEIR_TRY(step_until_drained(app));
  WEIR_TRY(send_orders(*sink, run.items(), rows));
  run.start();
  WEIR_TRY(step_until_drained(app));
  run.stop();
  return verify_enriched(*log, run.items());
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
  return cases;
}

}  // namespace weir::bench

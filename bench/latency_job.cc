#include "bench/jobs.h"
#include "bench/log_fixture.h"
#include "bench/session_fixture.h"

#include <weir/log/kafka_backend.h>
#include <weir/log/server.h>
#include <weir/operators/app.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <chrono>
#include <future>
#include <map>
#include <string>
#include <thread>

// latency: from before a producer's send until a consumer has the result, at low traffic. The
// application runs on the embedded log with four input partitions and one thread.

namespace weir::bench {
namespace {

constexpr Duration kMeanSendGap = std::chrono::milliseconds(20);

struct LatencyShape {
  int repartitions = 0;
  bool has_kafka_clients = false;
  bool is_stateless = false;  // and has a long commit interval
  bool has_lanes = false;     // before the reduce
};

// A value is the time at which it was sent.
Topology latest_send_times(const LatencyShape& shape) {
  using Times = Topic<std::string, std::int64_t>;
  StreamBuilder builder;
  auto times = builder.from(Times{"in"});
  for (int stage = 0; stage < shape.repartitions; ++stage) {
    times = times.select_key([](const std::string& key, std::int64_t) { return key + "+"; })
                .repartition({.name = stage == 0 ? "first" : "second"});
  }
  if (shape.has_lanes) {
    times = times.in_lanes(Lanes<std::string, std::int64_t, std::int64_t>{"lanes"},
                           [](const Record<std::string, std::int64_t>& record, auto& lane) {
                             lane.state() = record.value;
                             lane.forward({.key = record.key, .value = record.value});
                             return Outcome::ok();
                           });
  }
  if (!shape.is_stateless) {
    times = times.group_by_key()
                .reduce(KvStore<std::string, std::int64_t>{"latest"},
                        [](std::int64_t, std::int64_t later) { return later; })
                .to_stream();
  }
  times.to(Times{"out"});
  return std::move(builder).build();
}

// Each record has its own key, so that the record cache merges none. Gaps vary, so that the sends do
// not fall in step with the commits.
Status send_paced(RecordSink& sink, std::uint64_t first, std::uint64_t count) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic("in"));
  Rng rng(1);
  MonotonicTime due = system_clock().monotonic();
  for (std::uint64_t i = first; i < first + count; ++i) {
    due += Duration(rng.between(kMeanSendGap.count() / 2, kMeanSendGap.count() * 3 / 2));
    std::this_thread::sleep_for(due - system_clock().monotonic());
    const std::string key = std::to_string(i);
    std::string value;
    Serde<std::int64_t>::write(system_clock().monotonic().count(), value);
    const RecordRef record{ByteView(key), ByteView(value), system_clock().now(), {}};
    WEIR_TRY(sink.send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1}));
    WEIR_TRY(sink.flush().status());
  }
  return {};
}

Result<std::vector<Duration>> receive_times(RecordSource& source, std::uint64_t count) {
  std::vector<Duration> times;
  MonotonicTime progress_at = system_clock().monotonic();
  while (times.size() < count) {
    WEIR_TRY_ASSIGN(const auto blocks, source.poll(std::chrono::seconds(1)));
    const MonotonicTime now = system_clock().monotonic();
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& record : block.records) {
        times.push_back(now - MonotonicTime(load_be<std::int64_t>(record.value.view().data())));
        progress_at = now;
      }
    }
    if (now - progress_at > std::chrono::minutes(1)) {
      return Error(Errc::kTimedOut, fmt::format("{} of {} results came", times.size(), count));
    }
  }
  return times;
}

Status time_results(Run& run, Backend& clients) {
  WEIR_TRY_ASSIGN(const auto sink, open_sink(clients));
  WEIR_TRY_ASSIGN(const auto source, clients.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({{"out", PartitionId(0)}}));
  WEIR_TRY(source->seek(0, Offset(0)));
  WEIR_TRY(send_paced(*sink, 0, 1));  // waits for the start and the connections
  WEIR_TRY(receive_times(*source, 1).status());
  run.start();
  auto sent = std::async(std::launch::async, [&] { return send_paced(*sink, 1, run.items()); });
  Result<std::vector<Duration>> times = receive_times(*source, run.items());
  WEIR_TRY(sent.get());
  run.stop();
  WEIR_TRY(times.status());
  const Latencies measured = latencies(*times, Duration(1));
  run.note("p50", measured.p50_ms, "ms");
  run.note("p99", measured.p99_ms, "ms");
  return expect_equal(times->size(), run.items(), "count of results");
}

Status measure_latency(Run& run, const LatencyShape& shape) {
  WEIR_TRY_ASSIGN(const auto embedded, open_log(run.folder()));
  WEIR_TRY(make_topic(embedded->admin(), "in", "fsync", 4));
  WEIR_TRY(make_topic(embedded->admin(), "out", "fsync"));
  std::map<std::string, std::string> settings{{"application.id", "bench"},
                                              {"state.dir", embedded->state_directory()}};
  if (shape.is_stateless) {
    settings["commit.interval.ms"] = "5000";
  }
  WEIR_TRY_ASSIGN(const AppOptions options, AppOptions::parse(settings));
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(latest_send_times(shape), options, *embedded,
          {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  if (shape.has_kafka_clients) {
    WEIR_TRY_ASSIGN(const auto server, log::Server::start(*embedded, {.listen = "127.0.0.1:0"}));
    WEIR_TRY_ASSIGN(const auto kafka,
                    log::KafkaBackend::open(server->addresses().front(),
                                            {.api_timeout = std::chrono::minutes(1)}));
    WEIR_TRY(time_results(run, *kafka));
  } else {
    WEIR_TRY(time_results(run, *embedded));
  }
  return app.stop(std::chrono::minutes(1));
}

Case latency_case(const char* name, const LatencyShape& shape) {
  Case one;
  one.name = name;
  one.unit = "record";
  one.items = 250;
  one.rounds = 3;
  one.contenders = {{"weir", [shape](Run& run) { return measure_latency(run, shape); }}};
  return one;
}

}  // namespace

std::vector<Case> latency_cases() {
  return {latency_case("embedded.0", {}),
          latency_case("embedded.1", {.repartitions = 1}),
          latency_case("embedded.2", {.repartitions = 2}),
          latency_case("embedded.lanes", {.has_lanes = true}),
          latency_case("clients.0", {.has_kafka_clients = true}),
          latency_case("clients.stateless", {.has_kafka_clients = true, .is_stateless = true})};
}

}  // namespace weir::bench

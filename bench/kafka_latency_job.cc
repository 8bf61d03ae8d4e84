#include "bench/bare_count.h"
#include "bench/jobs.h"
#include "bench/log_fixture.h"
#include "bench/session_fixture.h"

#include <weir/log/kafka_backend.h>
#include <weir/operators/app.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <future>
#include <map>
#include <string>
#include <thread>

// kafka-latency: from before a producer's send until a read_committed consumer has the new count, at
// 50 records/s. Every program has four input partitions and one thread. All run from the start, and
// get their records in turns of one second.

namespace weir::bench {
namespace {

// A turn sends each key once, so the record cache merges no results, and each is the turn's number.
constexpr std::size_t kTurnKeys = 50;
constexpr std::int64_t kWarmUpTurns = 2;
constexpr Duration kTurnSendGap = std::chrono::milliseconds(20);

using TurnTimes = std::array<MonotonicTime, kTurnKeys>;

enum class CountShape { kBare, kDirect, kRepartition, kLanes };

// A program that counts the keys of `<id>.in`, and the clients that time it.
struct TimedCount {
  std::string name;
  CountShape shape = CountShape::kBare;
  std::string guarantee = "exactly_once_v2";
  std::string id = {};
  std::unique_ptr<App> app = {};
  std::unique_ptr<RecordSource> results = {};
  std::vector<Duration> times = {};
};

Topology count_topology(const TimedCount& program) {
  StreamBuilder builder;
  const auto input = builder.from(Topic<std::string, std::string>::named(program.id + ".in"));
  const auto output = Topic<std::string, std::int64_t>::named(program.id + ".out");
  if (program.shape == CountShape::kLanes) {
    input
        .in_lanes(Lanes<std::string, std::int64_t, std::int64_t>{"counts"},
                  [](const Record<std::string, std::string>& record, auto& lane) {
                    lane.state() = lane.state().value_or(0) + 1;
                    lane.forward({.key = record.key, .value = *lane.state()});
                    return Outcome::ok();
                  })
        .to(output);
  } else {
    const auto keyed =
        program.shape == CountShape::kRepartition ? input.repartition({.name = "keys"}) : input;
    keyed.group_by_key().count(KvStore<std::string, std::int64_t>{"counts"}).to_stream().to(output);
  }
  return std::move(builder).build();
}

Status start_count(TimedCount& program, Backend& kafka, Executor& executor, const Run& run) {
  program.id = fmt::format("bench-{}-{}", program.name, system_clock().now());
  WEIR_TRY(kafka.admin().create_topic({program.id + ".in", 4, {}}).status());
  WEIR_TRY(kafka.admin().create_topic({program.id + ".out", 1, {}}).status());
  WEIR_TRY_ASSIGN(program.results, kafka.make_source({.read_committed = true}));
  WEIR_TRY(program.results->assign({{program.id + ".out", PartitionId(0)}}));
  WEIR_TRY(program.results->seek(0, Offset(0)));
  if (program.shape == CountShape::kBare) {
    return {};
  }
  WEIR_TRY_ASSIGN(const AppOptions options,
                  AppOptions::parse({{"application.id", program.id},
                                     {"processing.guarantee", program.guarantee},
                                     {"state.dir", run.folder()}}));
  const Environment environment{system_clock(), posix_file_system(), executor};
  program.app = std::make_unique<App>(count_topology(program), options, kafka, environment);
  return program.app->start();
}

// The gaps vary, so that the sends do not fall in step with the commits.
Result<TurnTimes> send_turn(RecordSink& sink, const std::string& topic_name, std::int64_t turn) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic(topic_name));
  Rng rng(static_cast<std::uint64_t>(turn));
  TurnTimes sent{};
  MonotonicTime due = system_clock().monotonic();
  for (std::size_t i = 0; i < kTurnKeys; ++i) {
    due += Duration(rng.between(kTurnSendGap.count() / 2, kTurnSendGap.count() * 3 / 2));
    std::this_thread::sleep_for(due - system_clock().monotonic());
    const std::string key = std::to_string(i);
    const RecordRef record{ByteView(key), ByteView(key), system_clock().now(), {}};
    sent[i] = system_clock().monotonic();
    WEIR_TRY(sink.send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1}));
    WEIR_TRY(sink.flush().status());
  }
  return sent;
}

Result<TurnTimes> receive_turn(RecordSource& source, std::int64_t turn) {
  TurnTimes received{};
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::minutes(1);
  for (std::size_t count = 0; count < kTurnKeys;) {
    WEIR_TRY_ASSIGN(const auto blocks, source.poll(std::chrono::seconds(1)));
    const MonotonicTime now = system_clock().monotonic();
    WEIR_TRY(expect(now < deadline, fmt::format("{} of {} results came", count, kTurnKeys)));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& record : block.records) {
        const std::size_t key = std::stoul(std::string(record.key.view()));
        WEIR_TRY(expect(key < kTurnKeys && received[key] == MonotonicTime() &&
                            load_be<std::int64_t>(record.value.view().data()) == turn,
                        fmt::format("key {} has a wrong or repeated count in turn {}", key, turn)));
        received[key] = now;
        ++count;
      }
    }
  }
  return received;
}

Status time_turn(TimedCount& program, RecordSink& sink, std::int64_t turn) {
  auto sending =
      std::async(std::launch::async, [&] { return send_turn(sink, program.id + ".in", turn); });
  const Result<TurnTimes> received = receive_turn(*program.results, turn);
  WEIR_TRY_ASSIGN(const TurnTimes sent, sending.get());
  if (!received.ok()) {
    return Error(received.error()).with_context(program.name);
  }
  for (std::size_t i = 0; i < kTurnKeys && turn > kWarmUpTurns; ++i) {
    program.times.push_back((*received)[i] - sent[i]);
  }
  return {};
}

Status time_turns(Run& run, Backend& kafka, std::span<TimedCount> programs) {
  WEIR_TRY_ASSIGN(const auto sink, open_sink(kafka));
  const auto turns = static_cast<std::int64_t>(run.items() / kTurnKeys / programs.size());
  for (std::int64_t turn = 1; turn <= kWarmUpTurns + std::max<std::int64_t>(turns, 1); ++turn) {
    if (turn == kWarmUpTurns + 1) {
      run.start();
    }
    for (TimedCount& program : programs) {
      WEIR_TRY(time_turn(program, *sink, turn));
    }
  }
  run.stop();
  return {};
}

Status measure_kafka_latency(Run& run, const std::string& servers) {
  WEIR_TRY_ASSIGN(const auto kafka, log::KafkaBackend::open(servers));
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  std::array programs{TimedCount{"bare", CountShape::kBare},
                      TimedCount{"count", CountShape::kDirect, "at_least_once"},
                      TimedCount{"count.exactly_once", CountShape::kDirect},
                      TimedCount{"repartition", CountShape::kRepartition, "at_least_once"},
                      TimedCount{"repartition.exactly_once", CountShape::kRepartition},
                      TimedCount{"lanes.exactly_once", CountShape::kLanes}};
  for (TimedCount& program : programs) {
    WEIR_TRY(start_count(program, *kafka, *executor, run));
  }
  std::atomic<bool> stop = false;
  auto bare = std::async(std::launch::async,
                         [&] { return run_bare_count(servers, programs.front().id, stop); });
  Status timed = time_turns(run, *kafka, programs);
  stop = true;
  WEIR_TRY(bare.get());
  WEIR_TRY(std::move(timed));
  const Run::Against baseline{latencies(programs.front().times, Duration(1)).p50_ms,
                              "bare transaction"};
  for (TimedCount& program : programs) {
    const Latencies measured = latencies(program.times, Duration(1));
    run.note(program.name + ".p50", measured.p50_ms, "ms", baseline);
    run.note(program.name + ".p99", measured.p99_ms, "ms");
    WEIR_TRY(program.app != nullptr ? program.app->stop(std::chrono::minutes(1)) : Status());
  }
  return {};
}

}  // namespace

std::vector<Case> kafka_latency_cases() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const char* const servers = std::getenv("WEIR_BENCH_KAFKA");
  if (servers == nullptr) {
    return {};
  }
  Case one;
  one.name = "kafka";
  one.unit = "record";
  one.items = 1'500;
  one.rounds = 1;
  one.contenders = {{"weir", [servers](Run& run) { return measure_kafka_latency(run, servers); }}};
  return {one};
}

}  // namespace weir::bench

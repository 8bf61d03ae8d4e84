#include "bench/app_fixture.h"
#include "bench/jobs.h"
#include "bench/log_fixture.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <algorithm>
#include <thread>

// queries: the latency of App::store() while the stream thread works at full speed.
// app-restart: the time from opening the directory to the first committed output.

namespace weir::bench {
namespace {

constexpr KvStore<std::string, std::int64_t> kKeyCounts{"counts"};

double milliseconds_since(MonotonicTime start) {
  return std::chrono::duration<double, std::milli>(system_clock().monotonic() - start).count();
}

// Counts records by key on four partitions, with default settings.
class KeyCounter {
 public:
  Status open(const std::string& folder) {
    WEIR_TRY_ASSIGN(log_, open_log(folder));
    if (!log_->admin().describe_topic("in").ok()) {
      WEIR_TRY(make_topic(log_->admin(), "in", "fsync", 4));
      WEIR_TRY(make_topic(log_->admin(), "out", "fsync"));
    }
    StreamBuilder builder;
    builder.from(Topic<std::string, std::string>{"in"})
        .group_by_key()
        .count(kKeyCounts)
        .to_stream()
        .to(Topic<std::string, std::int64_t>{"out"});
    AppOptions options;
    options.application_id = "bench";
    options.state_dir = log_->state_directory();
    app_.emplace(std::move(builder).build(), options, *log_,
                 Environment{system_clock(), posix_file_system(), *executor_});
    return {};
  }
  Status feed(std::uint64_t records, std::uint64_t keys) {
    WEIR_TRY_ASSIGN(const auto sink, open_sink(*log_));
    WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("in"));
    const Timestamp now = system_clock().now();
    for (std::uint64_t i = 0; i < records; ++i) {
      const std::string key = std::to_string(i * 7919 % keys);
      const RecordRef record{ByteView(key), ByteView("x"), now, {}};
      WEIR_TRY(sink->send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1}));
    }
    return sink->flush().status();
  }
  Status expect_count(std::uint64_t expected) {
    WEIR_TRY_ASSIGN(const auto count, app_->store(kKeyCounts).get("0"));
    return expect_equal(static_cast<std::uint64_t>(count.value_or(0)), expected, "count of key 0");
  }
  Status close() {
    WEIR_TRY(app_->stop(std::chrono::minutes(5)));
    return log_->close();
  }
  App& app() { return *app_; }

 private:
  std::unique_ptr<Executor> executor_ = make_asio_executor(1);
  std::unique_ptr<log::EmbeddedLog> log_;
  std::optional<App> app_;
};

Status query_under_load(Run& run, bool scans) {
  constexpr std::uint64_t kUpdatesPerKey = 20;
  const std::uint64_t keys = run.items() / kUpdatesPerKey;
  KeyCounter counter;
  WEIR_TRY(counter.open(run.folder()));
  WEIR_TRY(counter.feed(keys * kUpdatesPerKey, keys));
  WEIR_TRY(counter.app().start());
  WEIR_TRY_ASSIGN(const auto watch, counter.app().watch_drain());
  const auto store = counter.app().store(kKeyCounts);
  WEIR_TRY(store.get(""));  // waits for the restore
  Rng rng(1);
  std::vector<double> latencies;
  run.start();
  for (bool done = false; !done;) {
    const std::string key = std::to_string(rng.below(keys));
    const MonotonicTime start = system_clock().monotonic();
    WEIR_TRY(scans ? store.range(key, "~", 10).status() : store.get(key).status());
    latencies.push_back(1000 * milliseconds_since(start));
    std::this_thread::sleep_for(std::chrono::microseconds(100));
    WEIR_TRY_ASSIGN(done, watch->done());
  }
  run.stop();
  std::ranges::sort(latencies);
  run.note("queries", static_cast<double>(latencies.size()), "queries");
  run.note("p50", latencies[latencies.size() / 2], "us");
  run.note("p99", latencies[latencies.size() * 99 / 100], "us");
  run.note("max", latencies.back(), "us");
  return counter.expect_count(kUpdatesPerKey);
}

// Updates `keys` keys once. Without `stops` nothing is closed, as after kill -9.
Status count_keys(const Run& run, std::uint64_t keys, bool stops) {
  KeyCounter counter;
  WEIR_TRY(counter.open(run.folder()));
  WEIR_TRY(counter.feed(keys, run.items()));
  WEIR_TRY(counter.app().start());
  WEIR_TRY(run_until_drained(counter.app()));
  return stops ? counter.close() : Status();
}

// `tail` keys changed between the last checkpoint and a crash; 0: a clean stop.
Status restart_app(Run& run, std::uint64_t tail) {
  WEIR_TRY(count_keys(run, run.items(), true));
  if (tail != 0) {
    WEIR_TRY(count_keys(run, tail, false));
  }
  KeyCounter second;
  run.start();
  const MonotonicTime start = system_clock().monotonic();
  WEIR_TRY(second.open(run.folder()));
  run.note("open_log", milliseconds_since(start), "ms");
  WEIR_TRY(second.feed(1, 1));
  WEIR_TRY(second.app().start());
  WEIR_TRY(run_until_drained(second.app()));
  run.note("first_output", milliseconds_since(start), "ms");
  run.stop();
  run.note("restored", static_cast<double>(metric(second.app(), "weir_app_restored_records_total")),
           "records");
  return second.expect_count(tail == 0 ? 2 : 3);
}

Case live_state_case(const char* name, const char* unit, std::uint64_t items, Contest contest) {
  Case one;
  one.name = name;
  one.unit = unit;
  one.items = items;
  one.rounds = 3;
  one.contenders = {{"weir", std::move(contest)}};
  return one;
}

}  // namespace

std::vector<Case> query_cases() {
  return {live_state_case("get", "record", 10'000'000,
                          [](Run& run) { return query_under_load(run, false); }),
          live_state_case("range", "record", 10'000'000,
                          [](Run& run) { return query_under_load(run, true); })};
}

std::vector<Case> app_restart_cases() {
  return {live_state_case("stop", "key", 5'000'000, [](Run& run) { return restart_app(run, 0); }),
          live_state_case("crash.10_percent", "key", 5'000'000,
                          [](Run& run) { return restart_app(run, run.items() / 10); }),
          live_state_case("crash.all", "key", 5'000'000,
                          [](Run& run) { return restart_app(run, run.items()); })};
}

}  // namespace weir::bench

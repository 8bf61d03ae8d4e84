#include "bench/windows_job.h"

#include "bench/app_fixture.h"
#include "bench/log_fixture.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>
#include <weir/runtime/rng.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <thread>
#include <unordered_map>

// windows: windowed counts through App, from an input topic to an output topic, with the changelog
// and the default settings. Keys are uniformly random and timestamps are in order.

namespace weir::bench::windows_job {
namespace {

using std::chrono::milliseconds;

constexpr Timestamp kFirstTime = 1'577'836'800'000;  // 2020-01-01
constexpr milliseconds kSize{10'000};
constexpr milliseconds kAdvance{1'000};

enum class Operator {
  kUnwindowed,
  kTumbling,
  kTumblingOnClose,
  kSuppressed,
  kHoppingOnClose,
  kSliding,
  kSession
};

struct Load {
  std::uint64_t keys;
  std::uint64_t records_per_second;  // of event time

  // For sliding and session windows: twice the mean distance between the records of a key.
  milliseconds reach() const { return milliseconds(2000 * keys / records_per_second); }
  Timestamp time_of(std::uint64_t record) const {
    return kFirstTime + static_cast<Timestamp>(record * 1000 / records_per_second);
  }
};

template <class K, class V>
void write_counts(const Table<K, V>& counts) {
  counts.to_stream().to(Topic<K, std::int64_t>{"out"});
}

Topology topology_of(Operator op, const Load& load) {
  StreamBuilder builder;
  const auto in = builder.from(Topic<std::string, std::string>{"in"}).group_by_key();
  const auto tumbling = in.windowed_by(TimeWindows::tumbling(kSize, kNoGrace));
  switch (op) {
    case Operator::kUnwindowed:
      write_counts(in.count({"counts"}));
      break;
    case Operator::kTumbling:
      write_counts(tumbling.count({"counts"}));
      break;
    case Operator::kTumblingOnClose:
      write_counts(tumbling.emit(Emit::kOnClose).count({"counts"}));
      break;
    case Operator::kSuppressed:
      write_counts(
          tumbling.count({"counts"}).suppress(Suppressed::until_window_closes().named("final")));
      break;
    case Operator::kHoppingOnClose:
      write_counts(in.windowed_by(TimeWindows::hopping(kSize, kAdvance, kNoGrace))
                       .emit(Emit::kOnClose)
                       .count({"counts"}));
      break;
    case Operator::kSliding:
      write_counts(in.windowed_by(TimeWindows::sliding(load.reach(), kNoGrace)).count({"counts"}));
      break;
    case Operator::kSession:
      write_counts(
          in.windowed_by(SessionWindows::with_gap(load.reach(), kNoGrace)).count({"counts"}));
  }
  return std::move(builder).build();
}

// The results are verified for one key in a hundred.
constexpr std::uint64_t kSampleEvery = 100;
using Sample = std::unordered_map<std::string, std::vector<Timestamp>>;

// The timestamps are old, so retention would delete the records of a run that takes long.
Status make_lasting_topic(Admin& admin, const std::string& name, const std::string& durability) {
  return admin.create_topic({name, 1, {{"weir.durability", durability}, {"retention.ms", "-1"}}})
      .status();
}

Result<Sample> send_input(Backend& log, const Load& load, std::uint64_t records) {
  WEIR_TRY(make_lasting_topic(log.admin(), "in", "memory"));
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, open_sink(log));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("in"));
  Rng rng(1);
  Sample sample;
  for (std::uint64_t i = 0; i < records; ++i) {
    const std::uint64_t number = rng.below(load.keys);
    const std::string key = std::to_string(load.keys + number);
    const RecordRef record{ByteView(key), ByteView("click"), load.time_of(i), {}};
    WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
    if (number % kSampleEvery == 0) {
      sample[key].push_back(record.timestamp);
    }
  }
  WEIR_TRY(sink->flush());
  return sample;
}

// The sum of the counts of all windows of one key.
std::int64_t expected_sum(Operator op, const Load& load, const std::vector<Timestamp>& times) {
  if (op != Operator::kSliding) {
    return std::ssize(times) * (op == Operator::kHoppingOnClose ? kSize / kAdvance : 1);
  }
  const std::int64_t reach = load.reach().count();
  std::set<Timestamp> starts;
  for (const Timestamp time : times) {
    starts.insert({time - reach, time + 1});
  }
  std::int64_t sum = 0;
  for (const Timestamp start : starts) {
    sum += std::ranges::upper_bound(times, start + reach) - std::ranges::lower_bound(times, start);
  }
  return sum;
}

// Returns the number of results.
Result<std::uint64_t> verify(Run& run, Backend& log, Operator op, const Load& load,
                             const Sample& sample) {
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets({"out", PartitionId(0)}));
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSource> source, open_source(log, "out"));
  const auto end = static_cast<std::uint64_t>(offsets.high_watermark.value());
  std::uint64_t results = 0;
  const std::size_t key_size = std::to_string(load.keys).size();
  std::unordered_map<std::string, std::int64_t> last;
  std::unordered_map<std::string, std::int64_t> sums;
  WEIR_TRY(read_records(*source, end, [&](const RecordBlock& block) {
    results += block.records.size();
    for (const RecordView& record : block.records) {
      if (const std::string key(record.key.view().substr(0, key_size)); sample.contains(key)) {
        const std::int64_t count =
            record.value.is_null() ? 0 : load_be<std::int64_t>(record.value.view().data());
        sums[key] += count - std::exchange(last[std::string(record.key.view())], count);
      }
    }
  }));
  run.note("results", static_cast<double>(results) / static_cast<double>(run.items()),
           "results/record");
  for (const auto& [key, times] : sample) {
    WEIR_TRY(expect(sums[key] == expected_sum(op, load, times), "wrong counts for key " + key));
  }
  return results;
}

// Returns the highest memory use of the stores.
Result<std::uint64_t> run_to_end(App& app) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<DrainWatch> watch, app.finish_input());
  std::uint64_t peak = 0;
  for (bool is_done = false; !is_done;) {
    std::this_thread::sleep_for(milliseconds(20));
    WEIR_TRY(app.error());
    WEIR_TRY_ASSIGN(is_done, watch->done());
    peak = std::max(peak, metric(app, "weir_store_memory_bytes"));
  }
  return peak;
}

// Returns the CPU time per result.
Result<double> count_windows(Run& run, Operator op, const Load& load) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<log::EmbeddedLog> log, open_log(run.folder()));
  WEIR_TRY_ASSIGN(const Sample sample, send_input(*log, load, run.items()));
  WEIR_TRY(make_lasting_topic(log->admin(), "out", "fsync"));
  AppOptions options;
  options.application_id = "bench";
  options.state_dir = log->state_directory();
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(topology_of(op, load), options, *log, {system_clock(), posix_file_system(), *executor});
  run.start();
  WEIR_TRY(app.start());
  WEIR_TRY_ASSIGN(const std::uint64_t peak, run_to_end(app));
  WEIR_TRY(app.stop(std::chrono::seconds(60)));
  run.stop();
  run.note("store_memory", static_cast<double>(peak) / 1e6, "MB");
  WEIR_TRY_ASSIGN(const std::uint64_t results, verify(run, *log, op, load, sample));
  WEIR_TRY(log->close());
  return run.cpu_ns() / static_cast<double>(results);
}

// A record has a result in each of its ten hopping windows, so the costs of a record say little.
Status compare_per_result(Run& run, const Load& load) {
  Run tumbling(run.items(), run.folder() + "/tumbling", run.counting());
  WEIR_TRY_ASSIGN(const double hopping_ns, count_windows(run, Operator::kHoppingOnClose, load));
  WEIR_TRY_ASSIGN(const double tumbling_ns,
                  count_windows(tumbling, Operator::kTumblingOnClose, load));
  run.note("cpu_per_result", hopping_ns, "ns/result", Run::Against{tumbling_ns, "tumbling"});
  return {};
}

Case make_case(const std::string& name, const Load& load, std::uint64_t records, Operator op,
               Operator baseline) {
  Case one;
  one.name = name;
  one.unit = "record";
  one.items = records;
  one.rounds = 3;
  one.show_rss = true;
  one.contenders = {{"weir", [=](Run& run) { return count_windows(run, op, load).status(); }},
                    {baseline == Operator::kUnwindowed ? "unwindowed" : "tumbling",
                     [=](Run& run) { return count_windows(run, baseline, load).status(); }}};
  return one;
}

std::vector<Case> all_cases() {
  using enum Operator;
  constexpr Load kFew{1'000, 100'000};
  constexpr Load kMany{1'000'000, 100'000};
  constexpr Load kSparse{1'000, 1'000};  // one record per key and pane
  std::vector<Case> cases = {
      make_case("tumbling.1k", kFew, 10'000'000, kTumbling, kUnwindowed),
      make_case("tumbling.1M", kMany, 3'000'000, kTumbling, kUnwindowed),
      make_case("hopping-close.1k", kFew, 10'000'000, kHoppingOnClose, kTumblingOnClose),
      make_case("hopping-close.1k.sparse", kSparse, 1'000'000, kHoppingOnClose, kTumblingOnClose),
      make_case("hopping-close.1M", kMany, 500'000, kHoppingOnClose, kTumblingOnClose),
      make_case("suppress.1k", kFew, 5'000'000, kSuppressed, kTumblingOnClose),
      make_case("sliding.1k", kFew, 500'000, kSliding, kTumbling),
      make_case("session.1k", kFew, 1'000'000, kSession, kTumbling),
      make_case("session.1M", kMany, 1'000'000, kSession, kTumbling),
      make_case("memory.200-windows", kSparse, 2'000'000, kTumbling, kUnwindowed),
      make_case("memory.2000-windows", kSparse, 20'000'000, kTumbling, kUnwindowed),
  };
  Case& per_result = cases.emplace_back(
      make_case("hopping-per-result.1M", kMany, 500'000, kHoppingOnClose, kTumblingOnClose));
  per_result.contenders = {{"weir", [=](Run& run) { return compare_per_result(run, kMany); }}};
  return cases;
}

}  // namespace
}  // namespace weir::bench::windows_job

namespace weir::bench {

std::vector<Case> windows_cases() {
  return windows_job::all_cases();
}

}  // namespace weir::bench

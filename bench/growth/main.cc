// A producer and an application with state on the topic "in", for bench/growth.py.
//
//   growth_bench LOG STATE_DIR KEYS RATE BACKLOG
//
// LOG is a list of bootstrap servers, or a directory if it starts with a slash. The program gives
// each key a row, prints "ready", and sends RATE records a second until stdin ends. It then writes
// and processes BACKLOG records five times, and prints its figures as JSON. It fails if a record
// is lost, repeated or out of order.
#include <weir/log/kafka_backend.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/weir.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <ctime>
#include <future>
#include <iostream>
#include <limits>
#include <string>
#include <vector>

namespace weir::growth_bench {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Topic<std::int64_t, std::int64_t> kIn{"in"};
constexpr std::int64_t kActiveKeys = 1000;
constexpr int kRounds = 5;

void pause_for(Duration time) {
  Mutex mutex;
  const MutexLock lock(mutex);
  CondVar().wait_for(mutex, time);
}

void raise_to(std::atomic<Duration>& longest, Duration time) {
  longest = std::max(longest.load(), time);  // each has one writer
}

double median_of(std::vector<double> values) {
  std::ranges::sort(values);
  return values.empty() ? 0 : values[values.size() / 2];
}

// Record n has the value n and one of kActiveKeys keys, so it follows record n - kActiveKeys.
class Workload {
 public:
  Workload(Backend& log, const std::vector<std::string>& arguments)
      : log_(log),
        state_dir_(arguments.at(2)),
        keys_(std::max<std::int64_t>(std::stoll(arguments.at(3)), kActiveKeys)),
        rate_(std::stoll(arguments.at(4))),
        backlog_(std::stoll(arguments.at(5))) {}

  Status run() {
    WEIR_TRY_ASSIGN(producer_, log::Producer::open(log_));
    for (std::int64_t key = 0; key < keys_; ++key) {
      WEIR_TRY(producer_->send(kIn, key, key < kActiveKeys ? key - kActiveKeys : -1));
    }
    WEIR_TRY(producer_->flush());
    WEIR_TRY(with_application([this] { return send_steadily(); }));
    std::vector<double> produce_ns;
    std::vector<double> process_ns;
    for (int round = 0; round < kRounds && backlog_ > 0; ++round) {
      const std::clock_t start = std::clock();
      first_measured_ = sent_ + backlog_ / 10;  // the rest is the application's start
      for (const std::int64_t end = sent_ + backlog_; sent_ < end; ++sent_) {
        WEIR_TRY(producer_->send(kIn, sent_ % kActiveKeys, sent_));
      }
      WEIR_TRY(producer_->flush());
      produce_ns.push_back(ns_per_record(std::clock() - start, backlog_));
      WEIR_TRY(with_application([] { return Status(); }));
      process_ns.push_back(ns_per_record(cpu_end_ - cpu_start_, sent_ - first_measured_));
    }
    fmt::print(R"({{"producer_ms": {}, "key_ms": {}, "produce_ns": {}, "process_ns": {}}})"
               "\n",
               longest_ack_.load() / milliseconds(1), longest_wait_.load() / milliseconds(1),
               median_of(produce_ns), median_of(process_ns));
    return {};
  }

 private:
  static double ns_per_record(std::clock_t cpu, std::int64_t records) {
    return 1e9 * static_cast<double>(cpu) / CLOCKS_PER_SEC / static_cast<double>(records);
  }

  // From the time at which the record was due, so a producer that blocks hides no pause.
  Duration age_of(std::int64_t record) const {
    return system_clock().monotonic() - start_.load() - Duration(seconds(record)) / rate_;
  }

  std::int64_t follow(std::int64_t previous, std::int64_t record) {
    if (record != previous + kActiveKeys) {
      ++errors_;
    }
    std::int64_t& highest = highest_[static_cast<std::size_t>(record % kActiveKeys)];
    if (record <= highest) {
      return record;  // repeated after a rebalance has refused a commit
    }
    highest = record;
    const std::int64_t processed = processed_.load(std::memory_order_relaxed) + 1;
    if (first_measured_ == 0) {
      raise_to(longest_wait_, age_of(record));
    } else if (processed == first_measured_ || processed == sent_) {
      (processed == sent_ ? cpu_end_ : cpu_start_) = std::clock();
    }
    processed_.store(processed, std::memory_order_release);
    return record;
  }

  // Runs `work` and then waits until the application has processed all records.
  Status with_application(const std::function<Status()>& work) {
    StreamBuilder builder;
    builder.from(kIn).group_by_key().reduce(
        KvStore<std::int64_t, std::int64_t>{"latest"},
        [this](std::int64_t previous, std::int64_t record) { return follow(previous, record); });
    const std::unique_ptr<Executor> executor = make_asio_executor(1);
    App app(std::move(builder).build(), {.application_id = "growth", .state_dir = state_dir_}, log_,
            {system_clock(), posix_file_system(), *executor});
    WEIR_TRY(app.start());
    if (sent_ == 0) {
      WEIR_TRY_ASSIGN(const auto filled, app.watch_drain());
      for (bool is_done = false; !is_done; pause_for(milliseconds(50))) {
        WEIR_TRY_ASSIGN(is_done, filled->done());
      }
    }
    WEIR_TRY(work());
    const MonotonicTime deadline = system_clock().monotonic() + std::chrono::minutes(2);
    while (processed_ < sent_ && app.error().ok() && system_clock().monotonic() < deadline) {
      pause_for(milliseconds(20));
    }
    WEIR_TRY(app.stop(seconds(60)));
    if (errors_ > 0 || processed_ != sent_) {
      return Error(Errc::kInternal, fmt::format("{} of {} records were processed, with {} errors",
                                                processed_.load(), sent_, errors_.load()));
    }
    return {};
  }

  Status send_steadily() {
    std::cout << "ready\n" << std::flush;
    const auto input = std::async(
        std::launch::async, [] { std::cin.ignore(std::numeric_limits<std::streamsize>::max()); });
    start_ = system_clock().monotonic();
    while (input.wait_for(milliseconds(2)) != std::future_status::ready) {
      for (; age_of(sent_) >= Duration::zero(); ++sent_) {
        WEIR_TRY(producer_->send(kIn, sent_ % kActiveKeys, sent_, {},
                                 [this, record = sent_](const Result<log::RecordMetadata>& sent) {
                                   errors_ += sent.ok() ? 0 : 1;
                                   raise_to(longest_ack_, age_of(record));
                                 }));
      }
    }
    return producer_->flush();
  }

  Backend& log_;
  const std::string state_dir_;
  std::vector<std::int64_t> highest_ = std::vector<std::int64_t>(kActiveKeys, -1);  // by key
  const std::int64_t keys_;
  const std::int64_t rate_;
  const std::int64_t backlog_;
  std::int64_t sent_ = 0;
  std::int64_t first_measured_ = 0;  // 0 under the steady load
  std::clock_t cpu_start_ = 0;
  std::clock_t cpu_end_ = 0;
  std::atomic<MonotonicTime> start_{};
  std::atomic<std::int64_t> processed_ = 0;
  std::atomic<std::int64_t> errors_ = 0;
  std::atomic<Duration> longest_ack_{};
  std::atomic<Duration> longest_wait_{};
  std::unique_ptr<log::Producer> producer_;
};

Status run(const std::vector<std::string>& arguments) {
  if (arguments.at(1).starts_with('/')) {
    WEIR_TRY_ASSIGN(const auto directory, log::SharedLog::open(arguments[1]));
    return Workload(*directory, arguments).run();
  }
  WEIR_TRY_ASSIGN(const auto cluster, log::KafkaBackend::open(arguments[1]));
  return Workload(*cluster, arguments).run();
}

}  // namespace
}  // namespace weir::growth_bench

int main(int argc, char** argv) {
  const weir::Status done = weir::growth_bench::run({argv, argv + argc});
  std::cerr << (done.ok() ? "" : done.error().to_string() + "\n");
  return done.ok() ? 0 : 1;
}

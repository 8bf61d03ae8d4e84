#include "bench/session_pool_job.h"

#include "bench/log_fixture.h"
#include "bench/session_fixture.h"

#include <weir/operators/session.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

namespace weir::bench {
namespace {

constexpr auto kProcessorPatience = std::chrono::seconds(60);

struct PoolShape {
  std::uint32_t workers = 1;
  std::uint32_t workers_max = 0;
  std::int32_t partitions = 1;
  std::uint64_t sessions = 1'000;
  Duration block{};
  bool has_state = true;
  ProcessingGuarantee guarantee = ProcessingGuarantee::kAtLeastOnce;
};

// A record's value is its position in its session, which must equal the session's stored count.
Status count_in_order(const SessionRecord& record, SessionContext& session) {
  WEIR_TRY_ASSIGN(const auto count, session.get_as<std::int64_t>("count"));
  if (record.record.value.view() != std::to_string(count.value_or(0))) {
    return Error(Errc::kInternal, "a record does not match its session's count");
  }
  return session.put_as<std::int64_t>("count", count.value_or(0) + 1);
}

Outcome stop_on_error(Status status) {
  return status.ok() ? Outcome::ok() : Outcome::stop(std::move(status).error());
}

// A processor between the fsync topics "requests" and "replies".
class ProcessorRig {
 public:
  explicit ProcessorRig(const PoolShape& shape) : shape_(shape) {}

  Status open(const std::string& folder, SessionHandler handler) {
    WEIR_TRY_ASSIGN(log_, open_log(folder));
    WEIR_TRY(make_topic(log_->admin(), "requests", "fsync", shape_.partitions));
    WEIR_TRY(make_topic(log_->admin(), "replies", "fsync"));
    WEIR_TRY_ASSIGN(sink_, open_sink(*log_));
    WEIR_TRY_ASSIGN(requests_, sink_->open_topic("requests"));
    SessionProcessorOptions options;
    options.group = "bench";
    options.topics = {"requests"};
    options.outputs = {"replies"};
    options.has_state = shape_.has_state;
    options.state_dir = log_->state_directory();
    options.state_bytes_max = 64U << 20U;
    options.lanes.lanes_max = 100'000;
    options.processing_guarantee = shape_.guarantee;
    options.lanes.workers = shape_.workers;
    options.lanes.workers_max = shape_.workers_max;
    WEIR_TRY_ASSIGN(processor_,
                    SessionProcessor::open(*log_, system_clock(), options, std::move(handler)));
    return processor_->run_once(Duration::zero());  // joins the group and opens the stores
  }

  // Appends the next records, cycling through the sessions.
  Status send(std::uint64_t records) {
    for (const std::uint64_t end = sent_ + records; sent_ < end; ++sent_) {
      const std::uint64_t session = sent_ % shape_.sessions;
      // An odd multiplier permutes the numbers, so that keys do not arrive in sorted order.
      const std::string key = fmt::format("{:016x}", session * 0x9e3779b97f4a7c15ULL);
      const std::string value = std::to_string(sent_ / shape_.sessions);
      const RecordRef record{.key = ByteView(key), .value = ByteView(value), .headers = {}};
      const PartitionId partition(static_cast<std::int32_t>(session) % shape_.partitions);
      WEIR_TRY(sink_->send(requests_.handle, partition, {&record, 1}));
    }
    return sink_->flush().status();
  }

  Status process(std::uint64_t records) {
    MonotonicTime progress_at = system_clock().monotonic();
    for (std::uint64_t handled = 0; handled < records;) {
      WEIR_TRY(processor_->run_once(std::chrono::milliseconds(5)));
      const std::uint64_t before = std::exchange(handled, processor_->counts().handled);
      const MonotonicTime now = system_clock().monotonic();
      progress_at = handled > before ? now : progress_at;
      if (now - progress_at > kProcessorPatience) {
        return Error(Errc::kTimedOut,
                     fmt::format("{} of {} records were handled", handled, records));
      }
    }
    return {};
  }

  // Checks that every record was handled once and committed.
  Status close() {
    WEIR_TRY(processor_->close(SessionEngine::Close::kDrainQueued, kProcessorPatience));
    WEIR_TRY(expect_equal(processor_->counts().handled, sent_, "count of records handled"));
    WEIR_TRY_ASSIGN(const auto offsets, log_->admin().group_offsets("bench"));
    std::uint64_t committed = 0;
    for (const PartitionOffset& offset : offsets) {
      committed += static_cast<std::uint64_t>(offset.second.offset.value());
    }
    return expect_equal(committed, sent_, "sum of committed offsets");
  }

  Backend& backend() { return *log_; }

 private:
  PoolShape shape_;
  std::unique_ptr<log::EmbeddedLog> log_;
  std::unique_ptr<RecordSink> sink_;
  SinkTopicInfo requests_;
  std::uint64_t sent_ = 0;
  std::unique_ptr<SessionProcessor> processor_;
};

Status run_pool(Run& run, const PoolShape& shape) {
  ProcessorRig rig(shape);
  WEIR_TRY(rig.open(run.folder(), [shape](const SessionRecord& record, SessionContext& session) {
    std::this_thread::sleep_for(shape.block);
    return shape.has_state ? stop_on_error(count_in_order(record, session)) : Outcome::ok();
  }));
  WEIR_TRY(rig.send(run.items()));
  run.start();
  WEIR_TRY(rig.process(run.items()));
  run.stop();
  return rig.close();
}

// The upper bound for any engine: threads that only sleep.
Status run_sleeping_threads(Run& run, const PoolShape& shape) {
  std::atomic<bool> has_started{false};
  std::atomic<std::uint64_t> taken{0};
  std::vector<std::jthread> threads(std::max(shape.workers, shape.workers_max));
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      has_started.wait(false);
      while (taken++ < run.items()) {
        std::this_thread::sleep_for(shape.block);
      }
    });
  }
  run.start();
  has_started = true;
  has_started.notify_all();
  threads.clear();
  run.stop();
  return {};
}

// One request at a time, from before its send until a consumer has the reply.
Status time_replies(ProcessorRig& rig, std::vector<Duration>& times) {
  WEIR_TRY_ASSIGN(const auto replies, open_source(rig.backend(), "replies"));
  for (Duration& time : times) {
    const MonotonicTime sent_at = system_clock().monotonic();
    WEIR_TRY(rig.send(1));
    WEIR_TRY(read_records(*replies, 1, [](const RecordBlock&) {}));
    time = system_clock().monotonic() - sent_at;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));  // lets every thread go idle
  }
  return {};
}

Status run_replies(Run& run) {
  ProcessorRig rig(PoolShape{});
  WEIR_TRY(rig.open(run.folder(), [](const SessionRecord& record, SessionContext& session) {
    const Status counted = count_in_order(record, session);
    const RecordRef reply{.key = record.session, .value = record.record.value, .headers = {}};
    return stop_on_error(counted.ok() ? session.emit(0, reply) : counted);
  }));
  std::vector<Duration> times(run.items());
  Status timed;
  run.start();
  std::thread client([&] { timed = time_replies(rig, times); });
  Status processed = rig.process(run.items());
  client.join();
  run.stop();
  WEIR_TRY(std::move(processed));
  WEIR_TRY(std::move(timed));
  const Latencies measured = latencies(times, Duration(1));
  run.note("p50", measured.p50_ms, "ms");
  run.note("p99", measured.p99_ms, "ms");
  return rig.close();
}

Status run_distinct_sessions(Run& run) {
  WEIR_TRY(run_pool(run, {.sessions = run.items()}));
  run.note("memory", static_cast<double>(run.peak_rss_bytes()) / 1e6, "MB");
  return {};
}

Contest pool_contest(const PoolShape& shape) {
  return [shape](Run& run) { return run_pool(run, shape); };
}

Case pool_case(std::string name, std::uint64_t records, Contest contest) {
  Case made;
  made.name = std::move(name);
  made.unit = "record";
  made.items = records;
  made.rounds = 3;
  made.contenders.push_back({"weir", std::move(contest)});
  return made;
}

Case blocking_case(std::string name, const PoolShape& shape) {
  const std::uint64_t threads = std::max(shape.workers, shape.workers_max);
  Case made = pool_case(std::move(name), 125 * threads, pool_contest(shape));
  made.contenders.push_back(
      {"sleeping_threads", [shape](Run& run) { return run_sleeping_threads(run, shape); }});
  return made;
}

}  // namespace

std::vector<Case> session_pool_cases() {
  constexpr auto kCall = std::chrono::milliseconds(20);
  Case no_op = pool_case("no_op", 2'000'000, pool_contest({.has_state = false}));
  no_op.contenders.push_back({"64_workers", pool_contest({.workers = 64, .has_state = false})});
  no_op.contenders.push_back({"elastic", pool_contest({.workers_max = 512, .has_state = false})});
  Case distinct = pool_case("10m_sessions", 10'000'000, run_distinct_sessions);
  distinct.rounds = 1;
  // Memory first, before other cases have grown the heap.
  return {
      std::move(distinct),
      blocking_case("blocking.64", {.workers = 64, .block = kCall}),
      blocking_case("blocking.512", {.workers = 512, .block = kCall}),
      blocking_case("blocking.elastic", {.workers_max = 512, .block = kCall}),
      blocking_case(
          "blocking.exactly_once",
          {.workers = 512, .block = kCall, .guarantee = ProcessingGuarantee::kExactlyOnceV2}),
      blocking_case("blocking.8_partitions", {.workers = 100, .partitions = 8, .block = kCall / 2}),
      pool_case("reply", 500, run_replies),
      std::move(no_op)};
}

}  // namespace weir::bench

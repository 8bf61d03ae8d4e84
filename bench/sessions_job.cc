#include "bench/sessions_job.h"

#include "bench/jobs.h"
#include "bench/naive_lanes.h"
#include "bench/session_rig.h"
#include "runtime/base/buffer_pool.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/testing/manual_clock.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>

// sessions: order per session with retries. Here without a log: B1 of the session benchmark (50,000
// messages, 10 sessions, 10 % fail once) beside the ideal lanes of the same draw, what the engine
// costs with nothing to wait for, and its memory. The order of every message is checked.

namespace weir::bench {

// --- shared with sessions_log_job.cc

Case saturated(std::string name, std::uint64_t messages) {
  Case made;
  made.name = std::move(name);
  made.unit = "message";
  made.items = messages;
  made.counted = std::min<std::uint64_t>(messages, 100'000);
  return made;
}

void add_naive_ways(Case& made, const std::function<Status(Run&, MakeNaiveLanes)>& contest) {
  const auto add = [&](const char* name, MakeNaiveLanes make, double share) {
    made.contenders.push_back({name, [=](Run& run) { return contest(run, make); }, share});
  };
  add("thread_per_session", thread_per_session, 0.1);
  add("strand_per_session", strand_per_session, 0.25);
  add("task_per_record", task_per_record, 0.25);
}

namespace {

constexpr Duration kBackoffMean = std::chrono::microseconds(5'900);
constexpr double kPaced = 14'250;  // messages a second
constexpr double kEfficiencyMin = 0.98;

Traffic traffic_of_b1(std::uint64_t messages, double rate) {
  return make_traffic({.messages = messages,
                       .sessions = 10,
                       .failing_per_cent = 10,
                       .backoff_mean = kBackoffMean,
                       .rate = rate},
                      kTrafficSeed);
}

// Returns the efficiency.
double note_beside_ideal(Run& run, const Traffic& traffic, const Latencies& is) {
  const Latencies ideal = ideal_lanes(traffic);
  const double efficiency = is.per_second / ideal.per_second;
  run.note("throughput", is.per_second, "messages/s");
  run.note("ideal_throughput", ideal.per_second, "messages/s");
  run.note("efficiency", efficiency, "share");
  run.note("p50", is.p50_ms, "ms", Run::Against{ideal.p50_ms, "ideal lanes"});
  run.note("p99", is.p99_ms, "ms", Run::Against{ideal.p99_ms, "ideal lanes"});
  return efficiency;
}

// Moves the clock from event to event: what is left is what the engine adds to the ideal lanes.
Status run_simulated(Run& run, double rate) {
  const Traffic traffic = traffic_of_b1(run.items(), rate);
  testing::ManualClock clock;
  MemoryRig rig(traffic, &clock);
  SessionOptions options = rig_options();
  options.has_threads = false;
  WEIR_TRY(rig.open(options, clock));
  SessionEngine& engine = rig.rig.engine();
  run.start();
  while (rig.rig.worker().done() < run.items()) {
    const std::uint64_t before = rig.rig.worker().done() + engine.signals().accepted;
    WEIR_TRY(engine.run_once(Duration::zero()));
    const std::optional<MonotonicTime> arrival = rig.source.next_arrival();
    const std::optional<MonotonicTime> due = engine.next_due();
    if (rig.rig.worker().done() + engine.signals().accepted != before ||
        (arrival.has_value() && *arrival <= clock.monotonic())) {
      continue;
    }
    const MonotonicTime next =
        std::min(arrival.value_or(MonotonicTime::max()), due.value_or(MonotonicTime::max()));
    if (next > clock.monotonic() && next != MonotonicTime::max()) {
      clock.advance(next - clock.monotonic());
    }
  }
  run.stop();
  const double efficiency =
      note_beside_ideal(run, traffic, latencies(rig.rig.worker().times(), clock.monotonic()));
  WEIR_TRY(expect(efficiency >= kEfficiencyMin,
                  fmt::format("{:.3f} of what ideal lanes do, 0.98 must be", efficiency)));
  WEIR_TRY(rig.rig.close(run.items()));
  return rig.check_committed(run.items());
}

// The same with the machine's clock and timers: what those add is in the figures.
Status run_paced(Run& run, double rate) {
  const Traffic traffic = traffic_of_b1(run.items(), rate);
  MemoryRig rig(traffic, &system_clock());
  WEIR_TRY(rig.open(rig_options(), system_clock()));
  WakeProbe probe;
  run.start();
  WEIR_TRY(rig.rig.run_until(run.items()));
  run.stop();
  probe.stop();
  WEIR_TRY(rig.rig.close(run.items()));
  WEIR_TRY(rig.check_committed(run.items()));
  const CheckingWorker& worker = rig.rig.worker();
  note_beside_ideal(run, traffic, latencies(worker.times(), worker.ended()));
  run.note("wake_p99", probe.p99_ms(), "ms");
  return {};
}

Case beside_ideal(const char* name, Status (*contest)(Run&, double), double rate) {
  Case made;
  made.name = name;
  made.unit = "message";
  made.items = 50'000;
  made.counted = 5'000;
  made.contenders.push_back({"weir", [=](Run& run) { return contest(run, rate); }});
  return made;
}

// Real time, nothing to wait for: one worker's thread and the polling thread.
Status run_saturated(Run& run, const Traffic& traffic) {
  MemoryRig rig(traffic, nullptr);
  WEIR_TRY(rig.open(rig_options(), system_clock()));
  WEIR_TRY(rig.rig.measure(run));
  return rig.check_committed(run.items());
}

Case saturated_memory(const char* name, std::uint32_t sessions, std::uint32_t failing_per_cent) {
  const auto traffic = [=](const Run& run) {
    return make_traffic(
        {.messages = run.items(), .sessions = sessions, .failing_per_cent = failing_per_cent},
        kTrafficSeed);
  };
  Case made = saturated(name, 4'000'000);
  made.contenders.push_back({"weir", [=](Run& run) { return run_saturated(run, traffic(run)); }});
  if (sessions == 1'000) {
    add_naive_ways(made, [=](Run& run, MakeNaiveLanes make) -> Status {
      const Traffic messages = traffic(run);
      PreloadedSource source(messages, nullptr);
      WEIR_TRY(source.assign({{"messages", PartitionId(0)}}));
      OrderCheck order(sessions);
      const std::unique_ptr<NaiveLanes> lanes = make(sessions, order);
      run.start();
      WEIR_TRY(run_naive(source, *lanes, run.items()));
      run.stop();
      return order.finish(run.items());
    });
  }
  return made;
}

// Takes nothing until it may: every session has its message waiting.
class GatedWorker final : public LaneWorker {
 public:
  GatedWorker(const bool& is_open, OrderCheck& order) : is_open_(is_open), order_(order) {}
  void run(LaneRuns& runs) override {
    Attempt attempt;
    while (is_open_ && runs.next(attempt)) {
      order_.take(message_of(*attempt.record));
      runs.finish(attempt.run, Outcome::ok());
    }
  }
  void write(std::span<const DeadLetter> /*letters*/, LaneRuns& /*runs*/) override {}

 private:
  const bool& is_open_;
  OrderCheck& order_;
};

// A message for each session: bytes of the heap while all of them wait, when all lanes are idle,
// and when these are gone.
Status run_memory(Run& run) {
  constexpr int kRoundsLeft = 100;  // more than messages can be under way to a worker
  const auto sessions = static_cast<std::uint32_t>(run.items());
  Traffic traffic{.messages = {}, .sessions = sessions};
  for (std::uint32_t session = 0; session < sessions; ++session) {
    traffic.messages.push_back({.session = session});
  }
  LoneGroup group;
  PreloadedSource source(traffic, nullptr);
  OrderCheck order(sessions);
  bool is_open = false;
  testing::ManualClock clock;
  const auto bytes = [] {
    return static_cast<double>(allocated_bytes() - BufferPool::instance().cached_bytes());
  };
  const double before = bytes();
  SessionOptions options = rig_options();
  options.has_threads = false;
  options.lanes_max = 2 * std::max(sessions, options.quarantine_sessions_max);
  SessionEngine::Parts parts;
  parts.clock = &clock;
  parts.group = &group;
  parts.source = &source;
  parts.make_worker = [&](std::uint32_t) { return std::make_unique<GatedWorker>(is_open, order); };
  parts.make_writer = [&] { return std::make_unique<GatedWorker>(is_open, order); };
  parts.start_offset = [](const TopicPartition&) { return Offset(0); };
  WEIR_TRY_ASSIGN(const std::unique_ptr<SessionEngine> engine,
                  SessionEngine::open(options, std::move(parts), {"messages"}));
  const auto note = [&](const char* name) -> Status {
    for (int i = 0; i < kRoundsLeft; ++i) {
      WEIR_TRY(engine->run_once(Duration::zero()));
    }
    // The threads of earlier cases may free memory meanwhile.
    run.note(name, std::max(0.0, bytes() - before) / sessions, "bytes/session");
    return {};
  };
  run.start();
  while (engine->signals().accepted < sessions) {
    WEIR_TRY(engine->run_once(Duration::zero()));
  }
  WEIR_TRY(note("active"));
  is_open = true;
  while (engine->signals().terminal < sessions) {
    WEIR_TRY(engine->run_once(Duration::zero()));
  }
  run.stop();
  WEIR_TRY(note("idle"));
  clock.advance(options.lane_idle + std::chrono::seconds(1));
  WEIR_TRY(note("evicted"));
  WEIR_TRY(engine->close(SessionEngine::Close::kDrainQueued, std::chrono::seconds(60)));
  return order.finish(run.items());
}

Case memory_case() {
  Case made;
  made.name = "million";
  made.unit = "message";
  made.items = 1'000'000;
  made.rounds = 3;
  made.show_rss = true;
  made.contenders.push_back({"weir", run_memory});
  return made;
}

}  // namespace

std::vector<Case> sessions_cases() {
  std::vector<Case> cases = {beside_ideal("b1a.simulated", run_simulated, kPaced),
                             beside_ideal("b1b.simulated", run_simulated, 0),
                             beside_ideal("b1a.real", run_paced, kPaced),
                             saturated_memory("b1d.memory", 10, 10),
                             saturated_memory("b3.1.memory", 1'000, 0),
                             saturated_memory("b3.1.memory.1m", 1'000'000, 0),
                             memory_case()};
  for (Case& made : sessions_log_cases()) {
    cases.push_back(std::move(made));
  }
  return cases;
}

}  // namespace weir::bench

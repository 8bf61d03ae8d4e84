#include "bench/session_rig.h"
#include "bench/session_topic.h"
#include "bench/sessions_job.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

// sessions, through the embedded log: what was appended before (B1d, B3.1) and what is appended
// meanwhile, at a fixed rate or as fast as it goes (B2), also beside one session that gets half of
// it (B3.5). The order of every message is checked, and that all are committed.

namespace weir::bench {
namespace {

constexpr std::int32_t kPartitions = 12;
constexpr double kOffered = 50'000;  // messages a second
constexpr Duration kBackoffMean = std::chrono::microseconds(5'900);

// An engine over a topic.
struct LogRig {
  static Result<std::unique_ptr<LogRig>> make(const std::string& folder, std::int32_t partitions,
                                              std::uint32_t sessions) {
    auto made = std::make_unique<LogRig>();
    WEIR_TRY_ASSIGN(made->topic, SessionTopic::make(folder, partitions, sessions));
    WEIR_TRY_ASSIGN(made->group, made->topic->make_group());
    WEIR_TRY_ASSIGN(made->source, made->topic->make_source());
    made->sessions = sessions;
    return made;
  }
  // `clock`: null when latencies are not wanted.
  Status open(const SessionOptions& options, const Clock* clock) {
    start = system_clock().monotonic();
    rig = std::make_unique<SessionRig>(sessions, clock, start);
    return rig->open(options, system_clock(), *group, *source);
  }
  Status close(std::uint64_t messages) {
    WEIR_TRY(rig->close(messages));
    return topic->check_committed(messages);
  }

  std::uint32_t sessions = 0;
  std::unique_ptr<SessionTopic> topic;
  std::unique_ptr<Group> group;
  std::unique_ptr<RecordSource> source;
  MonotonicTime start{};
  std::unique_ptr<SessionRig> rig;
};

// Appends on a thread of its own while the engine runs.
Status run_beside(LogRig& rig, std::uint64_t messages, const std::function<Status()>& append) {
  Status appended;
  std::thread producer([&] { appended = append(); });
  Status handled = rig.rig->run_until(messages);
  producer.join();
  WEIR_TRY(std::move(appended));
  return handled;
}

Status run_preloaded(Run& run, const TrafficShape& shape) {
  const Traffic traffic = make_traffic(shape, kTrafficSeed);
  WEIR_TRY_ASSIGN(const std::unique_ptr<LogRig> rig, LogRig::make(run.folder(), 1, shape.sessions));
  WEIR_TRY(rig->topic->append(traffic.messages));
  WEIR_TRY(rig->open(rig_options(), nullptr));
  WEIR_TRY(rig->rig->measure(run));
  return rig->topic->check_committed(run.items());
}

Status run_naive_preloaded(Run& run, const TrafficShape& shape, MakeNaiveLanes make) {
  const Traffic traffic = make_traffic(shape, kTrafficSeed);
  WEIR_TRY_ASSIGN(const std::unique_ptr<SessionTopic> topic,
                  SessionTopic::make(run.folder(), 1, shape.sessions));
  WEIR_TRY(topic->append(traffic.messages));
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSource> source, topic->make_source());
  WEIR_TRY(source->assign({{"messages", PartitionId(0)}}));
  WEIR_TRY(source->seek(0, Offset(0)));
  OrderCheck order(shape.sessions);
  const std::unique_ptr<NaiveLanes> lanes = make(shape.sessions, order);
  run.start();
  WEIR_TRY(run_naive(*source, *lanes, run.items()));
  run.stop();
  return order.finish(run.items());
}

Case preloaded(const char* name, std::uint32_t sessions, std::uint32_t failing_per_cent) {
  const auto shape = [=](const Run& run) {
    return TrafficShape{
        .messages = run.items(), .sessions = sessions, .failing_per_cent = failing_per_cent};
  };
  Case made = saturated(name, 4'000'000);
  made.contenders.push_back({"weir", [=](Run& run) { return run_preloaded(run, shape(run)); }});
  if (failing_per_cent == 0) {
    add_naive_ways(made, [=](Run& run, MakeNaiveLanes make) {
      return run_naive_preloaded(run, shape(run), make);
    });
  }
  return made;
}

// Producer, engine and worker at once, as fast as they go.
Case live(const char* name, std::uint32_t sessions) {
  Case made = saturated(name, 4'000'000);
  made.contenders.push_back({"weir", [=](Run& run) -> Status {
                               const Traffic traffic = make_traffic(
                                   {.messages = run.items(), .sessions = sessions}, kTrafficSeed);
                               WEIR_TRY_ASSIGN(const std::unique_ptr<LogRig> rig,
                                               LogRig::make(run.folder(), kPartitions, sessions));
                               WEIR_TRY(rig->open(rig_options(), nullptr));
                               run.start();
                               WEIR_TRY(run_beside(*rig, run.items(), [&] {
                                 return rig->topic->append(traffic.messages);
                               }));
                               WEIR_TRY(rig->close(run.items()));
                               run.stop();
                               return {};
                             }});
  return made;
}

struct Offered {
  Latencies is;
  double probe_p99_ms = 0;
};

// Each message is appended at its time; latencies are from then on.
Result<Offered> run_offered(const std::string& folder, const Traffic& traffic,
                            const SessionOptions& options) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<LogRig> rig,
                  LogRig::make(folder, kPartitions, traffic.sessions));
  WEIR_TRY(rig->open(options, &system_clock()));
  WEIR_TRY(rig->rig->engine().run_once(Duration::zero()));  // joins the group
  const std::uint64_t messages = traffic.messages.size();
  WakeProbe probe;
  WEIR_TRY(
      run_beside(*rig, messages, [&] { return rig->topic->append_paced(traffic, rig->start); }));
  probe.stop();
  WEIR_TRY(rig->close(messages));
  const CheckingWorker& worker = rig->rig->worker();
  return Offered{latencies(worker.times(), worker.ended()), probe.p99_ms()};
}

void note_offered(Run& run, const Offered& offered, std::optional<Run::Against> ideal_p99) {
  run.note("throughput", offered.is.per_second, "messages/s", Run::Against{kOffered, "offered"});
  run.note("p50", offered.is.p50_ms, "ms");
  run.note("p99", offered.is.p99_ms, "ms", std::move(ideal_p99));
  run.note("wake_p99", offered.probe_p99_ms, "ms");
}

// B2.
Case offered(const char* name, std::uint32_t sessions, std::uint32_t failing_per_cent) {
  Case made;
  made.name = name;
  made.unit = "message";
  made.items = 250'000;
  made.contenders.push_back(
      {"weir", [=](Run& run) -> Status {
         const Traffic traffic = make_traffic({.messages = run.items(),
                                               .sessions = sessions,
                                               .failing_per_cent = failing_per_cent,
                                               .backoff_mean = kBackoffMean,
                                               .rate = kOffered},
                                              kTrafficSeed);
         run.start();
         WEIR_TRY_ASSIGN(const Offered is, run_offered(run.folder(), traffic, rig_options()));
         run.stop();
         if (failing_per_cent == 0) {
           note_offered(run, is, std::nullopt);
         } else {
           note_offered(run, is, Run::Against{ideal_lanes(traffic).p99_ms, "ideal lanes"});
         }
         return {};
       }});
  return made;
}

// B3.5: 20,000 messages a second, half of them of one session whose handler waits for each twice as
// long as there is time. Latencies are those of the other sessions, with it and without.
Status run_hot(Run& run) {
  constexpr std::uint32_t kSessions = 1'000;
  const Traffic both = make_traffic({.messages = run.items(),
                                     .sessions = kSessions,
                                     .rate = 20'000,
                                     .hot_per_cent = 50,
                                     .hot_work = std::chrono::microseconds(200)},
                                    kTrafficSeed);
  Traffic cold{.messages = {}, .sessions = kSessions};
  std::copy_if(both.messages.begin(), both.messages.end(), std::back_inserter(cold.messages),
               [](const Message& message) { return message.session != 0; });
  SessionOptions options = rig_options();
  options.lane_records_max = 1U << 20U;  // what it is behind waits in its lane: no partition pauses
  WEIR_TRY_ASSIGN(const Offered alone,
                  run_offered(join_path(run.folder(), "alone"), cold, options));
  run.start();
  WEIR_TRY_ASSIGN(const Offered beside,
                  run_offered(join_path(run.folder(), "beside"), both, options));
  run.stop();
  run.note("p50", beside.is.p50_ms, "ms", Run::Against{alone.is.p50_ms, "without a hot session"});
  run.note("p99", beside.is.p99_ms, "ms", Run::Against{alone.is.p99_ms, "without a hot session"});
  run.note("wake_p99", beside.probe_p99_ms, "ms");
  return {};
}

Case hot() {
  Case made;
  made.name = "b3.5.hot";
  made.unit = "message";
  made.items = 100'000;
  made.contenders.push_back({"weir", run_hot});
  return made;
}

}  // namespace

std::vector<Case> sessions_log_cases() {
  return {preloaded("b1d.log", 10, 10),
          preloaded("b3.1.log", 1'000, 0),
          offered("b2.1k", 1'000, 0),
          offered("b2.100k", 100'000, 0),
          offered("b2.1k.failing", 1'000, 10),
          offered("b2.100k.failing", 100'000, 10),
          hot(),
          live("b2.1k.saturated", 1'000),
          live("b2.100k.saturated", 100'000)};
}

}  // namespace weir::bench

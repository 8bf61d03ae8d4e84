// The clients, applications and session handlers of the timer tests. Each reads topic `in`, writes
// topic `out` and runs until it fails or is killed.
//
//   timer_program DATA ROLE [SETTING=VALUE]...
#include <weir/operators/async_session.h>
#include <weir/runtime/session_settings.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/weir.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::timer_program {
namespace {

using std::chrono::milliseconds;
using Settings = std::map<std::string, std::string>;

constexpr Topic<std::string, std::string> kIn{"in"};
constexpr Topic<std::string, std::string> kOut{"out"};
constexpr milliseconds kPeriod(200);

void block_for(Duration time) {
  Mutex mutex;
  const MutexLock lock(mutex);
  CondVar().wait_for(mutex, time);
}

Status stay_silent() {
  block_for(std::chrono::hours(1));
  return {};
}

Status produce_without_flush(Backend& backend, const Settings& settings) {
  WEIR_TRY_ASSIGN(const auto options, log::ProducerOptions::parse(settings));
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(backend, options));
  WEIR_TRY(producer->send(kOut, "key", "lingered"));
  return stay_silent();
}

// Suspends itself once it is connected, so that the test can begin an outage. Then sends until a
// call fails.
Status produce_until_error(Backend& backend, const std::string& role, const Settings& settings) {
  WEIR_TRY_ASSIGN(const auto options, log::ProducerOptions::parse(settings));
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(backend, options));
  while (!producer->send_sync(kOut, "key", "connected").ok()) {
    block_for(kPeriod);
  }
  if (std::raise(SIGSTOP) != 0) {
    return Error(Errc::kIo, "cannot suspend the process");
  }
  const std::string value(500'000, 'v');
  Status sent;
  while (sent.ok()) {
    sent = role == "sync-sender" ? producer->send_sync(kOut, "key", value).status()
                                 : producer->send(kOut, "key", value);
  }
  std::cerr << "send failed: " + sent.error().to_string() + "\n";
  return stay_silent();
}

// Stops polling after a record with the value "stall".
Status consume(Backend& backend, Settings settings) {
  settings.insert({{"group.id", "g"}, {"auto.offset.reset", "earliest"}});
  WEIR_TRY_ASSIGN(const auto options, log::ConsumerOptions::parse(settings));
  WEIR_TRY_ASSIGN(const auto consumer, log::Consumer::open(backend, options));
  WEIR_TRY(consumer->subscribe(kIn));
  while (true) {
    WEIR_TRY_ASSIGN(const auto records, consumer->poll(kIn, kPeriod));
    if (!records.empty() && records.back().value == "stall") {
      return stay_silent();
    }
  }
}

class Ticker : public Processor<std::string, std::string> {
 public:
  void init(Context& context) override {
    context.schedule(kPeriod, PunctuationType::kWallClockTime, [this, &context](Timestamp) {
      context.forward({.key = "key", .value = "tick-" + std::to_string(++ticks_)});
    });
  }
  void process(const Input& /*record*/) override {}

 private:
  int ticks_ = 0;
};

Topology topology_of(const std::string& role) {
  constexpr KvStore<std::string, std::string> kLatest{"latest"};
  StreamBuilder builder;
  if (role == "punctuator") {
    builder.from(kIn).process([] { return std::make_unique<Ticker>(); }).to(kOut);
  } else if (role == "ttl") {
    builder.from(kIn).to_table(kLatest).expire_after(kPeriod).to_stream().to(
        Topic<std::string, std::optional<std::string>>{"out"});
  } else if (role == "merge") {
    builder.from(kIn).merge(builder.from(Topic<std::string, std::string>{"empty"})).to(kOut);
  } else if (role == "global-table") {
    builder.global_table_from(kIn, kLatest);
  } else {
    builder.from(kIn).to_table(kLatest).to_stream().to(kOut);
  }
  return std::move(builder).build();
}

Status run_application(log::SharedLog& log, const std::string& role, Settings settings) {
  settings.insert({{"application.id", "g"}, {"state.dir", log.state_directory()}});
  WEIR_TRY_ASSIGN(const AppOptions options, AppOptions::parse(settings));
  return run_until_signal(topology_of(role), options, log);
}

Outcome reply(SessionContext& session, const std::string& text) {
  return to_outcome(session.emit_as(0, std::string("key"), text));
}

// The record's value selects the behavior.
Outcome handle(const SessionRecord& record, SessionContext& session) {
  static std::atomic<bool> is_released = false;
  const std::string command(record.record.value.view_or_empty());
  if (command == "fail" || (command == "fail-once" && record.attempt == 1)) {
    return Outcome::retry({Errc::kIo, "asked to fail"});
  }
  if (command == "release") {
    is_released = true;
  }
  while (command == "block" && !is_released && !session.is_stop_requested()) {
    block_for(milliseconds(20));
  }
  WEIR_OUTCOME_TRY(session.put_as("last", command));
  return reply(session, "done-" + command);
}

// Ignores requests to stop.
Outcome hang(const SessionRecord& /*record*/, SessionContext& /*session*/) {
  std::cerr << "handler hangs\n";
  return to_outcome(stay_silent());
}

SessionTask handle_later(const SessionRecord& /*record*/, AsyncSessionContext& session) {
  const bool has_waited = co_await session.wait_for(kPeriod);
  co_return reply(session, has_waited ? "waited" : "interrupted");
}

// The first of the two records finishes only when a second worker runs the other.
Status report_worker_exit(SessionProcessor& processor) {
  while (processor.counts().handled < 2) {
    WEIR_TRY(processor.run_once(kPeriod));
  }
  const Timestamp finished = system_clock().now();
  SessionReport report;
  while (report.at <= finished || report.workers > 1) {
    WEIR_TRY(processor.run_once(kPeriod));
    report = processor.status({.wait = Duration::zero()}).report;
  }
  std::cerr << "one worker left\n";
  return stay_silent();
}

Status run_sessions(log::SharedLog& log, const std::string& role, Settings settings) {
  SessionProcessorOptions options;
  options.group = "g";
  options.topics = {"in"};
  options.outputs = {"out"};
  const auto state_dir = settings.extract("state.dir");
  options.state_dir = state_dir.empty() ? log.state_directory() : state_dir.mapped();
  const auto worker_idle = settings.extract("worker_idle");
  if (const auto interval = settings.extract("checkpoint_interval"); !interval.empty()) {
    options.checkpoint_interval = milliseconds(std::stoi(interval.mapped()));
  }
  WEIR_TRY_ASSIGN(options.lanes, parse_session_options(settings));
  if (!worker_idle.empty()) {
    options.lanes.worker_idle = milliseconds(std::stoi(worker_idle.mapped()));
  }
  const auto handler = role == "hanging-sessions" ? hang : handle;
  WEIR_TRY_ASSIGN(const auto processor,
                  role == "async-sessions"
                      ? open_async_sessions(log, system_clock(), options, handle_later)
                      : SessionProcessor::open(log, system_clock(), options, handler));
  if (!worker_idle.empty()) {
    return report_worker_exit(*processor);
  }
  if (!settings.contains("session.lane.idle.ms")) {
    return run_until_signal(*processor);
  }
  while (processor->counts().handled == 0 || processor->signals().lanes > 0) {
    WEIR_TRY(processor->run_once(kPeriod));
  }
  std::cerr << "no lanes left\n";
  return stay_silent();
}

Status run(const std::vector<std::string>& arguments) {
  Settings settings;
  for (std::size_t i = 3; i < arguments.size(); ++i) {
    const std::size_t equals = arguments[i].find('=');
    settings[arguments[i].substr(0, equals)] = arguments[i].substr(equals + 1);
  }
  WEIR_TRY_ASSIGN(const auto log, log::SharedLog::open(arguments.at(1)));
  const std::string& role = arguments.at(2);
  if (role == "producer") {
    return produce_without_flush(*log, settings);
  }
  if (role.ends_with("sender")) {
    return produce_until_error(*log, role, settings);
  }
  if (role == "consumer") {
    return consume(*log, settings);
  }
  return role.ends_with("sessions") ? run_sessions(*log, role, settings)
                                    : run_application(*log, role, settings);
}

}  // namespace
}  // namespace weir::timer_program

int main(int argc, char** argv) {
  // A write beyond the file size limit then fails instead of ending the process.
  if (std::signal(SIGXFSZ, SIG_IGN) == SIG_ERR) {
    return 1;
  }
  const weir::Status done = weir::timer_program::run({argv, argv + argc});
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}

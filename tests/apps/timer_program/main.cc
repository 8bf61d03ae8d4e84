// The clients, applications and session handlers of timers_test.py. Each reads topic `in`, writes
// topic `out` and runs until it is killed.
//
//   timer_program DATA ROLE [SETTING=VALUE]...
#include <weir/operators/async_session.h>
#include <weir/runtime/session_settings.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/weir.h>

#include <atomic>
#include <chrono>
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

SessionTask handle_later(const SessionRecord& /*record*/, AsyncSessionContext& session) {
  const bool has_waited = co_await session.wait_for(kPeriod);
  co_return reply(session, has_waited ? "waited" : "interrupted");
}

Status run_sessions(log::SharedLog& log, const std::string& role, Settings settings) {
  SessionProcessorOptions options;
  options.group = "g";
  options.topics = {"in"};
  options.outputs = {"out"};
  options.state_dir = log.state_directory();
  if (const auto interval = settings.extract("checkpoint_interval"); !interval.empty()) {
    options.checkpoint_interval = milliseconds(std::stoi(interval.mapped()));
  }
  WEIR_TRY_ASSIGN(options.lanes, parse_session_options(settings));
  WEIR_TRY_ASSIGN(const auto processor,
                  role == "sessions"
                      ? SessionProcessor::open(log, system_clock(), options, handle)
                      : open_async_sessions(log, system_clock(), options, handle_later));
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
  if (role == "consumer") {
    return consume(*log, settings);
  }
  return role.ends_with("sessions") ? run_sessions(*log, role, settings)
                                    : run_application(*log, role, settings);
}

}  // namespace
}  // namespace weir::timer_program

int main(int argc, char** argv) {
  const weir::Status done = weir::timer_program::run({argv, argv + argc});
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}

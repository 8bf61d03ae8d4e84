// One instance of a session processor or of a pipeline with lanes, for session_cases.py.
//
//   session_program LOG FOLDER NAME [SETTING=VALUE]...
//
// LOG is a list of bootstrap servers, or the absolute path of a directory.
// A record has its session as the key and "SEQUENCE [GATE]" as the value. The handler appends
// "EVENT NAME SESSION SEQUENCE GENERATION" to FOLDER/journal when it starts and when it ends, and in
// between blocks while the file FOLDER/GATE exists. It fails while FOLDER/down or
// FOLDER/down-SESSION exists. Its reply is "SEQUENCE STATE", where the state is a hash of the
// session's history. If FOLDER/crash-NAME exists, the process is killed in its next transaction.
//
// A value "SEQUENCE:TROUBLE=TIME" changes the call until that wall-clock time: `call` blocks,
// `flood` takes 200 ms, `refuse` asks for a wait and `redrive` is dead-lettered. If FOLDER/calls
// exists, each call appends "NAME SESSION SEQUENCE RECORDS TIME" to it.
#include <weir/log/kafka_backend.h>
#include <weir/log/shared_log.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/session_settings.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/weir.h>

#include <librdkafka/rdkafka.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <dlfcn.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <span>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace weir::session_program {
namespace {

using Settings = std::map<std::string, std::string>;
using Message = Record<std::string, std::string>;
using Text = Topic<std::string, std::string>;

std::filesystem::path& crash_file() {
  static std::filesystem::path path;
  return path;
}

Outcome meet_trouble(const std::string& value) {
  const std::size_t colon = value.find(':');
  const std::size_t equals = value.find('=', colon);
  if (equals == std::string::npos) {
    return Outcome::ok();
  }
  const std::string trouble = value.substr(colon + 1, equals - colon - 1);
  const Timestamp end = std::stoll(value.substr(equals + 1));
  const auto left = [end] { return std::chrono::milliseconds(end - system_clock().now()); };
  while (trouble == "call" && left().count() > 0) {
    internal::pause_for(left());
  }
  if (left().count() <= 0) {
    return Outcome::ok();
  }
  if (trouble == "refuse") {
    return Outcome::retry({Errc::kUnavailable, "HTTP 429"}, std::chrono::milliseconds(500));
  }
  if (trouble == "redrive") {
    return Outcome::dead({Errc::kInvalidRecord, "HTTP 400"});
  }
  internal::pause_for(std::chrono::milliseconds(200));
  return Outcome::ok();
}

enum class Troubles : std::uint8_t { kMet, kIgnored };

class Handler {
 public:
  Handler(std::string folder, std::string name, Troubles troubles)
      : folder_(std::move(folder)), name_(std::move(name)), troubles_(troubles) {}

  // The journal has a failed batch as an attempt of its first record.
  template <class Lane>
  Outcome operator()(std::span<const Message> batch, Lane& lane) const {
    const std::string& key = batch.front().key;
    const auto attempt = [&](const Message& record) {
      return key + " " + std::to_string(sequence_of(record)) + " " +
             std::to_string(lane.attempt().fence.generation);
    };
    note_call(batch);
    note("start", attempt(batch.front()));
    for (const Message& record : batch) {
      if (Outcome outcome = call(record); outcome.kind != Outcome::Kind::kOk) {
        note("fail", attempt(batch.front()));
        return outcome;
      }
    }
    for (const Message& record : batch) {
      if (&record != batch.data()) {
        note("start", attempt(record));
      }
      const std::int64_t sequence = sequence_of(record);
      const std::int64_t state = (lane.state().value_or(0) * 31 + sequence + 1) % 1'000'000'007;
      lane.state() = state;
      lane.forward({.key = key, .value = std::to_string(sequence) + " " + std::to_string(state)});
      note("end", attempt(record));
    }
    return Outcome::ok();
  }

 private:
  static std::int64_t sequence_of(const Message& record) {
    std::int64_t sequence = 0;
    std::istringstream(record.value) >> sequence;
    return sequence;
  }
  Outcome call(const Message& record) const {
    std::string sequence;
    std::string gate;
    std::istringstream(record.value) >> sequence >> gate;
    while (!gate.empty() && exists(gate)) {
      internal::pause_for(std::chrono::milliseconds(10));
    }
    if (exists("down") || exists("down-" + record.key)) {
      return Outcome::retry({Errc::kIo, "the dependency is down"});
    }
    return troubles_ == Troubles::kMet ? meet_trouble(record.value) : Outcome::ok();
  }
  void note_call(std::span<const Message> batch) const {
    if (exists("calls")) {
      const std::string line =
          name_ + " " + batch.front().key + " " + std::to_string(sequence_of(batch.front())) + " " +
          std::to_string(batch.size()) + " " + std::to_string(system_clock().now()) + "\n";
      std::ofstream(folder_ / "calls", std::ios::app) << line;
    }
  }
  bool exists(const std::string& file) const { return std::filesystem::exists(folder_ / file); }
  // A single write in append mode, so the journal orders the events of all instances.
  void note(const std::string& event, const std::string& attempt) const {
    std::ofstream(folder_ / "journal", std::ios::app) << event + " " + name_ + " " + attempt + "\n";
  }

  std::filesystem::path folder_;
  std::string name_;
  Troubles troubles_;
};

std::string take(Settings& settings, const std::string& name) {
  auto setting = settings.extract(name);
  return setting.empty() ? std::string() : std::move(setting.mapped());
}

// Until then, an outage of the log is waited out.
bool& has_started() {
  static bool has_started = false;
  return has_started;
}

bool awaits_log(const Status& done) {
  return !done.ok() && !has_started() && is_retriable(done.error().code()) &&
         !is_shortage(done.error().code());
}

Result<std::unique_ptr<HttpEndpoint>> serve(HttpPages pages) {
  has_started() = true;
  WEIR_TRY_ASSIGN(auto endpoint, HttpEndpoint::open({}, std::move(pages)));
  std::cerr << "serving " + endpoint->address() + "\n";
  return endpoint;
}

template <class F>
Status run_processor(Backend& log, const SessionProcessorOptions& options, const F& handler) {
  WEIR_TRY_ASSIGN(
      const auto processor,
      SessionProcessor::open(
          log, system_clock(), options,
          typed_session_handler<std::string, std::string, std::string, std::string, std::int64_t>(
              handler)));
  WEIR_TRY_ASSIGN(const auto endpoint, serve(session_pages(*processor)));
  return run_until_signal(*processor);
}

Status run_lanes(Topology topology, const AppOptions& options, Backend& log) {
  std::atomic<bool> is_signalled = false;
  const auto signals = watch_termination_signals([&is_signalled](int) { is_signalled = true; });
  const Status done = run_until_signal(std::move(topology), options, log, [](App&) {
    has_started() = true;
    return std::shared_ptr<void>();
  });
  return is_signalled && awaits_log(done) ? Status() : done;
}

// run_until_signal() does not expose its App, so a pipeline with an endpoint runs until it is killed.
Status serve_application(Topology topology, const AppOptions& options, Backend& log) {
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(std::move(topology), options, log, {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  WEIR_TRY_ASSIGN(const auto endpoint, serve(app_pages(app)));
  Mutex mutex;
  const MutexLock lock(mutex);
  while (app.error().ok()) {
    CondVar().wait_for(mutex, std::chrono::seconds(1));
  }
  return app.error();
}

SessionProcessorOptions processor_options(const AppOptions& app, const SessionOptions& lanes) {
  SessionProcessorOptions options;
  options.group = app.application_id + "-lanes";
  options.topics = {app.application_id + ".in"};
  options.outputs = {app.application_id + ".out"};
  options.lanes = lanes;
  options.state_dir = app.state_dir;
  if (app.processing_guarantee == "exactly_once_v2") {
    options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
  }
  options.transaction_timeout = std::chrono::milliseconds(app.transaction_timeout_ms);
  options.member.emplace().session_timeout = std::chrono::milliseconds(app.session_timeout_ms);
  options.member->instance_id = app.group_instance_id;
  return options;
}

Result<std::unique_ptr<Backend>> open_log(const std::string& location,
                                          const std::string& timeout_ms) {
  std::unique_ptr<Backend> log;
  if (location.starts_with('/')) {
    WEIR_TRY_ASSIGN(log, log::SharedLog::open(location));
    return log;
  }
  log::KafkaOptions options;
  if (!timeout_ms.empty()) {
    options.api_timeout = std::chrono::milliseconds(std::stoll(timeout_ms));
  }
  WEIR_TRY_ASSIGN(log, log::KafkaBackend::open(location, options));
  return log;
}

template <class F>
Topology topology_of(const std::string& id, const SessionProcessorOptions& options,
                     const F& handler) {
  StreamBuilder builder;
  builder.from(Text::named(id + ".in"))
      .in_lanes(Lanes<std::string, std::string, std::int64_t>{"lanes"}, options, handler)
      .to(Text::named(id + ".out"));
  return std::move(builder).build();
}

// The settings are an application's, the session.* settings, `default.api.timeout.ms`, `kind`
// (processor, lanes or served-lanes) and a processor's `assignor`, `transaction` (bulk) and
// `audits`: another group's input, which it reads without troubles.
Status run(const std::vector<std::string>& arguments) {
  Settings settings;
  Settings of_sessions;
  for (std::size_t i = 4; i < arguments.size(); ++i) {
    const std::string name = arguments[i].substr(0, arguments[i].find('='));
    const bool is_of_sessions = name.starts_with("session.") && name != "session.timeout.ms";
    (is_of_sessions ? of_sessions : settings)[name] = arguments[i].substr(name.size() + 1);
  }
  const std::string kind = take(settings, "kind");
  const std::string assignor = take(settings, "assignor");
  const bool is_bulk = take(settings, "transaction") == "bulk";
  const std::string audited = take(settings, "audits");
  const std::string timeout_ms = take(settings, "default.api.timeout.ms");
  WEIR_TRY_ASSIGN(const AppOptions app, AppOptions::parse(settings));
  SessionProcessorOptions options;
  WEIR_TRY_ASSIGN(options.lanes, parse_session_options(of_sessions));
  crash_file() = std::filesystem::path(arguments.at(2)) / ("crash-" + arguments.at(3));
  WEIR_TRY_ASSIGN(const auto log, open_log(arguments.at(1), timeout_ms));
  const Handler batches(arguments.at(2), arguments.at(3),
                        audited.empty() ? Troubles::kMet : Troubles::kIgnored);
  const auto singly = [&batches](const Message& record, auto& lane) -> Outcome {
    return batches(std::span<const Message>(&record, 1), lane);
  };
  const bool takes_batches = options.lanes.batch_records_max > 1;
  if (kind == "processor") {
    options = processor_options(app, options.lanes);
    if (!assignor.empty()) {
      options.member->assignors = {assignor};
    }
    if (is_bulk) {
      options.transaction = SessionTransaction::kBulk;
    }
    if (!audited.empty()) {
      options.topics = {audited};
    }
    return takes_batches ? run_processor(*log, options, batches)
                         : run_processor(*log, options, singly);
  }
  Topology topology = takes_batches ? topology_of(app.application_id, options, batches)
                                    : topology_of(app.application_id, options, singly);
  return kind == "lanes" ? run_lanes(std::move(topology), app, *log)
                         : serve_application(std::move(topology), app, *log);
}

}  // namespace
}  // namespace weir::session_program

// Overrides librdkafka's function, so that a crash leaves records and offsets in an open transaction.
rd_kafka_error_t* rd_kafka_commit_transaction(rd_kafka_t* rk, int timeout_ms) {
  if (std::filesystem::exists(weir::session_program::crash_file())) {
    rd_kafka_flush(rk, timeout_ms);
    static_cast<void>(std::raise(SIGKILL));
  }
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): dlsym() returns void*
  const auto commit = reinterpret_cast<decltype(&rd_kafka_commit_transaction)>(
      dlsym(RTLD_NEXT, "rd_kafka_commit_transaction"));
  return commit(rk, timeout_ms);
}

int main(int argc, char** argv) {
  weir::Status done = weir::session_program::run({argv, argv + argc});
  while (weir::session_program::awaits_log(done)) {
    std::cerr << "waiting for the log: " + done.error().to_string() + "\n";
    weir::internal::pause_for(std::chrono::seconds(1));
    done = weir::session_program::run({argv, argv + argc});
  }
  std::cerr << (done.ok() ? "" : done.error().to_string() + "\n");
  return done.ok() ? 0 : 1;
}

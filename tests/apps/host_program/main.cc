// A program that embeds Weir and does what such programs do: fork, exit, throw and close descriptors.
// Its pipeline counts topic `in`, and prints each value.
//
//   host_program DATA SCENARIO [VARIANT]
#include <weir/log/kafka_backend.h>
#include <weir/runtime/allocator.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/weir.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <iostream>
#include <map>
#include <poll.h>
#include <string>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace weir::host_program {

// Its serde runs g_prepare during App::start().
struct Prepared {};
std::function<void()> g_prepare;

}  // namespace weir::host_program

template <>
struct weir::Serde<weir::host_program::Prepared> {
  using Prepared = host_program::Prepared;
  static constexpr std::string_view kName = "prepared";
  static void write(const Prepared& /*value*/, std::string& /*out*/) {}
  static Result<Prepared> read(ByteView /*bytes*/) { return Prepared(); }
  static Status write(const Prepared& /*value*/, std::string& /*out*/, SerdeContext& /*context*/) {
    return {};
  }
  static Result<Prepared> read(ByteView bytes, SerdeContext& /*context*/) { return read(bytes); }
  static Status prepare_output(SerdeContext& /*context*/) {
    host_program::g_prepare();
    return {};
  }
};

namespace weir::host_program {
namespace {

constexpr Topic<std::string, std::string> kIn{"in"};
constexpr KvStore<std::string, std::int64_t> kCounts{"counts"};
constexpr Lanes<std::string, std::string> kLanes{"lanes"};
constexpr std::chrono::minutes kPatience(1);
constexpr std::chrono::milliseconds kStep(10);
constexpr int kExitCode = 7;
// No other test listens on this loopback address, so a port that is released here stays free.
constexpr const char* kOwnHost = "127.77.0.1:0";

std::string g_data;
std::atomic<int> g_mallopts{0};
std::atomic<int> g_trims{0};
std::function<void()> g_action = [] {};  // runs for the value "act"

// Static, so that exit() destroys them.
std::unique_ptr<log::SharedLog> g_log;
std::unique_ptr<Executor> g_executor;
std::unique_ptr<App> g_app;
std::unique_ptr<log::Producer> g_producer;
std::unique_ptr<SessionProcessor> g_sessions;
std::unique_ptr<HttpEndpoint> g_http;
std::unique_ptr<SignalWatch> g_watch;

void say(const std::string& line) {
  std::cout << line + "\n" << std::flush;
}

void say(const std::string& what, const Status& status) {
  say(what + " " + (status.ok() ? "ok" : std::string(errc_name(status.error().code()))));
}

[[noreturn]] void call_exit() {
  std::exit(kExitCode);  // NOLINT(concurrency-mt-unsafe): the subject of the test
}

[[noreturn]] void throw_number() {
  throw 1;  // NOLINT(hicpp-exception-baseclass): the subject of the test
}

[[noreturn]] void wait_for_signal() {
  while (true) {
    ::pause();
  }
}

void report_child(pid_t child) {
  int status = 0;
  ::waitpid(child, &status, 0);
  say(WIFSIGNALED(status) ? "child signal " + std::to_string(WTERMSIG(status))
                          : "child exit " + std::to_string(WEXITSTATUS(status)));
}

Topology counting() {
  StreamBuilder builder;
  builder.from(kIn)
      .filter([](const std::string& value) {
        value == "act" ? g_action() : say(value);
        return true;
      })
      .group_by_key()
      .count(kCounts);
  return std::move(builder).build();
}

AppOptions options_of(const std::string& id) {
  return {.application_id = id, .state_dir = g_log->state_directory()};
}

Status open_log(const std::string& listen = "") {
  WEIR_TRY_ASSIGN(g_log, log::SharedLog::open(g_data, {.server = {.listen = listen}}));
  g_log->admin().create_topic({.name = "in", .partitions = 1}).status().ignore("it may exist");
  g_executor = make_asio_executor(1);
  WEIR_TRY_ASSIGN(g_producer, log::Producer::open(*g_log));
  return {};
}

void make_app(const AppOptions& options, Topology topology = counting(),
              std::function<Status()> before_commit = {}) {
  Environment environment{system_clock(), posix_file_system(), *g_executor};
  environment.before_commit = std::move(before_commit);
  g_app = std::make_unique<App>(std::move(topology), options, *g_log, std::move(environment));
}

Status send(const std::string& value) {
  return g_producer->send_sync(kIn, "key", value).status();
}

template <class Condition>
void wait_until(Condition condition) {
  while (!condition()) {
    ::poll(nullptr, 0, kStep.count());
  }
}

Status drain() {
  WEIR_TRY_ASSIGN(const auto watch, g_app->watch_drain());
  Result<bool> done = false;
  wait_until([&] { return !(done = watch->done()).ok() || *done; });
  return done.status();
}

Status process(const std::string& value) {
  WEIR_TRY(send(value));
  return drain();
}

Status start_app() {
  make_app(options_of("host"));
  return g_app->start();
}

Status open_sessions() {
  SessionProcessorOptions options;
  options.group = "sessions";
  options.topics = {"in"};
  WEIR_TRY_ASSIGN(g_sessions, SessionProcessor::open(*g_log, system_clock(), options,
                                                     [](const SessionRecord&, SessionContext&) {
                                                       g_action();
                                                       return Outcome::ok();
                                                     }));
  return {};
}

Status open_all(const std::string& listen = "") {
  WEIR_TRY(open_log(listen));
  WEIR_TRY(start_app());
  WEIR_TRY(open_sessions());
  WEIR_TRY_ASSIGN(const auto address, HttpEndpointOptions::parse(kOwnHost));
  WEIR_TRY_ASSIGN(g_http, HttpEndpoint::open(address, {}));
  return process("running");
}

// `order` has the initials of the objects.
void destroy_objects(const std::string& order) {
  const std::map<char, std::function<void()>> destructors{{'l', [] { g_log.reset(); }},
                                                          {'e', [] { g_executor.reset(); }},
                                                          {'a', [] { g_app.reset(); }},
                                                          {'p', [] { g_producer.reset(); }},
                                                          {'s', [] { g_sessions.reset(); }}};
  for (const char initial : order) {
    destructors.at(initial)();
    if (initial == 'l' && g_producer != nullptr) {
      say("send", send("late"));
    }
  }
}

Status count(const std::string& listen) {
  WEIR_TRY(open_log(listen));
  WEIR_TRY(start_app());
  WEIR_TRY(drain());
  WEIR_TRY_ASSIGN(const auto total, g_app->store(kCounts).get("key"));
  say("count " + std::to_string(total.value_or(0)));
  return g_app->stop(kPatience);
}

Status signal_child(const std::string& variant) {
  g_action = [variant] {
    const pid_t child = ::fork();
    if (child == 0) {
      wait_for_signal();
    }
    ::kill(child, variant == "term" ? SIGTERM : SIGINT);
    report_child(child);
  };
  std::signal(SIGINT, [](int) { ::_exit(kExitCode); });
  WEIR_TRY(open_log());
  WEIR_TRY(send("act"));
  return run_until_signal(counting(), options_of("host"), *g_log);
}

Status two_applications(const std::string& /*variant*/) {
  std::signal(SIGTERM, [](int) { ::_exit(kExitCode); });
  WEIR_TRY(open_log());
  WEIR_TRY(send("running"));
  const auto run = [](const char* id) {
    return run_until_signal(counting(), options_of(id), *g_log);
  };
  std::future<Status> other = std::async(std::launch::async, run, "other");
  say("first", run("host"));
  say("second", other.get());
  std::raise(SIGTERM);
  return {};
}

// The child lives until its standard input is closed.
Status outlived_by_child(const std::string& variant) {
  const bool is_attached = variant == "attached";
  const bool is_killed = variant != "closed";
  if (is_attached) {
    WEIR_TRY_ASSIGN(static const auto holder, log::SharedLog::open(g_data));
  }
  WEIR_TRY(open_all(is_attached ? "" : kOwnHost));
  const std::string addresses =
      is_attached ? "" : g_log->addresses().at(0) + " " + g_http->address();
  // _Fork() runs no handlers, like posix_spawn() before its exec.
  if ((is_killed ? ::fork() : ::_Fork()) == 0) {
    say(addresses);
    char byte = 0;
    ::_exit(static_cast<int>(::read(STDIN_FILENO, &byte, 1)));
  }
  if (is_killed) {
    wait_for_signal();
  }
  WEIR_TRY(g_app->stop(kPatience));
  return g_log->close();
}

Status exiting_child(const std::string& variant) {
  if (variant == "attached") {
    WEIR_TRY_ASSIGN(static const auto holder, log::SharedLog::open(g_data));
  }
  WEIR_TRY(open_all());
  g_watch = watch_termination_signals([](int) {});
  const pid_t child = ::fork();
  if (child == 0) {
    say("start", g_app->start());
    say("step", g_app->run_once(kStep));
    say("sessions", g_sessions->run_once(kStep));
    say("stop", g_app->stop(kPatience));
    say("close", g_log->close());
    g_watch.reset();
    g_http.reset();
    destroy_objects("spael");
    call_exit();
  }
  report_child(child);
  say(std::filesystem::exists(g_data + "/wal/socket") ? "served" : "not served");
  return process("still running");
}

Result<std::unique_ptr<log::Consumer>> read_first(Backend& log, const std::string& group) {
  WEIR_TRY_ASSIGN(auto consumer,
                  log::Consumer::open(log, {.group_id = group, .auto_offset_reset = "earliest"}));
  WEIR_TRY(consumer->subscribe(kIn));
  for (std::size_t count = 0; count == 0;) {
    WEIR_TRY_ASSIGN(const log::ConsumerRecords polled, consumer->poll(kStep));
    count = polled.count();
  }
  return consumer;
}

Status child_of_clients(const std::string& /*variant*/) {
  WEIR_TRY(open_log("127.0.0.1:0"));
  WEIR_TRY(send("first"));
  WEIR_TRY_ASSIGN(auto remote, log::KafkaBackend::open(g_log->addresses().at(0)));
  WEIR_TRY_ASSIGN(auto embedded_consumer, read_first(*g_log, "embedded"));
  WEIR_TRY_ASSIGN(auto remote_consumer, read_first(*remote, "remote"));
  WEIR_TRY_ASSIGN(const auto sender, log::Sender::open(*g_log));
  const pid_t child = ::fork();
  if (child == 0) {
    say("send", g_producer->send(kIn, "key", "lost"));
    say("send_sync", send("lost"));
    say("sender", sender->send(kIn, "key", "lost"));
    say("poll", embedded_consumer->poll(kStep).status());
    say("close", remote_consumer->close());
    say("new producer", log::Producer::open(*g_log).status());
    say("new remote producer", log::Producer::open(*remote).status());
    say("new consumer", log::Consumer::open(*g_log, {}).status());
    say("new remote consumer", log::Consumer::open(*remote, {}).status());
    say("new sessions", open_sessions());
    say("new app", start_app());
    embedded_consumer.reset();
    remote_consumer.reset();
    remote.reset();
    call_exit();
  }
  report_child(child);
  say("commit", embedded_consumer->commit());
  say("commit", remote_consumer->commit());
  return {};
}

Status exit_in(const std::string& place) {
  std::atexit([] { say("atexit"); });
  WEIR_TRY(open_all());
  static const auto lingering = log::Producer::open(*g_log, {.linger_ms = 60'000}).value();
  WEIR_TRY(place == "callback" ? Status() : lingering->send(kIn, "key", "queued"));
  if (place == "callback") {
    WEIR_TRY(g_producer->send(kIn, "key", "act", {}, [](const auto&) { call_exit(); }));
  } else if (place == "signal") {
    g_watch = watch_termination_signals([](int) { call_exit(); });
    std::raise(SIGTERM);
  } else if (place == "handler") {
    WEIR_TRY(g_app->stop(kPatience));
    g_action = call_exit;
    return run_until_signal(*g_sessions);
  } else if (place == "main") {
    call_exit();
  } else {
    g_action = call_exit;
    WEIR_TRY(send("act"));
  }
  wait_for_signal();
}

Status throw_in(const std::string& place) {
  WEIR_TRY(open_log());
  if (place == "callback") {
    WEIR_TRY(g_producer->send(kIn, "key", "act", {}, [](const auto&) { throw_number(); }));
    say("flush", g_producer->flush());
    return {};
  }
  g_action = place == "function" ? std::function<void()>(throw_number) : [] {};
  make_app(options_of("host"), counting(), []() -> Status { throw_number(); });
  WEIR_TRY(g_app->start());
  WEIR_TRY(send("act"));
  wait_until([] { return g_app->state() == AppState::kError; });
  say("error", g_app->error());
  return {};
}

Status without_descriptors(const std::string& when) {
  const int output = ::dup(STDOUT_FILENO);
  if (when == "later") {
    WEIR_TRY(open_log());
  }
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    ::close(descriptor);
  }
  WEIR_TRY(when == "later" ? Status() : open_log());
  WEIR_TRY(start_app());
  WEIR_TRY(process("lost"));
  std::string report = ::write(STDERR_FILENO, "x", 1) < 0 ? "refused" : "written";
  for (const char* descriptor : {"0", "1", "2"}) {
    report +=
        " " + std::filesystem::read_symlink(std::string("/proc/self/fd/") + descriptor).string();
  }
  ::dup2(output, STDOUT_FILENO);
  std::cout.clear();
  say(report);
  return {};
}

// Opens the log and the state by relative paths, and then moves to the folder `other`.
Status change_directory(const std::string& other) {
  const std::filesystem::path data(g_data);
  std::filesystem::current_path(data.parent_path());
  g_data = data.filename();
  WEIR_TRY(open_log());
  make_app({.application_id = "host", .state_dir = g_data + "/state"});
  std::filesystem::current_path(other);
  WEIR_TRY(g_app->start());
  WEIR_TRY(process("moved"));
  WEIR_TRY(g_app->stop(kPatience));
  return g_log->close();
}

// The same for a directory that is not shared, and for the state of a session processor.
Status change_directory_of_sessions(const std::string& other) {
  const std::filesystem::path data(g_data);
  std::filesystem::current_path(data.parent_path());
  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(data.filename()));
  WEIR_TRY(log->admin().create_topic({.name = "in", .partitions = 1}).status());
  SessionProcessorOptions options;
  options.group = "sessions";
  options.topics = {"in"};
  options.state_dir = data.filename() / "state";
  std::atomic<bool> is_handled{false};
  const auto handle = [&](const SessionRecord&, SessionContext&) {
    is_handled = true;
    return Outcome::ok();
  };
  WEIR_TRY_ASSIGN(const auto sessions,
                  SessionProcessor::open(*log, system_clock(), options, handle));
  std::filesystem::current_path(other);
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(*log));
  WEIR_TRY(producer->send_sync(kIn, "key", "moved").status());
  while (!is_handled) {
    WEIR_TRY(sessions->run_once(kStep));
  }
  return {};
}

Status destroy(const std::string& order) {
  WEIR_TRY(open_all());
  WEIR_TRY(g_sessions->run_once(kStep));
  destroy_objects(order);
  return count("");
}

Status misplaced_calls(const std::string& stepping) {
  WEIR_TRY(open_log());
  AppOptions options = options_of("host");
  options.manual_stepping = stepping == "manual";
  make_app(options);
  say("early stop", g_app->stop(kPatience));
  say("step", g_app->run_once(kStep));
  std::promise<void> acted;
  g_action = [&acted] {
    say("inner start", g_app->start());
    say("inner step", g_app->run_once(kStep));
    say("inner stop", g_app->stop(kPatience));
    acted.set_value();
  };
  WEIR_TRY(g_app->start());
  WEIR_TRY(send("act"));
  const std::jthread stepper([](const std::stop_token& token) {
    while (!token.stop_requested() && g_app->run_once(kStep).ok()) {
    }
  });
  acted.get_future().wait();
  std::future<Status> other = std::async(std::launch::async, [] { return g_app->stop(kPatience); });
  say("stop", g_app->stop(kPatience));
  say("other stop", other.get());
  say("restart", g_app->start());
  return {};
}

Status stop_in_lanes(const std::string& /*variant*/) {
  static std::promise<void> acted;
  WEIR_TRY(open_log());
  StreamBuilder builder;
  builder.from(kIn).in_lanes(kLanes, [](const Record<std::string, std::string>&, auto&) {
    say("inner stop", g_app->stop(Duration::max()));
    acted.set_value();
    return Outcome::ok();
  });
  make_app(options_of("host"), std::move(builder).build());
  WEIR_TRY(g_app->start());
  WEIR_TRY(send("act"));
  acted.get_future().wait();
  say("stop", g_app->stop(kPatience));
  return {};
}

Status stop_while_starting(const std::string& /*variant*/) {
  WEIR_TRY(open_log());
  WEIR_TRY(g_log->admin().create_topic({.name = "out", .partitions = 1}).status());
  g_prepare = [is_first = true]() mutable {
    if (std::exchange(is_first, false)) {
      say("early stop", std::async(std::launch::async, [] { return g_app->stop(kStep); }).get());
    }
  };
  StreamBuilder builder;
  builder.from(Topic<std::string, Prepared>{"in"}).to(Topic<std::string, Prepared>{"out"});
  make_app(options_of("host"), std::move(builder).build());
  WEIR_TRY(g_app->start());
  say("stop", g_app->stop(kPatience));
  return {};
}

Status destroy_in_function(const std::string& /*variant*/) {
  static std::promise<void> acted;
  g_action = [] {
    g_app.reset();
    acted.set_value();
  };
  WEIR_TRY(open_log());
  WEIR_TRY(start_app());
  WEIR_TRY(send("act"));
  acted.get_future().wait();
  return {};
}

// Counts the distinct keys of a minute under a small budget.
Status large_release(const std::string& variant) {
  const int keys = variant == "tuned" ? 60'000 : 250'000;
  if (variant == "tuned") {
    allow_allocator_tuning();
  }
  WEIR_TRY(open_log());
  const Timestamp began = system_clock().now() - 180'000;
  for (int key = 0; key <= keys; ++key) {
    WEIR_TRY(g_producer->send(kIn, std::to_string(key), "",
                              {.timestamp = began + (key < keys ? 0 : 120'000)}));
  }
  WEIR_TRY(g_producer->flush());
  const TimeWindows minutes = TimeWindows::tumbling(std::chrono::minutes(1), kNoGrace);
  StreamBuilder builder;
  builder.from(kIn)
      .group_by_key()
      .windowed_by(minutes)
      .emit(Emit::kOnClose, ResultTime::kWindowEnd)
      .count({"seen"})
      .to_stream()
      .group_by([](const Windowed<std::string>&, std::int64_t) { return std::string("key"); })
      .windowed_by(minutes)
      .emit(Emit::kOnClose)
      .count({"total"})
      .to_stream()
      .filter([](std::int64_t total) {
        say("count " + std::to_string(total));
        return false;
      });
  AppOptions options = options_of("host");
  options.memory_max_bytes = 16 << 20;
  make_app(options, std::move(builder).build());
  WEIR_TRY(g_app->start());
  WEIR_TRY(drain());
  say(std::string("mallopt ") + (g_mallopts > 0 ? "called" : "unused"));
  say(std::string("malloc_trim ") + (g_trims > 0 ? "called" : "unused"));
  return g_app->stop(kPatience);
}

}  // namespace

// These two replace the functions of the C library.
extern "C" int mallopt(int /*parameter*/, int /*value*/) noexcept {
  return ++g_mallopts;
}

extern "C" int malloc_trim(std::size_t /*pad*/) noexcept {
  return ++g_trims;
}

Status run(const std::string& data, const std::string& scenario, const std::string& variant) {
  const std::map<std::string, Status (*)(const std::string&)> scenarios{
      {"count", count},
      {"signal-child", signal_child},
      {"two-applications", two_applications},
      {"outlived-by-child", outlived_by_child},
      {"exiting-child", exiting_child},
      {"child-of-clients", child_of_clients},
      {"stop-in-lanes", stop_in_lanes},
      {"stop-while-starting", stop_while_starting},
      {"exit-in", exit_in},
      {"throw-in", throw_in},
      {"without-descriptors", without_descriptors},
      {"change-directory", change_directory},
      {"change-directory-of-sessions", change_directory_of_sessions},
      {"destroy", destroy},
      {"misplaced-calls", misplaced_calls},
      {"destroy-in-function", destroy_in_function},
      {"large-release", large_release}};
  g_data = data;
  return scenarios.at(scenario)(variant);
}

}  // namespace weir::host_program

int main(int argc, char** argv) {
  const weir::Status ran = weir::host_program::run(argv[1], argv[2], argc > 3 ? argv[3] : "");
  std::cerr << (ran.ok() ? "" : ran.error().to_string() + "\n");
  return ran.ok() ? 0 : 1;
}

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/console_server.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/properties_file.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"
#include "apps/weir/console_command.h"
#include "apps/weir/environment_settings.h"
#include "apps/weir/server_commands.h"

#include <weir/log/server.h>
#include <weir/log/settings.h>
#include <weir/log/shared_log.h>
#include <weir/registry/registry_server.h>
#include <weir/runtime/http_settings.h>
#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/memory_origin.h>

#include <fmt/format.h>

#include <atomic>
#include <csignal>
#include <sys/resource.h>
#include <type_traits>
#include <unistd.h>

namespace weir::cli {
namespace {

// glibc rarely reuses the space of large aligned buffers, such as those of a backup's reads, and
// keeps its pages. Without this, the process grows to several times its live heap.
class HeapTrimmer {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  void step() {
    if (const MonotonicTime now = system_clock().monotonic(); now >= due_) {
      due_ = now + kInterval;
      weir::internal::return_free_pages();
    }
  }

 private:
  MonotonicTime due_{};
};

// Completes `options.console` from the configuration file and the environment.
Result<log::SharedLogOptions> read_serve_settings(ServeOptions& options,
                                                  const EnvironmentSettings& environment) {
  log::SharedLogOptions settings;
  std::map<std::string, std::string>& properties = settings.server.properties;
  if (!options.config_file.empty()) {
    WEIR_TRY_ASSIGN(properties, read_properties_file(options.config_file));
  }
  environment.apply_to(properties);
  WEIR_TRY_ASSIGN(options.console, take_console_settings(properties, options.console));
  std::map<std::string, std::string> of_log;
  for (const SettingDescription& setting : log::log_settings()) {
    of_log.insert(properties.extract(setting.name));
  }
  WEIR_TRY(settings.log.set(of_log));
  if (!options.http.empty()) {
    properties[kHttpListen] = options.http;
  }
  settings.cluster = options.node;
  const bool has_address =
      !options.listen.empty() || properties.contains("listeners") || options.node.is_set();
  settings.server.listen = has_address ? options.listen : "127.0.0.1:9092";
  settings.server.allow_unauthenticated = options.allow_unauthenticated;
  WEIR_TRY(settings.server.validate());
  if (!options.schema_registry.empty()) {
    WEIR_TRY(HttpEndpointOptions::parse(options.schema_registry));
  }
  return settings;
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
  }
}

// `Listening` is log::Server or log::SharedLog.
template <class Listening>
void announce_addresses(const CommonOptions& common, const Listening& server) {
  if (const std::string http = server.http_address(); !http.empty() && !common.quiet) {
    say("{}: serving /metrics and /health on http://{}\n", kProgram, http);
  }
  Output out;
  for (const std::string& address : server.addresses()) {
    out.line(common.format == Format::kText ? fmt::format("listening on {}", address)
                                            : report::json_text({{"listening", address}}));
  }
}

// Starts the schema registry and the console, if requested, and prints all addresses. Returns when
// `wait` has.
template <class Listening>
Status announce_and_wait(const CommonOptions& common, const ServeOptions& options, Backend& backend,
                         Listening& server, const std::function<void()>& wait) {
  std::unique_ptr<RegistryServer> registry;
  if (!options.schema_registry.empty()) {
    WEIR_TRY_ASSIGN(auto access, log::HttpAccess::of(server));
    WEIR_TRY_ASSIGN(
        registry, RegistryServer::start(backend, std::move(access),
                                        {.listen = options.schema_registry,
                                         .allow_unauthenticated = options.allow_unauthenticated}));
  }
  ConsoleServer::Subject subject{.program = "weir serve", .state_directory = common.state_dir};
  if constexpr (std::is_same_v<Listening, log::Server>) {
    subject.server = &server;
  }
  WEIR_TRY_ASSIGN(const auto web, ConsoleServer::open(options.console, backend, subject));
  announce_addresses(common, server);
  if (registry != nullptr) {
    Output().line(common.format == Format::kText
                      ? fmt::format("schema registry on {}", registry->url())
                      : report::json_text({{"schema_registry", registry->url()}}));
  }
  if (web != nullptr) {
    announce_console(common, web->url());
  }
  if (!common.quiet) {
    say("{}: {}\n", kProgram, describe_memory_budget());
  }
  wait();
  return {};
}

Status serve_as_node(const CommonOptions& common, const ServeOptions& options,
                     const log::SharedLogOptions& settings, const std::atomic<bool>& is_stopping,
                     Bell& bell) {
  WEIR_TRY_ASSIGN(const auto node, log::SharedLog::open(common.data, settings));
  const Status served = announce_and_wait(common, options, *node, *node, [&] {
    HeapTrimmer trimmer;
    while (!is_stopping && node->failure().ok()) {
      // Only for its messages: a server keeps waiting for the other nodes.
      node->wait_until_ready([&] { return is_stopping.load(); })
          .ignore("close() reports a failure");
      bell.wait(std::chrono::milliseconds(100));
      trimmer.step();
    }
  });
  const Status closed = node->close();
  return served.ok() ? closed : served;
}

Status serve_until_stopped(const CommonOptions& common, ServeOptions options) {
  if (common.is_cluster()) {
    return Error(Errc::kInvalidArgument,
                 "serve works on a data directory; use --data instead of --bootstrap-server");
  }
  WEIR_TRY_ASSIGN(const auto environment, EnvironmentSettings::read(environ));
  const Result<log::SharedLogOptions> configured = read_serve_settings(options, environment);
  if (!configured.ok()) {
    return environment.explain(configured.error());
  }
  const log::SharedLogOptions& settings = *configured;
  raise_descriptor_limit();  // before the log derives its own limit from it
  std::signal(SIGPIPE, SIG_IGN);
  Bell bell;
  std::atomic<bool> is_stopping{false};
  const StopSignal stop([&] {
    is_stopping = true;
    bell.ring();
  });

  if (settings.cluster.is_set()) {
    return serve_as_node(common, options, settings, is_stopping, bell);
  }
  WEIR_TRY_ASSIGN(const auto served, log::EmbeddedLog::open(common.data, settings.log));
  Result<std::unique_ptr<log::Server>> server = log::Server::start(*served, settings.server);
  Status ran = server.status();
  if (server.ok()) {
    ran = announce_and_wait(common, options, *served, **server, [&] {
      HeapTrimmer trimmer;
      while (!is_stopping) {
        bell.wait(HeapTrimmer::kInterval);
        trimmer.step();
      }
    });
    server->reset();
  }
  const Status closed = served->close();
  return ran.ok() ? closed : ran;
}

}  // namespace

int serve(const CommonOptions& common, const ServeOptions& options) {
  const Status done = serve_until_stopped(common, options);
  return done.ok() ? kOk : report(kProgram, done.error());
}

}  // namespace weir::cli

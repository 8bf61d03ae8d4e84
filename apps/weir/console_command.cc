#include "apps/weir/console_command.h"

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/console_options.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/log_wait.h"
#include "apps/lib/cli/properties_file.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/registry_options.h"

#include <weir/console/console.h>
#include <weir/runtime/http_endpoint.h>

#include <fmt/format.h>

#include <atomic>
#include <csignal>

namespace weir::cli {
namespace {

struct ConsoleCommandOptions {
  std::string listen = "8080";
  ConsoleSettings flags;
  RegistryOptions registry;
  std::vector<std::string> app_addresses;
};

Result<ConsoleScope> read_console_scope(const CommonOptions& common,
                                        const ConsoleCommandOptions& options) {
  for (const std::string& address : options.app_addresses) {
    WEIR_TRY(HttpEndpointOptions::parse(address));
  }
  WEIR_TRY_ASSIGN(const SerdeEnvironment remote, open_remote_registry(options.registry));
  return ConsoleScope{.schema_registry = remote.schema_registry,
                      .state_directory = common.state_dir,
                      .app_addresses = options.app_addresses,
                      .program = "weir console"};
}

Result<std::unique_ptr<Console>> start_directory_console(const CommonOptions& common,
                                                         const ConsoleOptions& settings,
                                                         const ConsoleScope& scope) {
  std::map<std::string, std::string> properties;
  if (!common.command_config.empty()) {
    WEIR_TRY_ASSIGN(properties, read_properties_file(common.command_config));
    properties.erase("bootstrap.servers");
  }
  return Console::start_on_directory(common.data, settings, scope, properties);
}

Status run_console(const CommonOptions& common, const ConsoleCommandOptions& options) {
  WEIR_TRY_ASSIGN(ConsoleOptions settings, ConsoleOptions::parse(options.flags));
  settings.listen = options.listen;
  WEIR_TRY_ASSIGN(ConsoleScope scope, read_console_scope(common, options));
  std::signal(SIGPIPE, SIG_IGN);
  Bell bell;
  std::atomic<bool> is_stopping = false;
  LogWait wait(AtOutage::kWait);
  const StopSignal stop([&] {
    is_stopping = true;
    wait.stop();
    bell.ring();
  });

  std::unique_ptr<LogHandle> cluster;
  std::unique_ptr<Console> running;
  if (common.is_cluster()) {
    Result<std::unique_ptr<LogHandle>> opened = wait.open(common, Access::kRead);
    if (is_stopping) {
      return {};  // it has nothing to finish
    }
    WEIR_TRY_ASSIGN(cluster, std::move(opened));
    scope.cluster = {cluster->cluster_id(), cluster->bootstrap_servers(), cluster->kafka_options()};
    scope.state_directory = cluster->state_directory();
    WEIR_TRY_ASSIGN(running, Console::start(cluster->backend(), settings, scope));
  } else {
    WEIR_TRY_ASSIGN(running, start_directory_console(common, settings, scope));
  }
  announce_console(common, running->url());
  if (!common.quiet) {
    say("{}: anyone who has the token can {} everything that this process can; Ctrl-C stops it\n",
        kProgram, settings.allow_writes ? "read and write" : "read");
  }
  while (!is_stopping) {
    bell.wait(std::chrono::hours(1));
  }
  return {};
}

int console_command(const CommonOptions& common, const ConsoleCommandOptions& options) {
  const Status done = run_console(common, options);
  return done.ok() ? kOk : report(kProgram, done.error());
}

}  // namespace

void announce_console(const CommonOptions& common, const std::string& url) {
  Output().line(common.format == Format::kText ? fmt::format("console on {}", url)
                                               : report::json_text({{"console", url}}));
}

void define_console_command(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"console",
       "Serve the web console for a data directory or a cluster",
       {"weir console", "weir console --bootstrap-server kafka:9092 --listen 8081"},
       "Runs until SIGINT or SIGTERM. Other programs can start and stop on the directory."},
      console_command);
  command
      .add_option("--listen", options.listen, "Address of the console; HOST defaults to 127.0.0.1")
      ->type_name("[HOST:]PORT")
      ->capture_default_str();
  repeatable(command.add_option("--app-address", options.app_addresses,
                                "The --http address of an application on another machine"),
             "HOST:PORT");
  add_registry_options(command, options.registry);
  add_console_companions(command, options.flags, "--");
}

}  // namespace weir::cli

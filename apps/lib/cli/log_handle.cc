#include "apps/lib/cli/log_handle.h"

#include "apps/lib/cli/properties_file.h"

#include <weir/log/kafka_backend.h>
#include <weir/operators/session_status.h>
#include <weir/runtime/file_system.h>

#include <fmt/format.h>

#include <csignal>

namespace weir::cli {
namespace {

using Properties = std::map<std::string, std::string>;

Result<Properties> client_properties(const LogLocation& location) {
  if (location.command_config.empty()) {
    return Properties();
  }
  WEIR_TRY_ASSIGN(Properties properties, read_properties_file(location.command_config));
  properties.erase("bootstrap.servers");  // the command line takes precedence
  return properties;
}

// Any other property suggests that the user meant a cluster.
Status check_directory_properties(const LogLocation& location) {
  if (location.command_config.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const Properties properties, read_properties_file(location.command_config));
  if (properties.size() == 1 && properties.contains("default.api.timeout.ms")) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               "--command-config requires --bootstrap-server, or the --data of a running node, "
               "unless it sets only default.api.timeout.ms");
}

Result<std::unique_ptr<log::SharedLog>> open_shared(const LogLocation& location) {
  log::SharedLogOptions options;
  options.cluster = location.node;
  WEIR_TRY_ASSIGN(options.cluster.client_properties, client_properties(location));
  options.server.listen = location.listen;
  options.server.allow_unauthenticated = location.allow_unauthenticated;
  if (!location.server_config.empty()) {
    WEIR_TRY_ASSIGN(options.server.properties, read_properties_file(location.server_config));
  }
  WEIR_TRY_ASSIGN(auto shared, log::SharedLog::open(location.data, options));
  for (const std::string& address : shared->addresses()) {
    say("listening on {}\n", address);
  }
  return shared;
}

}  // namespace

Result<std::unique_ptr<LogHandle>> LogHandle::open(const LogLocation& location, Access access) {
  // A closed pipe (`| head`) must not terminate a writer before it has closed the log, unless the
  // program has a handler for that.
  if (struct sigaction present{}; access != Access::kRead &&
                                  ::sigaction(SIGPIPE, nullptr, &present) == 0 &&
                                  present.sa_handler == SIG_DFL) {
    std::signal(SIGPIPE, SIG_IGN);
  }
  std::unique_ptr<LogHandle> handle(new LogHandle());
  const bool is_node_directory =
      !location.is_cluster() && log::SharedLog::find_node(location.data).has_value();
  if (location.is_cluster() || (is_node_directory && access == Access::kRead)) {
    WEIR_TRY_ASSIGN(log::NodeAccess cluster, locate_cluster(location));
    WEIR_TRY(handle->connect(std::move(cluster)));
    // A checkpoint is valid only for the cluster whose changelog it was built from.
    handle->state_directory_ =
        is_node_directory ? join_path(location.data, "state")
                          : join_path("./weir-state", state_folder_of(handle->cluster_id()));
  } else {
    if (!is_node_directory && !location.node.is_set()) {
      WEIR_TRY(check_directory_properties(location));
    }
    WEIR_TRY(handle->open_directory(location, access));
  }
  if (!location.state_dir.empty()) {
    handle->state_directory_ = location.state_dir;
  }
  return handle;
}

Result<log::NodeAccess> LogHandle::locate_cluster(const LogLocation& location) {
  WEIR_TRY_ASSIGN(const Properties properties, client_properties(location));
  if (location.is_cluster()) {
    return log::NodeAccess{.cluster_id = {},
                           .bootstrap_servers = location.bootstrap_server,
                           .kafka_options = {.properties = properties}};
  }
  if (std::optional<log::NodeAccess> node = log::SharedLog::find_node(location.data, properties)) {
    return std::move(*node);
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("no cluster node is running on {}; select a cluster with "
                           "--bootstrap-server, or a running node with --data",
                           location.data));
}

Status LogHandle::connect(log::NodeAccess cluster) {
  WEIR_TRY_ASSIGN(auto client,
                  log::KafkaBackend::open(cluster.bootstrap_servers, cluster.kafka_options));
  cluster_ = std::move(cluster);
  cluster_.cluster_id = client->cluster_id();
  backend_ = std::move(client);
  return {};
}

Status LogHandle::open_directory(const LogLocation& location, Access access) {
  if ((access == Access::kWrite || access == Access::kExclusive) &&
      !path_exists(posix_file_system(), join_path(location.data, "log/meta.properties"))) {
    return Error(Errc::kNotFound,
                 fmt::format("{} is not a Weir data directory (it has no log/meta.properties); "
                             "select one with --data, or create one with: weir topic create TOPIC",
                             location.data));
  }
  if (access == Access::kRead || access == Access::kExclusive) {
    WEIR_TRY_ASSIGN(auto directory,
                    log::EmbeddedLog::open(location.data, {.read_only = access == Access::kRead}));
    embedded_ = directory.get();
    state_directory_ = directory->state_directory();
    backend_ = std::move(directory);
    return {};
  }
  WEIR_TRY_ASSIGN(auto shared, open_shared(location));
  shared_ = shared.get();
  embedded_ = shared->embedded();
  if (const log::NodeAccess* const node = shared->node_access()) {
    cluster_ = *node;
  }
  state_directory_ = shared->state_directory();
  backend_ = std::move(shared);
  return {};
}

Status LogHandle::wait_until_ready(const std::function<bool()>& is_cancelled) {
  return shared_ != nullptr ? shared_->wait_until_ready(is_cancelled) : Status();
}

Status LogHandle::close() {
  if (shared_ != nullptr) {
    return shared_->close();
  }
  return embedded_ != nullptr ? embedded_->close() : Status();
}

}  // namespace weir::cli

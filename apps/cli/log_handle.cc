#include "apps/cli/log_handle.h"

#include "apps/cli/properties_file.h"

#include <weir/log/kafka_backend.h>
#include <weir/operators/session_status.h>
#include <weir/runtime/file_system.h>

#include <fmt/core.h>

#include <csignal>

namespace weir::cli {
namespace {

Result<std::unique_ptr<log::SharedLog>> open_shared(const LogLocation& location) {
  log::SharedLogOptions options;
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

Result<std::unique_ptr<log::KafkaBackend>> open_cluster(const LogLocation& location) {
  log::KafkaOptions options;
  if (!location.command_config.empty()) {
    WEIR_TRY_ASSIGN(options.properties, read_properties_file(location.command_config));
    options.properties.erase("bootstrap.servers");  // the command line takes precedence
  }
  return log::KafkaBackend::open(location.bootstrap_server, options);
}

}  // namespace

Result<std::unique_ptr<LogHandle>> LogHandle::open(const LogLocation& location, Access access) {
  if (access != Access::kRead) {
    // A closed pipe (`| head`) must not terminate a writer before it has closed the log.
    std::signal(SIGPIPE, SIG_IGN);
  }
  std::unique_ptr<LogHandle> handle(new LogHandle());
  if (location.is_cluster()) {
    WEIR_TRY_ASSIGN(auto cluster, open_cluster(location));
    // A checkpoint is valid only for the cluster whose changelog it was built from.
    handle->state_directory_ = join_path("./weir-state", state_folder_of(cluster->cluster_id()));
    handle->cluster_id_ = cluster->cluster_id();
    handle->backend_ = std::move(cluster);
  } else {
    WEIR_TRY(handle->open_directory(location, access));
  }
  if (!location.state_dir.empty()) {
    handle->state_directory_ = location.state_dir;
  }
  return handle;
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
  state_directory_ = shared->state_directory();
  backend_ = std::move(shared);
  return {};
}

Status LogHandle::close() {
  if (shared_ != nullptr) {
    return shared_->close();
  }
  return embedded_ != nullptr ? embedded_->close() : Status();
}

}  // namespace weir::cli

#include "apps/lib/main/app_log.h"

#include "apps/lib/main/transient_log.h"
#include "apps/lib/main/unsynced_files.h"

#include <weir/log/kafka_backend.h>
#include <weir/operators/session_status.h>

#include <utility>

namespace weir::main_program {

Status AppLog::open(const StartOptions& options) {
  const bool is_cluster = !options.bootstrap_servers.empty();
  if (is_cluster && !options.data.empty()) {
    return Error(Errc::kInvalidConfig,
                 "StartOptions has both data and bootstrap_servers; give one of them, and name the "
                 "folder for a cluster's local state in settings.state_dir");
  }
  if (is_cluster) {
    WEIR_TRY_ASSIGN(auto client,
                    log::KafkaBackend::open(options.bootstrap_servers,
                                            {.properties = options.client_properties}));
    // A checkpoint is valid only for the cluster whose changelog it was built from.
    state_directory_ = join_path("./weir-state", state_folder_of(client->cluster_id()));
    backend_ = std::move(client);
  } else if (!options.data.empty()) {
    log::SharedLogOptions sharing;
    sharing.cluster.client_properties = options.client_properties;
    WEIR_TRY_ASSIGN(auto shared, log::SharedLog::open(options.data, sharing));
    shared_ = shared.get();
    state_directory_ = shared->state_directory();
    backend_ = std::move(shared);
  } else if (!options.client_properties.empty()) {
    return Error(Errc::kInvalidConfig,
                 "StartOptions has client_properties, but no cluster; set bootstrap_servers");
  } else {
    WEIR_TRY_ASSIGN(state_directory_, temporary_.create("weir-state"));
    backend_ = std::make_unique<TransientLog>();
    is_in_memory_ = true;
  }
  return {};
}

AppOptions AppLog::adapt(AppOptions settings) const {
  settings.manual_stepping = false;
  if (settings.state_dir.empty() || is_in_memory_) {
    settings.state_dir = state_directory_;
  }
  if (is_in_memory_) {
    // No task can resume, so nothing is repeated and transactions would add nothing.
    settings.task_timeout_ms = 0;
    settings.processing_guarantee = "at_least_once";
    settings.group_instance_id.clear();
    settings.auto_offset_reset = "earliest";
    settings.repartition_purge_interval_ms = 0;
  }
  return settings;
}

Environment AppLog::environment(Executor& executor) const {
  return {.clock = system_clock(),
          .files = is_in_memory_ ? unsynced_files() : posix_file_system(),
          .executor = executor,
          .keeps_state = !is_in_memory_};
}

}  // namespace weir::main_program

#pragma once

#include "apps/lib/console/view_state.h"

#include <weir/log/shared_log.h>
#include <weir/runtime/backend.h>

#include <memory>
#include <optional>
#include <string>

namespace weir {
class SchemaRegistry;
}

namespace weir::console {

// The log as one request sees it. The console of a directory changes to another view when a process
// starts or stops holding the directory, so only `state` may keep these pointers.
struct LogView {
  Backend* backend = nullptr;  // never null
  // Set if the log is open in this process, possibly read-only.
  log::EmbeddedLog* embedded = nullptr;
  // Set if the log was opened as a SharedLog: as the holder, attached, or as a node.
  log::SharedLog* shared = nullptr;
  // Set if this process serves `embedded` with a server of its own, as a standalone `weir serve`.
  const log::Server* server = nullptr;
  // Set for a Weir cluster and for Apache Kafka: the arguments of ClusterAdmin::open().
  std::optional<log::NodeAccess> cluster = {};
  // Set if `backend` is a client of the process that holds the directory, on its Unix socket.
  std::optional<log::NodeAccess> holder = {};
  // Never null. The built-in registry, unless the program has another. Reads create no topic.
  std::shared_ptr<SchemaRegistry> schemas = {};
  std::string directory = {};        // the data directory; empty if it is unknown or there is none
  std::string state_directory = {};  // of applications; empty if it is unknown
  // Never null. Keep here whatever refers to `backend` and outlives a request.
  std::unique_ptr<ViewState> state = std::make_unique<ViewState>();
};

}  // namespace weir::console

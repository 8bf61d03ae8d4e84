#include "log/client/kafka/unix_socket.h"
#include "log/server/shared/attached_log.h"
#include "log/server/shared/bootstrap_file.h"
#include "log/server/shared/held_log.h"
#include "log/server/shared/node_guest_log.h"
#include "log/server/shared/node_log.h"
#include "log/server/socket/attach_socket.h"
#include "log/server/socket/node_settings.h"
#include "log/storage/partition/notifier.h"

#include <weir/log/shared_log.h>
#include <weir/runtime/internal/host_process.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

Error still_locked(const Error& locked, std::string_view reason) {
  return Error(Errc::kLocked, fmt::format("{}; {}", locked.message(), reason));
}

Result<std::unique_ptr<SharedLog>> hold_directory(const std::string& path,
                                                  const SharedLogOptions& options,
                                                  HeldLog::Role role) {
  if (options.cluster.is_set()) {
    WEIR_TRY_ASSIGN(auto node, NodeLog::start(path, options));
    return std::unique_ptr<SharedLog>(std::move(node));
  }
  WEIR_TRY_ASSIGN(auto held, HeldLog::hold(path, options, role));
  return std::unique_ptr<SharedLog>(std::move(held));
}

// Why this process cannot attach to another holder; empty if it can.
std::string_view reason_to_hold(const SharedLogOptions& options) {
  if (options.cluster.is_set()) {
    return "each node needs a data directory of its own";
  }
  const bool listens =
      !options.server.listen.empty() || options.server.properties.contains("listeners");
  return listens ? "only the holder of a directory can listen for Kafka clients" : "";
}

}  // namespace

std::optional<NodeAccess> SharedLog::find_node(
    const std::string& path, const std::map<std::string, std::string>& client_properties) {
  std::optional<NodeAccess> access = read_bootstrap_file(path);
  if (access) {
    access->kafka_options.properties =
        with_client_defaults(client_properties, access->kafka_options.properties);
  }
  return access;
}

Result<std::unique_ptr<SharedLog>> SharedLog::open(const std::string& path,
                                                   const SharedLogOptions& options) {
  const std::string root = weir::internal::absolute_path(nullptr, path);
  if (options.log.read_only || options.log.files != nullptr) {
    return Error(Errc::kInvalidArgument,
                 "a SharedLog is writable and on the machine's disk; use EmbeddedLog for "
                 "read_only or another file system");
  }
  WEIR_TRY(options.cluster.validate());
  const MonotonicTime deadline = system_clock().monotonic() + options.attach_timeout;
  const std::string_view must_hold = reason_to_hold(options);
  HeldLog::Role role = HeldLog::Role::kFirst;
  for (Notifier pause;; pause.wait(0, std::chrono::milliseconds(5))) {
    Result<std::unique_ptr<SharedLog>> held = hold_directory(root, options, role);
    if (held.ok()) {
      return held;
    }
    role = HeldLog::Role::kSuccessor;  // others may be attached to the present holder
    // A node writes its bootstrap file before it opens the socket, so the socket is tried first.
    const Status served = kafka::probe_unix_socket(join_path(root, kAttachSocket));
    if (auto node = find_node(root, options.cluster.client_properties); node && must_hold.empty()) {
      return NodeGuestLog::connect(root, std::move(*node));
    }
    if (held.error().code() != Errc::kLocked) {
      return held;
    }
    if (served.ok() && must_hold.empty()) {
      WEIR_TRY_ASSIGN(auto attached, AttachedLog::attach(root, options));
      return std::unique_ptr<SharedLog>(std::move(attached));
    }
    if (system_clock().monotonic() >= deadline) {
      return still_locked(held.error(),
                          must_hold.empty()
                              ? fmt::format("it does not serve other processes, or is still "
                                            "recovering ({})",
                                            served.error().message())
                              : std::string(must_hold));
    }
  }
}

}  // namespace weir::log

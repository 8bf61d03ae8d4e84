#include "log/server/shared/attached_log.h"

#include "log/directory/log_directory.h"
#include "log/server/socket/attach_socket.h"

#include <fmt/format.h>

#include <filesystem>

namespace weir::log {

Result<std::unique_ptr<AttachedLog>> AttachedLog::attach(const std::string& path,
                                                         const SharedLogOptions& options) {
  // Reconnections and the takeover must not depend on the working directory at that time.
  std::error_code failure;
  const std::string root = std::filesystem::absolute(path, failure);
  if (failure) {
    return Error(Errc::kNotFound, fmt::format("cannot resolve {}: {}", path, failure.message()));
  }
  std::unique_ptr<AttachedLog> log(new AttachedLog());
  log->state_directory_ = DirectoryLayout(path).state;
  WEIR_TRY_ASSIGN(log->successor_, Successor::watch(root, options));
  KafkaOptions client{.unix_socket = join_path(root, kAttachSocket)};
  const auto& properties = options.cluster.client_properties;
  if (const auto timeout = properties.find("default.api.timeout.ms"); timeout != properties.end()) {
    client.properties.insert(*timeout);  // the others are for a node's listeners
  }
  WEIR_TRY_ASSIGN(log->client_, KafkaBackend::open("127.0.0.1:1", client));
  return log;
}

}  // namespace weir::log

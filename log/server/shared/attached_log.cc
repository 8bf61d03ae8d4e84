#include "log/server/shared/attached_log.h"

#include "log/directory/log_directory.h"
#include "log/server/socket/attach_socket.h"

namespace weir::log {

Result<std::unique_ptr<AttachedLog>> AttachedLog::attach(const std::string& path,
                                                         const SharedLogOptions& options) {
  std::unique_ptr<AttachedLog> log(new AttachedLog());
  log->state_directory_ = DirectoryLayout(path).state;
  WEIR_TRY_ASSIGN(log->successor_, Successor::watch(path, options));
  KafkaOptions client{.unix_socket = join_path(path, kAttachSocket)};
  const auto& properties = options.cluster.client_properties;
  if (const auto timeout = properties.find("default.api.timeout.ms"); timeout != properties.end()) {
    client.properties.insert(*timeout);  // the others are for a node's listeners
  }
  WEIR_TRY_ASSIGN(log->client_, KafkaBackend::open("127.0.0.1:1", client));
  return log;
}

}  // namespace weir::log

#include "log/client/embedded/embedded_log_state.h"
#include "log/server/socket/served_log_settings.h"
#include "log/server/socket/socket_server.h"

#include <weir/log/server.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {
namespace {

std::string recovery_problems(const EmbeddedLog& log) {
  std::string problems;
  for (const PartitionRecovery& partition : log.recovery().partitions) {
    if (!partition.failure.ok()) {
      problems += fmt::format("{}\n", partition.failure.error().message());
    }
  }
  return problems;
}

}  // namespace

Result<std::unique_ptr<Server>> Server::start(EmbeddedLog& log, const ServerOptions& options) {
  LogDirectory& directory = *log.state_->directory;
  if (directory.read_only()) {
    return Error(Errc::kReadOnly,
                 fmt::format("cannot serve {}: it is open read-only; open it for writing",
                             directory.layout().root));
  }
  WEIR_TRY_ASSIGN(ServerConfig config, ServerConfig::parse(options));
  adopt_log_settings(directory, log.state_->maintained->options(), config);
  WEIR_TRY_ASSIGN(auto server, SocketServer::bind(directory, std::move(config)));
  server->keep(log);
  WEIR_TRY(server->serve(nullptr, [&log] { return recovery_problems(log); }));
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace weir::log

#include "log/server/shared/held_log.h"

#include "log/client/embedded/embedded_admin.h"
#include "log/directory/directory_coordinators.h"
#include "log/storage/partition/notifier.h"

#include <chrono>

namespace weir::log {
namespace {

LogDirectory& directory_of(EmbeddedLog& log) {
  return static_cast<EmbeddedAdmin&>(log.admin()).directory();
}

// Tasks that use time wait for a growth, and each successor would first wait for the producers again.
void await_growth(const LogDirectory& directory) {
  constexpr Duration kWaitMax = std::chrono::seconds(5);
  Notifier pause;
  for (Duration waited{}; waited < kWaitMax && directory.is_growing();
       waited += kGrowthPollInterval) {
    pause.wait(0, kGrowthPollInterval);
  }
}

}  // namespace

Result<std::unique_ptr<HeldLog>> HeldLog::hold(const std::string& path,
                                               const SharedLogOptions& options, Role role) {
  WEIR_TRY_ASSIGN(auto log, EmbeddedLog::open(path, options.log));
  if (role == Role::kSuccessor) {
    directory_of(*log).coordinators().members().await_attached();
  }
  Result<std::unique_ptr<Server>> server = Server::start(*log, options.server);
  if (!server.ok()) {
    log->close().ignore("the server's error is the cause");
    return std::move(server).error();
  }
  return std::unique_ptr<HeldLog>(new HeldLog(std::move(log), std::move(server).value()));
}

Status HeldLog::with_server(const std::function<Status(const Server&)>& use) {
  const MutexLock lock(mutex_);
  return server_ != nullptr ? use(*server_) : Error(Errc::kClosed, "the log is closed");
}

Status HeldLog::close() {
  WEIR_TRY(check_attended());
  const bool is_serving = with_server([](const Server&) { return Status(); }).ok();
  if (is_serving) {
    await_growth(directory_of(*log_));
  }
  const MutexLock lock(mutex_);
  server_.reset();
  return log_->close();
}

}  // namespace weir::log

#include "log/server/socket/request_services.h"

namespace weir::log {

RequestServices::RequestServices(LogDirectory& directory, const ServerConfig& config)
    : directory_(directory), config_(config) {
  if (!config.users_file.empty()) {
    users_ = std::make_unique<UserStore>(posix_file_system(), config.users_file);
    sasl_executor_ = make_asio_executor(1);
  }
}

Broker& RequestServices::broker() {
  if (broker_ == nullptr) {
    storage_ = make_asio_executor(config_.storage_threads);
    coordination_ = make_asio_executor(config_.coordination_threads);
    broker_ = Broker::create(directory_, {.storage = *storage_, .coordination = *coordination_},
                             config_.broker);
  }
  return *broker_;
}

std::shared_ptr<SaslSession> RequestServices::new_sasl_session() {
  return std::make_shared<SaslSession>(config_.sasl_mechanisms, *users_);
}

}  // namespace weir::log

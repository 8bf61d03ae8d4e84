#include "log/server/socket/request_services.h"

#include "log/cluster/node/cluster_node.h"
#include "log/server/security/stored_credentials.h"

#include <utility>

namespace weir::log {

RequestServices::RequestServices(LogDirectory& directory, const ServerConfig& config)
    : directory_(directory), config_(config), quotas_(config.limits.quota_burst) {
  if (!config.users_file.empty()) {
    users_ =
        std::make_unique<UserStore>(posix_file_system(), config.users_file,
                                    [this](const std::string& user) { return find_stored(user); });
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

ClientThrottle RequestServices::new_throttle(std::string_view principal) {
  return {directory_.metadata(), quotas_, principal};
}

std::shared_ptr<SaslSession> RequestServices::new_sasl_session(
    std::optional<SaslIdentity> previous) {
  return std::make_shared<SaslSession>(config_.sasl_mechanisms, *users_,
                                       config_.limits.session_lifetime, std::move(previous));
}

// Outdated credentials would admit a deleted user, or refuse a new one with an error that is fatal.
Result<std::vector<ScramVerifier>> RequestServices::find_stored(const std::string& user) {
  const ClusterNode* const node = config_.broker.cluster;
  has_caught_up_ = has_caught_up_ || node == nullptr || node->is_ready();
  if (!has_caught_up_) {
    return Error(
        Errc::kUnavailable,
        "this node does not have the cluster's current users yet; the client should retry");
  }
  return stored_verifiers(directory_.metadata(), user);
}

}  // namespace weir::log

#pragma once

#include "log/coordinator/api/group_api.h"
#include "log/coordinator/share/share_state_api.h"
#include "log/server/broker/broker.h"
#include "log/server/broker/scheduler.h"

#include <memory>

namespace weir::log::broker {

// The coordinators of the node, or of the standalone directory. They outlive the broker.
struct CoordinatorApis {
  GroupApi& groups;
  ShareStateApi& share_state;
};
CoordinatorApis coordinator_apis(LogDirectory& directory, const BrokerOptions& options);
std::shared_ptr<GroupApi> group_api(LogDirectory& directory, const BrokerOptions& options);

// While it lives, the coordination pool runs the tasks of a standalone directory's coordinators,
// which have no thread of their own.
class CoordinatorHelper {
 public:
  CoordinatorHelper(LogDirectory& directory, std::shared_ptr<Scheduler> scheduler);
  ~CoordinatorHelper();
  CoordinatorHelper(const CoordinatorHelper&) = delete;
  CoordinatorHelper& operator=(const CoordinatorHelper&) = delete;

 private:
  LogDirectory& directory_;
  const std::uint64_t id_;
};

}  // namespace weir::log::broker

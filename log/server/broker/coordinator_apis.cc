#include "log/server/broker/coordinator_apis.h"

#include "log/cluster/node/cluster_node.h"
#include "log/directory/directory_coordinators.h"

#include <utility>

namespace weir::log::broker {

CoordinatorApis coordinator_apis(LogDirectory& directory, const BrokerOptions& options) {
  if (options.cluster != nullptr) {
    Coordinators& coordinators = options.cluster->coordinators();
    return {*coordinators.groups(), coordinators.share_state()};
  }
  return {directory.coordinators().groups(), directory.coordinators().share_state()};
}

std::shared_ptr<GroupApi> group_api(LogDirectory& directory, const BrokerOptions& options) {
  if (options.cluster != nullptr) {
    return options.cluster->coordinators().groups();
  }
  return {std::shared_ptr<GroupApi>(), &directory.coordinators().groups()};  // the directory's own
}

CoordinatorHelper::CoordinatorHelper(LogDirectory& directory, std::shared_ptr<Scheduler> scheduler)
    : directory_(directory),
      id_(directory.coordinators().executor().add_helper(
          [&executor = directory.coordinators().executor(), pools = std::move(scheduler)] {
            pools->post(Pool::kCoordination, [&executor] { executor.run_due(); });
          })) {}

CoordinatorHelper::~CoordinatorHelper() {
  directory_.coordinators().executor().remove_helper(id_);
}

}  // namespace weir::log::broker

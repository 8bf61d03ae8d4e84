#pragma once

#include "log/cluster/controller/broker_control.h"
#include "log/cluster/controller/controller_state.h"
#include "log/directory/growth_control.h"

namespace weir::log::control {

struct ClusterHealth {
  std::size_t offline_partitions = 0;
  std::size_t imbalanced_partitions = 0;  // the preferred replica does not lead
  std::size_t fenced_brokers = 0;
  std::size_t active_brokers = 0;
};

// The controller of one quorum epoch. Pure: requests and time in, batches of records out.
//
// Threading: confined to its owner.
class ClusterController {
 public:
  // `image` is that of the whole log. Completes what an earlier controller left half done.
  ClusterController(ControllerSettings settings, MetadataImage image, Offset log_end,
                    MonotonicTime now);
  ClusterController(const ClusterController&) = delete;
  ClusterController& operator=(const ClusterController&) = delete;

  ControllerState& state() { return state_; }
  BrokerControl& brokers() { return brokers_; }
  // Takes reports on the parents of one topic, and moves its growth on if they allow it.
  void report_growth(const Uuid& topic_id, std::span<const ParentReport> reports,
                     MonotonicTime now);
  // Call it at least every quarter of the session timeout.
  void tick(MonotonicTime now);
  // As of the last tick.
  const ClusterHealth& health() const { return health_; }

 private:
  void measure_health();

  ControllerState state_;
  BrokerControl brokers_;
  GrowthControl growth_;
  MonotonicTime next_rebalance_;
  std::optional<std::uint64_t> written_at_last_tick_;
  ClusterHealth health_;
};

}  // namespace weir::log::control

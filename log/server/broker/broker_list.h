#pragma once

#include "log/server/broker/mode.h"

#include <algorithm>
#include <vector>

namespace weir::log::broker {

// The brokers that one client can use: those that are not fenced and have a listener for it.
// Threading: immutable.
class BrokerList {
 public:
  BrokerList(const Topology& topology, const ClientInfo& client)
      : usable_(topology.brokers(client)) {
    const NodeId self = topology.node_id();
    const auto is_usable = [](const BrokerAddress& broker) {
      return !broker.is_fenced && broker.port >= 0;
    };
    const bool is_alone = std::ranges::none_of(usable_, is_usable);
    std::erase_if(usable_, [&](const BrokerAddress& broker) {
      return is_alone ? broker.id != self : !is_usable(broker);
    });
    // Every node forwards admin requests, so any listed one will do.
    for (const NodeId candidate : {topology.controller(), self, usable_.front().id}) {
      if (controller_ == kNoNode && find(candidate) != nullptr) {
        controller_ = candidate;
      }
    }
  }

  // Never empty.
  const std::vector<BrokerAddress>& all() const { return usable_; }
  // Null if it is not listed.
  const BrokerAddress* find(NodeId id) const {
    const auto found = std::ranges::find(usable_, id, &BrokerAddress::id);
    return found == usable_.end() ? nullptr : &*found;
  }
  NodeId controller() const { return controller_; }

 private:
  std::vector<BrokerAddress> usable_;
  NodeId controller_ = kNoNode;
};

}  // namespace weir::log::broker

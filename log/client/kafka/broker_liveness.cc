#include "log/client/kafka/broker_liveness.h"

#include <algorithm>

namespace weir::log::kafka {
namespace {

constexpr Duration kSilenceMin = std::chrono::seconds(1);
constexpr Duration kVerdictAgeMax = std::chrono::seconds(5);
constexpr Duration kRemovalAgeMax = std::chrono::minutes(5);

// New connections do not count, because retries keep opening them.
BrokerAddresses silent_brokers(std::span<const ConnectionActivity> connections) {
  BrokerAddresses silent;
  for (const ConnectionActivity& connection : connections) {
    if (connection.silence >= kSilenceMin) {
      silent.insert(connection.broker);
    }
  }
  for (const ConnectionActivity& connection : connections) {
    if (connection.age >= kSilenceMin && connection.silence < kSilenceMin) {
      silent.erase(connection.broker);
    }
  }
  return silent;
}

}  // namespace

void BrokerLiveness::learn(const BrokerAddresses& listed) {
  for (const std::string& address : listed) {
    brokers_.try_emplace(address);
  }
}

bool BrokerLiveness::has_gone_broker() const {
  return std::ranges::any_of(brokers_, [](const auto& entry) { return entry.second.is_gone; });
}

BrokerAddresses BrokerLiveness::witnesses(std::span<const ConnectionActivity> connections) const {
  BrokerAddresses silent = silent_brokers(connections);
  std::erase_if(silent, [connections](const std::string& broker) {
    return std::ranges::none_of(connections, [&broker](const ConnectionActivity& connection) {
      return connection.is_awaited && connection.broker == broker;
    });
  });
  if (brokers_.size() < 2 || (silent.empty() && !has_gone_broker())) {
    return {};
  }
  BrokerAddresses all;
  BrokerAddresses unsuspected;
  for (const auto& [address, broker] : brokers_) {
    all.insert(address);
    if (!broker.removed_at && !silent.contains(address)) {
      unsuspected.insert(address);
    }
  }
  return unsuspected.empty() ? all : unsuspected;
}

std::vector<ConnectionActivity> BrokerLiveness::judge(
    MonotonicTime now, const BrokerAddresses& listed,
    std::span<const ConnectionActivity> connections) {
  judged_at_ = now;
  learn(listed);
  const BrokerAddresses silent = silent_brokers(connections);
  for (auto& [address, broker] : brokers_) {
    if (listed.contains(address)) {
      broker = {};
      continue;
    }
    if (!broker.removed_at) {
      last_removal_ = broker.removed_at = now;
    }
    broker.is_gone = broker.is_gone || silent.contains(address);
  }
  std::erase_if(brokers_, [now](const auto& entry) {
    return now - entry.second.removed_at.value_or(now) > kRemovalAgeMax;
  });
  if (now - last_removal_.value_or(now) > kRemovalAgeMax) {
    last_removal_.reset();
  }

  std::vector<ConnectionActivity> dead;
  for (const ConnectionActivity& connection : connections) {
    // A bootstrap address can be another name of the removed broker. It is never refused, and only
    // a connection from before the removal is closed, so a slow broker still gets to respond.
    const bool is_stuck_alias = !brokers_.contains(connection.broker) &&
                                connection.unanswered >= kSilenceMin && last_removal_ &&
                                now - connection.age < *last_removal_;
    if (is_stuck_alias || is_gone(now, connection.broker)) {
      dead.push_back(connection);
    }
  }
  return dead;
}

bool BrokerLiveness::is_gone(MonotonicTime now, const std::string& broker) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.is_gone && now - judged_at_ < kVerdictAgeMax;
}

BrokerAddresses BrokerLiveness::substitutes() const {
  BrokerAddresses listed;
  if (has_gone_broker()) {
    for (const auto& [address, broker] : brokers_) {
      if (!broker.removed_at) {
        listed.insert(address);
      }
    }
  }
  return listed;
}

}  // namespace weir::log::kafka

#pragma once

#include <weir/runtime/clock.h>

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::log::kafka {

// "host:port", as librdkafka names a connection: an IPv6 host has no brackets.
using BrokerAddresses = std::set<std::string>;

struct ConnectionActivity {
  int descriptor = -1;
  std::string broker;
  Duration age{};
  Duration silence{};      // since data last arrived; at most `age`
  Duration unanswered{};   // since data was last sent; zero if data has arrived since
  bool is_awaited = true;  // it owes a response, other than that of a long fetch
};

// Decides which brokers are gone although their connections are open, as with a hung process or a
// machine without power.
//
// Silence proves nothing, because a broker may be idle or slow, and holds JoinGroup for minutes. A
// broker is gone only if it is silent and the cluster has also removed it from its metadata.
//
// Threading: not thread-safe. Bounds: forgets a broker five minutes after its removal.
class BrokerLiveness {
 public:
  // Adds the brokers of any metadata response, which may be outdated.
  void learn(const BrokerAddresses& listed);
  // The brokers to ask for current metadata. Empty unless one is gone, or silent and awaited.
  BrokerAddresses witnesses(std::span<const ConnectionActivity> connections) const;
  // Takes current metadata and returns the connections to close.
  std::vector<ConnectionActivity> judge(MonotonicTime now, const BrokerAddresses& listed,
                                        std::span<const ConnectionActivity> connections);
  // False again when the broker is listed, or when no metadata has confirmed it for five seconds.
  bool is_gone(MonotonicTime now, const std::string& broker) const;
  // The listed brokers while another one is gone, and otherwise none.
  BrokerAddresses substitutes() const;

 private:
  struct Broker {
    std::optional<MonotonicTime> removed_at;
    bool is_gone = false;
  };

  bool has_gone_broker() const;

  std::map<std::string, Broker> brokers_;
  MonotonicTime judged_at_{};
  std::optional<MonotonicTime> last_removal_;
};

}  // namespace weir::log::kafka

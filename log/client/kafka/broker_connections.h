#pragma once

#include "log/client/kafka/broker_liveness.h"

#include <weir/runtime/thread_annotations.h>

#include <optional>
#include <sys/socket.h>

namespace weir::log::kafka {

// The TCP connections of all clients of one backend.
//
// librdkafka keeps using a silent connection until socket.timeout.ms has passed, for each retry. So
// the connections to a broker that is gone are shut down and new ones are refused, which makes it
// fail over every kind of request as it does when a broker's process has exited.
//
// Threading: thread-safe. The lock is held during non-blocking system calls on the descriptors, so
// that none of them is closed and reused meanwhile.
class BrokerConnections {
 public:
  // These return 0 or an errno value, as librdkafka's callbacks do.
  int connect(int descriptor, const sockaddr* address, socklen_t size, std::string broker);
  int close(int descriptor);

  // The broker may hold the request for `wait` without becoming a suspect.
  void note_request(int descriptor, Duration wait);
  void note_response(int descriptor);

  // The address of a broker that has accepted a connection which is still open.
  std::optional<std::string> any_established() const;
  // The brokers of the latest call of learn().
  BrokerAddresses listed() const;

  // As in BrokerLiveness.
  void learn(const BrokerAddresses& listed);
  BrokerAddresses witnesses() const;
  BrokerAddresses substitutes() const;
  // Takes current metadata and shuts down the connections to brokers that are gone.
  void drop_dead(const BrokerAddresses& listed);

 private:
  struct Connection {
    std::string broker;
    MonotonicTime opened_at{};
    MonotonicTime response_due{};  // max(): none is awaited
    int requests = 0;              // without a response
  };

  std::vector<ConnectionActivity> activity() const WEIR_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::map<int, Connection> connections_ WEIR_GUARDED_BY(mutex_);  // by descriptor
  BrokerAddresses listed_ WEIR_GUARDED_BY(mutex_);
  BrokerLiveness liveness_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::kafka

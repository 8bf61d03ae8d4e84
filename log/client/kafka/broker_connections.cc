#include "log/client/kafka/broker_connections.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

namespace weir::log::kafka {

int BrokerConnections::connect(int descriptor, const sockaddr* address, socklen_t size,
                               std::string broker) {
  const MonotonicTime now = system_clock().monotonic();
  const MutexLock lock(mutex_);
  if (liveness_.is_gone(now, broker)) {
    return EHOSTDOWN;
  }
  if (::connect(descriptor, address, size) != 0 && errno != EINPROGRESS) {
    return errno;
  }
  connections_[descriptor] = {std::move(broker), now, now};
  return 0;
}

int BrokerConnections::close(int descriptor) {
  {
    const MutexLock lock(mutex_);
    connections_.erase(descriptor);
  }
  return ::close(descriptor) == 0 ? 0 : errno;
}

void BrokerConnections::note_request(int descriptor, Duration wait) {
  const MonotonicTime due = system_clock().monotonic() + wait;
  const MutexLock lock(mutex_);
  if (const auto found = connections_.find(descriptor); found != connections_.end()) {
    ++found->second.requests;
    found->second.response_due = std::min(found->second.response_due, due);
  }
}

void BrokerConnections::note_response(int descriptor) {
  const MutexLock lock(mutex_);
  if (const auto found = connections_.find(descriptor); found != connections_.end()) {
    Connection& connection = found->second;
    connection.requests = std::max(connection.requests - 1, 0);
    connection.response_due =
        connection.requests == 0 ? MonotonicTime::max() : MonotonicTime::min();
  }
}

std::vector<ConnectionActivity> BrokerConnections::activity() const {
  const MonotonicTime now = system_clock().monotonic();
  std::vector<ConnectionActivity> all;
  for (const auto& [descriptor, connection] : connections_) {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
      continue;
    }
    const Duration age = now - connection.opened_at;
    const Duration received = std::chrono::milliseconds(info.tcpi_last_data_recv);
    const Duration sent = std::chrono::milliseconds(info.tcpi_last_data_sent);
    const Duration silence = info.tcpi_state == TCP_SYN_SENT ? age : std::min(age, received);
    all.push_back({descriptor, connection.broker, age, silence,
                   sent < silence ? sent : Duration::zero(), now >= connection.response_due});
  }
  return all;
}

std::optional<std::string> BrokerConnections::any_established() const {
  const MutexLock lock(mutex_);
  for (const auto& [descriptor, connection] : connections_) {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
        info.tcpi_state == TCP_ESTABLISHED) {
      return connection.broker;
    }
  }
  return std::nullopt;
}

BrokerAddresses BrokerConnections::listed() const {
  const MutexLock lock(mutex_);
  return listed_;
}

void BrokerConnections::learn(const BrokerAddresses& listed) {
  const MutexLock lock(mutex_);
  listed_ = listed;
  liveness_.learn(listed);
}

BrokerAddresses BrokerConnections::witnesses() const {
  const MutexLock lock(mutex_);
  return liveness_.witnesses(activity());
}

BrokerAddresses BrokerConnections::substitutes() const {
  const MutexLock lock(mutex_);
  return liveness_.substitutes();
}

void BrokerConnections::drop_dead(const BrokerAddresses& listed) {
  BrokerAddresses dropped;
  {
    const MutexLock lock(mutex_);
    for (const ConnectionActivity& dead :
         liveness_.judge(system_clock().monotonic(), listed, activity())) {
      ::shutdown(dead.descriptor, SHUT_RDWR);  // librdkafka notices and closes it
      connections_.erase(dead.descriptor);
      dropped.insert(dead.broker);
    }
  }
  for (const std::string& broker : dropped) {
    WEIR_WARN("a broker is silent and has left the cluster, using the others broker={}", broker);
  }
}

}  // namespace weir::log::kafka

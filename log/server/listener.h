#pragma once

#include "log/server/connection_set.h"
#include "log/server/listener_config.h"

#include <memory>
#include <optional>
#include <string>

namespace weir::log {

// Accepts the connections of one listening socket.
// Threading: confined to the loop's thread. Destroy it only in or after the loop's last task.
class Listener {
 public:
  // `tls` is required if the listener uses TLS. Errors: kIo, which names the address.
  static Result<std::unique_ptr<Listener>> open_tcp(EventLoop& loop, const ListenerConfig& config,
                                                    const TlsContext* tls);
  // For a listening Unix socket, whose clients are attached processes.
  static Result<std::unique_ptr<Listener>> open_attached(EventLoop& loop, Descriptor socket);

  void start(ConnectionSet& connections);
  const std::string& address() const { return address_; }

 private:
  explicit Listener(EventLoop& loop) : loop_(loop) {}
  AcceptedClient describe(Descriptor socket, const SocketAddress& peer) const;

  EventLoop& loop_;
  std::unique_ptr<WatchedSocket> socket_;
  std::optional<ListenerConfig> tcp_;
  const TlsContext* tls_ = nullptr;
  std::string address_;
};

}  // namespace weir::log

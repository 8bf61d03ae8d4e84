#pragma once

#include "log/server/socket/connection.h"
#include "log/server/socket/listener_config.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace weir::log {

// Accepts the connections of one listening socket.
// Threading: confined to the loop's thread. Destroy it only in or after the loop's last task.
class Listener {
 public:
  struct Handlers {
    std::function<void(AcceptedClient)> accept;
    std::function<void(const std::string&)> warn;
  };

  // `tls` is required if the listener uses TLS. Errors: kIo, which names the address.
  static Result<std::unique_ptr<Listener>> open_tcp(EventLoop& loop, const ListenerConfig& config,
                                                    const TlsContext* tls);
  // For a listening Unix socket, whose clients are attached processes.
  static Result<std::unique_ptr<Listener>> open_attached(EventLoop& loop, Descriptor socket);

  void start(Handlers handlers);
  // With the advertised port filled in. Empty for a Unix socket.
  const std::optional<ListenerConfig>& config() const { return tcp_; }
  const std::string& address() const { return address_; }

 private:
  explicit Listener(EventLoop& loop) : loop_(loop) {}
  void accept_waiting();
  AcceptedClient describe(Descriptor socket, const SocketAddress& peer) const;

  EventLoop& loop_;
  std::unique_ptr<WatchedSocket> socket_;
  std::optional<ListenerConfig> tcp_;
  const TlsContext* tls_ = nullptr;
  std::string address_;
  Handlers handlers_;
};

}  // namespace weir::log

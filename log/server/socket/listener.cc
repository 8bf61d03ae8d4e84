#include "log/server/socket/listener.h"

#include <weir/runtime/internal/host_process.h>

#include <fmt/format.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <utility>

namespace weir::log {
namespace {

constexpr int kAcceptsPerTurn = 32;
constexpr Duration kAcceptRetryDelay = std::chrono::milliseconds(100);

void enable_socket_option(const Descriptor& socket, int level, int option) {
  const int on = 1;
  ::setsockopt(socket.get(), level, option, &on, sizeof(on));
}

}  // namespace

Result<std::unique_ptr<Listener>> Listener::open_tcp(EventLoop& loop, const ListenerConfig& config,
                                                     const TlsContext* tls) {
  const SocketAddress& wanted = config.address;
  const std::string name = wanted.to_string();
  Descriptor socket(
      ::socket(wanted.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) {
    return system_call_error("create a socket for", name);
  }
  enable_socket_option(socket, SOL_SOCKET, SO_REUSEADDR);
  if (::bind(socket.get(), wanted.get(), wanted.size) != 0 ||
      ::listen(socket.get(), SOMAXCONN) != 0) {
    const Error failure = system_call_error("listen on", name);
    return Error(Errc::kIo, fmt::format("{}; choose another port or an address of this machine",
                                        failure.message()));
  }
  const SocketAddress bound = SocketAddress::local_of(socket.get());
  std::unique_ptr<Listener> listener(new Listener(loop));
  WEIR_TRY_ASSIGN(listener->socket_, loop.watch(std::move(socket)));
  listener->tcp_ = config;
  if (config.advertised_port == 0) {
    listener->tcp_->advertised_port = bound.port();
  }
  listener->tls_ = config.uses_tls ? tls : nullptr;
  listener->address_ = bound.to_string();
  return listener;
}

Result<std::unique_ptr<Listener>> Listener::open_attached(EventLoop& loop, Descriptor socket) {
  std::unique_ptr<Listener> listener(new Listener(loop));
  WEIR_TRY_ASSIGN(listener->socket_, loop.watch(std::move(socket)));
  listener->address_ = "the data directory's socket";
  return listener;
}

void Listener::start(Handlers handlers) {
  handlers_ = std::move(handlers);
  accept_waiting();
}

void Listener::accept_waiting() {
  const auto again = [this] { accept_waiting(); };
  std::vector<AcceptedClient> clients;
  std::optional<Error> failure;
  weir::internal::keep_standard_descriptors();
  for (int turn = 0; turn < kAcceptsPerTurn; ++turn) {
    SocketAddress peer;
    Descriptor socket(
        ::accept4(socket_->descriptor(), peer.get(), &peer.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.is_open()) {
      if (errno != EAGAIN && errno != ECONNABORTED && errno != EINTR) {
        failure = system_call_error("accept a connection on", address_);
      }
      break;
    }
    clients.push_back(describe(std::move(socket), peer));
  }
  if (failure) {
    // The socket stays readable, so waiting for that would spin. Clients wait in the backlog.
    handlers_.warn(fmt::format("{}; retrying; check the limit on open files", failure->message()));
    loop_.post_after(kAcceptRetryDelay, again);
  } else {
    socket_->when(Readiness::kReadable, again);
  }
  // Last, so that an exception cannot end the accepting.
  for (AcceptedClient& client : clients) {
    handlers_.accept(std::move(client));
  }
}

AcceptedClient Listener::describe(Descriptor socket, const SocketAddress& peer) const {
  AcceptedClient client;
  if (tcp_) {
    enable_socket_option(socket, IPPROTO_TCP, TCP_NODELAY);
    enable_socket_option(socket, SOL_SOCKET, SO_KEEPALIVE);
    client.info.host = peer.host();
    client.info.advertised_host = tcp_->advertised_host.empty()
                                      ? SocketAddress::local_of(socket.get()).host()
                                      : tcp_->advertised_host;
    client.info.advertised_port = tcp_->advertised_port;
    client.info.listener = tcp_->name;
    client.peer = peer.to_string();
    client.tls = tls_;
    client.uses_sasl = tcp_->uses_sasl;
  } else {
    // An attached client connects to the Unix socket whatever address it is given.
    client.info.host = client.info.advertised_host = "127.0.0.1";
    client.info.advertised_port = 1;
    client.info.is_attached = true;
    client.peer = "an attached process";
  }
  client.socket = std::move(socket);
  return client;
}

}  // namespace weir::log

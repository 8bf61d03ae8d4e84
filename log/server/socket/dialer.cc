#include "log/server/socket/dialer.h"

#include <weir/runtime/internal/host_process.h>

#include <arpa/inet.h>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <system_error>
#include <utility>

namespace weir::log {
namespace {

bool is_numeric_host(const std::string& host) {
  in6_addr parsed{};
  return ::inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

}  // namespace

void Dialer::start(const Endpoint& target, Executor& resolver, Duration timeout) {
  const auto resolve = [loop = &loop_, weak = weak_from_this(), target, timeout] {
    if (weak.expired()) {
      return;
    }
    loop->post([weak, timeout, address = SocketAddress::resolve(target.host, target.port)] {
      if (const std::shared_ptr<Dialer> self = weak.lock()) {
        self->connect(address, timeout);
      }
    });
  };
  if (is_numeric_host(target.host)) {
    resolve();
  } else {
    resolver.post(resolve);
  }
}

void Dialer::connect(const Result<SocketAddress>& address, Duration timeout) {
  if (!address.ok()) {
    done_(Error(Errc::kUnavailable, "the host name cannot be resolved"));
    return;
  }
  weir::internal::keep_standard_descriptors();
  Descriptor socket(
      ::socket(address->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) {
    fail(errno);
    return;
  }
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  // The local port may be that of a stopped node on this machine, which must be able to bind it.
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (::connect(socket.get(), address->get(), address->size) != 0 && errno != EINPROGRESS) {
    fail(errno);
    return;
  }
  Result<std::unique_ptr<WatchedSocket>> watched = loop_.watch(std::move(socket));
  if (!watched.ok()) {
    done_(Error(Errc::kUnavailable, watched.error().message()));
    return;
  }
  socket_ = std::move(*watched);
  socket_->when(Readiness::kWritable, [weak = weak_from_this()] {
    if (const std::shared_ptr<Dialer> self = weak.lock(); self && self->is_connecting()) {
      self->on_writable();
    }
  });
  loop_.post_after(timeout, [weak = weak_from_this()] {
    if (const std::shared_ptr<Dialer> self = weak.lock(); self && self->is_connecting()) {
      self->fail(ETIMEDOUT);
    }
  });
}

void Dialer::on_writable() {
  int error_number = 0;
  socklen_t size = sizeof(error_number);
  ::getsockopt(socket_->descriptor(), SOL_SOCKET, SO_ERROR, &error_number, &size);
  if (error_number != 0) {
    fail(error_number);
  } else {
    done_(std::exchange(socket_, nullptr));
  }
}

void Dialer::fail(int error_number) {
  socket_.reset();
  done_(Error(Errc::kUnavailable, std::system_category().message(error_number)));
}

}  // namespace weir::log

#include "log/server/admin/channel.h"

#include "log/client/kafka/unix_socket.h"

#include <weir/runtime/internal/host_process.h>

#include <csignal>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

namespace weir::log::admin {
namespace {

using Progress = TlsSession::Progress;

// Discards the SIGPIPE of a write to a closed socket, which OpenSSL cannot suppress.
class SigpipeGuard {
 public:
  SigpipeGuard() {
    sigemptyset(&pipe_);
    sigaddset(&pipe_, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe_, &previous_);
  }
  SigpipeGuard(const SigpipeGuard&) = delete;
  SigpipeGuard& operator=(const SigpipeGuard&) = delete;
  ~SigpipeGuard() {
    if (sigismember(&previous_, SIGPIPE) == 0) {
      const timespec no_wait{};
      sigtimedwait(&pipe_, nullptr, &no_wait);
      pthread_sigmask(SIG_SETMASK, &previous_, nullptr);
    }
  }

 private:
  sigset_t pipe_{};
  sigset_t previous_{};
};

Error socket_error(int number) {
  return {Errc::kUnavailable, std::system_category().message(number)};
}

Status await_socket(int socket, bool writes, const Deadline& deadline) {
  pollfd watched{socket, static_cast<std::int16_t>(writes ? POLLOUT : POLLIN), 0};
  while (!deadline.expired()) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline.left());
    const int ready = ::poll(&watched, 1, static_cast<int>(left.count()));
    if (ready > 0) {
      return {};
    }
    if (ready < 0 && errno != EINTR) {
      return socket_error(errno);
    }
  }
  return Error(Errc::kTimedOut, "no response in time");
}

Result<Descriptor> connect_socket(const addrinfo& target, const Deadline& deadline) {
  weir::internal::keep_standard_descriptors();
  Descriptor socket(::socket(target.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.is_open() ||
      (::connect(socket.get(), target.ai_addr, target.ai_addrlen) != 0 && errno != EINPROGRESS)) {
    return socket_error(errno);
  }
  WEIR_TRY(await_socket(socket.get(), true, deadline));
  int failure = 0;
  socklen_t size = sizeof failure;
  ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &failure, &size);
  if (failure != 0) {
    return socket_error(failure);
  }
  return socket;
}

Result<Descriptor> connect_host(const std::string& host, const std::string& port,
                                const Deadline& deadline) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int failure = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); failure != 0) {
    return Error(Errc::kUnavailable, ::gai_strerror(failure));
  }
  Result<Descriptor> socket = connect_socket(*found, deadline);
  for (const addrinfo* next = found->ai_next; next != nullptr && !socket.ok();
       next = next->ai_next) {
    socket = connect_socket(*next, deadline);
  }
  ::freeaddrinfo(found);
  return socket;
}

Result<Progress> socket_progress(ssize_t result, bool writes) {
  if (result > 0) {
    return Progress{.bytes = static_cast<std::size_t>(result)};
  }
  if (result == 0) {
    return Error(Errc::kUnavailable, "the server closed the connection; check security.protocol");
  }
  if (errno == EAGAIN || errno == EINTR) {
    return Progress{.awaits_write = writes};
  }
  return socket_error(errno);
}

}  // namespace

template <class Attempt>
Result<std::size_t> Channel::retry(const Deadline& deadline, const Attempt& attempt) {
  const SigpipeGuard guard;
  for (;;) {
    const Result<Progress> progress = attempt();
    if (!progress.ok()) {
      return Error(Errc::kUnavailable, progress.error().message());
    }
    if (progress->bytes > 0) {
      return progress->bytes;
    }
    WEIR_TRY(await_socket(socket_.get(), progress->awaits_write, deadline));
  }
}

Result<std::unique_ptr<Channel>> Channel::connect(const std::string& address, const TlsContext* tls,
                                                  const Deadline& deadline) {
  if (address.starts_with(kUnixPrefix)) {
    Descriptor local(kafka::open_unix_socket());
    const int failure = local.is_open() ? kafka::connect_unix_socket(
                                              local.get(), address.substr(kUnixPrefix.size()))
                                        : errno;
    if (failure != 0) {
      return socket_error(failure);
    }
    return std::unique_ptr<Channel>(new Channel(std::move(local)));
  }
  const std::size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  WEIR_TRY_ASSIGN(Descriptor socket, connect_host(host, address.substr(colon + 1), deadline));
  std::unique_ptr<Channel> channel(new Channel(std::move(socket)));
  if (tls != nullptr) {
    WEIR_TRY_ASSIGN(channel->tls_, tls->connect(channel->socket_.get(), host));
    const Status shaken =
        channel->retry(deadline, [&] { return channel->tls_->handshake(); }).status();
    if (!shaken.ok()) {
      const bool is_refusal = shaken.error().message().starts_with("TLS failed");
      return is_refusal ? Error(Errc::kUnauthorized, shaken.error().message()) : shaken.error();
    }
  }
  return channel;
}

Channel::~Channel() {
  const SigpipeGuard guard;
  tls_.reset();
}

Status Channel::write(ByteView bytes, const Deadline& deadline) {
  const auto attempt = [&] {
    return tls_ ? tls_->write(bytes)
                : socket_progress(::send(socket_.get(), bytes.data(), bytes.size(), 0), true);
  };
  while (!bytes.empty()) {
    WEIR_TRY_ASSIGN(const std::size_t count, retry(deadline, attempt));
    bytes.remove_prefix(count);
  }
  return {};
}

Status Channel::read(std::span<char> out, const Deadline& deadline) {
  const auto attempt = [&] {
    return tls_ ? tls_->read(out)
                : socket_progress(::recv(socket_.get(), out.data(), out.size(), 0), false);
  };
  while (!out.empty()) {
    WEIR_TRY_ASSIGN(const std::size_t count, retry(deadline, attempt));
    out = out.subspan(count);
  }
  return {};
}

}  // namespace weir::log::admin

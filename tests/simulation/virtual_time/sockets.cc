// The socket calls, on top of Network.
#include "tests/simulation/virtual_time/descriptors.h"
#include "tests/simulation/virtual_time/polling.h"
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"

#include <algorithm>
#include <cstring>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

template <class Number>
Number as_result(Number value) {
  return value < 0 ? fail_with(static_cast<int>(-value)) : value;
}

int socket_of(int number) {
  return descriptor(number).socket;
}

// The kernel's socket is never connected. It keeps the options and the flags.
int new_descriptor(int domain, int type, int socket) {
  const int number = WEIR_REAL(socket)(domain, type, 0);
  if (number < 0) {
    fail_run("cannot create a socket");
  }
  descriptor(set_descriptor(number, Descriptor::Kind::kSocket)).socket = socket;
  return number;
}

// Sets errno if it returns false.
bool read_address(const sockaddr* given, Address& address) {
  if (given->sa_family == AF_INET) {
    const auto* internet = reinterpret_cast<const sockaddr_in*>(given);
    address = {internet->sin_addr.s_addr, internet->sin_port, 0};
    return true;
  }
  struct stat status{};
  const bool exists = ::stat(reinterpret_cast<const sockaddr_un*>(given)->sun_path, &status) == 0;
  address = {0, 0, status.st_ino};
  return exists;
}

template <class Value>
int copy_out(const Value& value, void* out, socklen_t* size) {
  if (out != nullptr) {
    *size = std::min<socklen_t>(*size, sizeof value);
    std::memcpy(out, &value, *size);
  }
  return 0;
}

int write_address(const Socket& socket, const Address& address, sockaddr* out, socklen_t* size) {
  return socket.local.file != 0 || socket.remote.file != 0
             ? copy_out(sa_family_t{AF_UNIX}, out, size)
             : copy_out(sockaddr_in{AF_INET, address.port, {address.host}, {}}, out, size);
}

// Calls `move` for each part, until one is not moved whole.
template <class Move>
ssize_t transfer(int number, const msghdr& message, int flags, int events, const Move& move) {
  const std::span parts(message.msg_iov, message.msg_iovlen);
  ssize_t total = 0;
  std::size_t done = 0;
  for (auto part = parts.begin(); part != parts.end();) {
    const ssize_t count =
        move(std::span(static_cast<char*>(part->iov_base), part->iov_len).subspan(done));
    const bool may_block = (flags & MSG_DONTWAIT) == 0 && (total == 0 || events == POLLOUT);
    if (count == -EAGAIN && may_block && block_on(number, events)) {
      continue;
    }
    if (count < 0 || (count == 0 && part->iov_len > 0)) {
      return total > 0 ? total : as_result(count);
    }
    total += count;
    done += static_cast<std::size_t>(count);
    if (done == part->iov_len) {
      ++part;
      done = 0;
    } else if (events == POLLIN) {
      break;
    }
  }
  return total;
}

msghdr message_of(iovec& part) {
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  return message;
}

}  // namespace

WEIR_REPLACE(int, socket, int domain, int type, int /*protocol*/) {
  if ((domain != AF_INET && domain != AF_UNIX) ||
      (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) != SOCK_STREAM) {
    return fail_with(EAFNOSUPPORT);
  }
  return new_descriptor(domain, type, network().open(this_process()));
}

WEIR_REPLACE(int, socketpair, int /*domain*/, int /*type*/, int /*protocol*/, int* /*ends*/) {
  return fail_with(EAFNOSUPPORT);
}

WEIR_REPLACE(int, bind, int number, const sockaddr* given, socklen_t size) {
  Address address{};
  const bool has_file = given->sa_family == AF_UNIX;
  if ((has_file && WEIR_REAL(bind)(number, given, size) != 0) || !read_address(given, address)) {
    return -1;
  }
  return as_result(network().bind(socket_of(number), address));
}

WEIR_REPLACE(int, listen, int number, int /*backlog*/) {
  network().at(socket_of(number)).is_listener = true;
  return 0;
}

WEIR_REPLACE(int, connect, int number, const sockaddr* given, socklen_t /*size*/) {
  Address address{};
  if (!read_address(given, address)) {
    return -1;
  }
  const int result = network().connect(socket_of(number), address);
  return as_result(result == -EINPROGRESS && block_on(number, POLLOUT)
                       ? -network().at(socket_of(number)).arrived.error
                       : result);
}

WEIR_REPLACE(int, accept4, int number, sockaddr* out, socklen_t* size, int flags) {
  int accepted = network().accept(socket_of(number));
  while (accepted == -EAGAIN && block_on(number, POLLIN)) {
    accepted = network().accept(socket_of(number));
  }
  if (accepted < 0) {
    return as_result(accepted);
  }
  const Socket& socket = network().at(accepted);
  write_address(socket, socket.remote, out, size);
  return new_descriptor(socket.local.file != 0 ? AF_UNIX : AF_INET, SOCK_STREAM | flags, accepted);
}

WEIR_REPLACE(int, accept, int number, sockaddr* out, socklen_t* size) {
  return replaced_accept4(number, out, size, 0);
}

WEIR_REPLACE(int, shutdown, int number, int how) {
  if (socket_of(number) == kNone) {
    return fail_with(ENOTSOCK);
  }
  network().shut_down(socket_of(number), how);
  return 0;
}

WEIR_REPLACE(int, getsockname, int number, sockaddr* out, socklen_t* size) {
  const Socket& socket = network().at(socket_of(number));
  return socket_of(number) == kNone ? fail_with(ENOTSOCK)
                                    : write_address(socket, socket.local, out, size);
}

WEIR_REPLACE(int, getpeername, int number, sockaddr* out, socklen_t* size) {
  const Socket& socket = network().at(socket_of(number));
  return socket.arrived.is_connected && socket.arrived.error == 0
             ? write_address(socket, socket.remote, out, size)
             : fail_with(ENOTCONN);
}

WEIR_REPLACE(int, getsockopt, int number, int level, int name, void* out, socklen_t* size) {
  const Socket& socket = network().at(socket_of(number));
  if (level == SOL_SOCKET && name == SO_ERROR) {
    return copy_out(socket.arrived.error, out, size);
  }
  if (level != IPPROTO_TCP || name != TCP_INFO || socket.remote.file != 0) {
    return WEIR_REAL(getsockopt)(number, level, name, out, size);
  }
  tcp_info info{};
  info.tcpi_state = socket.arrived.is_connected ? TCP_ESTABLISHED : TCP_SYN_SENT;
  if (socket.arrived.error != 0 || socket.arrived.has_ended) {
    info.tcpi_state = TCP_CLOSE_WAIT;
  }
  info.tcpi_last_data_recv =
      static_cast<std::uint32_t>((now() - socket.received_at) / kMillisecond);
  info.tcpi_last_data_sent = static_cast<std::uint32_t>((now() - socket.sent_at) / kMillisecond);
  return copy_out(info, out, size);
}

WEIR_REPLACE(ssize_t, sendmsg, int number, const msghdr* message, int flags) {
  const int socket = socket_of(number);
  if (message->msg_iovlen > 0) {
    const iovec& first = message->msg_iov[0];
    network().notice(socket, {static_cast<const char*>(first.iov_base), first.iov_len});
  }
  return transfer(number, *message, flags, POLLOUT,
                  [&](std::span<char> part) { return network().write(socket, part); });
}

WEIR_REPLACE(ssize_t, recvmsg, int number, msghdr* message, int flags) {
  message->msg_flags = 0;
  message->msg_controllen = 0;
  return transfer(number, *message, flags, POLLIN, [&](std::span<char> part) {
    return network().read(socket_of(number), part, (flags & MSG_PEEK) != 0);
  });
}

WEIR_REPLACE(ssize_t, send, int number, void* bytes, std::size_t size, int flags) {
  iovec part{bytes, size};
  const msghdr message = message_of(part);
  return replaced_sendmsg(number, &message, flags);
}

WEIR_REPLACE(ssize_t, recv, int number, void* bytes, std::size_t size, int flags) {
  iovec part{bytes, size};
  msghdr message = message_of(part);
  return replaced_recvmsg(number, &message, flags);
}

}  // namespace weir::virtual_time

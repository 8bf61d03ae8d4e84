#include "tests/simulation/virtual_time/network.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <poll.h>
#include <sys/socket.h>
#include <utility>

namespace weir::virtual_time {
namespace {

constexpr int kFirstFreePort = 32'768;
constexpr int kFreePorts = 28'000;

bool links(const Socket& socket, int process, int other) {
  return (socket.process == process && (other == kNone || socket.peer_process == other)) ||
         (socket.peer_process == process && (other == kNone || socket.process == other));
}

}  // namespace

void Network::start(Scheduler& scheduler) {
  scheduler_offset_ = reinterpret_cast<char*>(&scheduler) - reinterpret_cast<char*>(this);
  latency_max_ = (100 * kMicrosecond) << scheduler.draw(5);
}

Scheduler& Network::scheduler() {
  return *reinterpret_cast<Scheduler*>(reinterpret_cast<char*>(this) + scheduler_offset_);
}

Socket& Network::at(int number) {
  Socket& socket = socket_[static_cast<std::size_t>(number)];
  if (socket.arrival <= scheduler().now()) {
    socket.received_at = std::exchange(socket.arrival, kNever);
    socket.arrived = socket.sent;
    ++socket.changes;
  }
  return socket;
}

int Network::open(int process) {
  std::size_t number = 1;
  while (socket_[number].process != kNone) {
    if (++number == kSocketsMax) {
      fail_run("there are too many sockets");
    }
  }
  Socket& socket = socket_[number] = {};
  socket.process = process;
  socket.arrival = kNever;
  socket.received_at = socket.sent_at = scheduler().now();
  sockets_ = std::max(sockets_, static_cast<int>(number));
  return static_cast<int>(number);
}

void Network::close(int number) {
  Socket& socket = at(number);
  if (socket.is_listener) {
    socket.arrived = socket.sent;
    for (int waiting = accept(number); waiting > 0; waiting = accept(number)) {
      close(waiting);
    }
  }
  if (socket.peer != kNone) {
    send_to(socket.peer).has_ended = true;
    at(socket.peer).peer = kNone;
  }
  socket = {};
}

void Network::close_all(int process) {
  // Listeners go first, because they close the sockets that were not accepted.
  for (const bool is_listener : {true, false}) {
    for (int number = 1; number <= sockets_; ++number) {
      if (at(number).process == process && at(number).is_listener == is_listener) {
        close(number);
      }
    }
  }
}

int Network::events(int number) {
  const Socket& socket = at(number);
  if (socket.arrived.error != 0) {
    return POLLIN | POLLOUT | POLLERR | POLLHUP;
  }
  const bool has_room =
      socket.peer == kNone || at(socket.peer).sent.end - at(socket.peer).begin < kBufferBytes;
  return (socket.begin < socket.arrived.end ? POLLIN : 0) |
         (socket.arrived.has_ended ? POLLIN | POLLRDHUP : 0) |
         (socket.arrived.has_ended && socket.cannot_write ? POLLHUP : 0) |
         (socket.arrived.is_connected && has_room ? POLLOUT : 0);
}

int Network::find_bound(const Address& address, bool needs_listener) {
  for (int number = 1; number <= sockets_; ++number) {
    const Socket& socket = at(number);
    if (socket.process != kNone && (socket.is_listener || !needs_listener) &&
        socket.local.file == address.file && socket.local.port == address.port &&
        (socket.local.host == address.host || socket.local.host == INADDR_ANY)) {
      return number;
    }
  }
  return kNone;
}

int Network::bind(int number, Address address) {
  if (address.file == 0 && address.port == 0) {
    do {
      address.port = htons(static_cast<std::uint16_t>(kFirstFreePort + (++ports_ % kFreePorts)));
    } while (find_bound(address, false) != kNone);
  } else if (address.file == 0 && find_bound(address, true) != kNone) {
    return -EADDRINUSE;
  }
  at(number).local = address;
  return 0;
}

Nanos Network::cut_until(const Socket& socket) const {
  return !socket.is_listener && links(socket, cut_.process, cut_.other) ? cut_.until : 0;
}

// What is added to the result joins what is on its way already.
Socket::Inbox& Network::send_to(int number) {
  Socket& socket = at(number);
  if (socket.arrival == kNever) {
    socket.arrival = scheduler().now() + scheduler().draw_time(latency_max_);
  }
  socket.arrival = std::max(socket.arrival, cut_until(socket));
  scheduler().wake_at(socket.reader, socket.arrival);
  return socket.sent;
}

int Network::connect(int number, const Address& address) {
  Socket& client = at(number);
  const int listener = find_bound(address, true);
  const bool is_local = address.file != 0;
  if (is_local && listener == kNone) {
    return -ECONNREFUSED;
  }
  if (!is_local) {
    bind(number, {htonl(INADDR_LOOPBACK), 0, 0});
  }
  client.remote = address;
  client.is_client = true;
  client.peer_process = at(listener).process;
  if (listener == kNone || (!is_local && cut_until(client) > scheduler().now())) {
    send_to(number).error = listener == kNone ? ECONNREFUSED : ETIMEDOUT;
    return -EINPROGRESS;
  }
  client.peer = open(client.peer_process);
  Socket& server = at(client.peer);
  server.peer = number;
  server.peer_process = client.process;
  server.local = address;
  server.remote = client.local;
  server.arrived.is_connected = server.sent.is_connected = true;
  append(listener, {reinterpret_cast<const char*>(&client.peer), sizeof client.peer});
  send_to(number).is_connected = true;
  client.arrived.is_connected = is_local;
  return is_local ? 0 : -EINPROGRESS;
}

int Network::accept(int number) {
  int accepted = kNone;
  const ssize_t count = read(number, {reinterpret_cast<char*>(&accepted), sizeof accepted}, false);
  return count > 0 ? accepted : count == 0 ? -EINVAL : static_cast<int>(count);
}

void Network::shut_down(int number, int how) {
  Socket& socket = at(number);
  if (how != SHUT_RD && !std::exchange(socket.cannot_write, true) && socket.peer != kNone) {
    send_to(socket.peer).has_ended = true;
  }
  if (how != SHUT_WR) {
    socket.arrived.has_ended = socket.sent.has_ended = true;
    ++socket.changes;
    scheduler().wake(socket.reader);
  }
}

std::size_t Network::append(int number, std::span<const char> bytes) {
  Socket& socket = at(number);
  if (socket.begin == socket.sent.end || socket.sent.end + bytes.size() > kBufferBytes) {
    std::memmove(buffer(number), buffer(number) + socket.begin, socket.sent.end - socket.begin);
    socket.sent.end -= socket.begin;
    socket.arrived.end -= std::exchange(socket.begin, 0);
  }
  const std::size_t count = std::min(bytes.size(), kBufferBytes - socket.sent.end);
  if (count > 0) {
    std::memcpy(buffer(number) + socket.sent.end, bytes.data(), count);
    send_to(number).end += count;
  }
  return count;
}

ssize_t Network::write(int number, std::span<const char> bytes) {
  Socket& socket = at(number);
  if (socket.arrived.error != 0) {
    return -socket.arrived.error;
  }
  if (socket.cannot_write || (socket.peer == kNone && socket.arrived.has_ended)) {
    return -EPIPE;
  }
  if (!socket.arrived.is_connected) {
    return -EAGAIN;
  }
  const std::size_t count = socket.peer == kNone ? bytes.size() : append(socket.peer, bytes);
  socket.sent_at = scheduler().now();
  scheduler().trace(count);
  return count > 0 || bytes.empty() ? static_cast<ssize_t>(count) : -EAGAIN;
}

ssize_t Network::read(int number, std::span<char> bytes, bool keeps_bytes) {
  Socket& socket = at(number);
  if (socket.arrived.error != 0) {
    return -socket.arrived.error;
  }
  if (socket.begin == socket.arrived.end) {
    return socket.arrived.has_ended ? 0 : -EAGAIN;
  }
  if (socket.sent.end - socket.begin == kBufferBytes && socket.peer != kNone) {
    ++at(socket.peer).changes;
    scheduler().wake(at(socket.peer).writer);
  }
  const std::size_t count = std::min(bytes.size(), socket.arrived.end - socket.begin);
  std::memcpy(bytes.data(), buffer(number) + socket.begin, count);
  socket.begin += keeps_bytes ? 0 : count;
  return static_cast<ssize_t>(count);
}

void Network::notice(int number, std::span<const char> bytes) {
  Socket& socket = at(number);
  const bool is_response = std::exchange(socket.is_traced, false) && trigger_.is_for_response;
  if (trigger_.thread == kNone || socket.peer == kNone) {
    return;
  }
  // A request begins with four bytes of size and two of its API key.
  const bool is_request = socket.is_client && bytes.size() >= 6 && bytes[0] == 0 && bytes[4] == 0 &&
                          bytes[5] == trigger_.api_key;
  if (is_request && trigger_.is_for_response) {
    at(socket.peer).is_traced = true;
  } else if (is_request || is_response) {
    trigger_.client = is_request ? socket.process : socket.peer_process;
    trigger_.server = is_request ? socket.peer_process : socket.process;
    scheduler().wake(std::exchange(trigger_.thread, kNone));
  }
}

void Network::reset(int process, int other) {
  for (int number = 1; number <= sockets_; ++number) {
    Socket& socket = at(number);
    if (socket.peer_process != kNone && links(socket, process, other)) {
      socket.arrived.error = socket.sent.error = ECONNRESET;
      socket.peer = kNone;
      ++socket.changes;
      scheduler().wake(socket.reader);
    }
  }
}

}  // namespace weir::virtual_time

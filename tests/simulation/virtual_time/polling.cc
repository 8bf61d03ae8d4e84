// poll(), ppoll(), select() and epoll.
#include "tests/simulation/virtual_time/polling.h"

#include "tests/simulation/virtual_time/descriptors.h"
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"

#include <algorithm>
#include <climits>
#include <fcntl.h>
#include <poll.h>
#include <sys/select.h>
#include <utility>
#include <vector>

namespace weir::virtual_time {
namespace {

using Kind = Descriptor::Kind;
using PollEvents = decltype(pollfd::events);

// One wait of this thread for descriptors, which may take several rounds.
class Wait {
 public:
  explicit Wait(int timeout_ms)
      : due_(timeout_ms < 0 ? kNever : began_ + timeout_ms * kMillisecond) {}

  void add(Descriptor& entry, int events) {
    entry.waiter = this_thread();
    looks_again_ = looks_again_ || entry.kind == Kind::kSharedPipe;
    if (entry.kind == Kind::kSocket) {
      Socket& socket = network().at(entry.socket);
      socket.reader = this_thread();
      socket.writer = (events & POLLOUT) != 0 ? this_thread() : socket.writer;
      arrival_ = std::min(arrival_, socket.arrival);
    }
  }

  // Returns false if the time is up.
  bool wait() {
    if (now() >= due_) {
      maybe_yield();
      return false;
    }
    const Nanos due = std::min(due_, std::exchange(arrival_, kNever));
    looks_again_ ? wait_to_look_again(began_, due) : wait_until(due);
    return true;
  }

 private:
  Nanos began_ = now();
  Nanos due_;
  Nanos arrival_ = kNever;
  bool looks_again_ = false;
};

int socket_events(const Descriptor& entry, int wanted) {
  return network().events(entry.socket) & (wanted | POLLERR | POLLHUP);
}

int poll_once(std::span<pollfd> all, Wait& wait) {
  WEIR_REAL(poll)(all.data(), all.size(), 0);
  int count = 0;
  for (pollfd& one : all) {
    Descriptor& entry = descriptor(one.fd);
    if (entry.kind == Kind::kSocket) {
      one.revents = static_cast<PollEvents>(socket_events(entry, one.events));
    }
    wait.add(entry, one.events);
    count += one.revents != 0 ? 1 : 0;
  }
  return count;
}

// The kernel's instance has the descriptors that are no sockets.
int epoll_once(int epoll, std::span<epoll_event> out, Wait& wait) {
  auto count = static_cast<std::size_t>(
      std::max(0, WEIR_REAL(epoll_wait)(epoll, out.data(), static_cast<int>(out.size()), 0)));
  wait.add(descriptor(epoll), 0);
  for (Descriptor& entry : descriptors()) {
    if (entry.epoll != epoll) {
      continue;
    }
    const auto wanted = static_cast<int>(entry.interest.events);
    wait.add(entry, wanted);
    if (entry.kind != Kind::kSocket || count == out.size()) {
      continue;
    }
    const std::uint32_t changes = network().at(entry.socket).changes;
    const bool is_new = std::exchange(entry.reported_changes, changes) != changes;
    const int events =
        is_new || (entry.interest.events & EPOLLET) == 0 ? socket_events(entry, wanted) : 0;
    if (events != 0) {
      out[count++] = {static_cast<std::uint32_t>(events), entry.interest.data};
    }
  }
  return static_cast<int>(count);
}

}  // namespace

WEIR_REPLACE(int, poll, pollfd* all, nfds_t size, int timeout_ms) {
  for (Wait wait(timeout_ms);;) {
    const int count = poll_once({all, size}, wait);
    if (count > 0 || !wait.wait()) {
      return count;
    }
  }
}

// NOLINTNEXTLINE(bugprone-reserved-identifier): the fortified poll()
WEIR_REPLACE(int, __poll_chk, pollfd* all, nfds_t size, int timeout_ms, std::size_t /*bytes*/) {
  return replaced_poll(all, size, timeout_ms);
}

// Python's poll objects call it, without a signal mask.
WEIR_REPLACE(int, ppoll, pollfd* all, nfds_t size, const timespec* timeout, const void* /*mask*/) {
  const Nanos timeout_ms =
      timeout == nullptr ? -1 : (length_of(*timeout) + kMillisecond - 1) / kMillisecond;
  return replaced_poll(all, size, static_cast<int>(std::min<Nanos>(timeout_ms, INT_MAX)));
}

bool block_on(int number, int events) {
  Descriptor& entry = descriptor(number);
  if (entry.is_nonblocking_pipe || (::fcntl(number, F_GETFL) & O_NONBLOCK) != 0) {
    entry.is_nonblocking_pipe = entry.kind == Kind::kPipe;
    return false;
  }
  pollfd one{number, static_cast<PollEvents>(events), 0};
  return replaced_poll(&one, 1, -1) > 0;
}

WEIR_REPLACE(int, select, int end, fd_set* reads, fd_set* writes, fd_set* errors,
             timeval* timeout) {
  std::vector<pollfd> all;
  for (const auto& [set, events] :
       {std::pair(reads, POLLIN), {writes, POLLOUT}, {errors, POLLPRI}}) {
    for (int number = 0; set != nullptr && number < end; ++number) {
      if (FD_ISSET(number, set)) {
        all.push_back({number, static_cast<PollEvents>(events), 0});
        FD_CLR(number, set);
      }
    }
  }
  const int count = replaced_poll(
      all.data(), all.size(),
      timeout == nullptr
          ? -1
          : static_cast<int>(timeout->tv_sec * 1000 + (timeout->tv_usec + 999) / 1000));
  for (const pollfd& one : all) {
    if (one.revents != 0 && one.events != POLLPRI) {
      FD_SET(one.fd, one.events == POLLIN ? reads : writes);
    }
  }
  return count;
}

WEIR_REPLACE(int, epoll_create1, int flags) {
  return set_descriptor(WEIR_REAL(epoll_create1)(flags), Kind::kEpoll);
}

WEIR_REPLACE(int, epoll_ctl, int epoll, int operation, int number, epoll_event* interest) {
  Descriptor& entry = descriptor(number);
  if (entry.kind != Kind::kSocket &&
      WEIR_REAL(epoll_ctl)(epoll, operation, number, interest) != 0) {
    return -1;
  }
  entry.epoll = operation == EPOLL_CTL_DEL ? 0 : epoll;
  if (operation != EPOLL_CTL_DEL) {
    entry.interest = *interest;
    entry.reported_changes = UINT32_MAX;
    scheduler().wake(descriptor(epoll).waiter);
  }
  return 0;
}

WEIR_REPLACE(int, epoll_wait, int epoll, epoll_event* out, int size, int timeout_ms) {
  for (Wait wait(timeout_ms);;) {
    const int count = epoll_once(epoll, {out, static_cast<std::size_t>(size)}, wait);
    if (count > 0 || !wait.wait()) {
      return count;
    }
  }
}

}  // namespace weir::virtual_time

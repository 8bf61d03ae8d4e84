#pragma once

#include <cstdint>
#include <span>
#include <sys/epoll.h>

// What each file descriptor of this process is. Sockets are those of Network, for which the kernel
// only reserves the number. All others are the kernel's.
namespace weir::virtual_time {

struct Descriptor {
  enum class Kind : std::uint8_t {
    kFile,
    kSyncedFile,  // opened with O_DSYNC
    kSocket,
    kPipe,        // or an eventfd; a write wakes the waiter of its other end
    kSharedPipe,  // its other end may be in another process, so a waiter looks again
    kEpoll,
  };

  Kind kind;
  bool is_nonblocking_pipe;
  int socket;
  int other_end;
  int waiter;
  // Its entry in an epoll instance, if that is not 0.
  int epoll;
  std::uint32_t reported_changes;
  epoll_event interest;

  bool is_file() const { return kind <= Kind::kSyncedFile; }
};

// An invalid number is a file.
Descriptor& descriptor(int number);
// Returns `number`, which may be the -1 of a failed call.
int set_descriptor(int number, Descriptor::Kind kind);
// Up to the highest that is no file.
std::span<Descriptor> descriptors();

// Before a child process is created, and in the child.
void share_pipes();
void forget_sockets();

}  // namespace weir::virtual_time

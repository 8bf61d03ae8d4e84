#pragma once

#include "tests/simulation/virtual_time/scheduler.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <netinet/in.h>
#include <span>
#include <sys/types.h>

namespace weir::virtual_time {

// What a socket listens on or connects to: an Internet address, or the inode of a socket file.
struct Address {
  in_addr_t host;
  in_port_t port;
  ino_t file;
};

// One end of a connection, or a listener, which receives the numbers of the sockets to accept.
struct Socket {
  struct Inbox {
    std::size_t end;  // of the bytes in the buffer
    int error;
    bool is_connected;
    bool has_ended;
  };

  int process;
  int peer;
  int peer_process;
  bool is_listener;
  bool is_client;
  bool is_traced;  // its next write is the response that the Trigger waits for
  bool cannot_write;
  Address local;
  Address remote;
  std::size_t begin;
  Inbox arrived;
  Inbox sent;  // becomes `arrived` at `arrival`
  Nanos arrival;
  std::uint32_t changes;  // for an edge-triggered wait
  int reader;             // the threads that last waited for it
  int writer;
  Nanos received_at;
  Nanos sent_at;
};

// A thread that waits for a Kafka request or for its response, which is then still on its way.
struct Trigger {
  int thread;
  int api_key;
  bool is_for_response;
  int client;  // the processes, once it has happened
  int server;
};

// Stream sockets in shared memory, with a latency. No byte reaches the kernel's network, and a run
// cannot connect to anything outside itself. Functions return 0 or a count, or a negated errno.
class Network {
 public:
  static constexpr std::size_t kSocketsMax = 4096;
  static constexpr std::size_t kBufferBytes = std::size_t{256} * 1024;

  // `scheduler` is in the same shared memory.
  void start(Scheduler& scheduler);

  int open(int process);
  void close(int number);
  void close_all(int process);
  // With what has arrived by now.
  Socket& at(int number);
  // As poll() reports them.
  int events(int number);

  int bind(int number, Address address);
  int connect(int number, const Address& address);
  int accept(int number);
  void shut_down(int number, int how);
  ssize_t write(int number, std::span<const char> bytes);
  ssize_t read(int number, std::span<char> bytes, bool keeps_bytes);
  // Announces the first bytes of a call's writes.
  void notice(int number, std::span<const char> bytes);

  // These affect the connections between two processes, or all of `process` if `other` is kNone.
  // A cut delays everything until it ends, and replaces the previous one. A reset drops it.
  void cut(int process, int other, Nanos until) { cut_ = {process, other, until}; }
  void reset(int process, int other);
  Trigger& trigger() { return trigger_; }

 private:
  struct Cut {
    int process;
    int other;
    Nanos until;
  };

  Scheduler& scheduler();
  char* buffer(int number) { return buffers_[static_cast<std::size_t>(number)].data(); }
  int find_bound(const Address& address, bool needs_listener);
  Nanos cut_until(const Socket& socket) const;
  Socket::Inbox& send_to(int number);
  std::size_t append(int number, std::span<const char> bytes);

  std::ptrdiff_t scheduler_offset_;
  Nanos latency_max_;
  int sockets_;
  std::uint16_t ports_;
  Cut cut_;
  Trigger trigger_;
  std::array<Socket, kSocketsMax> socket_;
  std::array<std::array<char, kBufferBytes>, kSocketsMax> buffers_;
};

}  // namespace weir::virtual_time

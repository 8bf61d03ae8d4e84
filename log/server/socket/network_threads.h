#pragma once

#include "log/server/socket/event_loop.h"

#include <cstddef>
#include <memory>
#include <vector>

namespace weir::log {

// The event loops of a server's clients (docs/adr/0071). Their tasks take turns, so they share objects
// as if there were one thread. Only what a task passes to in_parallel() overlaps with other tasks.
// Threading: next() and in_parallel() are for the tasks, and stop() is for the owner.
class NetworkThreads {
 public:
  // Starts the first of up to `count` loops. Errors: kIo.
  static Result<std::unique_ptr<NetworkThreads>> start(std::size_t count);

  EventLoop& first() const { return *loops_.front(); }
  // The loop for a new connection: each in turn. It starts on first use, because most processes that
  // hold a directory never get a client. If it cannot, the first one stands in.
  EventLoop& next();
  // Runs `last` on the first loop, and joins all threads. Requires: only that loop calls next().
  void stop(EventLoop::Task last);

  // Lets the tasks of other loops run during `call`, which must use nothing that they change.
  template <class Call>
  auto in_parallel(const Call& call) {
    const Yield yield(turn_);
    return call();
  }

 private:
  class Yield {
   public:
    explicit Yield(Mutex& turn) WEIR_NO_THREAD_SAFETY_ANALYSIS : held_(turn) { held_.unlock(); }
    ~Yield() WEIR_NO_THREAD_SAFETY_ANALYSIS { held_.lock(); }
    Yield(const Yield&) = delete;
    Yield& operator=(const Yield&) = delete;

   private:
    Mutex& held_;
  };

  explicit NetworkThreads(std::size_t count) : loops_(count) {}

  Mutex turn_;
  std::vector<std::unique_ptr<EventLoop>> loops_;  // null until they start
  std::size_t assigned_ = 0;
};

}  // namespace weir::log

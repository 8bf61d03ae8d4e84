#pragma once

#include "log/server/security/descriptor.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <memory>

namespace weir::log {

enum class Readiness { kReadable, kWritable };

// A non-blocking socket that is registered with an EventLoop. Destroying it closes the socket, but
// a task that was already due may still run.
// Threading: one thread at a time.
class WatchedSocket {
 public:
  virtual ~WatchedSocket() = default;
  virtual int descriptor() = 0;
  // Runs `task` once, when the socket is ready or has failed.
  virtual void when(Readiness readiness, std::function<void()> task) = 0;
};

// A thread that serves sockets. SIGPIPE is blocked on it. Its tasks must not block.
// Threading: post(), post_after() and watch() are thread-safe.
class EventLoop {
 public:
  using Task = std::function<void()>;

  // Each task runs with `turn` held, unless that is null. It outlives the loop. Errors: kIo.
  static Result<std::unique_ptr<EventLoop>> start(Mutex* turn = nullptr);
  // Drops the tasks that have not run. Requires: no WatchedSocket is left.
  virtual ~EventLoop() = default;

  // Runs `last` on the loop's thread and joins it. Tasks that are posted later never run.
  virtual void stop(Task last) = 0;
  virtual void post(Task task) = 0;
  virtual void post_after(Duration delay, Task task) = 0;
  // Errors: kIo.
  virtual Result<std::unique_ptr<WatchedSocket>> watch(Descriptor socket) = 0;
};

}  // namespace weir::log

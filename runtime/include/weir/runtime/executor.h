#pragma once

#include <weir/runtime/clock.h>

#include <functional>
#include <memory>

/// @file
/// Runs tasks on background threads, and watches for termination signals.

namespace weir {

/// Runs tasks asynchronously, as soon as possible or after a delay.
///
/// Threading: thread-safe. An executor with one thread runs its tasks one at a time, in order.
class Executor {
 public:
  /// A unit of work.
  using Task = std::function<void()>;

  /// Identifies a delayed task.
  using TimerId = std::uint64_t;

  virtual ~Executor() = default;

  /// Queues `task`.
  virtual void post(Task task) = 0;

  /// Runs `task` once, not before `delay` has passed. Returns an id for cancel().
  virtual TimerId post_after(Duration delay, Task task) = 0;

  /// Cancels a delayed task. Returns true if it had not started, in which case it never runs.
  virtual bool cancel(TimerId timer) = 0;
};

/// Creates an executor that runs a Boost.Asio `io_context` on `threads` threads. Its destructor
/// finishes the posted tasks, drops timers that are not due, and joins the threads.
std::unique_ptr<Executor> make_asio_executor(int threads);

/// Keeps the handler of watch_termination_signals() installed. The destructor of the last one
/// restores the previous signal disposition.
class SignalWatch {
 public:
  virtual ~SignalWatch() = default;
};

/// Calls `handler` on a private thread with the number of each `SIGINT` or `SIGTERM` that arrives
/// while the result lives. A signal reaches every watch.
std::unique_ptr<SignalWatch> watch_termination_signals(std::function<void(int)> handler);

}  // namespace weir

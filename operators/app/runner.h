#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>

namespace weir::internal {

// A part of an application that has a thread of its own, or is stepped by the caller: a Worker with
// tasks, or lanes. It follows the directives of AppCore.
// Threading: confined to one thread, except wake().
class Runner {
 public:
  virtual ~Runner() = default;
  // One pass; waits up to `timeout` for records when there is nothing to do.
  virtual void step(Duration timeout) = 0;
  // Makes a step() that waits return. Thread-safe.
  virtual void wake() = 0;
  virtual bool is_stopped() const = 0;
};

// Whether the error is non-retriable.
bool is_fatal(Errc code);

}  // namespace weir::internal

#pragma once

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/log_handle.h"

#include <atomic>
#include <functional>
#include <memory>

namespace weir::cli {

// What a program does if its log is down at its start.
enum class AtOutage {
  kFail,  // a run that has an end
  kWait,  // a service
};

// Repeats the steps of a start while they fail because of an outage. Any other error, such as
// refused credentials, is returned at once.
//
// Threading: stop() from any thread, and the others from one.
// Bounds:    it waits until stop(), with one attempt a second and one warning every 30 seconds at
//            most.
class LogWait {
 public:
  explicit LogWait(AtOutage at_outage) : at_outage_(at_outage) {}

  // Errors: as LogHandle::open().
  Result<std::unique_ptr<LogHandle>> open(const LogLocation& location, Access access);
  // `step` must be repeatable.
  Status retry(const std::function<Status()>& step);

  // Ends the wait within seconds; the call then returns the outage.
  void stop();
  // Whether a call has failed because of stop(), which for a service is no failure.
  bool was_interrupted() const { return was_interrupted_; }

  // Runs `start` while SIGINT and SIGTERM call stop(). Returns false after such a signal: the
  // command has then nothing to finish. With kFail, it only runs `start`.
  Result<bool> run_until_signal(const std::function<Status()>& start);

 private:
  bool pause_after(const Error& error);

  const AtOutage at_outage_;
  Bell bell_;
  std::atomic<bool> is_stopped_{false};
  bool was_interrupted_ = false;
  MonotonicTime next_warning_{};
};

}  // namespace weir::cli

#pragma once

#include "operators/app/runner.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/session_call.h>
#include <weir/operators/lanes.h>
#include <weir/operators/session.h>

#include <fmt/format.h>

#include <cstddef>
#include <memory>
#include <vector>

namespace weir::internal {

// Runs and reports on all lanes of an application. App creates it through LanesStage::make_runtime,
// so that a program without lanes does not link the session processor.
//
// Threading: thread-safe.
class LanesRuntime {
 public:
  virtual ~LanesRuntime() = default;
  // `slot` is the runner's index among the application's threads. This object outlives the runner.
  virtual std::unique_ptr<Runner> make_runner(std::size_t slot) = 0;
  // One entry for each lanes operator, ordered by group.
  virtual std::vector<SessionStatus> status(const SessionQuery& query) const = 0;
  // Adds the lanes and their record counts to a snapshot that already lists the operators.
  virtual void add_to_snapshot(AppSnapshot& snapshot) = 0;
  // As SessionCall::begin().
  virtual Result<std::shared_ptr<SessionCall>> begin_call(const CallRequest& request) = 0;
};

inline Error no_callable_lanes(const CallRequest& request) {
  return {
      Errc::kInvalidArgument,
      fmt::format("a call needs exactly one in_lanes() operator that directly reads topic {0} "
                  "and writes topic {1}; write from(\"{0}\").in_lanes(...).to(\"{1}\"), without "
                  "other operators, a timestamp function or timers",
                  request.topic, request.reply_topic)};
}

}  // namespace weir::internal

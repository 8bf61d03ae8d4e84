#pragma once

#include "operators/app/app_core.h"

#include <weir/operators/internal/application_runs.h>

#include <future>
#include <optional>
#include <set>
#include <string>

namespace weir::internal {

// Keeps the log's record of this application's runs up to date: that this instance runs, that it
// has stopped, and the error that stopped it. The record is only for display, so a write that fails
// stops nothing. An application with manual stepping records nothing.
//
// Threading: confined to the peer watcher's thread, and to the one that stops the application after
//            that thread has ended. Updates run on a thread of their own, because the log may be slow
//            to answer; the destructor waits for it.
class RunRecorder {
 public:
  // Borrows `core`.
  explicit RunRecorder(AppCore& core) : core_(core) {}

  // `members`: the process ids in the application's groups, or nullopt if the log has not answered.
  void observe(std::optional<std::set<std::string>> members);
  // Call after a fatal error or after the last commit of a clean stop. Only the first call counts. It
  // waits for the write for up to `wait`, and at most three seconds.
  void finish(Duration wait = Duration::max());

 private:
  enum class Stage { kRunning, kEnding };

  bool is_enabled() const;
  bool has_overcome(const RunFailure& failure, Stage stage) const;
  Status update(Stage stage);
  void start_update(Stage stage);
  // Returns false if an update is still running after `wait`.
  bool await_update(Duration wait);

  AppCore& core_;
  bool is_finished_ = false;
  bool is_log_reachable_ = true;
  std::optional<MonotonicTime> update_at_;
  // While an update runs, only it uses these:
  std::optional<std::set<std::string>> members_;
  std::optional<MonotonicTime> running_since_;
  std::optional<InstanceRun> own_;     // set once it has been a member for a while
  std::optional<RunFailure> failure_;  // as of the last update
  std::future<Status> update_;
};

}  // namespace weir::internal

#pragma once

#include "operators/app/app_core.h"
#include "operators/app/failure_streak.h"
#include "operators/app/runner.h"
#include "operators/instances/assignment_topic.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// Drives the AssignmentBoard: passes its messages through the assignment topic, describes the group
// for it, and tells the application when a hand-over has ended. It does nothing until the instance
// has a rival. Without the permission to use the topic, the instance returns to
// the assignment of the group. Any other error that a retry cannot fix stops the application.
//
// Threading: confined to one thread, except wake().
class AssignmentRunner final : public Runner {
 public:
  // Borrows `core`.
  explicit AssignmentRunner(AppCore& core) : core_(core), board_(core.board()) {}
  ~AssignmentRunner() override { close(); }
  AssignmentRunner(const AssignmentRunner&) = delete;
  AssignmentRunner& operator=(const AssignmentRunner&) = delete;

  void step(Duration timeout) override;
  void wake() override { board_.wake_runner(); }
  bool is_stopped() const override { return is_stopped_; }

 private:
  Status run(Duration timeout);
  Status open();
  void close();
  Status read(Duration timeout);
  Status refresh_view();
  void decide();
  void recall_silent_members();
  Status write();
  void handle(Error error);

  AppCore& core_;
  AssignmentBoard& board_;
  std::unique_ptr<AssignmentTopic> topic_;  // null after an error
  MonotonicTime described_at_{};
  MonotonicTime reported_at_{};
  MonotonicTime retry_at_{};
  MonotonicTime next_warning_{};
  std::vector<std::string> silent_;  // the members for whose reports the last decision waited
  MonotonicTime heard_all_at_{};
  FailureStreak failures_;
  bool has_recalled_ = false;
  bool is_leaving_ = false;
  bool is_stopped_ = false;
};

}  // namespace weir::internal

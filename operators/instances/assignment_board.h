#pragma once

#include "operators/instances/shared_frontiers.h"
#include "operators/instances/task_claims.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

namespace weir::internal {

// What the threads of an instance share about the assignment topic. AssignmentRunner reads and
// writes the topic; the others leave their news here.
//
// Threading: thread-safe. The functions that it is given run under its lock, and must not block.
class AssignmentBoard {
 public:
  struct State {
    TaskClaims claims;
    SharedFrontiers frontiers;
    // Null until the first decision. Shared, because it is large and readers keep it.
    std::shared_ptr<const TaskClaims::Outlook> outlook;
    bool has_rebalanced = false;  // since the runner last described the group
    bool has_changed = false;     // since it last decided
    bool has_report = false;      // it has decided since it last wrote
  };

  template <class Function>
  std::invoke_result_t<Function&, State&> with(Function function) {
    const MutexLock lock(mutex_);
    return function(state_);
  }
  std::shared_ptr<const TaskClaims::Outlook> outlook() {
    return with([](const State& state) { return state.outlook; });
  }

  // Like with(), for a function after which the runner has to decide again.
  template <class Function>
  void change(Function function) {
    with([&](State& state) {
      function(state);
      state.has_changed = true;
    });
    wake_runner();
  }

  // The runner has decided. Whoever follows the claims or the outlook compares the version.
  void announce() { ++version_; }
  std::uint64_t version() const { return version_; }
  void wake_runner() {
    const MutexLock lock(mutex_);
    if (waker_) {
      waker_();
    }
  }
  void set_waker(std::function<void()> waker) {
    const MutexLock lock(mutex_);
    waker_ = std::move(waker);
  }

 private:
  std::atomic<std::uint64_t> version_{1};
  Mutex mutex_;
  State state_ WEIR_GUARDED_BY(mutex_);
  std::function<void()> waker_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal

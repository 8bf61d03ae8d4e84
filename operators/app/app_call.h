#pragma once

#include <weir/runtime/internal/host_owned.h>

namespace weir::internal {

class AppCore;

// Marks the thread while it may run a function of one application.
class AppCall {
 public:
  explicit AppCall(const AppCore& app) : app_(app) { innermost() = this; }
  ~AppCall() { innermost() = outer_; }
  AppCall(const AppCall&) = delete;
  AppCall& operator=(const AppCall&) = delete;

  static bool is_within(const AppCore& app) {
    const AppCall* call = innermost();
    while (call != nullptr && &call->app_ != &app) {
      call = call->outer_;
    }
    return call != nullptr;
  }

 private:
  static const AppCall*& innermost() {
    thread_local const AppCall* call = nullptr;
    return call;
  }

  const AppCore& app_;
  const AppCall* const outer_ = innermost();
  const UserCodeScope scope_;
};

}  // namespace weir::internal

#pragma once

#include <atomic>
#include <memory>

namespace weir::log {

// Between who starts a request and who completes it. Each has a copy and arrives once; the second
// one goes on with the work, so that requests which complete inside submit() never nest.
//
// Threading: the second one sees all that the first one did before it arrived.
class Handover {
 public:
  // Whether the caller is the one to go on.
  [[nodiscard]] bool arrive() const { return has_one_->exchange(true); }

 private:
  // Shared, since either of the two may be gone first.
  std::shared_ptr<std::atomic<bool>> has_one_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace weir::log

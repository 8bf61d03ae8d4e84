#pragma once

#include <weir/runtime/result.h>

#include <deque>
#include <functional>
#include <future>
#include <utility>

namespace weir::log::backup {

// Runs a bounded number of transfers at once, and completes them in the order of their start.
//
// Threading: confined to its owner. The destructor waits for the running transfers.
class Transfers {
 public:
  // Runs on the owner's thread.
  using Completion = std::function<Status()>;
  // Runs on another thread, unless `parallelism` is 1.
  using Transfer = std::function<Completion()>;

  explicit Transfers(std::size_t parallelism) : parallelism_(parallelism) {}

  // Waits until there is room for another one. Errors: that of a completion.
  Status start(Transfer transfer) {
    running_.push_back(std::async(parallelism_ > 1 ? std::launch::async : std::launch::deferred,
                                  std::move(transfer)));
    return running_.size() >= parallelism_ ? complete_oldest() : Status();
  }

  Status finish() {
    while (!running_.empty()) {
      WEIR_TRY(complete_oldest());
    }
    return {};
  }

 private:
  Status complete_oldest() {
    const Completion completion = running_.front().get();
    running_.pop_front();
    return completion();
  }

  const std::size_t parallelism_;
  std::deque<std::future<Completion>> running_;
};

}  // namespace weir::log::backup

#include "log/client/embedded/tiering_task.h"

#include <weir/runtime/thread_annotations.h>

#include <chrono>
#include <utility>

namespace weir::log {
namespace {

// A topic waiter can still be notified after its removal, when the task may be gone.
class TieringWaker final : public Notifier {
 public:
  explicit TieringWaker(PeriodicTask& task) : Notifier([this] { wake_task(); }), task_(&task) {}

  void forget_task() {
    const MutexLock lock(task_mutex_);
    task_ = nullptr;
  }

 private:
  void wake_task() {
    const MutexLock lock(task_mutex_);
    if (task_ != nullptr) {
      task_->wake();
    }
  }

  Mutex task_mutex_;
  PeriodicTask* task_ WEIR_GUARDED_BY(task_mutex_);
};

}  // namespace

TieringTask::TieringTask(LogDirectory& directory, Executor& executor,
                         std::function<bool()> is_paused)
    : directory_(directory),
      task_([this, waits = std::move(is_paused)]() -> Duration {
        return waits() ? std::chrono::milliseconds(100) : directory_.tiering().step();
      }),
      topic_waiter_(std::make_shared<TieringWaker>(task_)) {
  if (directory_.tiering().store_status().ok()) {
    thread_ = make_asio_executor(1);
    directory_.add_topic_waiter(topic_waiter_);
  }
  task_.start(thread_ != nullptr ? *thread_ : executor, Duration::zero());
}

TieringTask::~TieringTask() {
  directory_.remove_topic_waiter(topic_waiter_);
  static_cast<TieringWaker&>(*topic_waiter_).forget_task();
  directory_.tiering().stop();
  task_.stop();
}

}  // namespace weir::log

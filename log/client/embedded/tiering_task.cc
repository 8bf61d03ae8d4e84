#include "log/client/embedded/tiering_task.h"

#include <chrono>
#include <utility>

namespace weir::log {

TieringTask::TieringTask(LogDirectory& directory, Executor& executor,
                         std::function<bool()> is_paused)
    : directory_(directory),
      task_([this, waits = std::move(is_paused)]() -> Duration {
        return waits() ? std::chrono::milliseconds(100) : directory_.tiering().step();
      }),
      topic_waiter_(std::make_shared<Notifier>([this] { task_.wake(); })) {
  if (directory_.tiering().store_status().ok()) {
    thread_ = make_asio_executor(1);
    directory_.add_topic_waiter(topic_waiter_);
  }
  task_.start(thread_ != nullptr ? *thread_ : executor, Duration::zero());
}

TieringTask::~TieringTask() {
  directory_.remove_topic_waiter(topic_waiter_);
  directory_.tiering().stop();
  task_.stop();
}

}  // namespace weir::log

#pragma once

#include "log/coordinator/runtime/task_queue.h"
#include "log/storage/partition/partition_view.h"

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

namespace weir::log {

// Runs a task on a queue after a view's high watermark has moved or its epoch has ended. The task
// never runs after the watch is destroyed, and may itself destroy it.
class ViewWatch {
 public:
  ViewWatch(const TaskQueue& queue, std::shared_ptr<PartitionView> view, std::function<void()> task)
      : view_(std::move(view)),
        task_(std::make_shared<const std::function<void()>>(std::move(task))),
        notifier_(std::make_shared<Notifier>(poster(queue, task_))) {
    view_->add_waiter(notifier_);
    wake();
  }
  ~ViewWatch() { view_->remove_waiter(notifier_); }
  ViewWatch(const ViewWatch&) = delete;
  ViewWatch& operator=(const ViewWatch&) = delete;

  PartitionView& view() const { return *view_; }
  void wake() const { notifier_->notify(); }

 private:
  static std::function<void()> poster(const TaskQueue& queue,
                                      const std::weak_ptr<const std::function<void()>>& task) {
    return [queue, task, is_posted = std::make_shared<std::atomic<bool>>(false)] {
      if (is_posted->exchange(true)) {
        return;
      }
      queue.post([task, is_posted] {
        *is_posted = false;
        if (const auto alive = task.lock()) {
          (*alive)();
        }
      });
    };
  }

  const std::shared_ptr<PartitionView> view_;
  const std::shared_ptr<const std::function<void()>> task_;
  const std::shared_ptr<Notifier> notifier_;
};

}  // namespace weir::log

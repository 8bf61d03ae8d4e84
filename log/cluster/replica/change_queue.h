#pragma once

#include "log/cluster/replica/replica_key.h"
#include "log/coordinator/runtime/task_queue.h"

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace weir::log {

// Tells the replication queue which logs have changed, with one task for any number of changes.
// Views share it, because they may outlive the node.
//
// Threading: thread-safe.
// Bounds:    a view adds its key again only after the last one was handled.
class ChangeQueue : public std::enable_shared_from_this<ChangeQueue> {
 public:
  using Handler = std::function<void(const std::vector<ReplicaKey>&)>;

  ChangeQueue(TaskQueue queue, Handler handler)
      : queue_(std::move(queue)), handler_(std::move(handler)) {}

  void add(const ReplicaKey& key);

 private:
  std::vector<ReplicaKey> take();

  const TaskQueue queue_;
  const Handler handler_;
  Mutex mutex_;
  std::vector<ReplicaKey> keys_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log

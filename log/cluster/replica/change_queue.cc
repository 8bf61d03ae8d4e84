#include "log/cluster/replica/change_queue.h"

namespace weir::log {

void ChangeQueue::add(const ReplicaKey& key) {
  {
    const MutexLock lock(mutex_);
    keys_.push_back(key);
    if (keys_.size() > 1) {
      return;
    }
  }
  queue_.post([self = shared_from_this()] { self->handler_(self->take()); });
}

std::vector<ReplicaKey> ChangeQueue::take() {
  const MutexLock lock(mutex_);
  return std::exchange(keys_, {});
}

}  // namespace weir::log

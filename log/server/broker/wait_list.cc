#include "log/server/broker/wait_list.h"

#include <algorithm>
#include <set>
#include <utility>

namespace weir::log::broker {

WaitList::~WaitList() {
  for (const Entry& entry : entries_) {
    unwatch(entry);
  }
}

void WaitList::add(std::unique_ptr<Wait> wait,
                   std::vector<std::shared_ptr<PartitionView>> partitions, Duration timeout) {
  if (wait->try_complete(timeout <= Duration::zero())) {
    return;
  }
  if (partitions.size() > 1) {
    std::set<const PartitionView*> seen;
    std::erase_if(partitions,
                  [&](const auto& partition) { return !seen.insert(partition.get()).second; });
  }
  Entry entry{std::move(wait), std::move(partitions), clock_.monotonic() + timeout};
  for (const auto& partition : entry.partitions) {
    partition->add_waiter(notifier_);
  }
  // A high watermark may have moved before the registration.
  if (entry.wait->try_complete(false)) {
    unwatch(entry);
    return;
  }
  next_deadline_ = std::min({next_deadline_, entry.deadline, entry.wait->retry_at()});
  entries_.push_back(std::move(entry));
}

void WaitList::add(std::unique_ptr<Wait> wait) {
  if (!wait->try_complete(false)) {
    next_deadline_ = std::min(next_deadline_, wait->retry_at());
    entries_.emplace_back().wait = std::move(wait);
  }
}

void WaitList::hold(std::unique_ptr<Wait> wait) {
  if (!wait->try_complete(false)) {
    held_ = std::move(wait);
  }
}

void WaitList::pause(Duration duration) {
  paused_until_ = clock_.monotonic() + duration;
}

void WaitList::poll() {
  if (held_ != nullptr && held_->try_complete(false)) {  // it may call add()
    held_.reset();
  }
  const MonotonicTime now = clock_.monotonic();
  if (paused_until_ && *paused_until_ <= now) {
    paused_until_.reset();
  }
  next_deadline_ = MonotonicTime::max();
  for (Entry& entry : entries_) {
    if (entry.wait->try_complete(entry.deadline <= now)) {
      unwatch(entry);
      entry.wait.reset();
    } else {
      next_deadline_ = std::min({next_deadline_, entry.deadline, entry.wait->retry_at()});
    }
  }
  std::erase_if(entries_, [](const Entry& entry) { return entry.wait == nullptr; });
}

void WaitList::unwatch(const Entry& entry) {
  for (const auto& partition : entry.partitions) {
    partition->remove_waiter(notifier_);
  }
}

}  // namespace weir::log::broker

#include <weir/runtime/client_serdes.h>

namespace weir::internal {

std::shared_ptr<void> ClientSerdes::take(const Use& use) {
  const MutexLock lock(mutex_);
  const auto found = caches_.find(use);
  return found == caches_.end() ? nullptr : std::move(found->second);
}

void ClientSerdes::put(const Use& use, std::shared_ptr<void> cache) {
  const MutexLock lock(mutex_);
  if (const auto found = caches_.find(use); found != caches_.end()) {
    found->second.swap(cache);
  } else if (caches_.size() < kCachesMax) {
    caches_.emplace(use, std::move(cache));
  }
}

}  // namespace weir::internal

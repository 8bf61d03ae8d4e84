#include "state/rocksdb/block_cache.h"

#include <algorithm>
#include <cstdint>

namespace weir::state {
namespace {

constexpr int kBlockCacheShardBits = 3;
constexpr double kIndexAndFilterRatio = 0.9;
constexpr std::size_t kUsesPerCacheUpdate = 16;
// What a compaction and a file that is being built hold outside the cache.
constexpr std::size_t kWriterBytes = 6U << 20U;

}  // namespace

std::shared_ptr<BlockCache> BlockCache::open(std::size_t bytes_max) {
  if (bytes_max != 0) {
    return std::make_shared<BlockCache>(bytes_max);
  }
  static auto& mutex = *new Mutex();  // both outlive a static App
  static auto& shared = *new std::weak_ptr<BlockCache>();
  const MutexLock lock(mutex);
  std::shared_ptr<BlockCache> cache = shared.lock();
  if (cache == nullptr) {
    cache = std::make_shared<BlockCache>(SIZE_MAX);
    shared = cache;
  }
  return cache;
}

BlockCache::BlockCache(std::size_t bytes_max)
    : bytes_max_(bytes_max),
      cache_(rocksdb::NewLRUCache(capacity(), kBlockCacheShardBits, false, kIndexAndFilterRatio)) {}

std::size_t BlockCache::capacity() const {
  const std::size_t share = MemoryBudget::process().share(MemoryUse::kRocksDb);
  return std::min(bytes_max_, share - std::min(share / 4, kWriterBytes));
}

void BlockCache::count_use() {
  if (uses_.fetch_add(1, std::memory_order_relaxed) % kUsesPerCacheUpdate != 0) {
    return;
  }
  const MutexLock lock(mutex_);
  const std::size_t wanted = capacity();
  if (wanted != cache_->GetCapacity()) {
    cache_->SetCapacity(wanted);
  }
  charge_.set(cache_->GetUsage() + std::min(wanted / 3, kWriterBytes));
}

}  // namespace weir::state

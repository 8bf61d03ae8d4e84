#pragma once

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <rocksdb/cache.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // defines rocksdb::Cache from RocksDB 8 on
#endif

#include <atomic>
#include <cstddef>
#include <memory>

namespace weir::state {

// RocksDB's block cache as a part of the memory budget. It holds indexes and filters, which take
// precedence over data blocks, and reserves the size of the memtables.
//
// Threading: thread-safe. Bounds: the share of MemoryUse::kRocksDb.
class BlockCache {
 public:
  // With 0, returns the cache that the open databases of the process share.
  static std::shared_ptr<BlockCache> open(std::size_t bytes_max);
  explicit BlockCache(std::size_t bytes_max);

  const std::shared_ptr<rocksdb::Cache>& cache() const { return cache_; }
  // Call for each use of a database. From time to time, updates the capacity and the charge.
  void count_use();

 private:
  std::size_t capacity() const;

  const std::size_t bytes_max_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  std::atomic<std::size_t> uses_{0};
  Mutex mutex_;
  MemoryCharge charge_ WEIR_GUARDED_BY(mutex_){MemoryUse::kRocksDb};
};

}  // namespace weir::state

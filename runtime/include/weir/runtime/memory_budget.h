#pragma once

#include <weir/runtime/metrics.h>
#include <weir/runtime/thread_annotations.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>
#include <vector>

/// @file
/// The memory budget of the process, `weir.memory.max.bytes`.

namespace weir {

/// What a part of the budget is used for.
enum class MemoryUse : std::uint8_t {
  kStores,       ///< The hot tiers of state stores, with their filters and indexes.
  kRocksDb,      ///< RocksDB's block cache, indexes, filters and memtables.
  kOrdering,     ///< Records that tasks hold until they can be processed in event-time order.
  kSessions,     ///< Records that wait in lanes.
  kFetch,        ///< Records that were fetched and are not processed yet.
  kProduce,      ///< Records that were sent and are not acknowledged yet.
  kLog,          ///< The caches and write buffers of a log that this process holds.
  kConnections,  ///< The requests and responses of a server's clients.
};
/// The number of values of MemoryUse.
inline constexpr std::size_t kMemoryUses = 8;

/// Returns the name that metrics give a use, such as `stores`.
std::string_view memory_use_name(MemoryUse use);

/// Divides one limit among everything that can take much memory.
///
/// Each use but `kStores` may take a fixed share, and the stores get what the others leave. The
/// budget does not allocate or refuse anything: a buffer reads `share()` whenever it would grow,
/// applies its own back pressure, and reports its size through a MemoryCharge.
///
/// Threading: thread-safe. Reads take no lock.
class MemoryBudget {
 public:
  /// Sets the limit while it exists. The smallest of several limits applies.
  class Limit {
   public:
    /// `bytes` is the value of `weir.memory.max.bytes`; 0 has no effect. `budget` must outlive it.
    explicit Limit(std::int64_t bytes, MemoryBudget& budget = process());
    ~Limit();
    Limit(const Limit&) = delete;
    Limit& operator=(const Limit&) = delete;

   private:
    MemoryBudget& budget_;
    const std::size_t bytes_;
  };

  /// Returns the budget of this process. Without a Limit, it is half of the memory that the
  /// process's control group allows, or else half of the machine's memory.
  static MemoryBudget& process();
  /// Creates a separate budget, for tests.
  explicit MemoryBudget(std::size_t default_bytes);

  /// Returns the limit.
  std::size_t max_bytes() const { return max_bytes_.load(std::memory_order_relaxed); }
  /// Returns whether a Limit applies instead of the default.
  bool is_configured() const;
  /// Returns how much all charges of a use may take together. The result can change at any time.
  std::size_t share(MemoryUse use) const;
  /// Returns the sum of the charges of a use.
  std::size_t used(MemoryUse use) const {
    return used_[static_cast<std::size_t>(use)].load(std::memory_order_relaxed);
  }
  /// Returns whether the charges of a use have reached its share.
  bool is_full(MemoryUse use) const { return used(use) >= share(use); }
  /// Appends `weir_memory_max_bytes`, and `weir_memory_used_bytes` for each use.
  void collect(std::vector<MetricSample>& samples) const;

 private:
  friend class MemoryCharge;
  void apply_limits() WEIR_REQUIRES(mutex_);

  const std::size_t default_bytes_;
  std::atomic<std::size_t> max_bytes_;
  std::array<std::atomic<std::size_t>, kMemoryUses> used_{};
  mutable Mutex mutex_;
  std::multiset<std::size_t> limits_ WEIR_GUARDED_BY(mutex_);
};

/// The memory that one buffer or cache holds, as a part of a budget. Update it once per batch.
///
/// Threading: one thread at a time.
class MemoryCharge {
 public:
  /// Creates a charge of 0 bytes. `budget` must outlive it.
  explicit MemoryCharge(MemoryUse use, MemoryBudget& budget = MemoryBudget::process())
      : used_(budget.used_[static_cast<std::size_t>(use)]) {}
  ~MemoryCharge() { set(0); }
  MemoryCharge(const MemoryCharge&) = delete;
  MemoryCharge& operator=(const MemoryCharge&) = delete;

  /// Changes the size of the charge.
  void set(std::size_t bytes) {
    if (bytes != bytes_) {
      used_.fetch_add(bytes - bytes_, std::memory_order_relaxed);  // wraps around for a decrease
      bytes_ = bytes;
    }
  }
  /// Returns the size of the charge.
  std::size_t bytes() const { return bytes_; }

 private:
  std::atomic<std::size_t>& used_;
  std::size_t bytes_ = 0;
};

}  // namespace weir

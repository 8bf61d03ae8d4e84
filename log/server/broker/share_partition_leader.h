#pragma once

#include "log/coordinator/share/share_partition.h"
#include "log/coordinator/share/share_state_api.h"
#include "log/storage/partition/notifier.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

namespace weir::log::broker {

// Drives one SharePartition during one leader epoch: loads its state and stores its changes.
//
// A change takes effect at once, and an acknowledgement is confirmed when it is committed. One write
// is in flight at a time; the next one has all changes since. If a write fails, the state in memory
// is dropped and loaded again, which also ends all locks.
//
// Threading: thread-safe. Callbacks and notifiers can run inline and under the lock.
class SharePartitionLeader : public std::enable_shared_from_this<SharePartitionLeader> {
 public:
  // `store` outlives the calls of this object.
  SharePartitionLeader(ShareStateApi& store, ShareKey key, LeaderEpoch epoch)
      : store_(store), key_(std::move(key)), epoch_(epoch) {}

  const ShareKey& key() const { return key_; }
  LeaderEpoch epoch() const { return epoch_; }
  // Checks that the offsets have not been reset. Nothing is acquired until then.
  void verify();

  struct Position {
    std::int16_t code = 0;            // for the client, if the state cannot be loaded
    bool needs_start = false;         // the group has never fetched; call begin_at()
    std::optional<Offset> next = {};  // nullopt: wait for a notification or for `next_expiry`
    MonotonicTime next_expiry = MonotonicTime::max();
  };
  Position position(const ShareLimits& limits, Offset log_start, MonotonicTime now);
  void begin_at(Offset start);
  // See SharePartition.
  bool acquire(const DeliverableRecords& records, Acquisition& fetch, MonotonicTime now);
  void acknowledge(LockHolder holder, std::span<const Acknowledgement> all, MonotonicTime now,
                   const ShareStateApi::Callback& done);
  void release_all(LockHolder holder);
  bool has_locks_of(LockHolder holder) const;

  // Waiters are notified when position() may have a better result.
  void add_waiter(std::shared_ptr<Notifier> waiter);
  void remove_waiter(const std::shared_ptr<Notifier>& waiter);

  // Of the last read, to choose the size of the next one. 0 before the first.
  std::size_t bytes_per_offset() const { return bytes_per_offset_.load(std::memory_order_relaxed); }
  void set_bytes_per_offset(std::size_t bytes) {
    bytes_per_offset_.store(bytes, std::memory_order_relaxed);
  }
  // Logs a warning the first time.
  void report_start_beyond_end(Offset start, Offset log_end);

 private:
  enum class Call { kNone, kClaim, kWrite };

  bool can_acquire() const WEIR_REQUIRES(mutex_);
  template <class Change>
  void update(const Change& change) WEIR_REQUIRES(mutex_);
  void start_call() WEIR_REQUIRES(mutex_);
  void on_claimed(std::int16_t code, const ShareState& state);
  void on_written(std::int16_t code);
  void drop_state(std::int16_t code) WEIR_REQUIRES(mutex_);
  void notify() const WEIR_REQUIRES(mutex_);

  ShareStateApi& store_;
  const ShareKey key_;
  const LeaderEpoch epoch_;
  std::atomic<std::size_t> bytes_per_offset_ = 0;
  std::atomic<bool> has_reported_start_ = false;

  mutable Mutex mutex_;
  std::optional<ShareGeneration> generation_ WEIR_GUARDED_BY(mutex_);  // once it is loaded
  std::optional<SharePartition> partition_ WEIR_GUARDED_BY(mutex_);    // once it has a start
  bool is_start_stored_ WEIR_GUARDED_BY(mutex_) = false;
  bool needs_claim_ WEIR_GUARDED_BY(mutex_) = false;
  Call call_ WEIR_GUARDED_BY(mutex_) = Call::kNone;
  std::int16_t failure_ WEIR_GUARDED_BY(mutex_) = 0;  // until a claim succeeds
  std::vector<ShareStateApi::Callback> in_this_write_ WEIR_GUARDED_BY(mutex_);
  std::vector<ShareStateApi::Callback> in_next_write_ WEIR_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<Notifier>> waiters_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::broker

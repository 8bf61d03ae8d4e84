#pragma once

#include <weir/operators/internal/buffer_share.h>
#include <weir/state/timed_store.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// Timers in a store with timer_schema(), ordered by time and then by the bytes of the key. The
// store is the only durable state; a heap holds copies of the earliest timers.
//
// Threading: confined to the store's thread. Nothing else may write to the store.
// Bounds:    at `bytes_max` or its part of the memory budget, the heap drops its later half, which
//            a scan reloads when it is due.
class TimerQueue {
 public:
  static constexpr std::size_t kBytesMax = 16U << 20U;

  struct Timer {
    Timestamp time = 0;
    std::string key;
    friend std::strong_ordering operator<=>(const Timer&, const Timer&) = default;
  };

  explicit TimerQueue(state::KeyValueStore& store, std::size_t bytes_max = kBytesMax)
      : rows_(store), share_(bytes_max) {}

  // Call once, after the store is restored.
  Status load() { return refill(); }
  // `written_at` is the timestamp of the changelog record. Requires: 0 <= time <= kTimerTimeMax.
  Status set(ByteView key, Timestamp time, Timestamp written_at);
  // Returns whether the timer was set.
  Result<bool> cancel(ByteView key, Timestamp time);
  // Scans all times unless the store has indexed_timer_schema().
  Status cancel_all(ByteView key);

  // No timer is earlier; INT64_MAX if there is none. It may be the time of a cancelled timer.
  Timestamp next_time() const { return heap_.empty() ? unloaded_.time : heap_.front().time; }
  // Deletes and returns the first timer with a time of at most `limit`.
  Result<std::optional<Timer>> pop(Timestamp limit);
  // The same among those of one key. Scans all times unless the store has indexed_timer_schema().
  Result<std::optional<Timer>> pop(ByteView key, Timestamp limit);
  // The time of the last timer; kNoTimestamp if there is none.
  Result<Timestamp> last_time();

 private:
  void push(Timer timer);
  void drop_later_half();
  Status refill();

  state::WindowByteStore rows_;
  BufferShare share_;
  std::size_t bytes_ = 0;
  std::vector<Timer> heap_;  // includes cancelled timers; none is above unloaded_
  Timer unloaded_;           // every timer below it is in the heap
};

}  // namespace weir::internal

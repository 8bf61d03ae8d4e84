#pragma once

#include <weir/operators/internal/store_binding.h>
#include <weir/operators/internal/timer_time.h>
#include <weir/operators/timer_store.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

/// @file
/// Durable timers for each key of a processor.

namespace weir {

/// A processor's view of its TimerStore, created by `ProcessorContext::timers()`
/// (`docs/reference/timers.md`).
///
/// A timer is identified by a key and a time, so a key can have several. Changes become durable
/// with the task's next commit. Errors, ownership and threading are as for KeyValueStoreView.
template <class K>
class Timers {
 public:
  /// The function that runs when a timer is due.
  using Function = std::function<void(const K& key, Timestamp time)>;

  /// Creates an unbound view, which may only be assigned to.
  Timers() = default;
  /// @cond INTERNAL
  Timers(internal::ProcessorCore& core, TimerStore<K> handle, Function function)
      : binding_(core, handle.name, {internal::type_info<K>(), internal::type_info<std::string>()},
                 state::StoreKind::kWindow) {
    if (!binding_.usable()) {
      return;
    }
    index_ = core.open_timers(
        handle.name, handle.clock,
        [binding = binding_, function = std::move(function)](ByteView bytes, Timestamp time) {
          if (const std::optional<K> key = binding.template decode<K>(bytes, "key of a timer")) {
            function(*key, time);
          }
        });
  }
  /// @endcond

  /// Returns false if the store was not passed to `process()`.
  explicit operator bool() const { return index_.has_value(); }

  /// Sets a timer. It has no effect if the timer is already set.
  ///
  /// Errors: A time outside `[0, kTimerTimeMax]` throws, with the same effect as a function that
  /// returns an error.
  void set(const K& key, Timestamp time) {
    if (binding_.usable() && index_.has_value()) {
      binding_.core().set_timer(*index_, binding_.key(key), time);
    }
  }
  /// Cancels a timer and returns whether it was set.
  bool cancel(const K& key, Timestamp time) {
    return binding_.usable() && index_.has_value() &&
           binding_.core().cancel_timer(*index_, binding_.key(key), time);
  }
  ///@{
  /// Sets or cancels a timer at a point in time, which is rounded down to the millisecond.
  template <class Unit>
  void set(const K& key, std::chrono::sys_time<Unit> time) {
    set(key, internal::timer_timestamp(internal::to_exact_time(time)));
  }
  template <class Unit>
  bool cancel(const K& key, std::chrono::sys_time<Unit> time) {
    return cancel(key, internal::to_exact_time(time).timestamp);
  }
  ///@}

 private:
  internal::StoreBinding binding_;
  std::optional<std::size_t> index_;
};

}  // namespace weir

#pragma once

#include <weir/operators/grace.h>
#include <weir/operators/internal/keyed_core.h>
#include <weir/operators/processor.h>
#include <weir/operators/timer_store.h>
#include <weir/operators/topic.h>

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

/// @file
/// Functions with state and timers for each key (`docs/reference/keyed.md`).
///
/// @code
/// constexpr weir::Keyed<std::string, Order, bool> kSeen{"seen"};
///
/// orders.group_by_key().process(kSeen, [](const auto& record, auto& key) {
///   if (!std::exchange(key.state(), true)) {
///     key.forward(record);
///   }
/// });
/// @endcode

namespace weir {

template <class KOut, class VOut, class State>
class KeyedContext;

/// An immutable handle that names a `GroupedStream::process()` operator and declares its types.
///
/// The functions forward records of `KOut` and `VOut`. `State` is kept for each key; `void` means
/// no state.
template <class KOut, class VOut, class State = void>
struct Keyed {
  static_assert(!internal::kIsOptional<State>, "state() is a std::optional<State> already");

  using Context = KeyedContext<KOut, VOut, State>;  ///< The context that the functions receive.
  /// The query interface that `App::store()` returns. If the input has other keys than the output,
  /// query `store<K>()` instead.
  using ReadOnly = ReadOnlyStore<KOut, State>;

  /// Names the store of the state. The timers and repartition topics are named after it.
  std::string_view name;
  TimerClock clock = TimerClock::kEventTime;  ///< The clock by which timers become due.
  Grace grace = kNoGrace;  ///< How long event-time timers wait for records that are out of order.

  /// Creates a handle whose name is known only at run time; see `Topic::named()`.
  static Keyed named(std::string_view name) { return {internal::intern_name(name)}; }
  /// Returns the handle of the state's store. `K` is the key type of the input.
  template <class K = KOut>
  constexpr KvStore<K, State> store() const {
    return {name};
  }
};

/// A keyed function's access to the state, timers and output of the current key. The effects apply
/// when the function returns, and are discarded if it throws or returns an error.
///
/// Threading: Use it only during the call.
template <class KOut, class VOut, class State>
class KeyedContext {
  static constexpr bool kHasState = !std::is_void_v<State>;
  using Kept = std::conditional_t<kHasState, State, bool>;

 public:
  /// @cond INTERNAL
  explicit KeyedContext(internal::KeyedCore& core) : core_(core) {}
  /// @endcond
  KeyedContext(const KeyedContext&) = delete;
  KeyedContext& operator=(const KeyedContext&) = delete;
  ~KeyedContext() = default;

  /// Returns the key's state, initially `std::nullopt`. Assign to it to change the state, and reset
  /// it to delete the state.
  std::optional<Kept>& state()
    requires kHasState
  {
    if (!std::exchange(is_loaded_, true)) {
      if (const NullableBytes stored = core_.load(); !stored.is_null()) {
        internal::decode_own<Kept>(stored, state_, core_.task(), "value in store");
      }
    }
    return state_;
  }
  /// Sends a record to the downstream operators. Without a timestamp, it gets that of the input
  /// record or the timer.
  void forward(Record<KOut, VOut> record) { output_.push_back(std::move(record)); }
  /// Sets a durable timer of this key, in milliseconds since 1970. Setting it twice has no effect.
  ///
  /// Errors: The application stops if `process()` was not given a timer function. A time outside
  /// `[0, kTimerTimeMax]` throws, as does one that is not later than the timer that is firing.
  void set_timer(Timestamp time) { core_.set_timer(time); }
  /// Cancels the key's timer at `time`, if there is one.
  void cancel_timer(Timestamp time) { core_.cancel_timer(time); }
  ///@{
  /// Sets or cancels a timer at a point in time, which is rounded down to the millisecond.
  template <class Unit>
  void set_timer(std::chrono::sys_time<Unit> time) {
    set_timer(internal::timer_timestamp(internal::to_exact_time(time)));
  }
  template <class Unit>
  void cancel_timer(std::chrono::sys_time<Unit> time) {
    cancel_timer(internal::to_exact_time(time).timestamp);
  }
  ///@}
  /// Cancels all timers of the key.
  void cancel_timers() { core_.cancel_timers(); }
  /// Returns the wall-clock time, in milliseconds since 1970.
  Timestamp wall_clock_time() const { return core_.wall_clock_time(); }

  /// @cond INTERNAL
  // Calls `function` and applies its effects.
  template <class F>
  void run(ByteView key, const internal::Emitter<KOut, VOut>& emitter, F&& function) {
    core_.select(key);
    state_.reset();
    is_loaded_ = false;
    output_.clear();
    function();
    bytes_.clear();
    const bool has_state = internal::append_bytes(state_, bytes_);
    if (is_loaded_) {
      core_.save(has_state ? NullableBytes(bytes_) : NullableBytes());
    }
    core_.apply_timers();
    for (const Record<KOut, VOut>& record : output_) {
      if (!core_.task().failed()) {
        internal::Flow flow = core_.flow_for(record.timestamp, record.exact, record.headers.view());
        emitter.forward(&record.key, record.value, flow);
      }
    }
  }
  /// @endcond

 private:
  internal::KeyedCore& core_;
  std::optional<Kept> state_;
  bool is_loaded_ = false;
  std::string bytes_;
  std::vector<Record<KOut, VOut>> output_;
};

}  // namespace weir

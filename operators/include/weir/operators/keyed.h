#pragma once

#include <weir/operators/broadcast.h>
#include <weir/operators/grace.h>
#include <weir/operators/internal/broadcast_nodes.h>
#include <weir/operators/internal/keyed_core.h>
#include <weir/operators/keyed_collections.h>
#include <weir/operators/processor.h>
#include <weir/operators/timer_store.h>
#include <weir/operators/topic.h>

#include <cstddef>
#include <functional>
#include <map>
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

/// An immutable handle of a further output of a keyed function. If it is passed to
/// `GroupedStream::process()`, that returns a `std::tuple` of the main stream and this one.
template <class K, class V>
struct SideOutput {
  std::string_view name;  ///< Names the output in `Topology::describe()`.
};

/// A keyed function's access to the state, timers and output of the current key. The effects apply
/// when the function returns, and are discarded if it throws or returns an error.
///
/// Threading: Use it only during the call.
template <class KOut, class VOut, class State>
class KeyedContext {
  static constexpr bool kHasState = !std::is_void_v<State>;

 public:
  /// @cond INTERNAL
  using Kept = std::conditional_t<kHasState, State, bool>;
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
    if (state_ == nullptr) {
      const internal::KeyedCore::Found found = core_.find_state();
      state_ = found.held != nullptr ? &internal::AggregateMakerOf<Kept>::value_of(*found.held)
                                     : &decoded_;
      if (found.held == nullptr && !found.stored.is_null()) {
        internal::decode_own<Kept>(found.stored, decoded_, core_.task(), "value in store");
      }
    }
    return *state_;
  }
  /// Returns the key's state, after creating a default one if there is none.
  Kept& state_or_default()
    requires kHasState
  {
    std::optional<Kept>& kept = state();
    return kept.has_value() ? *kept : kept.emplace();
  }
  ///@{
  /// Returns the key's list or map, or the table that is broadcast to all keys.
  ///
  /// Errors: The application stops if the handle or the broadcast was not passed to `process()`.
  template <class V>
  KeyedListView<V> store(ListState<V> list) {
    const internal::StoreTypes types{internal::type_info<Bytes>(), internal::type_info<V>()};
    return {core_.part<internal::ListRows, ListState<V>>(list.name, types, core_.options().key),
            core_.key()};
  }
  template <class Field, class V>
  KeyedMapView<Field, V> store(MapState<Field, V> map) {
    return {core_.part<internal::OrderedRows, MapState<Field, V>>(
                map.name, internal::type_info<std::pair<Field, V>>(), core_.options().key),
            core_.key()};
  }
  template <class K, class V>
  const std::map<K, V>& store(BroadcastState<K, V> table) {
    return core_.part<internal::BroadcastTable<K, V>>(table.name).rows();
  }
  ///@}

  /// Sends a record to the downstream operators. Without a timestamp, it gets that of the input
  /// record or the timer.
  void forward(Record<KOut, VOut> record) { output_.push_back(std::move(record)); }
  /// Sends a value with the current key.
  ///
  /// Errors: The application stops if `KOut` is not the key type of the input.
  template <std::convertible_to<VOut> T>
    requires(!std::convertible_to<T, Record<KOut, VOut>>)
  void forward(T&& value) {
    if (has_key()) {
      forward({*key_, std::forward<T>(value)});
    }
  }
  ///@{
  /// Sends a record to a side output, or a value with the current key.
  ///
  /// Errors: The application stops if the handle was not passed to `process()`.
  template <class V, std::convertible_to<V> T>
    requires(!std::convertible_to<T, Record<KOut, V>>)
  void forward(SideOutput<KOut, V> output, T&& value) {
    if (has_key()) {
      forward(output, {*key_, std::forward<T>(value)});
    }
  }
  template <class K, class V>
  void forward(SideOutput<K, V> output, std::type_identity_t<Record<K, V>> record) {
    if (const auto* emitter = static_cast<const internal::Emitter<K, V>*>(
            core_.side_output(output.name, &internal::kTypeTag<SideOutput<K, V>>))) {
      side_output_.push_back({output_.size(), [this, emitter, record = std::move(record)] {
                                send(*emitter, record);
                              }});
    }
  }
  ///@}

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
  Timestamp wall_clock_time() const { return core_.processor().host().wall_clock_time(); }

  /// @cond INTERNAL
  internal::KeyedCore& core() { return core_; }
  // Calls `function` and applies its effects.
  template <class Key, class F>
  void run([[maybe_unused]] const Key& key, ByteView key_bytes,
           const internal::Emitter<KOut, VOut>& emitter, F&& function) {
    if constexpr (std::is_same_v<Key, KOut>) {
      key_ = &key;
    }
    core_.select(key_bytes);
    decoded_.reset();
    state_ = nullptr;
    output_.clear();
    side_output_.clear();
    core_.processor().atomically([&] {
      function();
      save_state();
    });
    core_.apply_timers();
    auto side = side_output_.begin();
    for (std::size_t sent = 0; sent < output_.size() || side != side_output_.end();) {
      if (side != side_output_.end() && side->after == sent) {
        (side++)->send();
      } else {
        send(emitter, output_[sent++]);
      }
    }
  }
  /// @endcond

 private:
  struct SideRecord {
    std::size_t after = 0;  // so many records of the main output
    std::function<void()> send;
  };

  bool has_key() {
    if (key_ == nullptr) {
      core_.refuse_other_keys();
    }
    return key_ != nullptr;
  }
  void save_state() {
    if (state_ == &decoded_) {
      bytes_.clear();
      const bool has_state = internal::append_bytes(decoded_, bytes_);
      core_.save(has_state ? NullableBytes(bytes_) : NullableBytes());
    } else if (state_ != nullptr) {
      core_.save_held();
    }
  }
  template <class K, class V>
  void send(const internal::Emitter<K, V>& emitter, const Record<K, V>& record) {
    if (!core_.task().failed()) {
      internal::Flow flow =
          core_.processor().flow_for(record.timestamp, record.exact, record.headers.view());
      emitter.forward(&record.key, record.value, flow);
    }
  }

  internal::KeyedCore& core_;
  const KOut* key_ = nullptr;             // null if the input has another type of key
  std::optional<Kept>* state_ = nullptr;  // null until it is used
  std::optional<Kept> decoded_;           // unless the core holds it
  std::string bytes_;
  std::vector<Record<KOut, VOut>> output_;
  std::vector<SideRecord> side_output_;
};

}  // namespace weir

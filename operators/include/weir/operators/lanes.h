#pragma once

#include <weir/operators/async_session.h>
#include <weir/operators/internal/lane_clock.h>
#include <weir/operators/internal/lane_timers.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/traits.h>
#include <weir/operators/lane_collections.h>
#include <weir/operators/processor.h>
#include <weir/operators/topic.h>

#include <atomic>
#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

/// @file
/// Lanes, which process the records of each key in order and different keys concurrently.
///
/// The concurrency does not depend on the number of partitions. See "Lanes" in
/// `docs/reference/sessions.md`.
///
/// @code
/// inline constexpr weir::Lanes<std::string, Reply, Talk> kBot{"bot"};
///
/// b.from(kChat)
///     .in_lanes(kBot,
///               [](const weir::Record<std::string, Message>& record, auto& lane) {
///                 Talk talk = lane.state().value_or(Talk{});
///                 lane.forward({.key = record.key, .value = answer(talk, record.value)});
///                 lane.state() = std::move(talk);
///                 return weir::Outcome::ok();
///               })
///     .to(kReplies);
/// @endcode

namespace weir {

template <class KOut, class VOut, class State>
class LaneContext;

namespace internal {
enum class LaneTimerUse : std::uint8_t { kNone, kAllowed };
}

/// An immutable handle that names a `Stream::in_lanes()` operator and declares its types.
///
/// The handler forwards records of `KOut` and `VOut`. `State` is kept for each session; `void`
/// means no state.
template <class KOut, class VOut, class State = void>
struct Lanes {
  static_assert(internal::kRequireSerdes<KOut, VOut,
                                         std::conditional_t<std::is_void_v<State>, Bytes, State>>);
  using Context = LaneContext<KOut, VOut, State>;  ///< The context that the handler receives.

  /// Names the internal topics and the consumer group, which is `<application.id>-<name>`.
  std::string_view name;

  /// Creates a handle whose name is known only at run time; see `Topic::named()`.
  static Lanes named(std::string_view name) { return Lanes{internal::intern_name(name)}; }
  /// Returns the handle with which `App::store()` queries the state. `K` is the key type of the
  /// input.
  template <class K>
  constexpr KvStore<K, State> store() const {
    return {name};
  }
};

/// A lane handler's access to the state, outputs and timers of its session. Its effects are kept if
/// the handler returns `Outcome::ok()`, and discarded otherwise.
///
/// Errors: If `forward()`, a store or a timer fails, the attempt fails after the handler returns.
///
/// Threading: Use it only on the handler's thread, until the handler returns.
template <class KOut, class VOut, class State>
class LaneContext {
  struct Nothing {};
  static constexpr bool kHasState = !std::is_void_v<State>;
  using Kept = std::conditional_t<kHasState, State, Nothing>;

 public:
  /// @cond INTERNAL
  LaneContext(const SessionRecord& record, SessionContext& session)
      : record_(record), session_(session) {}
  LaneContext(const SessionRecord& record, AsyncSessionContext& session)
      : record_(record), session_(session), async_(&session) {}
  /// @endcond

  /// Returns the state that the session's last successful attempt left, initially `std::nullopt`.
  /// Assign to it to change the state, and reset it to delete the state.
  std::optional<Kept>& state()
    requires kHasState
  {
    return state_;
  }
  /// Sends a record to the downstream operators. Without a timestamp, it gets that of the input
  /// record.
  void forward(const Record<KOut, VOut>& record) {
    const Timestamp time =
        record.timestamp == kNoTimestamp ? record_.record.timestamp : record.timestamp;
    keep_first(session_.emit_as(0, record.key, record.value, time, record.headers.view()));
  }
  /// Returns this session's view of a LaneListStore or LaneMapStore.
  template <class Handle>
  typename Handle::View store(Handle handle)
    requires kHasState
  {
    return {session_, failure_, handle.name};
  }
  ///@{
  /// Sets or cancels a durable timer of this session (`docs/reference/timers.md`). Setting a timer
  /// twice has no effect.
  ///
  /// Errors: The lanes stop if `in_lanes()` was not given a TimerStore.
  void set_timer(Timestamp time) {
    keep_first(internal::check_timer_distance(time, record_.record.timestamp));
    change_timer(internal::set_lane_timer, time);
  }
  void cancel_timer(Timestamp time) { change_timer(internal::cancel_lane_timer, time); }
  ///@}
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
  /// Returns the attempt number, event id, fencing token and position of the input record.
  const SessionRecord& attempt() const { return record_; }
  /// Returns whether the handler should return soon, because the attempt has timed out
  /// (`session.handler.timeout.ms`) or the application is closing.
  bool is_stop_requested() const { return session_.is_stop_requested(); }
  /// Returns whether a later record of the session waits that will reach the handler. It can become
  /// true while the handler runs, and is always false in a replay.
  bool has_newer_record() const { return session_.has_newer_record(); }
  /// Returns whether the record is history that `--replay` or `run_replay()` processes again. The
  /// handler should then leave out calls that have effects.
  bool is_replay() const { return record_.is_replay; }
  /// Returns the context for waiting and for the stop token.
  ///
  /// Requires: The handler returns a SessionTask.
  AsyncSessionContext& async() const {
    WEIR_ASSERT(async_ != nullptr);
    return *async_;
  }

  /// @cond INTERNAL
  SessionContext& session() const { return session_; }
  // load() runs before the handler and save() after it.
  // Errors: those of the store; kCorrupt if the stored bytes are not a State.
  Status load(internal::LaneTimerUse timers = internal::LaneTimerUse::kNone) {
    timers_ = timers;
    if constexpr (kHasState) {
      session_.use_value_type(kStateName, &internal::layout_of<State>);
      WEIR_TRY_ASSIGN(const NullableBytes bytes, session_.get(kStateName));
      if (!bytes.is_null()) {
        loaded_ = bytes.to_owned();
        WEIR_TRY_ASSIGN(state_, session_.checked_serde_result(Serde<State>::read(*loaded_)));
      }
    }
    return {};
  }
  Status save() {
    WEIR_TRY(Status(failure_));
    if constexpr (kHasState) {
      std::optional<std::string> bytes;
      if (state_.has_value()) {
        Serde<State>::write(*state_, bytes.emplace());
      }
      if (bytes != loaded_) {
        return session_.put(kStateName, bytes ? NullableBytes(*bytes) : NullableBytes());
      }
    }
    return {};
  }
  /// @endcond

 private:
  static constexpr std::string_view kStateName = "state";
  void keep_first(Status status) {
    if (failure_.ok()) {
      failure_ = std::move(status);
    }
  }
  void change_timer(Status (*change)(SessionContext&, Timestamp), Timestamp time) {
    keep_first(timers_ == internal::LaneTimerUse::kAllowed
                   ? change(session_, time)
                   : Error(Errc::kInvalidConfig,
                           "the handler uses a timer; pass a TimerStore and its function to "
                           "in_lanes()"));
  }

  const SessionRecord& record_;
  SessionContext& session_;
  AsyncSessionContext* async_ = nullptr;
  std::optional<Kept> state_;
  std::optional<std::string> loaded_;  // the state's bytes before the handler
  Status failure_;
  internal::LaneTimerUse timers_ = internal::LaneTimerUse::kNone;
};

namespace internal {

template <class F, class K, class V, class Context>
concept TakesLaneBatch = !std::invocable<const F&, const Record<K, V>&, Context&>;

// What the handler receives: one record, or a batch that converts to a span.
template <class F, class K, class V, class Context>
using LaneInput =
    std::conditional_t<TakesLaneBatch<F, K, V, Context>, std::vector<Record<K, V>>, Record<K, V>>;

template <class F, class K, class V, class Context, class Returned>
concept ReturnsFromLane =
    std::same_as<std::invoke_result_t<const F&, const LaneInput<F, K, V, Context>&, Context&>,
                 Returned>;

// Called by several threads at once, for different sessions, and therefore as const.
template <class F, class K, class V, class KOut, class VOut, class State>
concept LaneHandler =
    std::copy_constructible<F> &&
    (expect(ReturnsFromLane<F, K, V, LaneContext<KOut, VOut, State>, Outcome> ||
                ReturnsFromLane<F, K, V, LaneContext<KOut, VOut, State>, SessionTask>,
            "the handler is not mutable, takes (const Record<K, V>&, LaneContext<KOut, VOut, "
            "State>&) and returns Outcome or SessionTask; for batches, it takes a "
            "std::span<const Record<K, V>>"));

class AppCore;
class LanesRuntime;
class StoreRegistry;

// The result borrows both arguments.
std::unique_ptr<LanesRuntime> make_lanes_runtime(AppCore& core, StoreRegistry& registry);

// The immutable description of lanes in the plan.
struct LanesStage {
  SessionProcessorOptions options;
  SessionHandler handler;  // exactly one of the two handlers is set
  AsyncSessionHandler async_handler;
  bool takes_batches = false;
  bool is_replay = false;
  bool accepts_null_key = false;
  bool accepts_null_value = false;
  std::string_view state_serde;  // empty: no state
  std::string session_layout;
  std::string state_layout;
  StoreTypes state_types;
  bool has_timers = false;  // then its node's last child is the sink of the requests
  // Only make_lanes_stage() names the function, so only a program with lanes links it.
  decltype(&make_lanes_runtime) make_runtime = nullptr;
};

template <class K, class V>
bool is_lane_input(const SessionRecord& record, SessionContext& session) {
  return session.key_as<K>(record).ok() && session.value_as<V>(record).ok();
}

// Decodes the record and loads the state. The handler runs only if the outcome is ok.
template <class K, class V, class Context>
Outcome begin_typed_attempt(Context& lane, std::optional<Record<K, V>>& typed,
                            LaneTimerUse timers) {
  const RecordView& read = lane.attempt().record;
  if ((!kIsOptional<K> && read.key.is_null()) || (!kIsOptional<V> && read.value.is_null())) {
    return Outcome::dead(
        {Errc::kInvalidRecord, "the key or value is null; use std::optional to accept it"});
  }
  // After a serde outage the session processor retries the record, whatever the outcome.
  Result<K> key = lane.session().template key_as<K>(lane.attempt());
  if (!key.ok()) {
    return Outcome::dead(std::move(key).error().with_context("key"));
  }
  Result<V> value = lane.session().template value_as<V>(lane.attempt());
  if (!value.ok()) {
    return Outcome::dead(std::move(value).error().with_context("value"));
  }
  if (Status loaded = lane.load(timers); !loaded.ok()) {
    return Outcome::stop(std::move(loaded).error().with_context("state of a session"));
  }
  typed.emplace(Record<K, V>{.key = std::move(key).value(),
                             .value = std::move(value).value(),
                             .timestamp = read.timestamp,
                             .headers = Headers(read.headers)});
  return Outcome::ok();
}

// The batch ends before a record that cannot be decoded.
template <class K, class V, class Context>
Outcome begin_typed_attempt(Context& lane, std::optional<std::vector<Record<K, V>>>& batch,
                            LaneTimerUse timers) {
  std::optional<Record<K, V>> first;
  if (Outcome outcome = begin_typed_attempt(lane, first, timers); !first.has_value()) {
    return outcome;
  }
  SessionContext& session = lane.session();
  batch.emplace().push_back(*std::move(first));
  for (const RecordView* read : session.waiting()) {
    const SessionRecord next{lane.attempt().partition, *read, lane.attempt().session, 1, {}, {}};
    Result<K> key = session.key_as<K>(next);
    Result<V> value = session.value_as<V>(next);
    if (SessionContext::is_serde_failure(key) || SessionContext::is_serde_failure(value)) {
      batch.reset();  // the attempt is void, so the handler must not make its call
      return Outcome::retry(key.ok() ? std::move(value).error() : std::move(key).error());
    }
    if (!key.ok() || !value.ok()) {
      break;
    }
    batch->push_back({.key = std::move(key).value(),
                      .value = std::move(value).value(),
                      .timestamp = read->timestamp,
                      .headers = Headers(read->headers)});
  }
  session.take_waiting(batch->size() - 1);
  return Outcome::ok();
}

template <class Context>
Outcome end_typed_attempt(Context& lane, Outcome outcome) {
  if (outcome.kind == Outcome::Kind::kOk) {
    if (Status saved = lane.save(); !saved.ok()) {
      return refused(std::move(saved).error());
    }
  }
  return outcome;
}

template <class K, class V, class Context, class F>
SessionTask run_typed_coroutine(const F& handler, const SessionRecord& record,
                                AsyncSessionContext& session, LaneTimerUse timers,
                                InputCheck check) {
  session.set_input_check(check);
  Context lane(record, session);
  std::optional<LaneInput<F, K, V, Context>> typed;
  Outcome outcome = begin_typed_attempt(lane, typed, timers);
  if (typed.has_value()) {
    outcome = co_await handler(std::as_const(*typed), lane);
  } else {
    session.add_calls(-1);
  }
  co_return end_typed_attempt(lane, std::move(outcome));
}

// As typed_session_handler(). `check` is that of the lanes' input.
template <class K, class V, class Context, class F>
auto adapt_lane_handler(F handler, LaneTimerUse timers, InputCheck check) {
  if constexpr (ReturnsFromLane<F, K, V, Context, SessionTask>) {
    return AsyncSessionHandler([handler = std::move(handler), timers, check](
                                   const SessionRecord& record, AsyncSessionContext& session) {
      return run_typed_coroutine<K, V, Context>(handler, record, session, timers, check);
    });
  } else {
    return SessionHandler([handler = std::move(handler), timers, check](const SessionRecord& record,
                                                                        SessionContext& session) {
      session.set_input_check(check);
      Context lane(record, session);
      std::optional<LaneInput<F, K, V, Context>> typed;
      Outcome outcome = begin_typed_attempt(lane, typed, timers);
      if (typed.has_value()) {
        outcome = handler(*std::move(typed), lane);
      } else {
        session.add_calls(-1);
      }
      return end_typed_attempt(lane, std::move(outcome));
    });
  }
}

}  // namespace internal

/// Returns an entry of `SessionProcessorOptions::upgrades`. If the recorded type of the value `name`
/// is `Old`, `SessionProcessor::open()` converts it in every session, or in none if any fails.
///
/// `function` takes an `Old` and returns a `New` or a `Result<New>`. It may be called more than
/// once for a value. The group's other processors must be stopped.
template <class Old, class New, std::invocable<const Old&> F>
std::shared_ptr<const internal::StateUpgrade> session_upgrade(std::string_view name, F function) {
  return std::make_shared<const internal::StateUpgrade>(
      internal::declare_upgrade<Old, New>(name, std::move(function)));
}

/// Adapts a handler of `Stream::in_lanes()` for `SessionProcessor::open()` or, if it is a
/// coroutine, for `open_async_sessions()`.
///
/// `LaneContext::forward()` writes to the first output topic, and `LaneContext::state()` is the
/// value named "state". Records that cannot be deserialized as `K` and `V` are dead-lettered.
template <class K, class V, class KOut, class VOut, class State = void, class F>
  requires internal::LaneHandler<F, K, V, KOut, VOut, State>
auto typed_session_handler(F handler,
                           internal::LaneTimerUse timers = internal::LaneTimerUse::kNone) {
  return internal::adapt_lane_handler<K, V, LaneContext<KOut, VOut, State>>(
      std::move(handler), timers, &internal::is_lane_input<K, V>);
}

namespace internal {

template <class K, class State>
void describe_lanes_state(LanesStage& stage) {
  stage.state_serde = type_info<State>().serde;
  stage.session_layout = layout_of<K>();
  stage.state_layout = layout_of<State>();
  stage.state_types = {type_info<PlainOf<K>>(), type_info<State>()};
}

template <class K, class V, class KOut, class VOut, class State, class F>
std::shared_ptr<LanesStage> make_lanes_stage(SessionProcessorOptions options, F handler,
                                             LaneTimerUse timers = LaneTimerUse::kNone) {
  auto stage = std::make_shared<LanesStage>();
  stage->options = std::move(options);
  stage->make_runtime = make_lanes_runtime;
  auto adapted = typed_session_handler<K, V, KOut, VOut, State>(std::move(handler), timers);
  if constexpr (std::same_as<decltype(adapted), SessionHandler>) {
    stage->handler = std::move(adapted);
  } else {
    stage->async_handler = std::move(adapted);
  }
  stage->takes_batches = TakesLaneBatch<F, K, V, LaneContext<KOut, VOut, State>>;
  stage->accepts_null_key = kIsOptional<K>;
  stage->accepts_null_value = kIsOptional<V>;
  if constexpr (!std::is_void_v<State>) {
    describe_lanes_state<K, State>(*stage);
  }
  return stage;
}

template <class G, class K, class Context>
concept LaneTimerFunction =
    std::copy_constructible<G> &&
    std::same_as<std::invoke_result_t<const G&, const K&, TimerTime<const G, K, Context>, Context&>,
                 Outcome>;

template <class K, class V, class KOut, class VOut, class State, class F, class G>
std::shared_ptr<LanesStage> make_timed_lanes_stage(SessionProcessorOptions options, F handler,
                                                   TimerClock clock, G on_timer) {
  auto stage = make_lanes_stage<K, V, KOut, VOut, State>(std::move(options), std::move(handler),
                                                         LaneTimerUse::kAllowed);
  SessionHandler fire = adapt_lane_handler<K, std::string, LaneContext<KOut, VOut, State>>(
      [on_timer = std::move(on_timer)](const Record<K, std::string>& timer,
                                       LaneContext<KOut, VOut, State>& lane) {
        return on_timer(timer.key,
                        timer_argument<const G, K, LaneContext<KOut, VOut, State>>(timer.timestamp),
                        lane);
      },
      LaneTimerUse::kAllowed, &is_lane_input<K, V>);
  if (stage->async_handler) {
    stage->async_handler =
        with_lane_timers(std::move(stage->async_handler), clock, std::move(fire));
  } else {
    stage->handler = with_lane_timers(std::move(stage->handler), clock, std::move(fire));
  }
  stage->has_timers = true;
  if constexpr (std::is_void_v<State>) {
    describe_lanes_state<K, std::string>(*stage);  // the timers need a store
  }
  return stage;
}

}  // namespace internal

}  // namespace weir

#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/traits.h>
#include <weir/operators/processor.h>
#include <weir/operators/session.h>
#include <weir/operators/topic.h>

#include <atomic>
#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

// Lanes as an operator: the records of a key one after the other, keys beside each other, whatever
// the number of partitions (docs/operators.md, "Lanes").
//
//   inline constexpr weir::Lanes<std::string, Reply, Talk> kBot{"bot"};
//
//   b.from(kChat)
//       .in_lanes(kBot,
//                 [](const weir::Record<std::string, Message>& record, auto& lane) {
//                   Talk talk = lane.state().value_or(Talk{});
//                   lane.forward({.key = record.key, .value = answer(talk, record.value)});
//                   lane.state() = std::move(talk);
//                   return weir::Outcome::ok();
//                 })
//       .to(kReplies);

namespace weir {

template <class KOut, class VOut, class State>
class LaneContext;

// Lanes of a topology: what their handlers forward, and what is kept of each session (void:
// nothing). Names their group ("<application.id>-<name>") and internal topics. Immutable value
// type.
template <class KOut, class VOut, class State = void>
struct Lanes {
  static_assert(internal::kRequireSerdes<KOut, VOut,
                                         std::conditional_t<std::is_void_v<State>, Bytes, State>>);
  using Context = LaneContext<KOut, VOut, State>;

  std::string_view name;

  // As Topic::named.
  static Lanes named(std::string_view name) { return Lanes{internal::intern_name(name)}; }
};

// What a handler may do with its record's session. Its effects count when it returns ok, and are
// gone otherwise.
//
// Threading: the handler's, until it returns.
template <class KOut, class VOut, class State>
class LaneContext {
  struct Nothing {};
  static constexpr bool kHasState = !std::is_void_v<State>;
  using Kept = std::conditional_t<kHasState, State, Nothing>;

 public:
  LaneContext(const SessionRecord& record, SessionContext& session)
      : record_(record), session_(session) {}  // for the library

  // What the session's last good attempt left here; nothing at first. Nothing deletes.
  std::optional<Kept>& state()
    requires kHasState
  {
    return state_;
  }
  // To the operators behind the lanes. Without a timestamp it gets that of the record at hand.
  void forward(const Record<KOut, VOut>& record) {
    std::string key;
    std::string value;
    const bool has_key = internal::append_bytes(record.key, key);
    const bool has_value = internal::append_bytes(record.value, value);
    keep_first(session_.emit(0, {.key = has_key ? NullableBytes(key) : NullableBytes(),
                                 .value = has_value ? NullableBytes(value) : NullableBytes(),
                                 .timestamp = record.timestamp,
                                 .headers = record.headers.view()}));
  }
  // Delivery attempt, event id, fencing token, place in the topic.
  const SessionRecord& attempt() const { return record_; }
  // The attempt's time is over (session.handler.timeout.ms) or the program closes: end soon.
  bool is_stop_requested() const { return session_.is_stop_requested(); }

  // For the library: around the handler. Errors: the store's, kCorrupt (no such State).
  Status load() {
    if constexpr (kHasState) {
      WEIR_TRY_ASSIGN(const NullableBytes bytes, session_.get(kStateName));
      if (!bytes.is_null()) {
        loaded_ = bytes.to_owned();
        WEIR_TRY_ASSIGN(state_, Serde<State>::read(*loaded_));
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

 private:
  static constexpr std::string_view kStateName = "state";
  void keep_first(Status status) {
    if (failure_.ok()) {
      failure_ = std::move(status);
    }
  }

  const SessionRecord& record_;
  SessionContext& session_;
  std::optional<Kept> state_;
  std::optional<std::string> loaded_;  // the state's bytes before the handler
  Status failure_;
};

namespace internal {

// Called by several threads at once, for different sessions: what it changes of itself does not
// compile.
template <class F, class K, class V, class KOut, class VOut, class State>
concept LaneHandler =
    std::copy_constructible<F> &&
    std::invocable<const F&, const Record<K, V>&, LaneContext<KOut, VOut, State>&> &&
    std::same_as<
        std::invoke_result_t<const F&, const Record<K, V>&, LaneContext<KOut, VOut, State>&>,
        Outcome>;

// What the plan keeps of lanes. Immutable.
struct LanesStage {
  SessionProcessorOptions options;
  // `dropped` counts records with a null where the type has none.
  std::function<Outcome(const SessionRecord&, SessionContext&, std::atomic<std::uint64_t>& dropped)>
      handler;
  std::string_view state_serde;  // empty: no state
  std::string session_layout;
  std::string state_layout;
};

template <class K, class V, class KOut, class VOut, class State, class F>
Outcome run_lane_handler(const F& handler, const SessionRecord& record, SessionContext& session,
                         std::atomic<std::uint64_t>& dropped) {
  const RecordView& read = record.record;
  if ((!kIsOptional<K> && read.key.is_null()) || (!kIsOptional<V> && read.value.is_null())) {
    dropped.fetch_add(1, std::memory_order_relaxed);
    return Outcome::ok();
  }
  std::optional<K> key;
  std::optional<V> value;
  if (Status decoded = decode_to(read.key, key); !decoded.ok()) {
    return Outcome::dead(std::move(decoded).error().with_context("key"));
  }
  if (Status decoded = decode_to(read.value, value); !decoded.ok()) {
    return Outcome::dead(std::move(decoded).error().with_context("value"));
  }
  LaneContext<KOut, VOut, State> lane(record, session);
  if (Status loaded = lane.load(); !loaded.ok()) {
    return Outcome::stop(std::move(loaded).error().with_context("state of a session"));
  }
  Outcome outcome = handler(Record<K, V>{.key = *std::move(key),
                                         .value = *std::move(value),
                                         .timestamp = read.timestamp,
                                         .headers = Headers(read.headers)},
                            lane);
  if (outcome.kind == Outcome::Kind::kOk) {
    if (Status saved = lane.save(); !saved.ok()) {
      return refused(std::move(saved).error());
    }
  }
  return outcome;
}

template <class K, class V, class KOut, class VOut, class State, class F>
std::shared_ptr<const LanesStage> make_lanes_stage(SessionProcessorOptions options, F handler) {
  auto stage = std::make_shared<LanesStage>();
  stage->options = std::move(options);
  stage->handler = [handler = std::move(handler)](const SessionRecord& record,
                                                  SessionContext& session,
                                                  std::atomic<std::uint64_t>& dropped) {
    return run_lane_handler<K, V, KOut, VOut, State>(handler, record, session, dropped);
  };
  if constexpr (!std::is_void_v<State>) {
    stage->state_serde = type_info<State>().serde;
    stage->session_layout = layout_of<K>();
    stage->state_layout = layout_of<State>();
  }
  return stage;
}

}  // namespace internal

}  // namespace weir

#pragma once

#include <weir/operators/internal/window_node.h>

#include <concepts>
#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

// Adapts users' functions to the signatures that WindowNode calls.

namespace weir::internal {

// Whether a function is not generic. A generic one is never tried with std::optional, because an
// error in its body would end the compilation.
template <class F>
concept HasOneSignature = std::is_pointer_v<F> || requires { &F::operator(); };

template <class F, class Key, class V, class A>
concept AggregatesNulls = kIsOptional<V> && HasOneSignature<F> && Aggregator<F, Key, V, A>;
template <class F, class V>
concept ReducesNulls =
    kIsOptional<V> && HasOneSignature<F> && std::invocable<F&, const PlainOf<V>&, const V&>;

// Combines the aggregates of two sessions: (earlier, later) or (key, earlier, later).
template <class F, class Key, class A>
concept SessionMerger = std::copy_constructible<F> &&
                        (std::invocable<F&, A&&, A&&> || std::invocable<F&, const Key&, A&&, A&&>);

template <class Key, class V, class A, class F>
Adder<Key, V, A> aggregating_adder(F function) {
  return {[call = std::move(function)](const Key& key, const V& value,
                                       std::optional<A>&& aggregate) mutable {
            if constexpr (AggregatesNulls<F, Key, V, A>) {
              return std::optional<A>(call_aggregator(call, &key, value, std::move(*aggregate)));
            } else {
              return std::optional<A>(
                  call_aggregator(call, &key, plain_of(value), std::move(*aggregate)));
            }
          },
          AggregatesNulls<F, Key, V, A>};
}

template <class Key, class V, class F>
Adder<Key, V, PlainOf<V>> reducing_adder(F function) {
  using Reduced = std::optional<PlainOf<V>>;
  return {
      [call = std::move(function)](const Key& /*key*/, const V& value, Reduced&& reduced) mutable {
        if (!reduced.has_value()) {
          return Reduced(value);
        }
        if constexpr (ReducesNulls<F, V>) {
          return Reduced(invoke_users(call, std::as_const(*reduced), value));
        } else {
          return Reduced(invoke_users(call, std::as_const(*reduced), plain_of(value)));
        }
      },
      ReducesNulls<F, V>};
}

template <class A, class Init>
std::function<A()> initializer_of(Init init) {
  return [call = std::move(init)]() mutable { return static_cast<A>(invoke_users(call)); };
}

template <class Key, class A, class F>
auto merger_of(F function) {
  return [call = std::move(function)]([[maybe_unused]] const Key& key, A&& earlier,
                                      A&& later) mutable {
    if constexpr (std::invocable<F&, A&&, A&&>) {
      return std::optional<A>(invoke_users(call, std::move(earlier), std::move(later)));
    } else {
      return std::optional<A>(invoke_users(call, key, std::move(earlier), std::move(later)));
    }
  };
}

// `merge` takes (earlier, later), and is associative.
template <class Key, class A, class Merge>
AggregateFunctions<Key, A> mergeable_functions(std::function<A()> initial, Merge merge) {
  return {.initial = std::move(initial),
          .merge_later =
              [call = std::move(merge)](ByteView /*key*/, std::optional<A>& earlier,
                                        ByteView& /*states*/, const A& later,
                                        ByteView /*later_states*/) mutable {
                replace_aggregate<A>(earlier,
                                     A(invoke_users(call, std::as_const(*earlier), later)));
              },
          .merging = Merging::kAssociative};
}

template <class Key>
AggregateFunctions<Key, std::int64_t> count_functions() {
  auto functions =
      mergeable_functions<Key, std::int64_t>([] { return std::int64_t{0}; }, std::plus<>());
  functions.merging = Merging::kCommutative;
  return functions;
}

}  // namespace weir::internal

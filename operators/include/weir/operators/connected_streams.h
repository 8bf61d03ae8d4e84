#pragma once

#include <weir/operators/internal/keyed_node.h>
#include <weir/operators/internal/usage.h>

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

/// @file
/// Keyed functions with several inputs (`docs/reference/keyed.md`).

namespace weir {

template <class K, class V>
class Stream;

namespace internal {

// The key and value types of the inputs, in turn.
template <class... Types>
struct InputList {};

template <class T>
inline constexpr bool kIsKeyedPart = false;
template <class V>
inline constexpr bool kIsKeyedPart<ListState<V>> = true;
template <class Field, class V>
inline constexpr bool kIsKeyedPart<MapState<Field, V>> = true;
template <class K, class V>
inline constexpr bool kIsKeyedPart<Broadcast<K, V>> = true;
template <class K, class V>
inline constexpr bool kIsKeyedPart<SideOutput<K, V>> = true;

template <class F, class K, class V, class Context>
concept KeyedFunction =
    std::copy_constructible<F> && std::invocable<F&, const Record<PlainOf<K>, V>&, Context&>;
template <class F, class Key, class Context>
concept KeyedTimerFunction = std::copy_constructible<F> && TakesTimer<F, Key, Context>;

// Whether the arguments are one function for each input, and then parts and at most one timer
// function.
template <class Key, class Context, class Inputs, class... Arguments>
inline constexpr bool kAreKeyedArguments = false;
template <class Key, class Context, class... Rest>
inline constexpr bool kAreKeyedArguments<Key, Context, InputList<>, Rest...> =
    ((kIsKeyedPart<Rest> || KeyedTimerFunction<Rest, Key, Context>) && ...) &&
    (0 + ... + (kIsKeyedPart<Rest> ? 0 : 1)) <= 1;
template <class Key, class Context, class K, class V, class... More, class F, class... Rest>
inline constexpr bool kAreKeyedArguments<Key, Context, InputList<K, V, More...>, F, Rest...> =
    KeyedFunction<F, K, V, Context> &&
    kAreKeyedArguments<Key, Context, InputList<More...>, Rest...>;

template <class Factory, class... Rest>
void add_arguments(Factory& factory, InputList<> /*types*/, const GroupInput* /*inputs*/,
                   Rest... rest) {
  (factory.add(std::move(rest)), ...);
}
template <class Factory, class K, class V, class... More, class F, class... Rest>
void add_arguments(Factory& factory, InputList<K, V, More...> /*types*/, const GroupInput* inputs,
                   F function, Rest... rest) {
  factory.template add_input<K, V>(*inputs, std::move(function));
  add_arguments(factory, InputList<More...>(), inputs + 1, std::move(rest)...);
}

// The streams of the side outputs among the arguments, as a tuple type.
template <class Argument>
struct SideStreams {
  using Type = std::tuple<>;
};
template <class K, class V>
struct SideStreams<SideOutput<K, V>> {
  using Type = std::tuple<Stream<K, V>>;
};

template <class KOut, class VOut, class... Arguments>
auto streams_of(const std::vector<Handle>& outputs) {
  using All = decltype(std::tuple_cat(std::declval<std::tuple<Stream<KOut, VOut>>>(),
                                      std::declval<typename SideStreams<Arguments>::Type>()...));
  if constexpr (std::tuple_size_v<All> == 1) {
    return Stream<KOut, VOut>(outputs.front(), true);
  } else {
    return [&]<std::size_t... Index>(std::index_sequence<Index...> /*indexes*/) {
      return All(std::tuple_element_t<Index, All>(outputs[Index], true)...);
    }(std::make_index_sequence<std::tuple_size_v<All>>());
  }
}

}  // namespace internal

/// Streams that are grouped by the same type of key; the result of `GroupedStream::connect()`.
/// `More` are the key and value types of the further streams. Errors and threading are as for
/// Stream.
template <class K, class V, class... More>
class ConnectedStreams {
  using Key = internal::PlainOf<K>;
  using Inputs = internal::InputList<K, V, More...>;

 public:
  /// @cond INTERNAL
  explicit ConnectedStreams(std::vector<internal::GroupInput> inputs)
      : inputs_(std::move(inputs)) {}
  template <class K2, class V2>
  auto with(internal::GroupInput input) const {
    static_assert(std::is_same_v<Key, internal::PlainOf<K2>>,
                  "connect() needs streams that are grouped by the same type of key");
    std::vector<internal::GroupInput> all = inputs_;
    all.push_back(std::move(input));
    return ConnectedStreams<K, V, More..., K2, V2>(std::move(all));
  }
  /// @endcond

  ///@{
  /// Like `GroupedStream::process()`, with one function for each input. They share the state and
  /// the timers of a key. Records are merged by their times, and an earlier input wins ties.
  template <class KOut, class VOut, class State, class... Arguments>
    requires internal::kAreKeyedArguments<Key, KeyedContext<KOut, VOut, State>, Inputs,
                                          Arguments...>
  auto process(Keyed<KOut, VOut, State> keyed, Arguments... arguments) const {
    internal::KeyedFactory<Key, KOut, VOut, State> factory(keyed);
    internal::add_arguments(factory, Inputs(), inputs_.data(), std::move(arguments)...);
    return internal::streams_of<KOut, VOut, Arguments...>(std::move(factory).plan());
  }
  template <class State, class VOut, internal::PlainName Name, class... Arguments>
    requires internal::kAreKeyedArguments<Key, KeyedContext<Key, VOut, State>, Inputs, Arguments...>
  auto process(const Name& name, Arguments... arguments) const {
    return process(Keyed<Key, VOut, State>::named(name), std::move(arguments)...);
  }
  ///@}

  /// @cond INTERNAL
  WEIR_USAGE(process, "process(keyed, on_first, on_second[, on_timer]): " WEIR_KEYED_FUNCTIONS);
  /// @endcond

 private:
  std::vector<internal::GroupInput> inputs_;
};

}  // namespace weir

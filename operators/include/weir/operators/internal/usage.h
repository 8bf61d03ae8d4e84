#pragma once

#include <weir/operators/internal/traits.h>

// WEIR_USAGE(name, text) declares a deleted overload of a member function that accepts any
// arguments. An ellipsis is the worst match, so it is selected only if no real overload is viable.
// The compiler then reports one error that contains `text`, instead of explaining each candidate.
// Unlike a static_assert, it lets a requires-expression test whether a call compiles.

// NOLINTBEGIN(modernize-avoid-variadic-functions): a parameter pack would be a better match
#if defined(__clang__) && defined(__cpp_deleted_function)
// clang-format off
#define WEIR_DELETED(declaration, text)                        \
  _Pragma("clang diagnostic push")                            \
  _Pragma("clang diagnostic ignored \"-Wc++26-extensions\"")  \
  template <class = void> declaration = delete(text);         \
  _Pragma("clang diagnostic pop")                             \
  static_assert(true)
// clang-format on
#else
// g++ quotes the constraint as part of the function's signature.
#define WEIR_DELETED(declaration, text)            \
  template <class = void>                          \
  declaration                                      \
    requires(::weir::internal::expect(true, text)) \
  = delete
#endif
#define WEIR_USAGE(name, text) WEIR_DELETED(auto name(...) const, text)
#define WEIR_STATIC_USAGE(name, text) WEIR_DELETED(static auto name(...), text)
// NOLINTEND(modernize-avoid-variadic-functions)

// The parts that several texts share.
#define WEIR_RECORD_FUNCTION                                                                \
  "(const V&), (const K&, const V&) or (const K&, const V&, const RecordContext&); V is a " \
  "std::optional if values can be null, as after to_stream()"
#define WEIR_ROW_FUNCTION                                                                       \
  "(const V&), (const K&, const V&) or (const K&, const V&, const RecordContext&), where V is " \
  "the value type without std::optional"
#define WEIR_COLUMN "the member of the result comes first; " WEIR_PROJECTION
#define WEIR_REDUCER "a reducer takes (const V&, const V&) and returns V or std::optional<V>"
#define WEIR_AGGREGATOR                                                                       \
  "init() returns A; an aggregator takes ([const K&,] const V&, A), the aggregate last, and " \
  "returns A or std::optional<A>"
#define WEIR_KEYED_FUNCTIONS                                                                 \
  "keyed is a Keyed<KOut, VOut, State>; a function takes (const Record<K, V>&, auto& key), " \
  "and on_timer takes (const K&, Timestamp, auto& key)"
#define WEIR_GRACE                                                                    \
  "the last argument is the grace period for late records: weir::Grace{duration} or " \
  "weir::kNoGrace"
#define WEIR_PROJECTION "f takes (const V&) or is a pointer to a member of V"

#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/topic.h>

#include <string_view>

/// @file
/// Tables that every key of a keyed function reads (`docs/reference/keyed.md`).

namespace weir {

/// An immutable handle of a small table, such as one of rules, of which each task of a keyed
/// function has a copy. `KeyedContext::store()` returns it as a `const std::map<K, V>&`.
template <class K, class V>
struct BroadcastState {
  static_assert(!internal::kIsOptional<K> && !internal::kIsOptional<V>,
                "a null value deletes its key, so the table itself has no std::optional");
  static_assert(internal::kRequireSerdes<K, V>);

  std::string_view name;  ///< The name of the store.
};

/// The result of `Stream::broadcast()`, which is an argument of `GroupedStream::process()`.
template <class K, class V>
struct Broadcast {
  /// @cond INTERNAL
  internal::Handle stream;
  std::string_view name;
  /// @endcond
};

}  // namespace weir

#pragma once

#include <weir/operators/internal/traits.h>
#include <weir/state/field_codec.h>
#include <weir/state/store_schema.h>

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

/// @file
/// The typed handles of topics and key-value stores.

namespace weir {

namespace internal {
// Returns a copy of `name` that is valid until the process ends. Equal names share one copy.
// Thread-safe. Beyond 65,536 distinct names it returns kNameTableFull, which no topology accepts.
std::string_view intern_name(std::string_view name);
inline constexpr std::string_view kNameTableFull = "(name table full)";

// A name that stands for a handle or for options. It is deduced, so that {"name"} still means those.
template <class Name>
concept PlainName = std::convertible_to<const Name&, std::string_view>;
}  // namespace internal

/// The name of a topic and the types of its records.
///
/// The pipeline, its tests and its tools share one declaration, so that the name is written once
/// and a wrong type does not compile:
///
/// @code
/// inline constexpr weir::Topic<std::string, std::string> kLines{"lines"};
/// @endcode
///
/// `K` and `V` need a Serde. With `std::optional<V>`, functions receive null values; with a plain
/// `V`, records with a null value are dropped and counted at the source. With a plain `K`, null
/// keys pass through functions that do not take the key. See "Nulls" in
/// `docs/reference/operators.md`.
///
/// Threading: It is an immutable value.
template <class K, class V>
struct Topic {
  static_assert(internal::kRequireSerdes<K, V>);

  using Key = K;    ///< The key type.
  using Value = V;  ///< The value type.

  std::string_view name;  ///< The name of the topic.

  /// Creates a handle whose name is known only at run time. The name is kept until the process
  /// ends, so names must come from a bounded set.
  ///
  /// Errors: After 65,536 distinct names, a topology rejects any further one.
  static Topic named(std::string_view name) { return Topic{internal::intern_name(name)}; }
};

/// The name of a key-value store and the types of its entries.
///
/// The name also determines the changelog, `<application.id>-<name>-changelog`, and the repartition
/// topic if the key was changed.
///
/// Threading: It is an immutable value.
template <class K, class V>
  requires(!internal::kIsOptional<K> && !internal::kIsOptional<V>)
struct KvStore {
  static_assert(internal::kRequireSerdes<K, V>);

  using Key = K;    ///< The key type.
  using Value = V;  ///< The value type.

  std::string_view name;  ///< The name of the store.

  /// Creates a handle whose name is known only at run time; see `Topic::named()`.
  static KvStore named(std::string_view name) { return KvStore{internal::intern_name(name)}; }
  /// Returns how the rows of the store are identified and expired.
  state::StoreSchema schema() const { return {}; }
};

}  // namespace weir

#pragma once

#include <weir/operators/internal/traits.h>
#include <weir/operators/topic.h>

#include <concepts>
#include <cstdint>
#include <utility>

/// @file
/// Aggregations that take the name of their store.

namespace weir {

template <class V, class Row>
class Columns;

/// The aggregations of a grouped stream or table, with a name in place of the store's handle. The
/// types of the store are deduced: `count("counts")` is `count(KvStore<K, std::int64_t>{"counts"})`.
template <class Grouped, class K, class V, template <class, class> class Store>
// NOLINTNEXTLINE(bugprone-crtp-constructor-accessibility): it has no state to protect
class NamedAggregations {
 public:
  /// Counts the records.
  template <internal::PlainName Name>
  auto count(const Name& name) const {
    return self().count(Store<K, std::int64_t>::named(name));
  }
  /// Counts the distinct results of `value_of`.
  template <internal::PlainName Name, class F>
  auto count_distinct(const Name& name, F value_of) const {
    return self().count_distinct(Store<K, std::int64_t>::named(name), std::move(value_of));
  }
  /// Combines the values.
  template <internal::PlainName Name, class... Functions>
  auto reduce(const Name& name, Functions... functions) const {
    return self().reduce(Store<K, V>::named(name), std::move(functions)...);
  }
  /// Computes several aggregates in one row.
  template <internal::PlainName Name, class Value, class Row>
  auto aggregate(const Name& name, const Columns<Value, Row>& columns) const {
    return self().aggregate(Store<K, Row>::named(name), columns);
  }
  /// Aggregates into the type that `init()` returns.
  template <internal::PlainName Name, std::invocable Init, class... Functions>
  auto aggregate(const Name& name, Init init, Functions... functions) const {
    using A = internal::Owned<internal::UsersResult<Init>>;
    static_assert(!std::same_as<A, int>,
                  "init() returns an int, which would cut wider results: return std::int64_t{0} or "
                  "0.0, or pass the handle of a store");
    return self().aggregate(Store<K, A>::named(name), std::move(init), std::move(functions)...);
  }

 private:
  const Grouped& self() const { return static_cast<const Grouped&>(*this); }
};

}  // namespace weir

#pragma once

#include <weir/operators/internal/collection_rows.h>
#include <weir/operators/internal/score.h>
#include <weir/operators/lane_collections.h>

#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

/// @file
/// Lists and ordered maps in the state of a keyed function (`docs/reference/keyed.md`).

namespace weir {

/// An immutable handle of a list for each key, with one stored row per element. Pass it to
/// `GroupedStream::process()`, and to the `store()` of a keyed function's or a lane's context.
template <class V>
using ListState = LaneListStore<V>;

/// An immutable handle of a map for each key, with one stored row per entry. It is used like a
/// ListState.
template <class Field, class V>
using MapState = LaneMapStore<Field, V>;

namespace internal {

// Calls a function that may return false to end a scan.
template <class F, class... Arguments>
bool continues_after(F& function, const Arguments&... arguments) {
  if constexpr (std::is_void_v<std::invoke_result_t<F&, const Arguments&...>>) {
    function(arguments...);
    return true;
  } else {
    static_assert(std::is_same_v<std::invoke_result_t<F&, const Arguments&...>, bool>,
                  "the function of a scan returns nothing, or false to stop");
    return function(arguments...);
  }
}

}  // namespace internal

/// A keyed function's view of the current key's ListState.
///
/// Errors: An error of the store stops the task, and reads then find nothing.
///
/// Threading: Use it only during the call of the function.
template <class V>
class KeyedListView {
 public:
  /// @cond INTERNAL
  KeyedListView(internal::ListRows& rows, ByteView key) : rows_(&rows), key_(key) {}
  /// @endcond

  /// Returns the number of elements.
  std::size_t size() const { return rows_->size(key_); }
  /// Returns whether there are no elements.
  bool empty() const { return size() == 0; }
  /// Returns the element at `position`, where 0 is the front, or `std::nullopt` if there is none.
  std::optional<V> get(std::size_t position) const {
    const NullableBytes value = rows_->get(key_, position);
    return value.is_null() ? std::nullopt : rows_->binding().template decode<V>(value.view());
  }
  /// Appends an element and returns the new size.
  std::size_t push_back(const V& value) const {
    return rows_->push_back(key_, rows_->binding().value(value));
  }
  ///@{
  /// Removes and returns the first or the last element. Returns `std::nullopt` if the list is
  /// empty.
  std::optional<V> pop_front() const {
    std::optional<V> front = get(0);
    rows_->pop_front(key_);
    return front;
  }
  std::optional<V> pop_back() const {
    std::optional<V> back = get(size() - 1);
    rows_->pop_back(key_);
    return back;
  }
  ///@}
  /// Removes all elements.
  void clear() const { rows_->clear(key_); }
  /// Calls `function(value)` for each position that the list has at the time of the call, starting
  /// at the front. The function may return false to stop.
  template <class F>
  void for_each(F&& function) const {
    const std::size_t count = size();
    for (std::size_t position = 0; position < count; ++position) {
      const std::optional<V> value = get(position);
      if (!value.has_value() || !internal::continues_after(function, *value)) {
        return;
      }
    }
  }

 private:
  internal::ListRows* rows_;
  ByteView key_;
};

/// A keyed function's view of the current key's MapState.
///
/// Numbers, enums, times, durations, strings, and pairs and tuples of them are ordered by value, and
/// other fields by their serialized bytes. Errors and threading are as for KeyedListView.
template <class Field, class V>
class KeyedMapView {
  using Direction = internal::OrderedRows::Direction;

 public:
  using Entry = std::pair<Field, V>;  ///< A field and its value.

  /// @cond INTERNAL
  KeyedMapView(internal::OrderedRows& rows, ByteView key) : rows_(&rows), key_(key) {}
  /// @endcond

  /// Returns the number of fields.
  std::size_t size() const { return rows_->size(key_); }
  /// Returns whether there are no fields.
  bool empty() const { return size() == 0; }
  /// Returns the value of a field, or `std::nullopt` if there is none.
  std::optional<V> get(const Field& field) const {
    std::optional<Entry> entry = decode(rows_->get(key_, place_of(field)));
    return entry.has_value() ? std::optional<V>(std::move(entry->second)) : std::nullopt;
  }
  /// Returns whether the map has the field.
  bool contains(const Field& field) const { return !rows_->get(key_, place_of(field)).is_null(); }
  ///@{
  /// Returns the entry with the lowest or the highest field, or `std::nullopt` if there is none.
  std::optional<Entry> first() const { return decode(rows_->outermost(key_, Direction::kForward)); }
  std::optional<Entry> last() const { return decode(rows_->outermost(key_, Direction::kBackward)); }
  ///@}

  /// Sets a field and returns whether it is new.
  bool put(const Field& field, const V& value) const {
    return rows_->put(key_, place_of(field), rows_->binding().value(Entry(field, value)));
  }
  /// Removes a field and returns whether it existed.
  bool erase(const Field& field) const { return rows_->erase(key_, place_of(field)); }
  /// Removes all fields.
  void clear() const { rows_->clear(key_); }

  ///@{
  /// Calls `function(field, value)` in ascending or descending order, beginning at `from` if that is
  /// given. The function may return false to stop. It may change the map, and the rest of the scan
  /// sees those changes.
  template <class F>
  void for_each(F&& function, const std::optional<Field>& from = {}) const {
    scan(Direction::kForward, from, function);
  }
  template <class F>
  void for_each_reverse(F&& function, const std::optional<Field>& from = {}) const {
    scan(Direction::kBackward, from, function);
  }
  ///@}

 private:
  ByteView place_of(const Field& field) const {
    std::string& place = rows_->scratch();
    place.clear();
    if constexpr (internal::is_score<Field>()) {
      internal::append_score(field, place);
    } else {
      Serde<Field>::write(field, place);
    }
    return place;
  }
  std::optional<Entry> decode(NullableBytes entry) const {
    return entry.is_null() ? std::nullopt : rows_->binding().template decode<Entry>(entry.view());
  }
  template <class F>
  void scan(Direction direction, const std::optional<Field>& from, F& function) const {
    rows_->scan(key_, direction, from.has_value() ? place_of(*from) : NullableBytes(),
                [&](ByteView bytes) {
                  const std::optional<Entry> entry = decode(bytes);
                  return entry.has_value() &&
                         internal::continues_after(function, entry->first, entry->second);
                });
  }

  internal::OrderedRows* rows_;
  ByteView key_;
};

}  // namespace weir

#pragma once

#include <weir/runtime/types.h>
#include <weir/state/timed_row.h>

#include <optional>
#include <string>

namespace weir {

template <class V>
struct ValueAndTimestamp {
  V value{};
  Timestamp timestamp = kNoTimestamp;
  friend bool operator==(const ValueAndTimestamp&, const ValueAndTimestamp&) = default;
};

// A window, a session or a version, as a query returns it.
template <class K, class V>
struct TimedStoreRow {
  K key;
  Timestamp start = 0;
  // nullopt for a key's current version, and for windows without a fixed size.
  std::optional<Timestamp> end = {};
  V value;
  Timestamp timestamp = kNoTimestamp;
  friend bool operator==(const TimedStoreRow&, const TimedStoreRow&) = default;
};

// A query on the serialized rows of a window, session or versioned store.
struct TimedQuery {
  std::optional<std::string> key = {};  // nullopt: all keys
  // Selects windows by their start, sessions by their end and versions by their validity.
  state::TimeRange times = {};
  std::string cursor = {};  // if not empty, starts at the row that was visited with this cursor
};

}  // namespace weir

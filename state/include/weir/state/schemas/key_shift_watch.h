#pragma once

#include <weir/runtime/record.h>
#include <weir/state/schemas/connect_decoder.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string_view>
#include <utility>

/// @file
/// Internal: notices the change events of an update that shifts a deferrable key.

namespace weir::internal {

// Debezium sends a change of a key as a deletion and an insert. If the new key is still in use, the
// later deletion of its former row removes the moved row instead.
//
// Bounds:    10,000 moved rows; one more makes it forget them.
// Threading: confined to its owner.
class KeyShiftWatch {
 public:
  // Follows "a transaction of topic NAME".
  static constexpr std::string_view kProblem =
      "has moved a row to a key and then deleted that key; if the primary key is deferrable, the "
      "row is lost: make the key immediate, and take a new snapshot";

  // True for the first such deletion of a transaction.
  bool loses_row(std::string_view key, HeadersView headers, const ChangeNotes& event) {
    constexpr std::size_t kMovedMax = 10'000;
    if (event.transaction == 0) {
      return false;
    }
    if (event.is_deleted) {
      return moved_.contains(move_of(key, event)) &&
             std::exchange(reported_, event.transaction) != event.transaction;
    }
    if (event.is_insert && headers.last("__debezium.oldkey").has_value()) {
      if (moved_.size() >= kMovedMax) {
        moved_.clear();
      }
      moved_.insert(move_of(key, event));
    }
    return false;
  }

 private:
  using Move = std::pair<std::int64_t, std::size_t>;

  static Move move_of(std::string_view key, const ChangeNotes& event) {
    return {event.transaction, std::hash<std::string_view>()(key)};
  }

  std::set<Move> moved_;
  std::int64_t reported_ = 0;
};

}  // namespace weir::internal

#pragma once

#include <weir/operators/internal/flow.h>

#include <memory>
#include <string_view>

namespace weir::internal {

inline constexpr std::string_view kRowStatesSuffix = "-columns";
inline constexpr std::string_view kQuantileValuesSuffix = "-quantile-columns";
inline constexpr std::string_view kDistinctValuesSuffix = "-distinct";

// The column states (column_states.h) of each row of an aggregation. They have a store of their
// own, so that queries, joins and the changelog of the first store see only the user's type.
//
// Errors:    on an error of the store, the functions fail the task and throw.
// Threading: confined to the task.
class RowStates {
 public:
  virtual ~RowStates() = default;
  virtual bool has(ByteView row_key) = 0;
  // `row_key` is the key of a row that has a value. The result is valid until its next put().
  virtual ByteView get(ByteView row_key) = 0;
  // Returns whether values have moved to rows of their own. The caller must then get() the states
  // again before it adds to them.
  virtual bool put(ByteView row_key, NullableBytes states, Timestamp timestamp) = 0;
  // Whether it can. States that are held elsewhere then grow until they are put().
  virtual bool moves_values() const { return false; }
  // As in TimedStore.
  virtual void retain_from(Timestamp time) = 0;
};

// Null if no column of the node has a state.
std::unique_ptr<RowStates> make_row_states(const NodeSlot& slot, Wiring& wiring);
// The rows that the values of large quantiles move to; null if the node has no quantile. A row that
// does not exist is empty.
std::unique_ptr<RowStates> make_value_rows(const NodeSlot& slot, Wiring& wiring);

}  // namespace weir::internal

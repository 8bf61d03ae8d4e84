#pragma once

#include <weir/operators/internal/flow.h>

#include <memory>
#include <string_view>

namespace weir::internal {

inline constexpr std::string_view kRowStatesSuffix = "-columns";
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
  virtual void put(ByteView row_key, NullableBytes states, Timestamp timestamp) = 0;
  // As in TimedStore.
  virtual void retain_from(Timestamp time) = 0;
};

// Null if no column of the node has a state.
std::unique_ptr<RowStates> make_row_states(const NodeSlot& slot, Wiring& wiring);

}  // namespace weir::internal

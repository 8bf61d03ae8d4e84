#pragma once

#include "state/schemas/connect_type.h"

namespace weir::state {

// Warns of a change of a table's columns for which Debezium sends no events of the older rows.
//
// Threading: confined to its owner. The types outlive it.
class ColumnWatch {
 public:
  // `row` is the type of the event's row, or null.
  void observe(const ConnectType* row, const avro::detail::JsonTree& event);

 private:
  const ConnectType* last_ = nullptr;
  std::int64_t last_time_ = 0;  // of an event with that type
  bool has_warned_ = false;
};

}  // namespace weir::state

#pragma once

#include "state/schemas/connect_type.h"

#include <weir/state/schemas/connect_decoder.h>

namespace weir::state {

// Warns of a change of a table's columns for which Debezium sends no events of the older rows.
//
// Threading: confined to its owner.
class ColumnWatch {
 public:
  // `row` is the type of the event's row, or null. It lives until forget_types().
  void observe(const ConnectType* row, const avro::detail::JsonTree& event);
  void forget_types() { last_ = nullptr; }

  const weir::internal::SourceColumns& newest() const { return newest_; }
  void continue_with(const weir::internal::SourceColumns& columns);

 private:
  const ConnectType* last_ = nullptr;
  weir::internal::SourceColumns newest_;
  std::vector<std::string> newest_defaults_;  // those of its columns that are known to have one
  std::string last_change_;                   // that it has warned of
};

}  // namespace weir::state

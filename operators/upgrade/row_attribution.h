#pragma once

#include "operators/plan/plan.h"
#include "operators/upgrade/accepted_changes.h"

#include <weir/runtime/bytes.h>

#include <cstddef>
#include <string>

// Which input record key a row of a store belongs to (docs/internals/formats/store.md).

namespace weir::internal {

// What to remove from the key of a changelog entry to get the record key, in this order.
struct RecordKeyPlace {
  std::size_t suffix = 0;
  std::size_t prefix = 0;
  bool may_have_rank = false;  // of a GraceBuffer
  bool may_be_part = false;    // of a list of UnmatchedRecords
  bool is_first_of_pair = false;
  std::size_t window_suffix = 0;  // added by upstream aggregations

  // Null if the key has another format.
  NullableBytes find_in(ByteView key) const;
};

struct RowAttribution {
  RecordKeyPlace key;
  std::string obstacle;  // why the keys of the rows do not tell the record key; empty if they do
  // The times of its task tell which rows are due or were emitted.
  bool needs_task_time = false;
};

// Pure. Requires: `store` belongs to a sub-topology of the plan.
RowAttribution attribute_rows(const Plan& plan, const std::string& store,
                              const AcceptedChanges& accepted);

}  // namespace weir::internal

#pragma once

#include "operators/join/join_operator.h"

#include <weir/state/timed_row.h>

#include <memory>
#include <vector>

namespace weir::internal {

struct TableRow {
  // Why the row may not be the one that was asked for.
  enum class Doubt : std::uint8_t {
    kNone,
    kExpired,  // the time is before the history of a versioned table
    kFailed,   // the latest change of a row of debezium_table() could not be read
  };

  const void* value = nullptr;  // null if the key is absent
  Timestamp timestamp = kNoTimestamp;
  NullableBytes stored = {};  // what `value` was decoded from; null if it was computed
  Doubt doubt = Doubt::kNone;
};

// Looks up the rows of a table. A table without a store is computed from its parents.
class TableReader {
 public:
  virtual ~TableReader() = default;
  // Only versioned tables use `as_of`. The row is valid until the next call. May throw.
  virtual Result<TableRow> get(const JoinKey& key, Timestamp as_of, const Flow& flow) = 0;
  // The store that get() probes with the key's bytes, for prefetching; null if there is none.
  virtual state::KeyValueStore* hashed_store() { return nullptr; }
  // That store, if its values are the rows themselves; otherwise null.
  virtual state::KeyValueStore* store_of_rows() { return nullptr; }
};

// The factory of an Operator::kTableJoin.
class CombinedTable : public NodeFactory {
 public:
  virtual std::unique_ptr<TableReader> open_reader(const Plan& plan, NodeId table,
                                                   Wiring& wiring) const = 0;
};

// Requires: the stores of row_holders() exist.
std::unique_ptr<TableReader> open_table_reader(const Plan& plan, NodeId table, SerdeFactory value,
                                               Wiring& wiring);

// The nodes whose first store, possibly still deferred, a reader of `table` uses.
std::vector<NodeId> row_holders(const Plan& plan, NodeId table);

// Has those stores forward each change at once. A join that both reads a table and receives its
// changes would otherwise see rows of which it is never notified, and miss deletions.
void bypass_caches(const Plan& plan, NodeId table, Wiring& wiring);

// Whether a reader of `table` can see a change before the table forwards it, even without caches:
// the table delays changes, or an update of its store also reaches `other`.
bool is_read_ahead(const Plan& plan, NodeId table, NodeId other);

}  // namespace weir::internal

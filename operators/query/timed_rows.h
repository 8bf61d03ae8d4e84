#pragma once

#include <weir/operators/read_only_store.h>
#include <weir/state/key_value_store.h>

#include <vector>

// Presents a query on a timed store as a scan of row keys, so that PartitionedRows can merge the
// partitions. The value of such a row is its end time followed by the stored value.

namespace weir::internal {

// The row keys that `query` can select. Errors: kInvalidArgument (a malformed cursor).
Result<state::KeyRange> timed_key_range(state::StoreKind kind, const TimedQuery& query);
// The first `limit` committed rows in `range` that `query` selects.
Result<std::vector<ReadOnlyByteStore::Row>> read_timed_page(state::KeyValueStore& store,
                                                            const TimedQuery& query,
                                                            const state::KeyRange& range,
                                                            std::size_t limit);
ReadOnlyByteStore::TimedRow decode_timed_row(state::StoreKind kind,
                                             const ReadOnlyByteStore::Row& row);

}  // namespace weir::internal

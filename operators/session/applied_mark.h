#pragma once

#include "operators/session/session_partition.h"

#include <string>

// The mark of skips_applied: the last record of a session that was applied, in each partition of its
// family (docs/internals/formats/session_state.md).

namespace weir::internal {

// kNoOffset if `mark` is null or has no record of the partition. Errors: kCorrupt.
Result<Offset> applied_offset(const SessionPartition& partition, NullableBytes mark);
// Returns `mark` with `offset` as the partition's last record. Requires: applied_offset() accepts it.
std::string with_applied_offset(const SessionPartition& partition, NullableBytes mark,
                                Offset offset);
// The row that marks the record at `offset` as applied. Errors: the store's; kCorrupt.
Result<StateWrite> applied_mark(const SessionPartition& partition, NullableBytes session,
                                Offset offset, Timestamp timestamp);

}  // namespace weir::internal

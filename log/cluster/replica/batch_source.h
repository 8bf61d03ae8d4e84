#pragma once

#include "log/cluster/replica/replica.h"
#include "log/format/protocol/wire.h"

namespace weir::log {

struct CopiedBatches {
  protocol::Records records;  // they share the log's buffers
  Offset end;                 // no batch between the requested offset and this one is left out
};

// Reads the batches in [from, to) for another replica, committed or not: at least one, then up to
// `bytes_max`. It stops before a batch with a wrong CRC. Requires: a role, and from < log end.
// Errors: as Partition::read(). With kCorrupt, the view reports the damage.
Result<CopiedBatches> read_for_replica(const Replica& replica, Offset from, Offset to,
                                       std::size_t bytes_max);

}  // namespace weir::log

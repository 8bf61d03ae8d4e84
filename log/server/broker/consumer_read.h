#pragma once

#include "log/storage/partition/partition.h"

namespace weir::log::broker {

// Partition::read() without the empty batches that compaction leaves, which some clients cannot
// parse: kafka-go restarts at offset 1 after a response that has nothing else. If only empty batches
// follow `from`, the result has one batch that ends where they end and has no record from `from` on,
// so that the consumer still reaches the end of the log.
Result<FetchResult> read_for_consumer(PartitionView& log, Offset from, std::size_t bytes_max,
                                      FetchIsolation isolation);

// The error code for a read or a time lookup that failed. An outage of the bucket is retriable.
std::int16_t read_failure_code(const Error& failure);

}  // namespace weir::log::broker

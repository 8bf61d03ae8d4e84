#pragma once

#include "log/storage/partition/partition.h"

namespace weir::log {

// kCorrupt: no segment file holds the offsets [from, to), although they were never deleted.
Error missing_offsets_error(const Partition::OpenOptions& partition, Offset from, Offset to);

// kOffsetOutOfRange: `offset` is outside [start, end].
Error offset_out_of_range_error(const TopicPartition& name, Offset offset, Offset start,
                                Offset end);

}  // namespace weir::log

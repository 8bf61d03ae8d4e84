#pragma once

#include "log/storage/partition/partition.h"

#include <vector>

namespace weir::log {

using ReplicatedBatches = std::vector<FetchedBatch>;

// Splits a sequence of whole batches from another replica, verifies them and adds them to `out`.
// Errors: kCorrupt (also if the offsets do not rise).
Status split_batches(const SharedSlice& bytes, ReplicatedBatches& out);

// Covers the offsets [from, to), which compaction removed on another replica, with empty batches.
// A log without gaps can tell compaction from a lost file. Errors: kOffsetOutOfRange (too many).
Status fill_gap(Offset from, Offset to, LeaderEpoch epoch, ReplicatedBatches& out);

}  // namespace weir::log

#pragma once

#include "log/storage/partition/partition.h"

#include <functional>

// A lost segment takes its transaction index with it, and a copy of it has none until the indexes
// are rebuilt. The absence of an index entry then does not prove that a transaction committed.

namespace weir::log {

// Whether the read has transactional records.
bool has_transactions(const FetchResult& result);

// Whether the segments may lack some of the offsets [start, end). Reads the end of each sealed
// segment that is not yet known to be whole.
bool may_lack_offsets(FileSystem& files, const std::vector<std::shared_ptr<Segment>>& segments,
                      Offset start, Offset end);

// Decides the transactions of `result` by their markers, and completes its list of aborted ones.
// It ends the result before the first transaction whose marker `read_from` cannot reach.
// Errors: those of `read_from`; kCorrupt only if no batch is left.
Status decide_by_markers(FetchResult& result,
                         const std::function<Result<FetchResult>(Offset)>& read_from);

}  // namespace weir::log

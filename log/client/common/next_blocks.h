#pragma once

#include <weir/runtime/backend.h>

namespace weir::log {

// The next blocks of a source with one partition. Empty only at the end of the partition, also on a
// remote backend, where a poll can be empty before that. Errors: kTimedOut after 30 seconds.
Result<std::vector<RecordBlock>> next_blocks(const Backend& backend, RecordSource& source,
                                             const TopicPartition& partition);

}  // namespace weir::log

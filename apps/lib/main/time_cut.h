#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/main/history_log.h"

#include <weir/operators/internal/user_topics.h>
#include <weir/state/serde_context.h>

namespace weir::main_program {

// Limits each partition to the records before its first one with an event time of at least `time`.
// These are what a merge by time has processed when it reaches that time. Warns of the earlier
// records that this leaves out. It reads and decodes the whole history.
Status cut_at_time(HistoryLog& history, Timestamp time, const internal::UserTopics& topics,
                   const SerdeEnvironment& serdes, const cli::Notices& notices);

// Limits the partitions to what a merge by time has processed when it first needs a record at or
// beyond `ends`. The records that it leaves out can then follow without being late.
Status cut_merge_before(HistoryLog& history, const HistoryLog::EndOf& ends,
                        const internal::UserTopics& topics, const SerdeEnvironment& serdes);

}  // namespace weir::main_program

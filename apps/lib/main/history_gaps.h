#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/main/history_log.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/user_topics.h>

namespace weir::main_program {

// Fixes the offsets that the replay reads, which the other two functions require.
void limit_history(HistoryLog& history, const cli::Notices& notices);

// Errors: kOffsetOutOfRange if records on which later results depend were deleted, unless the options
// accept that loss; the log's.
Status check_history(HistoryLog& history, const Topology& topology, const AppOptions& options);

// Warns of the input that a live run had or will have, but that a replay cannot read. It reads the
// compacted topics to find out.
Status warn_of_gaps(HistoryLog& history, const internal::UserTopics& topics,
                    const cli::Notices& notices);

}  // namespace weir::main_program

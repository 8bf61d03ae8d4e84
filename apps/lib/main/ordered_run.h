#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/main/history_log.h"
#include "apps/lib/main/record_order.h"
#include "apps/lib/main/selection.h"
#include "apps/lib/main/transient_run.h"

#include <weir/main.h>

#include <map>
#include <string>

namespace weir::main_program {

// A FileRun whose records need not fit in memory.
struct OrderedRun {
  std::map<std::string, OrderedOutput> outputs;
  RunLosses losses;
  Selection selection = {};
  Status failure = {};  // beyond the range, so the outputs may lack what later input adds to it
  std::shared_ptr<KeyHistory> history = {};  // for Selection::why, instead of the outputs
};

// Whether it is a table without windows. The row of a window is complete only in the whole run.
bool is_shown_as_of_end(const internal::UserTopic& output);
// Errors: kInvalidArgument if the topology has no such store.
Status check_selection(const Trial& trial, const Selection& selection);
// Whether a run with this selection may have to stop within its input.
bool needs_time_cut(const Selection& selection);

// Starts the run and takes it as far as the selection needs. `inputs` are those of the run, and may
// be null unless needs_time_cut().
Result<OrderedRun> run_selection(TransientRun& run, const Selection& selection, HistoryLog* inputs,
                                 const cli::Notices& notices);

// Logs the dead letters. Errors: the failure of the run.
Result<FileRun> collect_run(OrderedRun run);

}  // namespace weir::main_program

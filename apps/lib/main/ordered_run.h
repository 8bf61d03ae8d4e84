#pragma once

#include "apps/lib/main/record_order.h"
#include "apps/lib/main/selection.h"
#include "apps/lib/main/transient_run.h"

#include <weir/main.h>

#include <functional>
#include <map>
#include <string>

namespace weir::main_program {

// A FileRun whose records need not fit in memory.
struct OrderedRun {
  std::map<std::string, OrderedOutput> outputs;
  RunLosses losses;
  Selection selection = {};
};

// Whether it is a table without windows. The row of a window is complete only in the whole run.
bool is_shown_as_of_end(const internal::UserTopic& output);
// Errors: kInvalidArgument if the topology has no such store.
Status check_selection(const Trial& trial, const Selection& selection);
// Whether the selection shows a table or a store as of its end time.
bool needs_time_cut(const Trial& trial, const Selection& selection);

// Starts the run and takes it as far as the selection needs. If needs_time_cut(), the inputs must
// end at that time until `add_rest` is called.
Result<OrderedRun> run_selection(TransientRun& run, const Selection& selection,
                                 const std::function<void()>& add_rest);

// Logs the dead letters.
Result<FileRun> collect_run(OrderedRun run);

}  // namespace weir::main_program

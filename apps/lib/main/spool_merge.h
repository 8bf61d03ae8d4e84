#pragma once

#include "apps/lib/main/spool.h"

#include <functional>
#include <span>

namespace weir::main_program {

// How many runs of a spool can be merged within cli::sort_buffer_bytes(). It is at least 1.
std::size_t spool_runs_max();

// Merges the runs of `records` by event time, and equal times by offset. Each run keeps its order.
// `breaks` are the ascending offsets at which the second and later runs start.
// Errors: those of `visit` and of the spool.
Status merge_spool_runs(Spool records, std::span<const Offset> breaks,
                        const std::function<Status(const RecordView&, internal::ExactTime)>& visit);

}  // namespace weir::main_program

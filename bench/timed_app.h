#pragma once

#include "bench/harness.h"

#include <weir/log/embedded_log.h>
#include <weir/operators/app.h>

#include <chrono>
#include <cstdint>
#include <string>

// Measures a whole application on the embedded log. Under callgrind, its intervals are longer by
// the factor by which the program is slower.

namespace weir::bench {

std::chrono::milliseconds timed_commit_interval(const Run& run);

AppOptions timed_app_options(const Run& run, const log::EmbeddedLog& log,
                             const std::string& durability, std::int64_t checkpoint_ms);

// Measures from start() to the end of stop(), which includes opening the stores, all commits and
// all checkpoints. Notes the numbers of commits and of checkpoints before stop(), and returns the
// latter.
Result<std::uint64_t> run_timed_app(Run& run, Backend& log, Topology topology,
                                    const AppOptions& options);

}  // namespace weir::bench

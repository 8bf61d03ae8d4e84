#pragma once

#include <weir/operators/app.h>
#include <weir/runtime/backend.h>

#include <string>
#include <vector>

// The topic in which the tasks of an application set records aside.

namespace weir::internal {

// The one that the options name, or else `<application.id>-records.dlq`.
std::string task_letter_topic(const AppOptions& options);

// Creates the default one, unless it exists. It keeps a record for 30 days from its write, or as
// long as any of the `sources` does, and accepts larger records than those do.
//
// Errors: the log's.
Status create_task_letter_topic(Admin& admin, const AppOptions& options,
                                const std::vector<std::string>& sources);

}  // namespace weir::internal

#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/samples/orders/pipeline.h"

#include <memory>

namespace weir::orders {

// Returns what sends JSON Lines files to their topics with the right keys. Lines are unchanged,
// except that times in Unix seconds become milliseconds. Invalid lines are reported and skipped.
//
// Regular files are read as by --load, and sent in time order before the application starts. Pipes
// are read as by --follow: that of the customers before it starts, and the others while it runs.
//
// An empty path is skipped. Errors: kInvalidArgument (stdin twice), those of FollowedInput::open().
Result<std::unique_ptr<cli::Feeder>> open_event_files(const Inputs& paths, const Inputs& topics);

}  // namespace weir::orders

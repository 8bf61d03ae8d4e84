#pragma once

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <memory>

namespace weir {
class App;
class DrainWatch;
}  // namespace weir

namespace weir::internal {

// Like App::finish_input(), but event time advances only to `time`, or to the clock if that is
// earlier. Rows expire too. Input from that time on may follow once the watch is done.
// Requires: the input has no later record.
Result<std::unique_ptr<DrainWatch>> advance_input(App& app, Timestamp time);

}  // namespace weir::internal

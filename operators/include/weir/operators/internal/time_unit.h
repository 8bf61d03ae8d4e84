#pragma once

#include <weir/runtime/types.h>

#include <string_view>

namespace weir::internal {

// What event times in this range count, if it is unlikely to be milliseconds: "seconds", "dates in
// digits" or "microseconds or nanoseconds". Otherwise it is empty.
std::string_view likely_time_unit(Timestamp earliest, Timestamp latest);

}  // namespace weir::internal

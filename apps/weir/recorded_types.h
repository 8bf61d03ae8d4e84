#pragma once

#include "apps/weir/record_text.h"

#include <weir/operators/internal/output_types.h>

// How `weir consume` uses the types that an application recorded for its output.

namespace weir::cli {

// Sets the formats for the keys and values that cannot be printed as they are stored.
void apply_recorded_type(const internal::OutputType& type, RecordFormat& format);

}  // namespace weir::cli

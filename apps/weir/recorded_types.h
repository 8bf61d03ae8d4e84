#pragma once

#include "apps/weir/record_text.h"

#include <weir/export/export.h>
#include <weir/operators/internal/output_types.h>

#include <optional>
#include <string>

// How `weir consume` and `weir export` use the types that an application recorded for its output.

namespace weir::cli {

// nullopt if the export needs no types for such keys and values.
std::optional<ExportTypes> export_types_of(const internal::OutputType& type,
                                           const std::string& metadata_prefix);

// Sets the formats for the keys and values that cannot be printed as they are stored.
void apply_recorded_type(const internal::OutputType& type, RecordFormat& format);

}  // namespace weir::cli

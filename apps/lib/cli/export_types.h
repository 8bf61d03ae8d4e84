#pragma once

#include <weir/export/export.h>
#include <weir/operators/internal/output_types.h>

#include <optional>
#include <string>

namespace weir::cli {

// nullopt if the export needs no types for such keys and values.
std::optional<ExportTypes> export_types_of(const internal::OutputType& type,
                                           const std::string& metadata_prefix);

}  // namespace weir::cli

#pragma once

#include <weir/state/schemas/record_converter.h>

#include <cstdint>
#include <map>
#include <string>

/// @file
/// Internal: the numbers that identify the fields of a Protobuf message.

namespace weir::internal {

// The names of the top-level fields in JSON, by number. Requires: the schema is Protobuf.
std::map<std::int32_t, std::string> protobuf_field_names(const WriterSchema& schema);

}  // namespace weir::internal

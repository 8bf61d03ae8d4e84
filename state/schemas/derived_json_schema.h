#pragma once

#include <weir/state/json_shape.h>

#include <string>

namespace weir::state {

// A JSON Schema of draft 7 for what JsonSerde writes. Objects allow no other properties, because
// only then can a later version add one.
std::string derive_json_schema(const weir::internal::JsonShape& shape, const std::string& title);

}  // namespace weir::state

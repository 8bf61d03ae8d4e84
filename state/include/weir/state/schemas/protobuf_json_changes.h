#pragma once

#include <weir/state/schemas/record_converter.h>

/// @file
/// Internal: the Protobuf schemas whose JSON is not the same as in release 0.3.

namespace weir::internal {

// Whether a message with this schema can have other JSON than that release gave it. It gave unset
// proto2 fields their defaults, omitted groups and extensions, and kept the numbers that a proto2
// enum lacks. An empty Any or Value also differs, which matters only in a key, whose text
// identifies a row. Requires: the schema is Protobuf.
bool has_protobuf_json_changed(const WriterSchema& schema, RecordPart part);

}  // namespace weir::internal

#pragma once

#include <weir/state/schemas/parsed_schema.h>

#include <google/protobuf/descriptor.h>

namespace weir::state {

// Requires: the schema's format is Protobuf. The file lives as long as the schema.
const google::protobuf::FileDescriptor& protobuf_file_of(const ParsedSchema& schema);
// The schema of generated classes.
ParsedSchemaHandle compiled_protobuf_format(const google::protobuf::FileDescriptor& file);

}  // namespace weir::state

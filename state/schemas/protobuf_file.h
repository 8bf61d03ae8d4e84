#pragma once

#include "state/schemas/schema_source.h"

#include <google/protobuf/descriptor.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Protobuf schemas in their two forms: the text of a .proto file, and a FileDescriptorProto in
// Base64.

namespace weir::state {

// Adds a file in either form to `pool`, after the files that it imports. Errors: kInvalidArgument.
Result<const google::protobuf::FileDescriptor*> load_protobuf_file(
    google::protobuf::DescriptorPool& pool, const std::string& text, SchemaSources references);

// Standard Base64 as libprotobuf reads it: white space is ignored, and padding is optional.
std::optional<std::string> from_protobuf_base64(std::string_view text);

bool is_serialized_protobuf_file(std::string_view text);
std::string serialize_protobuf_file(const google::protobuf::FileDescriptor& file);
// Every message keeps its indexes when the text is parsed again.
std::string print_protobuf_file(const google::protobuf::FileDescriptor& file);
// Independent of the file's name and of the form that it was loaded from.
std::string normalize_protobuf_file(const google::protobuf::FileDescriptor& file);

// Null if there is none.
const google::protobuf::Descriptor* message_at(const google::protobuf::FileDescriptor& file,
                                               MessageIndexes indexes);
std::vector<std::int32_t> indexes_of(const google::protobuf::Descriptor& message);
// Including nested ones, but not the entries of maps.
std::vector<const google::protobuf::Descriptor*> messages_of(
    const google::protobuf::FileDescriptor& file);

}  // namespace weir::state

#pragma once

#include <weir/runtime/result.h>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

// Protobuf's JSON mapping (https://protobuf.dev/programming-guides/json/). The converters of
// libprotobuf 3.21 drop groups and extensions, and know neither proto2's presence nor its enums.

namespace weir::state {

// As in libprotobuf's parser. An Any can hide further levels from that parser.
inline constexpr int kProtobufDepthMax = 100;
// Further unknown fields of a record are not described.
inline constexpr std::size_t kProtobufOmittedMax = 8;

// How a message appears in JSON.
enum class ProtobufJsonForm : std::uint8_t {
  kObject,
  kWrapper,    // as its only field, which is a scalar
  kContainer,  // as its only field, which is repeated: Struct and ListValue
  kValue,
  kAny,
  kTimestamp,
  kDuration,
  kFieldMask,
};

// A schema can give a well-known name to a message with other fields, which is a kObject.
ProtobufJsonForm protobuf_json_form(const google::protobuf::Descriptor& type);
// The field's name, or "[full.name]" for an extension.
std::string protobuf_member_name(const google::protobuf::FieldDescriptor& field);
// The declared fields, and then the extensions that the message's pool knows, by number.
std::vector<const google::protobuf::FieldDescriptor*> protobuf_fields_of(
    const google::protobuf::Descriptor& type);
bool is_protobuf_null(const google::protobuf::FieldDescriptor& field);
// Whether the numbers are in the range of the form, which is kTimestamp or kDuration.
bool is_protobuf_time(ProtobufJsonForm form, std::int64_t seconds, std::int64_t nanos);
// An empty message of the type that the URL names. Errors: kInvalidArgument.
Result<std::unique_ptr<google::protobuf::Message>> new_any_content(
    const google::protobuf::Message& any, std::string_view url);

// Parses a message for print_protobuf_json(). Newer versions of libprotobuf silently discard the
// unknown fields of a map entry, so `omitted` gets those here. Errors: kCorrupt.
Status read_protobuf_for_json(std::string_view bytes, google::protobuf::Message& message,
                              std::vector<std::string>& omitted);
// Appends to `out`, also if it fails. `omitted` gets a description of each unknown field, which
// JSON cannot hold. Errors: kInvalidArgument.
Status print_protobuf_json(const google::protobuf::Message& message, std::string& out,
                           std::vector<std::string>& omitted);
// Appends the encoding of the JSON to `out`, which is unchanged after an error.
// Requires: `message` is empty. Errors: kInvalidArgument.
Status encode_protobuf_json(std::string_view json, google::protobuf::Message& message,
                            std::string& out);

}  // namespace weir::state

#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_format.h"
#include "state/schemas/protobuf_json.h"

#include <weir/state/schemas/protobuf_json_changes.h>

#include <google/protobuf/descriptor.pb.h>

#include <set>
#include <vector>

namespace weir::internal {
namespace {

// The descriptors of newer versions of libprotobuf do not tell the syntax.
bool is_in_proto2_file(const google::protobuf::Descriptor& type) {
  google::protobuf::FileDescriptorProto file;
  type.file()->CopyTo(&file);
  return file.syntax() != "proto3";
}

bool has_changed_in_proto2(const google::protobuf::FieldDescriptor& field) {
  const bool can_be_unset = !field.is_required() && !field.is_repeated() &&
                            field.containing_oneof() == nullptr &&
                            !field.containing_type()->options().map_entry();
  return field.is_extension() || field.type() == google::protobuf::FieldDescriptor::TYPE_GROUP ||
         field.enum_type() != nullptr || (can_be_unset && field.message_type() == nullptr);
}

}  // namespace

bool has_protobuf_json_changed(const WriterSchema& schema, RecordPart part) {
  using Form = state::ProtobufJsonForm;
  std::set<const google::protobuf::Descriptor*> seen;
  std::vector<const google::protobuf::Descriptor*> pending{
      state::message_at(state::protobuf_file_of(*schema.parsed), schema.message_indexes)};
  while (!pending.empty()) {
    const google::protobuf::Descriptor* const type = pending.back();
    pending.pop_back();
    if (type == nullptr || !seen.insert(type).second) {
      continue;
    }
    const Form form = state::protobuf_json_form(*type);
    if (part == RecordPart::kKey && (form == Form::kAny || form == Form::kValue)) {
      return true;
    }
    for (const google::protobuf::FieldDescriptor* field : state::protobuf_fields_of(*type)) {
      if ((has_changed_in_proto2(*field) && is_in_proto2_file(*type)) ||
          (part == RecordPart::kKey && state::is_protobuf_null(*field))) {
        return true;
      }
      pending.push_back(field->message_type());
    }
  }
  return false;
}

}  // namespace weir::internal

#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_format.h"
#include "state/schemas/protobuf_json.h"

#include <weir/state/schemas/protobuf_field_names.h>

namespace weir::internal {

std::map<std::int32_t, std::string> protobuf_field_names(const WriterSchema& schema) {
  std::map<std::int32_t, std::string> names;
  const google::protobuf::Descriptor* const message =
      state::message_at(state::protobuf_file_of(*schema.parsed), schema.message_indexes);
  if (message != nullptr) {
    for (const google::protobuf::FieldDescriptor* field : state::protobuf_fields_of(*message)) {
      names.emplace(field->number(), state::protobuf_member_name(*field));
    }
  }
  return names;
}

}  // namespace weir::internal

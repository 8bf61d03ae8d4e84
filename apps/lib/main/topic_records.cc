#include "apps/lib/main/topic_records.h"

#include <fmt/format.h>

#include <exception>
#include <utility>

namespace weir::main_program {

// Any other serde with a context is the program's own, and reads the lines as they are.
bool has_registry_serde(const internal::UserTopic& topic) {
  const auto has_schema = [](std::string_view layout) {
    return layout.starts_with("protobuf") || layout.starts_with("avro") ||
           layout.starts_with("json");
  };
  return (topic.context_serdes.key != nullptr && has_schema(topic.key_layout)) ||
         (topic.context_serdes.value != nullptr && has_schema(topic.value_layout));
}

TopicRecords::TopicRecords(std::string name, const internal::UserTopic& topic,
                           SerdeEnvironment serdes)
    : name_(std::move(name)), serdes_(std::move(serdes)) {
  if (const auto [key, value] = topic.context_serdes; has_registry_serde(topic)) {
    key_.serde = key == nullptr ? nullptr : key();
    value_.serde = value == nullptr ? nullptr : value();
  }
}

Status TopicRecords::convert(NullableBytes& key, NullableBytes& value, Headers& headers) {
  WEIR_TRY(convert_field(key_, key, headers));
  return convert_field(value_, value, headers);
}

Status TopicRecords::convert_field(Field& field, NullableBytes& bytes, Headers& headers) {
  if (field.serde == nullptr || bytes.is_null()) {
    return {};
  }
  try {
    WEIR_TRY_ASSIGN(const void* const object, field.serde->read(bytes.view()));
    field.bytes.clear();
    SerdeContext& context = contexts_.find(name_, field.side, nullptr);
    WEIR_TRY(
        field.serde->append(object, field.bytes, internal::with_headers(&context, {}, &headers)));
    bytes = ByteView(field.bytes);
    return {};
  } catch (const std::exception& thrown) {
    return Error(Errc::kHandlerThrew,
                 fmt::format("the serde of topic {} threw: {}", name_, thrown.what()));
  }
}

}  // namespace weir::main_program

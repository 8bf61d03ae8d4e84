#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_format.h"

#include <weir/state/internal/type_layout.h>
#include <weir/state/schemas/avro_stored.h>
#include <weir/state/schemas/compiled_schema.h>
#include <weir/state/serde_text.h>
#include <weir/state/stored_schemas.h>

#include <map>

namespace weir::internal {
namespace {

std::optional<CompiledSchema> compiled_message(std::string_view name) {
  const google::protobuf::Descriptor* const type =
      google::protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(std::string(name));
  if (type == nullptr) {
    return std::nullopt;
  }
  const ParsedSchemaHandle schema = state::compiled_protobuf_format(*type->file());
  const std::vector<std::int32_t> indexes = state::indexes_of(*type);
  return CompiledSchema{
      SchemaFormat::kProtobuf, schema->fields(indexes),
      [=](std::string_view json, std::string& out) {
        return schema->from_json(json, indexes, out);
      },
      [=](ByteView bytes, std::string& out) { return schema->to_json(bytes, indexes, out); }};
}

Result<CompiledSchema> compiled_avro(std::string_view id) {
  WEIR_TRY_ASSIGN(const std::string text, StoredSchemas::instance().find(id));
  WEIR_TRY_ASSIGN(const avro::Schema schema, avro::Schema::parse(text));
  WEIR_TRY_ASSIGN(const auto parsed, ParsedSchema::parse({SchemaFormat::kAvro, text, {}}));
  const auto from_json = [schema](std::string_view json, std::string& out) -> Status {
    WEIR_TRY_ASSIGN(const avro::Value value, avro::Value::from_json(schema, json));
    avro::StoredValueSerde::write(value, out);
    return {};
  };
  const auto to_json = [](ByteView bytes, std::string& out) -> Status {
    WEIR_TRY_ASSIGN(const avro::Value value, avro::StoredValueSerde::read(bytes));
    out += value.to_json();
    return {};
  };
  return CompiledSchema{SchemaFormat::kAvro, parsed->fields({}), from_json, to_json};
}

std::optional<std::string> print_compiled_message(std::string_view name, ByteView bytes) {
  // Bounded by the types of the program.
  thread_local std::map<std::string, std::optional<CompiledSchema>, std::less<>> known;
  auto found = known.find(name);
  if (found == known.end()) {
    found = known.emplace(name, compiled_message(name)).first;
  }
  const std::optional<CompiledSchema>& schema = found->second;
  std::string json;
  return schema && schema->to_json(bytes, json).ok() ? std::optional(json) : std::nullopt;
}

}  // namespace

std::optional<CompiledSchema> CompiledSchema::of(std::string_view layout) {
  const state::TypeLayout type = state::take_layout(layout);
  if (type.is("protobuf", 1)) {
    return compiled_message(type.arguments[0].name);
  }
  if (!type.is("avro", 2)) {
    return std::nullopt;
  }
  Result<CompiledSchema> schema = compiled_avro(type.arguments[1].name);
  return schema.ok() ? std::optional(*std::move(schema)) : std::nullopt;
}

void enable_message_text() {
  state::set_message_printer(print_compiled_message);
}

}  // namespace weir::internal

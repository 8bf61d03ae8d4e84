#include "apps/weir/schema_input.h"

#include "apps/cli/escape.h"
#include "apps/weir/schema_commands.h"

#include <fmt/core.h>

#include <charconv>

namespace weir::cli {
namespace {

Result<RecordEncoder> open_field_encoder(const SerdeEnvironment& environment,
                                         const std::string& topic, const std::string& schema,
                                         const RecordEncoder::Options& options) {
  if (schema == "latest") {
    return RecordEncoder::for_topic(environment, topic, std::nullopt, options);
  }
  std::int32_t id = 0;
  const char* const end = schema.data() + schema.size();
  if (std::from_chars(schema.data(), end, id).ptr == end) {
    WEIR_TRY_ASSIGN(const SchemaHandle found, environment.schema_registry->schema_by_id(id));
    return RecordEncoder::create(*environment.schema_registry, *found, options);
  }
  if (!schema.ends_with(".avsc") && !schema.ends_with(".proto") && !schema.ends_with(".json")) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("'{}' does not name a schema; give latest, a schema id, or a file "
                             "that ends in .avsc, .proto or .json",
                             escaped(schema)));
  }
  SchemaOptions file;
  file.file = schema;
  WEIR_TRY_ASSIGN(const SchemaDefinition definition, read_schema_arguments(file));
  return RecordEncoder::for_topic(environment, topic, definition, options);
}

}  // namespace

Result<SchemaInput> SchemaInput::open(const SchemaInputOptions& options, const std::string& topic,
                                      Backend& log) {
  WEIR_TRY_ASSIGN(const SerdeEnvironment environment, open_registry(options.registry, log));
  const SchemaIdLocation location =
      options.id_in_header ? SchemaIdLocation::kHeader : SchemaIdLocation::kPrefix;
  SchemaInput input;
  if (!options.key.schema.empty()) {
    WEIR_TRY_ASSIGN(input.key_.encoder,
                    open_field_encoder(environment, topic, options.key.schema,
                                       {RecordPart::kKey, location, options.key.message}));
  }
  if (!options.value.schema.empty()) {
    WEIR_TRY_ASSIGN(input.value_.encoder,
                    open_field_encoder(environment, topic, options.value.schema,
                                       {RecordPart::kValue, location, options.value.message}));
  }
  return input;
}

Status SchemaInput::encode(NullableBytes& key, NullableBytes& value, HeadersView& headers,
                           const Alternatives& alternatives) {
  headers_ = Headers(headers);
  if (Status encoded = encode_field(key_, key, alternatives.key); !encoded.ok()) {
    return std::move(encoded).error().with_context("key");
  }
  WEIR_TRY(encode_field(value_, value, alternatives.value));
  headers = headers_.view();
  return {};
}

Status SchemaInput::encode_field(Field& field, NullableBytes& bytes,
                                 std::optional<std::string_view> alternative) {
  if (!field.encoder || bytes.is_null()) {
    return {};
  }
  field.bytes.clear();
  Status encoded =
      field.encoder->from_json(alternative.value_or(bytes.view()), field.bytes, headers_);
  // A JSON string can hold the document, as in the output of `weir consume -o json`.
  if (!encoded.ok() && alternative && alternative->starts_with('"')) {
    encoded = field.encoder->from_json(bytes.view(), field.bytes, headers_);
  }
  if (!encoded.ok() && encoded.error().code() == Errc::kInvalidArgument) {
    return Error(Errc::kInvalidRecord, escaped(encoded.error().message()));
  }
  bytes = ByteView(field.bytes);
  return encoded;
}

}  // namespace weir::cli

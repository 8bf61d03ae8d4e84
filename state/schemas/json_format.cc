#include "state/schemas/json_format.h"

#include "state/schemas/json_schema_compatibility.h"

#include <weir/runtime/thread_annotations.h>
#include <weir/state/json_document.h>

#include <algorithm>
#include <optional>

namespace weir::state {
namespace {

using nlohmann::json;

// Removes white space, and keeps the order of members and all digits of numbers.
// Requires: `text` is valid JSON.
void append_compact_json(std::string_view text, std::string& out) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  text.remove_prefix(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
  bool is_in_string = false;
  bool is_escaped = false;
  for (const char c : text.substr(0, text.find('\0'))) {
    if (is_in_string || (c != ' ' && c != '\t' && c != '\n' && c != '\r')) {
      out += c;
    }
    is_in_string = is_in_string != (c == '"' && !is_escaped);
    is_escaped = c == '\\' && !is_escaped;
  }
}

SchemaField::Type json_field_type(const std::string& type, const json& schema) {
  using Type = SchemaField::Type;
  if (type == "string") {
    const std::string format = schema.value(JsonSchemaBundle::kFormat, "");
    if (format == "date-time") {
      return Type::kTimestamp;
    }
    if (format == "date" || format == "uuid") {
      return format == "date" ? Type::kDate : Type::kUuid;
    }
    return Type::kString;
  }
  if (type == "integer" || type == "number") {
    return type == "integer" ? Type::kInt64 : Type::kDouble;
  }
  return type == "boolean" ? Type::kBoolean : Type::kJson;
}

class JsonFormat final : public ParsedSchema {
 public:
  JsonFormat(std::string text, json document, JsonSchemaBundle bundle)
      : text_(std::move(text)), document_(std::move(document)), bundle_(std::move(bundle)) {}

  // Compiled on first use, because registries and most readers do not validate.
  Result<const JsonSchemaValidator*> validator() const {
    const MutexLock lock(mutex_);
    if (validator_ == nullptr) {
      WEIR_TRY_ASSIGN(validator_, JsonSchemaValidator::create(bundle_));
    }
    return validator_.get();
  }

  SchemaFormat format() const override { return SchemaFormat::kJsonSchema; }
  std::string normal_form() const override { return document_.dump(); }
  std::string text() const override { return text_; }

  std::string record_name(MessageIndexes /*indexes*/) const override {
    const auto title = document_.find("title");
    return title != document_.end() && title->is_string() ? title->get<std::string>() : "";
  }

  std::vector<SchemaField> fields(MessageIndexes /*indexes*/) const override {
    std::vector<SchemaField> fields;
    const json& root = bundle_.root();
    const json properties = root.value("properties", json::object());
    const json required = root.value("required", json::array());
    for (const auto& property : properties.items()) {
      SchemaField& field = fields.emplace_back(describe_field(bundle_.resolve(property.value())));
      field.name = property.key();
      field.is_nullable = field.is_nullable ||
                          std::find(required.begin(), required.end(), field.name) == required.end();
    }
    return fields;
  }

  Status to_json(ByteView payload, MessageIndexes /*indexes*/, std::string& out) const override {
    WEIR_TRY(weir::internal::parse_json_document(payload));
    append_compact_json(payload, out);
    return {};
  }

  Status from_json(std::string_view text, MessageIndexes /*indexes*/,
                   std::string& out) const override {
    const Result<json> document = weir::internal::parse_json_document(text);
    if (!document.ok()) {
      return Error(Errc::kInvalidArgument, document.error().message());
    }
    WEIR_TRY_ASSIGN(const JsonSchemaValidator* const checker, validator());
    WEIR_TRY(checker->validate(*document));
    append_compact_json(text, out);
    return {};
  }

 private:
  // A type is known if the schema, or each of its alternatives, has that type or null.
  SchemaField describe_field(const json& schema) const {
    const json alternatives =
        schema.contains("type")
            ? json::array({schema})
            : schema.value("oneOf", schema.value("anyOf", json::array({schema})));
    SchemaField field;
    std::set<SchemaField::Type> types;
    for (const json& alternative : alternatives) {
      const json& resolved = bundle_.resolve(alternative);
      for (const json& type : resolved.value("type", json::array({"null", "object"}))) {
        if (type == "null") {
          field.is_nullable = true;
        } else {
          types.insert(json_field_type(type.get<std::string>(), resolved));
        }
      }
    }
    field.type = types.size() == 1 ? *types.begin() : SchemaField::Type::kJson;
    return field;
  }

  SchemaCompatibility compare_with_writer(const ParsedSchema& writer) const override {
    return compare_json_schemas(bundle_, static_cast<const JsonFormat&>(writer).bundle_);
  }

  const std::string text_;
  const json document_;
  const JsonSchemaBundle bundle_;
  mutable Mutex mutex_;
  mutable std::unique_ptr<const JsonSchemaValidator> validator_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

Result<const JsonSchemaValidator*> json_validator_of(const ParsedSchema& schema) {
  WEIR_ASSERT(schema.format() == SchemaFormat::kJsonSchema);
  return static_cast<const JsonFormat&>(schema).validator();
}

Result<ParsedSchemaHandle> parse_json_format(const std::string& text, SchemaSources references) {
  Result<json> document = weir::internal::parse_json_document(text);
  if (!document.ok()) {
    return Error(Errc::kInvalidArgument, "invalid JSON Schema: " + document.error().message());
  }
  WEIR_TRY_ASSIGN(JsonSchemaBundle bundle, JsonSchemaBundle::create(*document, references));
  return ParsedSchemaHandle(
      std::make_shared<JsonFormat>(text, *std::move(document), std::move(bundle)));
}

}  // namespace weir::state

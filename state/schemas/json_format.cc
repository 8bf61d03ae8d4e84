#include "state/schemas/json_format.h"

#include "state/schemas/json_schema_bundle.h"
#include "state/schemas/json_schema_compatibility.h"

#include <weir/state/json_document.h>

#include <fmt/format.h>

#include <algorithm>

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

SchemaField::Type json_field_type(JsonType type, const JsonSchemaNode& schema) {
  using Type = SchemaField::Type;
  if (type == JsonType::kString) {
    if (schema.format == "date-time") {
      return Type::kTimestamp;
    }
    if (schema.format == "date" || schema.format == "uuid") {
      return schema.format == "date" ? Type::kDate : Type::kUuid;
    }
    return Type::kString;
  }
  if (type == JsonType::kInteger || type == JsonType::kFraction) {
    return schema.allows(JsonType::kFraction) ? Type::kDouble : Type::kInt64;
  }
  return type == JsonType::kBoolean ? Type::kBoolean : Type::kJson;
}

// A type is known if the schema, or each of its alternatives, has that type or null.
SchemaField describe_json_field(const JsonSchemaNode& schema) {
  JsonSchemaNode::List alternatives = schema.one_of.empty() ? schema.any_of : schema.one_of;
  if (alternatives.empty() || schema.types != kEveryJsonType) {
    alternatives = {&schema};
  }
  SchemaField field;
  std::set<SchemaField::Type> types;
  for (const JsonSchemaNode* alternative : alternatives) {
    field.is_nullable = field.is_nullable || alternative->allows(JsonType::kNull);
    for (const JsonType type : kJsonTypes) {
      if (type != JsonType::kNull && alternative->allows(type)) {
        types.insert(json_field_type(type, *alternative));
      }
    }
  }
  field.type = types.size() == 1 ? *types.begin() : SchemaField::Type::kJson;
  return field;
}

class JsonFormat final : public ParsedSchema {
 public:
  JsonFormat(std::string text, json document, std::unique_ptr<const JsonSchemaBundle> bundle)
      : text_(std::move(text)), document_(std::move(document)), bundle_(std::move(bundle)) {}

  Result<const JsonSchemaNode*> checkable_root() const {
    if (!bundle_->defect().empty()) {
      return Error(Errc::kUnsupported,
                   fmt::format("cannot validate against the JSON Schema: {}", bundle_->defect()));
    }
    return &bundle_->root();
  }

  Status check_defaults() const override {
    if (!bundle_->defect().empty()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("unsupported JSON Schema: {}", bundle_->defect()));
    }
    return {};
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
    const JsonSchemaNode& root = bundle_->root();
    for (const auto& [name, schema] : root.properties) {
      SchemaField& field = fields.emplace_back(describe_json_field(*schema));
      field.name = name;
      field.is_nullable = field.is_nullable || std::ranges::count(root.required, name) == 0;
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
    WEIR_TRY_ASSIGN(const JsonSchemaNode* const root, checkable_root());
    WEIR_TRY(JsonSchemaValidator().validate(*root, *document));
    append_compact_json(text, out);
    return {};
  }

 private:
  SchemaCompatibility compare_with_writer(const ParsedSchema& writer) const override {
    return compare_json_schemas(bundle_->root(),
                                static_cast<const JsonFormat&>(writer).bundle_->root());
  }

  const std::string text_;
  const json document_;
  const std::unique_ptr<const JsonSchemaBundle> bundle_;
};

}  // namespace

Result<const JsonSchemaNode*> checkable_json_schema(const ParsedSchema& schema) {
  WEIR_ASSERT(schema.format() == SchemaFormat::kJsonSchema);
  return static_cast<const JsonFormat&>(schema).checkable_root();
}

Result<ParsedSchemaHandle> parse_json_format(const std::string& text, SchemaSources references) {
  Result<json> document = weir::internal::parse_json_document(text);
  if (!document.ok()) {
    return Error(Errc::kInvalidArgument, "invalid JSON Schema: " + document.error().message());
  }
  WEIR_TRY_ASSIGN(auto bundle, JsonSchemaBundle::create(*document, references));
  return ParsedSchemaHandle(
      std::make_shared<JsonFormat>(text, *std::move(document), std::move(bundle)));
}

}  // namespace weir::state

#include "state/schemas/protobuf_format.h"

#include "state/schemas/protobuf_compatibility.h"
#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_json.h"
#include "state/schemas/warnings_given.h"

#include <weir/runtime/logger.h>
#include <weir/state/protobuf_serde.h>

#include <fmt/format.h>
#include <google/protobuf/dynamic_message.h>

namespace weir::state {
namespace {

namespace pb = google::protobuf;

SchemaField::Type protobuf_field_type(const pb::FieldDescriptor& field) {
  using Type = SchemaField::Type;
  switch (field.cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_BOOL:
      return Type::kBoolean;
    case pb::FieldDescriptor::CPPTYPE_INT32:
      return Type::kInt32;
    case pb::FieldDescriptor::CPPTYPE_UINT32:
    case pb::FieldDescriptor::CPPTYPE_INT64:
      return Type::kInt64;
    case pb::FieldDescriptor::CPPTYPE_UINT64:
      return Type::kDecimal;
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
      return Type::kFloat;
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
      return Type::kDouble;
    case pb::FieldDescriptor::CPPTYPE_ENUM:
    case pb::FieldDescriptor::CPPTYPE_STRING:
      return field.type() == pb::FieldDescriptor::TYPE_BYTES ? Type::kBytes : Type::kString;
    case pb::FieldDescriptor::CPPTYPE_MESSAGE:
      break;
  }
  const ProtobufJsonForm form = protobuf_json_form(*field.message_type());
  if (form == ProtobufJsonForm::kWrapper) {
    return protobuf_field_type(*field.message_type()->field(0));
  }
  return form == ProtobufJsonForm::kTimestamp ? Type::kTimestamp : Type::kJson;
}

class ProtobufFormat final : public ParsedSchema {
 public:
  Status load(const std::string& text, SchemaSources references) {
    WEIR_TRY_ASSIGN(file_, load_protobuf_file(pool_, text, references));
    if (!is_serialized_protobuf_file(text)) {
      source_text_ = text;
    }
    return {};
  }

  void adopt_compiled(const pb::FileDescriptor& file) {
    file_ = &file;
    factory_.SetDelegateToGeneratedFactory(true);
  }

  const pb::FileDescriptor& file() const { return *file_; }

  SchemaFormat format() const override { return SchemaFormat::kProtobuf; }
  std::string normal_form() const override { return normalize_protobuf_file(*file_); }
  std::string text() const override {
    return source_text_.empty() ? print_protobuf_file(*file_) : source_text_;
  }
  std::string serialized() const override { return serialize_protobuf_file(*file_); }

  std::string record_name(MessageIndexes indexes) const override {
    const pb::Descriptor* const message = message_at(*file_, indexes);
    return message == nullptr ? std::string() : std::string(message->full_name());
  }

  Result<std::vector<std::int32_t>> find_message(std::string_view name) const override {
    std::vector<const pb::Descriptor*> found;
    for (const pb::Descriptor* message : messages_of(*file_)) {
      if (name.empty() || message->full_name() == name) {
        return indexes_of(*message);
      }
      if (message->full_name().ends_with(fmt::format(".{}", name))) {
        found.push_back(message);
      }
    }
    if (found.size() == 1) {
      return indexes_of(*found.front());
    }
    return Error(Errc::kInvalidArgument,
                 fmt::format("the Protobuf schema has {} '{}'; give a message's full name",
                             found.empty() ? "no message" : "several messages named", name));
  }

  std::vector<SchemaField> fields(MessageIndexes indexes) const override {
    constexpr std::int32_t kUint64Digits = 20;
    std::vector<SchemaField> fields;
    const pb::Descriptor* const message = message_at(*file_, indexes);
    if (message == nullptr) {
      return fields;
    }
    for (const pb::FieldDescriptor* field : protobuf_fields_of(*message)) {
      const auto type =
          field->is_repeated() ? SchemaField::Type::kJson : protobuf_field_type(*field);
      fields.push_back(
          {.name = protobuf_member_name(*field),
           .type = type,
           .is_nullable = field->is_extension() || (field->has_presence() && !field->is_required()),
           .precision = type == SchemaField::Type::kDecimal ? kUint64Digits : 0});
    }
    return fields;
  }

  Status to_json(ByteView payload, MessageIndexes indexes, std::string& out) const override {
    WEIR_TRY_ASSIGN(const auto message, new_message(indexes, Errc::kCorrupt));
    std::vector<std::string> omitted;
    WEIR_TRY(read_protobuf_for_json(payload, *message, omitted));
    const std::size_t start = out.size();
    if (const Status printed = print_protobuf_json(*message, out, omitted); !printed.ok()) {
      out.resize(start);
      return Error(Errc::kCorrupt, fmt::format("cannot convert the Protobuf message {} to JSON: {}",
                                               message->GetTypeName(), printed.error().message()));
    }
    for (const std::string& field : omitted) {
      if (warnings_.is_new(field)) {
        WEIR_WARN(
            "the JSON omits {}, because the record's schema lacks that field, its type or its enum "
            "value; write such records with a schema that has it",
            field);
      }
    }
    return {};
  }

  Status from_json(std::string_view json, MessageIndexes indexes, std::string& out) const override {
    WEIR_TRY_ASSIGN(const auto message, new_message(indexes, Errc::kInvalidArgument));
    if (Status encoded = encode_protobuf_json(json, *message, out); !encoded.ok()) {
      return std::move(encoded).error().with_context(
          fmt::format("the JSON does not fit the Protobuf message {}", message->GetTypeName()));
    }
    return {};
  }

 private:
  Result<std::unique_ptr<pb::Message>> new_message(MessageIndexes indexes, Errc code) const {
    const pb::Descriptor* const message = message_at(*file_, indexes);
    if (message == nullptr) {
      return Error(code, "the Protobuf schema has no message at these indexes");
    }
    return std::unique_ptr<pb::Message>(factory_.GetPrototype(message)->New());
  }

  SchemaCompatibility compare_with_writer(const ParsedSchema& writer) const override {
    return {.problems = protobuf_file_problems(*file_, protobuf_file_of(writer))};
  }

  pb::DescriptorPool pool_;
  mutable pb::DynamicMessageFactory factory_{&pool_};  // thread-safe
  mutable WarningsGiven warnings_;
  const pb::FileDescriptor* file_ = nullptr;
  std::string source_text_;  // empty if the schema came in Base64
};

}  // namespace

const pb::FileDescriptor& protobuf_file_of(const ParsedSchema& schema) {
  WEIR_ASSERT(schema.format() == SchemaFormat::kProtobuf);
  return static_cast<const ProtobufFormat&>(schema).file();
}

ParsedSchemaHandle compiled_protobuf_format(const pb::FileDescriptor& file) {
  auto schema = std::make_shared<ProtobufFormat>();
  schema->adopt_compiled(file);
  return schema;
}

Result<ParsedSchemaHandle> parse_protobuf_format(const std::string& text,
                                                 SchemaSources references) {
  auto schema = std::make_shared<ProtobufFormat>();
  WEIR_TRY(schema->load(text, references));
  return ParsedSchemaHandle(std::move(schema));
}

}  // namespace weir::state

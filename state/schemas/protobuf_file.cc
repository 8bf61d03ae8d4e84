#include "state/schemas/protobuf_file.h"

#include "state/schemas/protobuf_imports.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>

namespace weir::state {
namespace {

namespace pb = google::protobuf;

// libprotobuf recurses without a limit for nested blocks and for the parts of a package name.
constexpr int kProtoNestingMax = 32;
constexpr std::size_t kProtoPackageBytesMax = 511;

Error invalid_protobuf(std::string_view cause) {
  return Error(Errc::kInvalidArgument, fmt::format("invalid Protobuf schema: {}", cause));
}

class FirstSyntaxError final : public pb::io::ErrorCollector {
 public:
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  void RecordError(int line, pb::io::ColumnNumber column, absl::string_view cause) override {
#else
  void AddError(int line, pb::io::ColumnNumber column, const std::string& cause) override {
#endif
    if (message.empty()) {
      message = fmt::format("line {}, column {}: {}", line + 1, column + 1, cause);
    }
  }
  std::string message;
};

class FirstBuildError final : public pb::DescriptorPool::ErrorCollector {
 public:
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  void RecordError(absl::string_view /*file*/, absl::string_view element,
                   const pb::Message* /*descriptor*/, ErrorLocation /*location*/,
                   absl::string_view cause) override {
#else
  void AddError(const std::string& /*file*/, const std::string& element,
                const pb::Message* /*descriptor*/, ErrorLocation /*location*/,
                const std::string& cause) override {
#endif
    if (message.empty()) {
      message = fmt::format("{}: {}", element, cause);
    }
  }
  std::string message;
};

bool is_nested_too_deeply(const std::string& text) {
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  FirstSyntaxError ignored;
  pb::io::Tokenizer tokens(&input, &ignored);
  const auto step = [&tokens](int depth, std::string_view opener, std::string_view closer) {
    const std::string& token = tokens.current().text;
    return std::max(0, depth + (token == opener ? 1 : 0) - (token == closer ? 1 : 0));
  };
  int braces = 0;
  int angles = 0;
  while (tokens.Next() && braces + angles <= kProtoNestingMax) {
    braces = step(braces, "{", "}");
    angles = step(angles, "<", ">");
  }
  return braces + angles > kProtoNestingMax;
}

Status parse_proto_text(const std::string& text, pb::FileDescriptorProto& file) {
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  FirstSyntaxError error;
  pb::io::Tokenizer tokens(&input, &error);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&error);
  if (!parser.Parse(&tokens, &file) || !error.message.empty()) {
    return invalid_protobuf(error.message);
  }
  return {};
}

// Registries print the entry of a map with this option, which newer parsers refuse. They get it
// under another name of the same length.
constexpr std::string_view kMapEntryOption = "option map_entry";
constexpr std::string_view kHiddenMapEntry = "MAP_ENTRY";

// NOLINTNEXTLINE(misc-no-recursion): is_nested_too_deeply() limits the depth.
void restore_map_entries(pb::RepeatedPtrField<pb::DescriptorProto>& messages) {
  for (pb::DescriptorProto& message : messages) {
    for (int i = 0; i < message.options().uninterpreted_option_size(); ++i) {
      auto& name = *message.mutable_options()->mutable_uninterpreted_option(i)->mutable_name(0);
      if (name.name_part() == kHiddenMapEntry) {
        name.set_name_part("map_entry");
      }
    }
    restore_map_entries(*message.mutable_nested_type());
  }
}

Status parse_with_map_entries(std::string text, pb::FileDescriptorProto& file) {
  for (std::size_t at = text.find(kMapEntryOption); at != std::string::npos;
       at = text.find(kMapEntryOption, at)) {
    text.replace(at + kMapEntryOption.size() - kHiddenMapEntry.size(), kHiddenMapEntry.size(),
                 kHiddenMapEntry);
  }
  file.Clear();
  WEIR_TRY(parse_proto_text(text, file));
  restore_map_entries(*file.mutable_message_type());
  return {};
}

Status parse_file_proto(const std::string& text, pb::FileDescriptorProto& file) {
  if (is_serialized_protobuf_file(text)) {
    const std::optional<std::string> bytes = from_protobuf_base64(text);
    if (text.empty() || !bytes || !file.ParseFromString(*bytes)) {
      return invalid_protobuf("it is neither a .proto file nor a FileDescriptorProto in Base64");
    }
    return {};
  }
  if (is_nested_too_deeply(text)) {
    return invalid_protobuf(fmt::format("it is nested more than {} deep", kProtoNestingMax));
  }
  Status parsed = parse_proto_text(text, file);
  const bool refuses_map_entry =
      !parsed.ok() && parsed.error().message().find("map_entry should not") != std::string::npos;
  return refuses_map_entry ? parse_with_map_entries(text, file) : parsed;
}

Status find_import(const std::string& path, SchemaSources references,
                   pb::FileDescriptorProto& file) {
  if (const auto found = std::ranges::find(references, path, &SchemaSource::name);
      found != references.end()) {
    return parse_file_proto(found->text, file);
  }
  if (const std::optional<std::string> text = known_protobuf_import_text(path)) {
    return parse_file_proto(*text, file);
  }
  const pb::FileDescriptor* const compiled =
      is_known_protobuf_import(path) ? pb::DescriptorPool::generated_pool()->FindFileByName(path)
                                     : nullptr;
  if (compiled == nullptr) {
    return invalid_protobuf(
        fmt::format("it imports {}; register that file and add a reference to it", path));
  }
  compiled->CopyTo(&file);
  return {};
}

Result<const pb::FileDescriptor*> build_with_imports(pb::DescriptorPool& pool,
                                                     const pb::FileDescriptorProto& file,
                                                     SchemaSources references, int depth) {
  if (depth > 2 * ParsedSchema::kReferenceDepthMax) {
    return invalid_protobuf(fmt::format("the imports of {} form a cycle", file.name()));
  }
  if (file.syntax() == "editions") {  // only some versions of libprotobuf know them
    return invalid_protobuf("editions are not supported; use proto2 or proto3");
  }
  if (file.package().size() > kProtoPackageBytesMax) {
    return invalid_protobuf("the package name is too long");
  }
  for (const std::string& path : file.dependency()) {
    if (pool.FindFileByName(path) == nullptr) {
      pb::FileDescriptorProto imported;
      WEIR_TRY(find_import(path, references, imported));
      imported.set_name(path);
      WEIR_TRY(build_with_imports(pool, imported, references, depth + 1));
    }
  }
  FirstBuildError error;
  const pb::FileDescriptor* const built = pool.BuildFileCollectingErrors(file, &error);
  if (built == nullptr) {
#if GOOGLE_PROTOBUF_VERSION >= 4022000
    if (error.message.find("custom JSON name") != std::string::npos ||
        (file.syntax() != "proto3" &&
         error.message.find("enum name prefix") != std::string::npos)) {
      error.message +=
          " Change the name or, if the schema is already registered, use a build with Protobuf "
          "3.21";
    }
#endif
    return invalid_protobuf(error.message);
  }
  return built;
}

std::string file_proto_base64(const pb::FileDescriptorProto& file) {
  return weir::internal::to_base64(file.SerializeAsString());
}

std::string default_json_name(std::string_view name) {
  std::string json;
  bool follows_underscore = false;
  for (const char c : name) {
    if (c != '_') {
      json += follows_underscore && c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    }
    follows_underscore = c == '_';
  }
  return json;
}

// Some compilers set json_name on every field.
void clear_default_json_names(pb::DescriptorProto& message) {
  for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
    if (field.json_name() == default_json_name(field.name())) {
      field.clear_json_name();
    }
  }
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) {
    clear_default_json_names(nested);
  }
}

// libprotobuf prints nested messages before map fields, which changes the index of a message that
// follows a map. The entry of such a map is printed as an ordinary message instead, with an option
// that has no effect, which is then replaced by map_entry.
constexpr std::string_view kMapEntryMark = "option no_standard_descriptor_accessor = true;";

bool mark_leading_map_entries(pb::DescriptorProto& message) {
  bool has_marked = false;
  bool precedes_message = false;
  for (int i = message.nested_type_size() - 1; i >= 0; --i) {
    pb::DescriptorProto& nested = *message.mutable_nested_type(i);
    if (!nested.options().map_entry()) {
      precedes_message = true;
      has_marked = mark_leading_map_entries(nested) || has_marked;
    } else if (precedes_message) {
      nested.mutable_options()->clear_map_entry();
      nested.mutable_options()->set_no_standard_descriptor_accessor(true);
      has_marked = true;
    }
  }
  if (message.options().no_standard_descriptor_accessor()) {
    message.mutable_options()->clear_no_standard_descriptor_accessor();
  }
  return has_marked;
}

void copy_imports(const pb::FileDescriptor& file, pb::DescriptorPool& pool) {
  for (int i = 0; i < file.dependency_count(); ++i) {
    const pb::FileDescriptor& imported = *file.dependency(i);
    if (pool.FindFileByName(imported.name()) == nullptr) {
      copy_imports(imported, pool);
      pb::FileDescriptorProto proto;
      imported.CopyTo(&proto);
      pool.BuildFile(proto);
    }
  }
}

void collect_messages(const pb::Descriptor& message, std::vector<const pb::Descriptor*>& out) {
  if (!message.options().map_entry()) {
    out.push_back(&message);
  }
  for (int i = 0; i < message.nested_type_count(); ++i) {
    collect_messages(*message.nested_type(i), out);
  }
}

}  // namespace

std::optional<std::string> from_protobuf_base64(std::string_view text) {
  std::string digits(text);
  std::erase_if(digits, [](char c) { return c == ' ' || (c >= '\t' && c <= '\r'); });
  const std::size_t size = digits.find_last_not_of("=.") + 1;
  const bool has_valid_padding = digits.size() == size || digits.size() == (size + 3) / 4 * 4;
  if (!has_valid_padding || digits.find_first_of("-_") != std::string::npos) {
    return std::nullopt;
  }
  digits.resize(size);
  // Only the URL-safe form ignores the unused bits of the last digit.
  std::ranges::replace(digits, '+', '-');
  std::ranges::replace(digits, '/', '_');
  return weir::internal::from_base64(digits, weir::internal::Base64Form::kUrlSafe);
}

bool is_serialized_protobuf_file(std::string_view text) {
  return text.find_first_of(";{") == std::string_view::npos;
}

Result<const pb::FileDescriptor*> load_protobuf_file(pb::DescriptorPool& pool,
                                                     const std::string& text,
                                                     SchemaSources references) {
  pb::FileDescriptorProto file;
  WEIR_TRY(parse_file_proto(text, file));
  if (file.name().empty()) {
    file.set_name("default");
  }
  return build_with_imports(pool, file, references, 0);
}

std::string serialize_protobuf_file(const pb::FileDescriptor& file) {
  pb::FileDescriptorProto proto;
  file.CopyTo(&proto);
  return file_proto_base64(proto);
}

std::string print_protobuf_file(const pb::FileDescriptor& file) {
  pb::FileDescriptorProto proto;
  file.CopyTo(&proto);
  bool has_marked = false;
  for (pb::DescriptorProto& message : *proto.mutable_message_type()) {
    has_marked = mark_leading_map_entries(message) || has_marked;
  }
  if (!has_marked) {
    return file.DebugString();
  }
  pb::DescriptorPool pool;
  copy_imports(file, pool);
  const pb::FileDescriptor* const marked = pool.BuildFile(proto);
  if (marked == nullptr) {  // every registry and client accepts the other form too
    return serialize_protobuf_file(file);
  }
  std::string text = marked->DebugString();
  for (std::size_t at = text.find(kMapEntryMark); at != std::string::npos;
       at = text.find(kMapEntryMark, at)) {
    text.replace(at, kMapEntryMark.size(), "option map_entry = true;");
  }
  return text;
}

std::string normalize_protobuf_file(const pb::FileDescriptor& file) {
  pb::FileDescriptorProto proto;
  file.CopyTo(&proto);
  proto.clear_name();
  for (pb::DescriptorProto& message : *proto.mutable_message_type()) {
    clear_default_json_names(message);
  }
  return file_proto_base64(proto);
}

const pb::Descriptor* message_at(const pb::FileDescriptor& file, MessageIndexes indexes) {
  const std::int32_t first = indexes.empty() ? 0 : indexes.front();
  if (first < 0 || first >= file.message_type_count()) {
    return nullptr;
  }
  const pb::Descriptor* message = file.message_type(first);
  for (const std::int32_t index : indexes.subspan(indexes.empty() ? 0 : 1)) {
    if (index < 0 || index >= message->nested_type_count()) {
      return nullptr;
    }
    message = message->nested_type(index);
  }
  return message->options().map_entry() ? nullptr : message;
}

std::vector<std::int32_t> indexes_of(const pb::Descriptor& message) {
  std::vector<std::int32_t> indexes;
  for (const pb::Descriptor* at = &message; at != nullptr; at = at->containing_type()) {
    indexes.push_back(at->index());
  }
  std::ranges::reverse(indexes);
  return indexes;
}

std::vector<const pb::Descriptor*> messages_of(const pb::FileDescriptor& file) {
  std::vector<const pb::Descriptor*> messages;
  for (int i = 0; i < file.message_type_count(); ++i) {
    collect_messages(*file.message_type(i), messages);
  }
  return messages;
}

}  // namespace weir::state

#include "apps/weir/bare_schema.h"

#include "apps/lib/input/text/escape.h"
#include "apps/weir/schema_commands.h"

#include <fmt/format.h>

#include <filesystem>
#include <optional>
#include <utility>

namespace weir::cli {
namespace {

// The quoted text after each word "import". One in a comment only adds a file that is not used.
std::vector<std::string> imports_of(std::string_view text) {
  std::vector<std::string> paths;
  for (std::size_t at = text.find("import"); at != std::string_view::npos;
       at = text.find("import", at + 1)) {
    const std::size_t open = text.find_first_of("\"';\n", at);
    const std::size_t close = text.find_first_of("\"';\n", open + 1);
    if (open != std::string_view::npos && close != std::string_view::npos &&
        text.substr(0, close).ends_with(".proto")) {
      paths.emplace_back(text.substr(open + 1, close - open - 1));
    }
  }
  return paths;
}

std::optional<std::string> find_import(const std::string& file, const std::string& path) {
  std::error_code ignored;
  std::filesystem::path folder = std::filesystem::absolute(file, ignored).lexically_normal();
  while (folder.has_relative_path()) {
    folder = folder.parent_path();
    if (std::filesystem::is_regular_file(folder / path, ignored)) {
      return (folder / path).string();
    }
  }
  return std::nullopt;
}

// The subject of a reference is its file. An import without one may be built in.
Result<SchemaDefinition> read_with_imports(const std::string& file) {
  SchemaOptions options;
  options.file = file;
  WEIR_TRY_ASSIGN(SchemaDefinition definition, read_schema_arguments(options));
  if (definition.format != SchemaFormat::kProtobuf) {
    return definition;
  }
  for (const std::string& path : imports_of(definition.text)) {
    if (const std::optional<std::string> found = find_import(file, path)) {
      definition.references.push_back({path, *found, 1});
    }
  }
  return definition;
}

}  // namespace

Result<BareSchema> BareSchema::read(const std::string& file, const std::string& message) {
  if (!file.ends_with(".avsc") && !file.ends_with(".proto") && !file.ends_with(".json")) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("'{}' is no schema for records without a schema id; give a file that "
                             "ends in .avsc, .proto or .json",
                             escaped(file)));
  }
  const auto resolve = [](const SchemaReference& import) -> Result<SchemaHandle> {
    WEIR_TRY_ASSIGN(SchemaDefinition definition, read_with_imports(import.subject));
    return std::make_shared<const RegisteredSchema>(
        RegisteredSchema{0, {}, import.subject, import.version, std::move(definition)});
  };
  BareSchema schema;
  WEIR_TRY_ASSIGN(schema.definition, read_with_imports(file));
  WEIR_TRY_ASSIGN(schema.parsed, ParsedSchema::parse(schema.definition, resolve));
  WEIR_TRY_ASSIGN(schema.message_indexes, schema.parsed->find_message(message));
  return schema;
}

}  // namespace weir::cli

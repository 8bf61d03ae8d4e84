#include "apps/weir/schema_commands.h"

#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/input/text/input_file.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/schemas.h"
#include "apps/weir/commands.h"

#include <weir/state/schemas/parsed_schema.h>
#include <weir/state/schemas/registry_json.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::cli {
namespace {

// A remote registry needs no log.
int with_schema_registry(const CommonOptions& common, const RegistryOptions& options, Access access,
                         const std::function<Status(SchemaRegistry&)>& command) {
  const Result<SerdeEnvironment> remote = open_remote_registry(options);
  if (!remote.ok() || remote->schema_registry != nullptr) {
    const Status done = remote.ok() ? command(*remote->schema_registry) : remote.status();
    return done.ok() ? kOk : report(kProgram, done.error());
  }
  return with_log(common, access, [&](LogHandle& log) -> Status {
    WEIR_TRY_ASSIGN(const SerdeEnvironment builtin, open_registry({}, log.backend()));
    return command(*builtin.schema_registry);
  });
}

Result<SchemaFormat> format_of_schema_file(const SchemaOptions& options) {
  const auto is = [&options](std::string_view type, std::string_view extension) {
    return options.type.empty() ? options.file.ends_with(extension) : options.type == type;
  };
  if (is("avro", ".avsc")) {
    return SchemaFormat::kAvro;
  }
  if (is("protobuf", ".proto")) {
    return SchemaFormat::kProtobuf;
  }
  if (is("json", ".json")) {
    return SchemaFormat::kJsonSchema;
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} does not end in .avsc, .proto or .json; give its type with --type",
                           options.file == "-" ? "stdin" : options.file));
}

Result<SchemaReference> parse_reference_argument(const std::string& text) {
  const std::size_t equals = text.find('=');
  if (equals == 0 || equals == std::string::npos || equals + 1 == text.size()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("--reference {} is not valid; write NAME=SUBJECT[:VERSION]", text));
  }
  SchemaReference reference{.name = text.substr(0, equals),
                            .subject = text.substr(equals + 1),
                            .version = SchemaRegistry::kLatestVersion};
  if (const std::size_t colon = reference.subject.rfind(':'); colon != std::string::npos) {
    const char* const end = reference.subject.data() + reference.subject.size();
    std::int32_t version = 0;
    if (std::from_chars(reference.subject.data() + colon + 1, end, version).ptr == end &&
        version > 0) {
      reference.version = version;
      reference.subject.resize(colon);
    }
  }
  return reference;
}

// Calls `command` with the schema of the command line, once its references have version numbers.
int with_schema_file(
    const CommonOptions& common, const SchemaOptions& options, Access access,
    const std::function<Status(SchemaRegistry&, const SchemaDefinition&)>& command) {
  Result<SchemaDefinition> definition = read_schema_arguments(options);
  if (!definition.ok()) {
    return report(kProgram, definition.error());
  }
  return with_schema_registry(
      common, options.registry, access, [&](SchemaRegistry& registry) -> Status {
        for (SchemaReference& reference : definition->references) {
          WEIR_TRY_ASSIGN(const SchemaHandle target,
                          registry.schema_version(reference.subject, reference.version));
          reference.version = target->version;
        }
        return command(registry, *definition);
      });
}

Result<SchemaHandle> selected_schema(SchemaRegistry& registry, const SchemaOptions& options) {
  if (options.id) {
    return registry.schema_by_id(*options.id);
  }
  if (options.guid.empty()) {
    return registry.schema_version(options.subject,
                                   options.version.value_or(SchemaRegistry::kLatestVersion));
  }
  if (const std::optional<Uuid> guid = parse_schema_guid(options.guid)) {
    return registry.schema_by_guid(*guid);
  }
  return Error(Errc::kInvalidArgument,
               "--guid is not valid; write it like f81d4fae-7dec-11d0-a765-00a0c91e6bf6");
}

// A terminal does not get the control characters of a schema that somebody else has registered.
void print_schema_text(std::string_view text) {
  Output out;
  const bool escapes = stdout_is_terminal();
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    out.line(escapes ? escaped(line) : std::string(line));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

void print_verdict(const CommonOptions& common, const std::string& subject,
                   const std::vector<std::string>& reasons) {
  Output out;
  if (common.format == Format::kJson) {
    out.line(report::json_text(
        {{"subject", subject}, {"compatible", reasons.empty()}, {"reasons", reasons}}));
    return;
  }
  out.line(fmt::format("the schema is {} with subject {}",
                       reasons.empty() ? "compatible" : "incompatible", escaped(subject)));
  for (const std::string& reason : reasons) {
    out.line("  " + escaped(reason));
  }
}

}  // namespace

Result<SchemaDefinition> read_schema_arguments(const SchemaOptions& options) {
  SchemaDefinition definition;
  WEIR_TRY_ASSIGN(const auto file, InputFile::open(options.file, "schema"));
  WEIR_TRY_ASSIGN(definition.format, format_of_schema_file(options));
  for (const std::string& text : options.references) {
    WEIR_TRY_ASSIGN(SchemaReference reference, parse_reference_argument(text));
    definition.references.push_back(std::move(reference));
  }
  while (definition.text.size() <= ParsedSchema::kTextBytesMax) {
    WEIR_TRY_ASSIGN(const std::string_view chunk, file->read());
    if (chunk.empty()) {
      return definition;
    }
    definition.text += chunk;
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} has more than {} bytes; split the schema with references",
                           file->name(), ParsedSchema::kTextBytesMax));
}

int schema_list(const CommonOptions& common, const SchemaOptions& options) {
  const auto list = [&](SchemaRegistry& registry) -> Status {
    WEIR_TRY_ASSIGN(const auto schemas, report::list_schemas(registry, options.subject));
    Columns columns({"SUBJECT", "VERSION", "ID", "TYPE"});
    Output out;
    for (const SchemaHandle& schema : schemas) {
      if (common.format == Format::kJson) {
        out.line(report::json_text(report::schema_summary_json(*schema)));
      } else {
        columns.add({schema->subject, std::to_string(schema->version), std::to_string(schema->id),
                     std::string(schema_format_name(schema->definition.format))});
      }
    }
    columns.print(out);
    return {};
  };
  return with_schema_registry(common, options.registry, Access::kRead, list);
}

int schema_get(const CommonOptions& common, const SchemaOptions& options) {
  if (options.subject.empty() && !options.id && options.guid.empty()) {
    return report(kProgram, Error(Errc::kInvalidArgument, "give a subject, --id or --guid"));
  }
  const auto get = [&](SchemaRegistry& registry) -> Status {
    WEIR_TRY_ASSIGN(const SchemaHandle found, selected_schema(registry, options));
    WEIR_TRY_ASSIGN(const RegisteredSchema schema, report::readable_schema(registry, *found));
    if (common.format == Format::kJson) {
      Output().line(registered_schema_json(schema));
    } else {
      print_schema_text(schema.definition.text);
    }
    return {};
  };
  return with_schema_registry(common, options.registry, Access::kRead, get);
}

int schema_register(const CommonOptions& common, const SchemaOptions& options) {
  const auto add = [&](SchemaRegistry& registry, const SchemaDefinition& definition) -> Status {
    WEIR_TRY_ASSIGN(const SchemaHandle schema,
                    registry.register_schema(options.subject, definition));
    Output().line(common.format == Format::kJson
                      ? report::json_text(report::schema_summary_json(*schema))
                      : fmt::format("subject {} version {} has schema id {}",
                                    escaped(options.subject), schema->version, schema->id));
    return {};
  };
  return with_schema_file(common, options, Access::kCreate, add);
}

int schema_check(const CommonOptions& common, const SchemaOptions& options) {
  bool is_compatible = false;
  const auto check = [&](SchemaRegistry& registry, const SchemaDefinition& definition) -> Status {
    // A remote registry does not look at the schema if the subject does not exist.
    WEIR_TRY(ParsedSchema::parse(definition, registry));
    WEIR_TRY_ASSIGN(const auto reasons, registry.incompatibilities(options.subject, definition));
    is_compatible = reasons.empty();
    print_verdict(common, options.subject, reasons);
    const auto versions = registry.versions(options.subject);
    if (!versions.ok() && versions.error().code() == Errc::kNotFound && !common.quiet) {
      say("{}: warning: subject {} does not exist, so any valid schema is compatible\n", kProgram,
          options.subject);
    }
    return {};
  };
  const int code = with_schema_file(common, options, Access::kRead, check);
  return code == kOk && !is_compatible ? kRuntimeFailure : code;
}

}  // namespace weir::cli

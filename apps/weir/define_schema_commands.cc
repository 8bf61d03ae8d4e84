#include "apps/weir/command_line.h"
#include "apps/weir/schema_commands.h"

namespace weir::cli {
namespace {

void define_schema_list(CommandLine& line, CLI::App& parent) {
  auto [command, options] = line.add(parent,
                                     {"list",
                                      "List the subjects, or the versions of one",
                                      {"weir schema list", "weir schema list orders-value"}},
                                     schema_list);
  command.add_option("subject", options.subject, "Subject whose versions are listed");
  add_registry_options(command, options.registry);
}

void define_schema_get(CommandLine& line, CLI::App& parent) {
  auto [command, options] = line.add(
      parent,
      {"get", "Print a schema", {"weir schema get orders-value", "weir schema get --id 7 -o json"}},
      schema_get);
  CLI::Option* const subject = command.add_option("subject", options.subject, "Subject");
  command.add_option("--version", options.version, "Version of the subject (default: the latest)")
      ->type_name("N")
      ->check(CLI::Range(1, INT32_MAX).description(""))
      ->needs(subject);
  CLI::Option* const id =
      command.add_option("--id", options.id, "Schema id")->type_name("N")->excludes(subject);
  command.add_option("--guid", options.guid, "Schema GUID")
      ->type_name("GUID")
      ->excludes(subject)
      ->excludes(id);
  add_registry_options(command, options.registry);
}

void define_schema_file_command(CommandLine& line, CLI::App& parent, const CommandHelp& help,
                                int (*action)(const CommonOptions&, const SchemaOptions&)) {
  auto [command, options] = line.add(parent, help, action);
  command.add_option("subject", options.subject, "Subject, usually TOPIC-value or TOPIC-key")
      ->required();
  command.add_option("file", options.file, "Schema file, or - for stdin")->required();
  one_of(
      command.add_option("--type", options.type,
                         "Type of the schema (default: by the extension .avsc, .proto or .json)"),
      {"avro", "protobuf", "json"});
  repeatable(command.add_option("--reference", options.references,
                                "A type name, import or $ref, and the subject that defines it"),
             "NAME=SUBJECT[:VERSION]");
  add_registry_options(command, options.registry);
}

}  // namespace

void define_schema_commands(CommandLine& line) {
  CLI::App& parent = line.add_group("schema", "Read and register schemas in a schema registry");
  define_schema_list(line, parent);
  define_schema_get(line, parent);
  define_schema_file_command(
      line, parent,
      {"register",
       "Register a schema as the next version of a subject",
       {"weir schema register orders-value order.avsc",
        "weir schema register orders-value order.proto --reference money.proto=money.proto"},
       "If the subject already has the schema, that version is printed and nothing changes."},
      schema_register);
  define_schema_file_command(line, parent,
                             {"check",
                              "Check whether a schema could be registered",
                              {"weir schema check orders-value order.avsc"},
                              "Exits with 1 if the schema is incompatible."},
                             schema_check);
}

}  // namespace weir::cli

#pragma once

#include "apps/lib/cli/options.h"
#include "apps/weir/registry_options.h"

#include <weir/state/schemas/schema_registry.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

struct SchemaOptions {
  RegistryOptions registry;
  std::string subject;
  // get
  std::optional<std::int32_t> version;
  std::optional<std::int32_t> id;
  std::string guid;
  // register and check
  std::string file;
  std::string type;                     // empty: by the file's extension
  std::vector<std::string> references;  // "NAME=SUBJECT[:VERSION]"
};
// Reads `file`, `type` and `references`. A reference without a version has kLatestVersion.
Result<SchemaDefinition> read_schema_arguments(const SchemaOptions& options);

int schema_list(const CommonOptions& common, const SchemaOptions& options);
int schema_get(const CommonOptions& common, const SchemaOptions& options);
int schema_register(const CommonOptions& common, const SchemaOptions& options);
int schema_check(const CommonOptions& common, const SchemaOptions& options);

class CommandLine;
void define_schema_commands(CommandLine& line);

}  // namespace weir::cli

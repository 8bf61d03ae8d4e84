#include "apps/weir/registry_options.h"

#include "apps/lib/cli/properties_file.h"
#include "apps/lib/registry/checked_registry.h"

#include <weir/log/internal/remote_waits.h>
#include <weir/registry/builtin_registry.h>
#include <weir/state/registry/schema_registry_client.h>

#include <CLI/CLI.hpp>

namespace weir::cli {

void add_registry_options(CLI::App& command, RegistryOptions& options) {
  command
      .add_option("--schema-registry", options.url,
                  "Use this schema registry instead of the one built into the log")
      ->type_name("URL[,URL]");
  command
      .add_option("--schema-registry-config", options.config_file,
                  "Properties file of schema registry settings, such as credentials")
      ->type_name("FILE");
}

Result<SerdeEnvironment> open_remote_registry(const RegistryOptions& options) {
  SerdeEnvironment environment;
  if (!options.config_file.empty()) {
    WEIR_TRY_ASSIGN(environment.settings, read_properties_file(options.config_file));
  }
  if (!options.url.empty()) {
    environment.settings["schema.registry.url"] = options.url;
  }
  const std::map<std::string, std::string> all = environment.settings;
  if (std::erase_if(environment.settings, [](const auto& setting) {
        return is_registry_client_setting(setting.first);
      }) > 0) {
    WEIR_TRY_ASSIGN(environment.schema_registry, open_registry_client(all));
  }
  return environment;
}

Result<SerdeEnvironment> open_registry(const RegistryOptions& options, Backend& log) {
  WEIR_TRY_ASSIGN(SerdeEnvironment environment, open_remote_registry(options));
  if (environment.schema_registry == nullptr) {
    BuiltinRegistryOptions builtin{.creates_topic = false};
    builtin.timeout = std::max(builtin.timeout, log::api_timeout_of(log).value_or(Duration()));
    WEIR_TRY_ASSIGN(environment.schema_registry, open_builtin_registry(log, builtin));
  } else {
    environment.schema_registry = registry::with_topic_checks(environment.schema_registry, log,
                                                              registry::RegistryKind::kExternal);
  }
  return environment;
}

}  // namespace weir::cli

#include "apps/lib/registry/checked_registry.h"
#include "apps/lib/registry/log_registry.h"

#include <weir/registry/open_schema_registry.h>

#include <fmt/format.h>

namespace weir {

Result<std::shared_ptr<SchemaRegistry>> open_builtin_registry(
    Backend& log, const BuiltinRegistryOptions& options) {
  const auto opened = std::make_shared<registry::LogRegistry>(log, options);
  if (options.creates_topic) {
    WEIR_TRY(opened->check_topic());
  }
  return registry::with_topic_checks(opened, log, registry::RegistryKind::kBuiltin);
}

Result<std::shared_ptr<SchemaRegistry>> open_schema_registry(
    Backend& log, const std::map<std::string, std::string>& settings,
    const BuiltinRegistryOptions& builtin, internal::RegistryClientFactory open_client) {
  if (settings.contains("schema.registry.url")) {
    if (open_client == nullptr) {
      return Error(Errc::kInvalidConfig,
                   "schema.registry.url is set, but this program has no registry client; link "
                   "weir::registry_client");
    }
    WEIR_TRY_ASSIGN(const auto client, open_client(settings, system_clock()));
    return registry::with_topic_checks(client, log, registry::RegistryKind::kExternal);
  }
  // After a misspelled URL setting, the built-in registry would give other schemas for the same ids.
  for (const auto& [name, value] : settings) {
    if (name.starts_with("schema.registry.")) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} is set without schema.registry.url; set the URL, or remove the "
                               "setting to use the built-in registry",
                               name));
    }
  }
  return open_builtin_registry(log, builtin);
}

}  // namespace weir

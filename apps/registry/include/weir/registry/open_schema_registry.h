#pragma once

#include <weir/registry/builtin_registry.h>
#include <weir/state/registry/schema_registry_client.h>

#include <map>
#include <memory>
#include <string>

namespace weir {

namespace internal {
using RegistryClientFactory = decltype(&open_registry_client);
// The target weir::registry_client defines the macro for the code that links it.
#ifdef WEIR_WITH_REGISTRY_CLIENT
constexpr RegistryClientFactory kLinkedRegistryClient = &open_registry_client;
#else
constexpr RegistryClientFactory kLinkedRegistryClient = nullptr;
#endif
}  // namespace internal

// The remote registry if `settings` has schema.registry.url, and otherwise the one built into `log`:
//
//   options.schema_registry = weir::open_schema_registry(*log, settings).value();
//
// Link weir::registry, and for a remote registry also weir::registry_client.
// Errors: kInvalidConfig, as open_registry_client() and open_builtin_registry(); also for a URL in a
// program without the client, and for other schema.registry.* settings without a URL.
Result<std::shared_ptr<SchemaRegistry>> open_schema_registry(
    Backend& log, const std::map<std::string, std::string>& settings = {},
    const BuiltinRegistryOptions& builtin = {},
    internal::RegistryClientFactory open_client = internal::kLinkedRegistryClient);

}  // namespace weir

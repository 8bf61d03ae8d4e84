#pragma once

#include <weir/registry/builtin_registry.h>
#include <weir/state/registry/schema_registry_client.h>

#include <map>
#include <memory>
#include <string>

/// @file
/// Opens the schema registry that an application's settings select.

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

/// Opens the remote registry if `settings` has `schema.registry.url`, and otherwise the one that is
/// built into `log`. `log` must outlive every call of the registry.
///
/// @code
/// options.schema_registry = weir::open_schema_registry(*log, settings).value();
/// @endcode
///
/// Link `weir::registry`, and for a remote registry also `weir::registry_client`. Leave
/// `open_client` at its default.
///
/// Errors: `kInvalidConfig`, as for `open_registry_client()` and `open_builtin_registry()`. It is
/// also returned for a URL in a program that does not link the client, and for other settings that
/// start with `schema.registry` if there is no URL.
Result<std::shared_ptr<SchemaRegistry>> open_schema_registry(
    Backend& log, const std::map<std::string, std::string>& settings = {},
    const BuiltinRegistryOptions& builtin = {},
    internal::RegistryClientFactory open_client = internal::kLinkedRegistryClient);

}  // namespace weir

#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/settings.h>
#include <weir/state/schemas/schema_registry.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// The client of a remote schema registry. Link weir::registry_client, which uses libcurl.

namespace weir {

// Creates a client without contacting the registry. `settings` must have schema.registry.url, and
// may have others for which is_registry_client_setting() is false; those are ignored. `clock` times
// the caches and the pause after a failure, and outlives the client.
// Errors: kInvalidConfig. No message of the client contains a password or token.
Result<std::shared_ptr<SchemaRegistry>> open_registry_client(
    const std::map<std::string, std::string>& settings, const Clock& clock = system_clock());

// Also true for an unknown name that starts with "schema.registry.", "basic.auth." or
// "bearer.auth.", which the client refuses.
bool is_registry_client_setting(std::string_view name);

std::vector<SettingDescription> registry_client_settings();

}  // namespace weir

#pragma once

#include <weir/runtime/backend.h>
#include <weir/state/serde_context.h>

#include <string>

namespace CLI {
class App;
}

namespace weir::cli {

// Which schema registry a command uses.
struct RegistryOptions {
  std::string url;          // --schema-registry
  std::string config_file;  // --schema-registry-config
};
void add_registry_options(CLI::App& command, RegistryOptions& options);

// The remote registry if the options name one, and otherwise the one built into `log`, which may be
// read-only. The result's `settings` are those of the file that are not the client's.
// Errors: kNotFound (the file), kInvalidConfig.
Result<SerdeEnvironment> open_registry(const RegistryOptions& options, Backend& log);

// The same without a log. The registry is null if the options name no remote one.
Result<SerdeEnvironment> open_remote_registry(const RegistryOptions& options);

}  // namespace weir::cli

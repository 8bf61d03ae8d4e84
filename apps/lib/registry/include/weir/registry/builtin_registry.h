#pragma once

#include <weir/runtime/backend.h>
#include <weir/state/schemas/schema_registry.h>

#include <chrono>
#include <memory>

/// @file
/// The schema registry that is stored in the log itself, in the topic `_schemas`.
///
/// Any number of processes can use it at the same time, with or without a server. Link
/// `weir::registry`.

namespace weir {

/// The options of `open_builtin_registry()`.
struct BuiltinRegistryOptions {
  /// If false, opening does not access the log, and the first change creates the topic.
  bool creates_topic = true;
  /// The longest wait for other calls, for a read of the topic and for a write. Each request to a
  /// remote log also has that log's own timeout.
  Duration timeout = std::chrono::seconds(10);
};

/// Opens the built-in registry: creates its topic if necessary, and reads it. `log` must outlive
/// every call of the registry.
///
/// Errors: `kInvalidConfig` if another product wrote the topic, or if the topic has lost records.
/// The registry's functions can return this error too, and only they report an outage.
Result<std::shared_ptr<SchemaRegistry>> open_builtin_registry(
    Backend& log, const BuiltinRegistryOptions& options = {});

}  // namespace weir

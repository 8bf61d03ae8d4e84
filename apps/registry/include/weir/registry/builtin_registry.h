#pragma once

#include <weir/runtime/backend.h>
#include <weir/state/schemas/schema_registry.h>

#include <chrono>
#include <memory>

// The schema registry that is stored in the log itself, in the topic _schemas. Any number of
// processes can use it at the same time, with or without a server. Link weir::registry.

namespace weir {

struct BuiltinRegistryOptions {
  // False: opening does not touch the log, and only a change creates the topic.
  bool creates_topic = true;
  // The longest wait for other calls, for a read of the topic and for a write. Each request to a
  // remote log also has that log's own timeout.
  Duration timeout = std::chrono::seconds(10);
};

// Creates the topic if necessary, and reads it. `log` must outlive every call of the registry.
// Errors: kInvalidConfig if another product wrote the topic, or if it has lost records; the
// registry's calls can return it too. An outage is reported only by those calls.
Result<std::shared_ptr<SchemaRegistry>> open_builtin_registry(
    Backend& log, const BuiltinRegistryOptions& options = {});

}  // namespace weir

#pragma once

#include <weir/runtime/backend.h>
#include <weir/state/schemas/schema_registry.h>

#include <cstdint>
#include <memory>

namespace weir::registry {

enum class RegistryKind : std::uint8_t { kBuiltin, kExternal };

// Returns a registry that warns if `inner` has other schemas than those that the log has recorded for
// a topic's ids. It records those of an external registry if it may. Schemas are compared instead of
// URLs, because one registry can have several, and can be the built-in one.
//
// `log` must outlive every call. Threading: thread-safe.
std::shared_ptr<SchemaRegistry> with_topic_checks(std::shared_ptr<SchemaRegistry> inner,
                                                  Backend& log, RegistryKind kind);

}  // namespace weir::registry

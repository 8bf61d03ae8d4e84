#pragma once

#include <weir/state/schemas/parsed_schema.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Internal: JSON for the Protobuf and Avro types of this program, found by their type layouts.

namespace weir::internal {

// Converts between JSON and the bytes that a store has, which need no registry.
// Threading: immutable and thread-safe.
struct CompiledSchema {
  // Nullopt for other layouts, for a message without descriptors, and for avro::Value.
  static std::optional<CompiledSchema> of(std::string_view layout);

  SchemaFormat format = SchemaFormat::kAvro;
  std::vector<SchemaField> fields;
  // Both append to `out`. Errors: as ParsedSchema's.
  std::function<Status(std::string_view json, std::string& out)> from_json;
  std::function<Status(ByteView bytes, std::string& out)> to_json;
};

// From now on, state::value_json() uses Protobuf's JSON mapping for the messages of this program.
void enable_message_text();

}  // namespace weir::internal

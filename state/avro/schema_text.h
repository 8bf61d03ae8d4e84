#pragma once

#include <weir/state/schemas/avro_schema.h>

#include <span>
#include <string>
#include <string_view>

namespace weir::avro::detail {

struct LogicalName {
  std::string_view name;
  Logical logical;
  Type type;
  std::int64_t ticks_per_second = 0;
};

// Each logical type, once for each type that it applies to.
std::span<const LogicalName> logical_names();
// Empty if the node has no logical type.
std::string_view logical_name(const Node& node);

inline bool is_named(Type type) {
  return type == Type::kRecord || type == Type::kEnum || type == Type::kFixed;
}
inline std::string_view short_name(std::string_view full_name) {
  return full_name.substr(full_name.rfind('.') + 1);
}
// What distinguishes the branches of a union.
inline std::string_view branch_name(const Node& node) {
  return is_named(node.type) ? std::string_view(node.name) : type_name(node.type);
}

enum class SchemaForm : std::uint8_t {
  kCanonical,
  kWithLogicalTypes,
  kComplete,  // also aliases and defaults
};

// Errors: kInvalidArgument if the text would be nested too deeply to parse.
Result<std::string> print_schema(const Node& root, SchemaForm form);

// CRC-64-AVRO.
std::uint64_t fingerprint_of(std::string_view text);

}  // namespace weir::avro::detail

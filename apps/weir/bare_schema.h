#pragma once

#include <weir/state/schemas/parsed_schema.h>

#include <string>
#include <vector>

namespace weir::cli {

// The schema of keys or values that name none, such as bare Protobuf messages. Immutable.
struct BareSchema {
  // The imports of a .proto file are sought in its folder and those above it.
  // Errors: kInvalidArgument, kNotFound.
  static Result<BareSchema> read(const std::string& file, const std::string& message);

  SchemaDefinition definition;
  ParsedSchemaHandle parsed;
  std::vector<std::int32_t> message_indexes;
};

}  // namespace weir::cli

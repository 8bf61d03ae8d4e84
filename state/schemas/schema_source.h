#pragma once

#include <weir/state/schemas/parsed_schema.h>

#include <span>
#include <string>

namespace weir::state {

// A referenced schema under the name by which it is used.
struct SchemaSource {
  std::string name;
  std::string text;
};

// All direct and indirect references of a schema, each after those that it uses.
using SchemaSources = std::span<const SchemaSource>;

// Errors: kInvalidArgument.
Result<ParsedSchemaHandle> parse_avro_format(const std::string& text, SchemaSources references);
Result<ParsedSchemaHandle> parse_protobuf_format(const std::string& text, SchemaSources references);
Result<ParsedSchemaHandle> parse_json_format(const std::string& text, SchemaSources references);

}  // namespace weir::state

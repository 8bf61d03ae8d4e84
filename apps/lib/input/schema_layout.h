#pragma once

#include "apps/lib/input/time_column.h"

#include <weir/state/internal/type_layout.h>
#include <weir/state/schemas/parsed_schema.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::cli {

// The fields that the columns of CSV become: those of a registered schema or of a C++ struct.
// There are none without a schema, or if it is no record.
struct SchemaLayout {
  SchemaFormat format = SchemaFormat::kAvro;
  std::vector<SchemaField> fields;
  std::string required;  // that keyword of a JSON Schema, as JSON
  // Each field needs a column unless it is nullable, and no validator follows the reader.
  bool is_struct = false;
  std::map<std::string, TimeUnit> time_units = {};  // of a struct, by field
  std::set<std::string> char_members = {};          // of a struct
};

// Of a type in the layout of JsonSerde, such as "optional<int64>". It has no name.
SchemaField field_of_type(const state::TypeLayout& type);
bool is_char_type(const state::TypeLayout& type);
// Requires: `type` is a timestamp or an epoch, or an optional one.
TimeUnit time_unit_of(const state::TypeLayout& type);
// Requires: `type` is an object.
SchemaLayout struct_layout(const state::TypeLayout& type);
// The names of its fields of that type.
std::vector<std::string> timestamp_fields(const SchemaLayout& schema);

}  // namespace weir::cli

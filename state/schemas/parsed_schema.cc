#include <weir/state/schemas/parsed_schema.h>

#include <fmt/format.h>

namespace weir {

Result<std::vector<std::int32_t>> ParsedSchema::find_message(std::string_view name) const {
  if (!name.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("cannot select message {}: the schema's type is {}, not PROTOBUF",
                             name, schema_format_name(format())));
  }
  return std::vector<std::int32_t>();
}

SchemaCompatibility ParsedSchema::can_read(const ParsedSchema& writer) const {
  if (writer.format() != format()) {
    return {.problems = {fmt::format("a schema of type {} cannot read data of type {}",
                                     schema_format_name(format()),
                                     schema_format_name(writer.format()))}};
  }
  return compare_with_writer(writer);
}

}  // namespace weir

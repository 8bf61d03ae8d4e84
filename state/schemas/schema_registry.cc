#include <weir/state/schemas/schema_registry.h>

#include <fmt/format.h>

namespace weir {

std::string_view schema_format_name(SchemaFormat format) {
  switch (format) {
    case SchemaFormat::kProtobuf:
      return "PROTOBUF";
    case SchemaFormat::kJsonSchema:
      return "JSON";
    case SchemaFormat::kAvro:
      break;
  }
  return "AVRO";
}

Result<SchemaFormat> parse_schema_format(std::string_view name) {
  for (const SchemaFormat format :
       {SchemaFormat::kAvro, SchemaFormat::kProtobuf, SchemaFormat::kJsonSchema}) {
    if (name == schema_format_name(format)) {
      return format;
    }
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("unknown schema type \"{}\"; use AVRO, PROTOBUF or JSON", name));
}

}  // namespace weir

#include "apps/lib/export/core/renamed_fields.h"

#include <weir/state/schemas/protobuf_field_names.h>

#include <fmt/format.h>

namespace weir::exporting {

Status RenamedFields::observe(const ExportOptions& options, const WriterSchema& schema) {
  constexpr std::size_t kFieldsMax = 2000;
  const std::string message = schema.parsed->record_name(schema.message_indexes);
  for (const auto& field : internal::protobuf_field_names(schema)) {
    const std::string prefix = fmt::format("{} {} ", message, field.first);
    if (fields_.contains(prefix + field.second)) {
      continue;
    }
    const auto other = fields_.lower_bound(prefix);
    if (other != fields_.end() && other->starts_with(prefix) && !options.allow_renamed_fields) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("field {} of the Protobuf message {} in topic {} was renamed, so its values "
                      "would be exported as both '{}' and '{}'; to continue with two columns that "
                      "you merge, use --allow-renamed-fields once",
                      field.first, message, options.topic, other->substr(prefix.size()),
                      field.second));
    }
    if (fields_.size() < kFieldsMax) {
      fields_.insert(prefix + field.second);
    }
  }
  return {};
}

}  // namespace weir::exporting

#include "apps/lib/export/core/renamed_field_warning.h"

#include <weir/runtime/logger.h>
#include <weir/state/schemas/protobuf_field_names.h>

#include <fmt/format.h>

namespace weir::exporting {

void RenamedFieldWarning::observe(const std::string& topic, const WriterSchema& schema) {
  constexpr std::size_t kFieldsMax = 2000;
  const std::string message = schema.parsed->record_name(schema.message_indexes);
  for (const auto& field : internal::protobuf_field_names(schema)) {
    const std::string prefix = fmt::format("{} {} ", message, field.first);
    if (fields_.contains(prefix + field.second)) {
      continue;
    }
    const auto other = fields_.lower_bound(prefix);
    if (other != fields_.end() && other->starts_with(prefix)) {
      WEIR_WARN(
          "field {} of the Protobuf message {} in topic {} was renamed, so its values are exported "
          "as both '{}' and '{}'; merge these columns, or restore the name",
          field.first, message, topic, other->substr(prefix.size()), field.second);
    }
    if (fields_.size() < kFieldsMax) {
      fields_.insert(prefix + field.second);
    }
  }
}

}  // namespace weir::exporting

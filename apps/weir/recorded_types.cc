#include "apps/weir/recorded_types.h"

namespace weir::cli {

void apply_recorded_type(const internal::OutputType& type, RecordFormat& format) {
  const internal::OutputKeys keys(type);
  if (keys.has_windows()) {
    format.windowed_keys = keys;
  }
  if (internal::is_binary_layout(keys.layout())) {
    format.key_format = keys.layout();
  }
  if (internal::is_binary_layout(type.value_layout)) {
    format.value_format = type.value_layout;
  }
  const auto readable = [&](const std::string& layout) {
    const bool has_form = layout.starts_with("json<") || internal::is_binary_layout(layout);
    return format.is_readable && has_form ? std::optional(ReadableJson(layout, keys))
                                          : std::nullopt;
  };
  format.readable_keys = readable(keys.layout());
  format.readable_values = readable(type.value_layout);
}

}  // namespace weir::cli

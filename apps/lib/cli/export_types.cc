#include "apps/lib/cli/export_types.h"

#include <fmt/format.h>

namespace weir::cli {

std::optional<ExportTypes> export_types_of(const internal::OutputType& type,
                                           const std::string& metadata_prefix) {
  const internal::OutputKeys keys(type);
  const auto format_of = [](const std::string& layout) {
    return internal::is_binary_layout(layout) ? layout : "auto";
  };
  ExportTypes types{.key_format = format_of(keys.layout()),
                    .value_format = format_of(type.value_layout),
                    .has_sessions = keys.has_sessions(),
                    .column_prefix = metadata_prefix};
  types.name = fmt::format("key {}, value {}", types.key_format, types.value_format);
  if (!keys.has_windows()) {
    const bool is_needed = types.key_format != "auto" || types.value_format != "auto";
    return is_needed ? std::optional(std::move(types)) : std::nullopt;
  }
  const internal::OutputType::Windows& windows = type.windows;
  if (keys.has_sessions()) {
    types.name += ", sessions";
  } else if (windows.time_zone.empty()) {
    types.name += fmt::format(", windows of {} ms", windows.size_ms);
  } else {
    types.name += fmt::format(", calendar unit {} in {}", windows.calendar_unit, windows.time_zone);
  }
  types.split_key = [keys](ByteView bytes) -> std::optional<ExportTypes::WindowedKey> {
    std::optional<internal::OutputKeys::Window> window = keys.split(bytes);
    if (!window.has_value()) {
      return std::nullopt;
    }
    return ExportTypes::WindowedKey{window->key, std::move(window->start), std::move(window->end),
                                    window->local_start};
  };
  return types;
}

}  // namespace weir::cli

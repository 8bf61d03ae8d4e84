#include "apps/lib/cli/window_text.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <array>
#include <charconv>
#include <optional>
#include <span>

namespace weir::cli {
namespace {

struct DurationUnit {
  std::string_view suffix;
  std::chrono::milliseconds length;
};
constexpr auto kDurationUnits = std::to_array<DurationUnit>({{"w", std::chrono::weeks(1)},
                                                             {"d", std::chrono::days(1)},
                                                             {"h", std::chrono::hours(1)},
                                                             {"m", std::chrono::minutes(1)},
                                                             {"min", std::chrono::minutes(1)},
                                                             {"s", std::chrono::seconds(1)},
                                                             {"ms", std::chrono::milliseconds(1)}});

std::optional<std::chrono::milliseconds> parse_window_duration(std::string_view text) {
  const std::optional<std::chrono::milliseconds> duration = parse_duration(text);
  return duration && duration->count() > 0 && !text.ends_with("ms") ? duration : std::nullopt;
}

}  // namespace

std::optional<std::chrono::milliseconds> parse_duration(std::string_view text) {
  std::int64_t count = 0;
  const char* const end = text.data() + text.size();
  const auto [suffix, error] = std::from_chars(text.data(), end, count);
  for (const DurationUnit& unit : kDurationUnits) {
    if (error == std::errc() && std::string_view(suffix, end) == unit.suffix && count >= 0 &&
        count <= std::chrono::years(1000) / unit.length) {
      return count * unit.length;
    }
  }
  return std::nullopt;
}

CLI::Option* add_duration_option(CLI::App& app, const std::string& name,
                                 std::chrono::milliseconds& value, const std::string& help) {
  const auto store = [&value](const std::string& text) { value = *parse_window_duration(text); };
  return app.add_option_function<std::string>(name, store, help)
      ->type_name("DURATION")
      ->check([](const std::string& text) -> std::string {
        return parse_window_duration(text).has_value()
                   ? ""
                   : "expected a duration from 1s to 1000 years, such as 45s, 15m, 12h, 30d or 2w";
      });
}

std::string duration_text(std::chrono::milliseconds duration) {
  for (const DurationUnit& unit : std::span(kDurationUnits).subspan(1)) {
    if ((duration % unit.length).count() == 0) {
      return fmt::format("{}{}", duration / unit.length, unit.suffix);
    }
  }
  return fmt::format("{}ms", duration.count());
}

}  // namespace weir::cli

#pragma once

#include "apps/lib/cli/options.h"

#include <weir/runtime/types.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace CLI {
class Option;
}

namespace weir::cli {

// A grace period that accepts records in any order.
inline constexpr std::chrono::milliseconds kUnlimitedGrace = std::chrono::years(10'000'000);

// A whole number with the unit ms, s, m, min, h, d or w, up to 1000 years; otherwise nullopt.
std::optional<std::chrono::milliseconds> parse_duration(std::string_view text);
// Adds an option that takes a positive whole number with the unit s, m, h, d or w.
CLI::Option* add_duration_option(CLI::App& app, const std::string& name,
                                 std::chrono::milliseconds& value, const std::string& help);
// "30d", "90m": in the largest unit, up to days, that is exact.
std::string duration_text(std::chrono::milliseconds duration);

// "AAPL@2026-01-01T00:00:00Z/2026-01-31T00:00:00Z"
std::string window_key(std::string_view name, Timestamp start, Timestamp end);

}  // namespace weir::cli

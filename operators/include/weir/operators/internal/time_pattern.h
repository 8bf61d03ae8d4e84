#pragma once

#include <weir/runtime/iso_8601.h>

#include <optional>
#include <string>
#include <string_view>

// The strptime patterns of parse_time() and of --date-format.

namespace weir::internal {

// A time without an offset is taken as UTC, and a missing date as the start of 1970.
std::optional<Iso8601Time> read_time_pattern(std::string text, std::string pattern);

// Whether a text that matches the pattern has an offset or says UTC.
bool pattern_states_zone(std::string_view text, std::string_view pattern);

}  // namespace weir::internal

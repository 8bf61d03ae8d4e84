#pragma once

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/result.h>

#include <chrono>
#include <string_view>

/// @file
/// Parses a time by a pattern.

namespace weir {

namespace internal {
Result<Iso8601Time> parse_zoned_time(std::string_view text, std::string_view pattern,
                                     std::string_view zone, std::chrono::duration<double> limit);
}  // namespace internal

/// Parses all of `text` by a `strptime` pattern, and rounds down to `Unit`. Seconds may have a
/// fraction, and every field takes effect, also the name of a zone (`docs/reference/files.md`).
///
/// A time without an offset is in `zone`, such as `Europe/Berlin` or `UTC`. A time that the clocks
/// show twice is the earlier one, and one that they skip is the moment of the change. Each thread
/// keeps the zones that it has loaded, so the function can be called for every record.
///
/// @code
/// weir::parse_time("15/Mar/2026:16:00:00 +0100", "%d/%b/%Y:%H:%M:%S %z");
/// weir::parse_time<std::chrono::seconds>("15.03.2026 16:00", "%d.%m.%Y %H:%M", "Europe/Berlin");
/// @endcode
///
/// Errors: `kInvalidArgument` if the text does not match or is out of the range of `Unit`.
/// `kInvalidConfig` if the pattern has no year or has a field that cannot take effect, or if a zone
/// is needed and is missing or unknown.
template <class Unit = std::chrono::milliseconds>
Result<std::chrono::sys_time<Unit>> parse_time(std::string_view text, std::string_view pattern,
                                               std::string_view zone = {}) {
  WEIR_TRY_ASSIGN(const internal::Iso8601Time time,
                  internal::parse_zoned_time(text, pattern, zone, Unit::max()));
  return std::chrono::sys_time<Unit>(std::chrono::floor<Unit>(time.seconds) +
                                     std::chrono::floor<Unit>(time.fraction));
}

}  // namespace weir

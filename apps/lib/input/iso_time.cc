#include "apps/lib/input/iso_time.h"

#include "apps/lib/input/text/escape.h"

#include <weir/runtime/iso_8601.h>

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <optional>

namespace weir::cli {
namespace {

Error no_time(std::string_view text) {
  return {Errc::kInvalidArgument,
          fmt::format("'{}' is not a valid date; write it as 2026-03-01 or 2026-03-01T12:30:15Z",
                      escaped(text.substr(0, 64)))};
}

}  // namespace

Result<Timestamp> parse_iso_time(std::string_view text) {
  const std::optional<internal::Iso8601Time> time = internal::parse_iso_8601(text);
  if (!time) {
    return no_time(text);
  }
  return Timestamp{
      (time->seconds + std::chrono::floor<std::chrono::milliseconds>(time->fraction)).count()};
}

Result<Timestamp> parse_time(std::string_view text) {
  Timestamp value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error == std::errc() && stop == end && value >= 0) {
    return value;
  }
  Result<Timestamp> time = parse_iso_time(text);
  return time.ok() ? time
                   : Result<Timestamp>(Error(
                         Errc::kInvalidArgument,
                         fmt::format("{}, or as milliseconds since 1970", time.error().message())));
}

}  // namespace weir::cli

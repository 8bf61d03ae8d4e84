#include <weir/operators/internal/time_pattern.h>
#include <weir/operators/internal/time_zone.h>
#include <weir/operators/parse_time.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>

namespace weir::internal {
namespace {

// The result is valid until the thread's next call.
//
// Bounds: kZonesMax, which is more than there are; then the thread loads them again.
const std::optional<TimeZone>& cached_time_zone(std::string_view name) {
  constexpr std::size_t kZonesMax = 1000;
  thread_local std::map<std::string, std::optional<TimeZone>, std::less<>> zones;
  if (const auto found = zones.find(name); found != zones.end()) {
    return found->second;
  }
  if (zones.size() == kZonesMax) {
    zones.clear();
  }
  return zones.emplace(name, TimeZone::load(std::string(name))).first->second;
}

bool pattern_has_year(std::string_view pattern) {
  return std::ranges::any_of(
      std::array{"%Y", "%F", "%y", "%D", "%s", "%c", "%x"},
      [pattern](const char* field) { return pattern.find(field) != std::string_view::npos; });
}

Error unparsed_time(Errc code, std::string_view text, std::string_view problem) {
  constexpr std::size_t kShownBytesMax = 64;
  return {code,
          fmt::format("the time {} {}", json_string(text.substr(0, kShownBytesMax)), problem)};
}

}  // namespace

Result<Iso8601Time> parse_zoned_time(std::string_view text, std::string_view pattern,
                                     std::string_view zone, std::chrono::duration<double> limit) {
  std::optional<Iso8601Time> time = read_time_pattern(std::string(text), std::string(pattern));
  if (!time) {
    return unparsed_time(Errc::kInvalidArgument, text,
                         fmt::format("does not match '{}'; correct it or the pattern", pattern));
  }
  if (!pattern_has_year(pattern)) {
    return unparsed_time(Errc::kInvalidConfig, text,
                         "has no year; add one to the text, and %Y to the pattern");
  }
  if (!pattern_states_zone(text, pattern)) {
    if (zone.empty()) {
      return unparsed_time(Errc::kInvalidConfig, text,
                           "has no offset; give parse_time() a zone, such as UTC or Europe/Berlin");
    }
    const std::optional<TimeZone>& offsets = cached_time_zone(zone);
    if (!offsets) {
      return unparsed_time(
          Errc::kInvalidConfig, text,
          fmt::format("is in the unknown zone {}; use a name such as Europe/Berlin, and install "
                      "tzdata",
                      json_string(zone)));
    }
    time->seconds = std::chrono::seconds(offsets->first_time_at(time->seconds.count()));
  }
  if (std::chrono::abs(time->seconds) + std::chrono::seconds(1) > limit) {
    return unparsed_time(Errc::kInvalidArgument, text,
                         "is out of the range of its unit; use a coarser one");
  }
  return *time;
}

}  // namespace weir::internal

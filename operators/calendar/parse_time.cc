#include <weir/operators/internal/time_pattern.h>
#include <weir/operators/internal/time_zone.h>
#include <weir/operators/parse_time.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <optional>
#include <string>

namespace weir::internal {
namespace {

Error unparsed_time(Errc code, std::string_view text, std::string_view problem) {
  constexpr std::size_t kShownBytesMax = 64;
  return {code,
          fmt::format("the time {} {}", json_string(text.substr(0, kShownBytesMax)), problem)};
}

Result<std::int64_t> offset_of_parsed(std::string_view text, const PatternTime& read,
                                      std::string_view zone_name) {
  const TimeZone* zone = nullptr;
  if (!zone_name.empty()) {
    const std::optional<TimeZone>& loaded = TimeZone::cached(zone_name);
    if (!loaded) {
      return unparsed_time(
          Errc::kInvalidConfig, text,
          fmt::format(
              "is in the unknown zone {}; use a name such as Europe/Berlin, and install tzdata",
              json_string(zone_name)));
    }
    zone = &*loaded;
  }
  const std::int64_t local = read.time.seconds.count();
  if (!read.zone_name.empty()) {
    if (const std::optional<std::int64_t> offset =
            offset_of_zone_name(read.zone_name, local, zone)) {
      return *offset;
    }
    return unparsed_time(Errc::kInvalidArgument, text,
                         "names an unknown or ambiguous zone; give parse_time() a zone that uses "
                         "this name, or read an offset with %z");
  }
  if (zone == nullptr) {
    return unparsed_time(Errc::kInvalidConfig, text,
                         "has no offset; give parse_time() a zone, such as UTC or Europe/Berlin");
  }
  return local - zone->first_time_at(local);
}

}  // namespace

Result<Iso8601Time> parse_zoned_time(std::string_view text, std::string_view pattern,
                                     std::string_view zone, std::chrono::duration<double> limit) {
  const Result<TimePattern>& compiled = TimePattern::cached(pattern);
  if (!compiled.ok()) {
    return compiled.error();
  }
  const std::optional<PatternTime> read = compiled->read(text);
  if (!read) {
    return unparsed_time(Errc::kInvalidArgument, text,
                         fmt::format("does not match '{}'; correct it or the pattern", pattern));
  }
  if (!compiled->has_year()) {
    return unparsed_time(Errc::kInvalidConfig, text,
                         "has no year; add one to the text, and %Y to the pattern");
  }
  Iso8601Time time = read->time;
  if (!read->has_offset) {
    WEIR_TRY_ASSIGN(const std::int64_t offset, offset_of_parsed(text, *read, zone));
    time.seconds -= std::chrono::seconds(offset);
  }
  if (std::chrono::abs(time.seconds) + std::chrono::seconds(1) > limit) {
    return unparsed_time(Errc::kInvalidArgument, text,
                         "is out of the range of its unit; use a coarser one");
  }
  return time;
}

}  // namespace weir::internal

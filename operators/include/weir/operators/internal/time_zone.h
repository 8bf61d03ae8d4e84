#pragma once

#include <weir/operators/internal/yearly_rule.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::internal {

// The UTC offsets of a time zone. It reads TZif files (RFC 8536) itself, because
// std::chrono::time_zone may ignore the system's tzdata for a copy that is built into libstdc++.
// Times and offsets are seconds. Immutable; UTC by default.
class TimeZone {
 public:
  // From $TZDIR if it is set. Otherwise from /usr/share/zoneinfo, or else from the tzdata that the
  // build found. "UTC", "-05:00" and names like "Fixed/UTC+05:30:00" need no file.
  // nullopt if there is no such zone or its file is damaged.
  static std::optional<TimeZone> load(const std::string& name);
  // The same from a cache of the thread. The result is valid until the thread's next call.
  static const std::optional<TimeZone>& cached(std::string_view name);
  static std::optional<TimeZone> parse(std::string_view tzif);

  std::int64_t offset_at(std::int64_t time) const;
  // The first time at which the zone's clocks show `local` or later.
  std::int64_t first_time_at(std::int64_t local) const;
  // What an abbreviation such as CEST means within half a year of `local`, if the zone uses it.
  std::optional<std::int64_t> offset_named(std::string_view abbreviation, std::int64_t local) const;

 private:
  std::vector<std::int64_t> transitions_;
  std::vector<std::int64_t> offsets_{0};  // before each transition, and after the last
  std::optional<YearlyRule> rule_;        // applies from the last transition on
  std::vector<std::pair<std::string, std::int64_t>> abbreviations_;
};

// Removes an offset such as "+2", "-0500" or "+05:30" from the front of `text`.
std::optional<std::int64_t> take_utc_offset(std::string_view& text);

// The offset of a local time that is followed by `name`: an offset, a name such as Asia/Tokyo, an
// abbreviation of `zone`, or a common one. `zone` may be null. It can call TimeZone::cached().
std::optional<std::int64_t> offset_of_zone_name(std::string_view name, std::int64_t local,
                                                const TimeZone* zone);

}  // namespace weir::internal

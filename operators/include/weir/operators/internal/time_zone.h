#pragma once

#include <weir/operators/internal/yearly_rule.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

// The UTC offsets of a time zone. It reads TZif files (RFC 8536) itself, because g++ 12 has no
// std::chrono::time_zone. Times and offsets are seconds. Immutable; UTC by default.
class TimeZone {
 public:
  // From $TZDIR if it is set. Otherwise from /usr/share/zoneinfo, or else from the tzdata that the
  // build found. "UTC" and names like "Fixed/UTC+05:30:00" need no file.
  // nullopt if there is no such zone or its file is damaged.
  static std::optional<TimeZone> load(const std::string& name);
  static std::optional<TimeZone> parse(std::string_view tzif);

  std::int64_t offset_at(std::int64_t time) const;
  // The first time at which the zone's clocks show `local` or later.
  std::int64_t first_time_at(std::int64_t local) const;

 private:
  std::vector<std::int64_t> transitions_;
  std::vector<std::int64_t> offsets_{0};  // before each transition, and after the last
  std::optional<YearlyRule> rule_;        // applies from the last transition on
};

}  // namespace weir::internal

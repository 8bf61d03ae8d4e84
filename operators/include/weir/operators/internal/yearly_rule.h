#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace weir::internal {

// The UTC offsets that a POSIX TZ string such as "CET-1CEST,M3.5.0,M10.5.0/3" defines, with the
// extensions of RFC 8536, section 3.3.1. Times and offsets are seconds. Immutable.
class YearlyRule {
 public:
  // A local day and time in every year.
  struct Change {
    enum class Kind { kWeekday, kDayWithoutLeap, kDayFromZero };
    Kind kind = Kind::kWeekday;
    int month = 1;
    int week = 1;  // 5: the last
    int day = 0;   // of the week from Sunday, or of the year
    std::int64_t time = 7200;
  };

  // nullopt if the text is malformed.
  static std::optional<YearlyRule> parse(std::string_view text);

  std::int64_t offset_at(std::int64_t time) const;

 private:
  std::int64_t standard_ = 0;
  std::int64_t daylight_ = 0;  // equals standard_ without daylight saving time
  Change start_;
  Change end_;
};

}  // namespace weir::internal

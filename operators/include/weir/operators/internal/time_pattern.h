#pragma once

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

struct PatternTime {
  Iso8601Time time;  // in UTC if it has an offset, and otherwise as the clocks show it
  bool has_offset = false;
  std::string_view zone_name =
      {};  // part of the text, for offset_of_zone_name(); only without an offset
};

// A strptime pattern of parse_time() or --date-format. Unlike strptime(), it ignores no field: each
// one sets a part of the time, or must agree with the others. Immutable.
class TimePattern {
 public:
  // Errors: kInvalidConfig if a field is unknown or repeated, or means nothing without another.
  static Result<TimePattern> compile(std::string_view pattern);
  // The same from a cache of the thread. The result is valid until the thread's next call.
  static const Result<TimePattern>& cached(std::string_view pattern);

  bool has_year() const { return has("YyGgs"); }
  // Reads all of the text. A missing date is the start of 1970.
  std::optional<PatternTime> read(std::string_view text) const;

 private:
  // Literal text, and the conversion that follows it. The last step has none.
  struct Step {
    std::string literal;
    char conversion = 0;
  };

  bool has(std::string_view any_conversion) const;
  // Both return the mistake, or nothing.
  std::string append(std::string_view pattern);
  std::string check() const;
  void find_literal_offset();

  std::vector<Step> steps_{1};
  std::optional<std::int64_t> literal_offset_;  // as in "%FT%TZ"
  bool needs_padding_ = false;
};

}  // namespace weir::internal

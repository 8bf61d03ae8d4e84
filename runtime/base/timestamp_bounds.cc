#include <weir/runtime/timestamp_bounds.h>

#include <fmt/format.h>

namespace weir {

Status TimestampBounds::check(std::string_view topic, Timestamp time, Timestamp now,
                              Timestamp written_by) const {
  const bool is_taken = time == kNoTimestamp || (time >= written_by - before_max_ms &&
                                                 (time <= now || time - now <= after_max_ms));
  if (is_taken) [[likely]] {
    return {};
  }
  return Error(Errc::kInvalidTimestamp,
               fmt::format("{} rejects timestamp {}: it is too far from the current time {} "
                           "(message.timestamp.before.max.ms, message.timestamp.after.max.ms)",
                           topic, time, now));
}

}  // namespace weir

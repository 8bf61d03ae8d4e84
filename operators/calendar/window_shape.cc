#include "operators/calendar/window_shape.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::int64_t kWindowsPerRecordMax = 100'000;

}  // namespace

Status WindowShape::validate() const {
  const auto check = [&](std::string_view what, std::int64_t value, std::int64_t min,
                         std::int64_t max) -> Status {
    if (value >= min && value <= max) {
      return {};
    }
    return Error(Errc::kInvalidArgument,
                 fmt::format("{}: the {} is {} ms but must be {} {} ms", describe(), what, value,
                             value < min ? "at least" : "at most", std::clamp(value, min, max)));
  };
  WEIR_TRY(check("grace period", grace_ms, 0, kGraceMax));
  if (is_processing_time && (grace_ms != 0 || !is_aligned() || kind == WindowKind::kUnlimited)) {
    return Error(Errc::kInvalidArgument,
                 describe() + ": use tumbling, hopping or calendar windows with kNoGrace");
  }
  if (offset_ms != 0 && kind != WindowKind::kHopping && kind != WindowKind::kCalendar) {
    return Error(Errc::kInvalidArgument,
                 describe() + ": starting_at() needs tumbling, hopping or calendar windows");
  }
  switch (kind) {
    case WindowKind::kCalendar:
      return calendar->validate();
    case WindowKind::kUnlimited:
      return check("start", unlimited_start, 0, kWindowTimeMax);
    case WindowKind::kSliding:
      return check("time difference", size_ms, 0, kWindowDurationMax);
    case WindowKind::kSession:
      return check("gap", size_ms, 0, kWindowDurationMax);
    case WindowKind::kHopping:
      break;
  }
  WEIR_TRY(check("size", size_ms, 1, kWindowDurationMax));
  return check("advance", advance_ms, ((size_ms - 1) / kWindowsPerRecordMax) + 1, size_ms);
}

std::string WindowShape::describe() const {
  if (is_processing_time) {
    WindowShape in_event_time = *this;
    in_event_time.is_processing_time = false;
    return in_event_time.describe() + " in processing time";
  }
  if (offset_ms != 0) {
    WindowShape unshifted = *this;
    unshifted.offset_ms = 0;
    return fmt::format("{} starting at {} ms", unshifted.describe(), offset_ms);
  }
  switch (kind) {
    case WindowKind::kCalendar:
      return calendar->describe();
    case WindowKind::kUnlimited:
      return fmt::format("an unlimited window from {}", unlimited_start);
    case WindowKind::kSliding:
      return fmt::format("sliding windows of {} ms", size_ms);
    case WindowKind::kSession:
      return fmt::format("session windows with a gap of {} ms", size_ms);
    case WindowKind::kHopping:
      break;
  }
  return size_ms == advance_ms
             ? fmt::format("tumbling windows of {} ms", size_ms)
             : fmt::format("hopping windows of {} ms every {} ms", size_ms, advance_ms);
}

Timestamp WindowShape::end_of(Timestamp position) const {
  if (kind == WindowKind::kSession) {
    return position;
  }
  if (kind == WindowKind::kCalendar) {
    return calendar->period_of(std::clamp<Timestamp>(position, 0, kWindowEndMax)).end;
  }
  Timestamp end = 0;
  return kind == WindowKind::kUnlimited || __builtin_add_overflow(position, size_ms, &end)
             ? INT64_MAX
             : end;
}

Pane WindowShape::pane_of(Timestamp time) const {
  if (kind == WindowKind::kCalendar) {
    const Calendar::Period period = calendar->period_of(time);
    return {period.start, period.end, period.start, period.start};
  }
  if (kind == WindowKind::kUnlimited) {
    return time < unlimited_start
               ? Pane{.to = unlimited_start}
               : Pane{unlimited_start, INT64_MAX, unlimited_start, unlimited_start};
  }
  if (time < offset_ms) {
    return {.to = offset_ms, .first_start = offset_ms};
  }
  const Timestamp since = time - offset_ms;
  const Timestamp first =
      offset_ms + (std::max<Timestamp>(0, since - size_ms + advance_ms) / advance_ms * advance_ms);
  const Timestamp last = offset_ms + (since / advance_ms * advance_ms);
  const Timestamp previous_end = first == offset_ms ? 0 : first - advance_ms + size_ms;
  return {std::max(last, previous_end), std::min(last + advance_ms, first + size_ms), first, last};
}

TimeSlice WindowShape::slice_of(Timestamp time) const {
  if (time < time_min() || time > kWindowTimeMax) {
    return {time, time, INT64_MIN};
  }
  const Pane pane = pane_of(time);
  // open_from() is constant during the first grace period, and then for each pane.
  const Pane settled = time < grace_ms ? Pane{.from = -grace_ms} : pane_of(time - grace_ms);
  return {std::max(pane.from, settled.from + grace_ms),
          std::min(pane.to - grace_ms, settled.to) + grace_ms, closes_at(pane.first_start)};
}

Timestamp WindowShape::open_from(Timestamp time) const {
  const Timestamp settled = std::clamp<Timestamp>(time - grace_ms, 0, kWindowEndMax);
  return is_aligned() ? pane_of(settled).first_start : std::max<Timestamp>(0, settled - size_ms);
}

Timestamp WindowShape::closes_at(Timestamp position) const {
  return grace_ms + (is_aligned() ? end_of(position) : position + size_ms + 1);
}

std::int64_t WindowShape::retention_min_ms() const {
  if (kind == WindowKind::kUnlimited) {
    return INT64_MAX;
  }
  // A new sliding window starts from the aggregate of an earlier one.
  return std::max<std::int64_t>(
      1, grace_ms + (kind == WindowKind::kSliding ? size_ms + std::max<std::int64_t>(1, size_ms)
                                                  : size_ms));
}

}  // namespace weir::internal

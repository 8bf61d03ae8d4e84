#include "operators/calendar/window_shape.h"

#include <weir/operators/windows.h>

#include <algorithm>

namespace weir {

using internal::WindowKind;
using internal::WindowShape;

namespace {

std::int64_t clamped_ms(Grace grace) {
  return std::min<std::int64_t>(grace.period.count(), internal::kGraceMax);
}

}  // namespace

TimeWindows::TimeWindows(WindowShape shape)
    : shape_(std::make_shared<const WindowShape>(std::move(shape))) {}

TimeWindows TimeWindows::tumbling(std::chrono::milliseconds size, Grace grace) {
  return hopping(size, size, grace);
}

TimeWindows TimeWindows::hopping(std::chrono::milliseconds size, std::chrono::milliseconds advance,
                                 Grace grace) {
  return TimeWindows(WindowShape{
      .size_ms = size.count(), .advance_ms = advance.count(), .grace_ms = clamped_ms(grace)});
}

TimeWindows TimeWindows::sliding(std::chrono::milliseconds difference, Grace grace) {
  return TimeWindows(WindowShape{
      .kind = WindowKind::kSliding, .size_ms = difference.count(), .grace_ms = clamped_ms(grace)});
}

TimeWindows TimeWindows::calendar(CalendarUnit unit, std::string_view time_zone, Grace grace) {
  const internal::Calendar periods(unit, time_zone);
  return TimeWindows(WindowShape{.kind = WindowKind::kCalendar,
                                 .size_ms = periods.length_max_ms(),
                                 .grace_ms = clamped_ms(grace),
                                 .calendar = periods});
}

TimeWindows TimeWindows::unlimited(Timestamp start) {
  return TimeWindows(WindowShape{.kind = WindowKind::kUnlimited, .unlimited_start = start});
}

TimeWindows TimeWindows::starting_at(std::chrono::milliseconds offset) const {
  WindowShape shape = *shape_;
  shape.offset_ms = offset.count();
  if (shape.calendar.has_value()) {
    shape.calendar->set_offset_ms(shape.offset_ms);
  } else if (shape.kind == WindowKind::kHopping && shape.advance_ms > 0) {
    shape.offset_ms %= shape.advance_ms;
    shape.offset_ms += shape.offset_ms < 0 ? shape.advance_ms : 0;
  }
  return TimeWindows(std::move(shape));
}

TimeWindows TimeWindows::in_processing_time() const {
  WindowShape shape = *shape_;
  shape.is_processing_time = true;
  return TimeWindows(std::move(shape));
}

Status TimeWindows::validate() const {
  return shape_->validate();
}

Timestamp TimeWindows::end_of(Timestamp start) const {
  return shape_->end_of(start);
}

SessionWindows SessionWindows::with_gap(std::chrono::milliseconds gap, Grace grace) {
  return SessionWindows(std::make_shared<const WindowShape>(WindowShape{
      .kind = WindowKind::kSession, .size_ms = gap.count(), .grace_ms = clamped_ms(grace)}));
}

Status SessionWindows::validate() const {
  return shape_->validate();
}

}  // namespace weir

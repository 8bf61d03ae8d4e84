#include "operators/calendar/window_shape.h"

#include <weir/operators/internal/output_types.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace weir::internal {

bool is_binary_layout(std::string_view layout) {
  constexpr std::string_view kOthers[] = {
      "", "string", "bytes", "json", "avro", "protobuf", "custom", "windowed", "session_windowed"};
  return std::ranges::count(kOthers, state::take_layout(layout).name) == 0;
}

OutputKeys::OutputKeys(const OutputType& type)
    : layout_(type.key_layout), size_ms_(type.windows.size_ms) {
  if (const auto windowed = state::WindowedLayout::of(type.key_layout)) {
    times_ = windowed->is_session ? 2 : 1;
    layout_ = windowed->key;
  }
  if (type.windows.time_zone.empty() ||
      type.windows.calendar_unit > static_cast<std::uint32_t>(CalendarUnit::kYear)) {
    return;
  }
  const auto calendar = std::make_shared<Calendar>(
      static_cast<CalendarUnit>(type.windows.calendar_unit), type.windows.time_zone);
  calendar->set_offset_ms(type.windows.calendar_offset_ms);
  calendar_ = calendar;
  if (const Status known = calendar_->validate(); !known.ok()) {
    WEIR_WARN("windows are shown in UTC and without their end: {}", known.error().message());
    calendar_.reset();
  }
}

std::optional<OutputKeys::Window> OutputKeys::split(ByteView bytes) const {
  const auto parts = state::WindowedLayout{layout_, has_sessions()}.split(bytes);
  if (!has_windows() || !parts) {
    return std::nullopt;
  }
  const Timestamp end = parts->end ? *parts->end : end_of(parts->start);
  return Window{parts->key, time_text(parts->start), end < 0 ? std::string() : time_text(end),
                parts->start + offset_ms_at(parts->start)};
}

Timestamp OutputKeys::end_of(Timestamp start) const {
  if (start < 0 || start > kWindowTimeMax) {
    return kNoTimestamp;
  }
  if (calendar_ != nullptr) {
    return calendar_->period_of(start).end;
  }
  return size_ms_ > 0 && size_ms_ <= kWindowDurationMax ? start + size_ms_ : kNoTimestamp;
}

std::int64_t OutputKeys::offset_ms_at(Timestamp time) const {
  const bool has_zone = calendar_ != nullptr && time >= 0 && time <= kWindowEndMax;
  return has_zone ? 1000 * calendar_->zone().offset_at(time / 1000) : 0;
}

std::string OutputKeys::time_text(Timestamp time) const {
  // ISO 8601 has no seconds in an offset.
  const std::int64_t minutes = offset_ms_at(time) / 60'000;
  std::array<char, sizeof(Timestamp)> bytes{};
  store_be(bytes.data(), time + (minutes * 60'000));
  std::string text = state::value_text("timestamp<1,1000>", ByteView(bytes.data(), bytes.size()));
  if (calendar_ != nullptr && text.ends_with('Z')) {
    text.pop_back();
    text += fmt::format("{}{:02}:{:02}", minutes < 0 ? '-' : '+', std::abs(minutes) / 60,
                        std::abs(minutes) % 60);
  }
  return text;
}

}  // namespace weir::internal

#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/iso_8601.h>
#include <weir/state/schemas/avro_schema.h>

#include <optional>
#include <string>
#include <string_view>

// The text of logical types. Parsing returns nullopt for malformed text and where it would round.

namespace weir::avro::detail {

inline bool has_calendar_text(const Node& node) {
  return node.logical == Logical::kDate || node.logical == Logical::kTime ||
         node.logical == Logical::kTimestamp || node.logical == Logical::kLocalTimestamp;
}

// ISO 8601; nullopt outside the years 0 to 9999, or for a time outside its day.
// Both require has_calendar_text(node).
std::optional<std::string> format_calendar(const Node& node, std::int64_t ticks);
std::optional<std::int64_t> parse_calendar(const Node& node, std::string_view text);
// As parse_iso_8601(), which ignores the digits beyond nanoseconds.
std::optional<weir::internal::Iso8601Time> parse_exact_time(std::string_view text);
// Requires: the text starts with a date.
bool has_time_zone(std::string_view text);

// nullopt if the number is longer than any precision allows.
std::optional<std::string> format_decimal(ByteView bytes, int scale);
// The shortest two's complement of a JSON number times 10^scale.
std::optional<std::string> parse_decimal(std::string_view text, int precision, int scale);
// Also accepts 1.0 and 1e3.
std::optional<std::int64_t> parse_integer(std::string_view text);
// nullopt if the two's complement needs more than 64 bits.
std::optional<std::int64_t> decimal_to_integer(ByteView bytes);

// Requires: 16 bytes.
std::string format_uuid(ByteView bytes);
std::optional<std::string> parse_uuid(std::string_view text);
// Whether it has the hyphens of format_uuid() too.
bool is_uuid_text(std::string_view text);

}  // namespace weir::avro::detail

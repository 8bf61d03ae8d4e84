#include "state/avro/logical_text.h"

#include "state/avro/binary.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>

namespace weir::avro::detail {
namespace {

constexpr std::int64_t kSecondsPerDay = 86'400;
constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
constexpr std::size_t kDateLength = 10;

template <class Number>
bool parse_all(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

std::optional<std::string> format_date(std::int64_t days) {
  if (days < -719'528 || days > 2'932'896) {  // 0000-01-01 and 9999-12-31
    return std::nullopt;
  }
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  return fmt::format("{:04}-{:02}-{:02}", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
}

std::string format_time_of_day(std::int64_t ticks, std::int64_t per_second) {
  const std::int64_t seconds = ticks / per_second;
  return fmt::format("{:02}:{:02}:{:02}.{}", seconds / 3600, seconds / 60 % 60, seconds % 60,
                     std::to_string(per_second + ticks % per_second).substr(1));
}

bool is_negative_decimal(ByteView bytes) {
  return static_cast<unsigned char>(bytes.front()) >= 0x80U;
}

void negate_decimal(std::string& bytes) {
  unsigned carry = 1;
  for (std::size_t i = bytes.size(); i-- > 0;) {
    carry += 0xffU - static_cast<unsigned char>(bytes[i]);
    bytes[i] = static_cast<char>(carry);
    carry >>= 8U;
  }
}

// The digits of an unsigned number times 10^scale, without leading zeros; empty for zero.
std::optional<std::string> scaled_digits(std::string_view text, int precision, int scale) {
  std::int64_t shift = scale;
  if (const std::size_t mark = text.find_first_of("eE"); mark != std::string_view::npos) {
    const std::string_view written = text.substr(mark + 1);
    std::int32_t exponent = 0;
    if (!parse_all(written.substr(written.starts_with('+') ? 1 : 0), exponent)) {
      return std::nullopt;
    }
    shift += exponent;
    text = text.substr(0, mark);
  }
  std::string digits(text);
  if (const std::size_t point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    shift -= static_cast<std::int64_t>(digits.size() - point);
  }
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos) {
    return std::nullopt;
  }
  digits.erase(0, digits.find_first_not_of('0'));
  if (digits.empty()) {
    return digits;
  }
  const std::int64_t length = std::ssize(digits) + shift;
  if (length > precision || length <= static_cast<std::int64_t>(digits.find_last_not_of('0'))) {
    return std::nullopt;
  }
  digits.resize(static_cast<std::size_t>(length), '0');
  return digits;
}

}  // namespace

std::optional<std::string> format_calendar(const Node& node, std::int64_t ticks) {
  if (node.logical == Logical::kDate) {
    return format_date(ticks);
  }
  const std::int64_t per_day = kSecondsPerDay * node.ticks_per_second;
  const std::int64_t days = ticks / per_day - (ticks % per_day < 0 ? 1 : 0);
  std::string time =
      format_time_of_day((ticks % per_day + per_day) % per_day, node.ticks_per_second);
  if (node.logical == Logical::kTime) {
    return days == 0 ? std::optional(std::move(time)) : std::nullopt;
  }
  std::optional<std::string> text = format_date(days);
  if (text) {
    text->append("T").append(time).append(node.logical == Logical::kTimestamp ? "Z" : "");
  }
  return text;
}

std::optional<weir::internal::Iso8601Time> parse_exact_time(std::string_view text) {
  constexpr std::size_t kDigitsMax = 9;
  if (const std::size_t point = text.find('.'); point != std::string_view::npos) {
    std::string_view digits = text.substr(point + 1);
    digits = digits.substr(0, digits.find_first_not_of("0123456789"));
    if (digits.find_first_not_of('0', kDigitsMax) != std::string_view::npos) {
      return std::nullopt;
    }
  }
  return weir::internal::parse_iso_8601(text);
}

bool has_time_zone(std::string_view text) {
  return text.find_first_of("Z+-", kDateLength) != std::string_view::npos;
}

std::optional<std::int64_t> parse_calendar(const Node& node, std::string_view text) {
  const std::string full =
      std::string(node.logical == Logical::kTime ? "1970-01-01T" : "").append(text);
  const auto time = parse_exact_time(full);
  if (!time || (has_time_zone(full) && node.logical != Logical::kTimestamp)) {
    return std::nullopt;
  }
  std::int64_t seconds = time->seconds.count();
  if (node.logical == Logical::kDate) {
    return full.size() == kDateLength ? std::optional(seconds / kSecondsPerDay) : std::nullopt;
  }
  const std::int64_t tick = kNanosPerSecond / node.ticks_per_second;
  std::int64_t fraction = time->fraction.count() / tick;
  if (seconds < 0) {  // the whole second before the earliest time is out of range
    ++seconds;
    fraction -= node.ticks_per_second;
  }
  std::int64_t ticks = 0;
  if (time->fraction.count() % tick != 0 ||
      __builtin_mul_overflow(seconds, node.ticks_per_second, &ticks) ||
      __builtin_add_overflow(ticks, fraction, &ticks)) {
    return std::nullopt;
  }
  return ticks;
}

std::optional<std::string> format_decimal(ByteView bytes, int scale) {
  constexpr std::size_t kBytesMax = 512;
  std::string magnitude(shortest_decimal(bytes));
  if (magnitude.size() > kBytesMax) {
    return std::nullopt;
  }
  const bool is_negative = is_negative_decimal(magnitude);
  if (is_negative) {
    negate_decimal(magnitude);
  }
  std::string text;
  for (int place = 0; place <= scale || !magnitude.empty(); ++place) {
    unsigned remainder = 0;
    for (char& byte : magnitude) {
      remainder = remainder * 256 + static_cast<unsigned char>(byte);
      byte = static_cast<char>(remainder / 10);
      remainder %= 10;
    }
    magnitude.erase(0, magnitude.find_first_not_of('\0'));
    text += place == scale && scale > 0 ? "." : "";
    text += static_cast<char>('0' + remainder);
  }
  text += is_negative ? "-" : "";
  std::ranges::reverse(text);
  return text;
}

std::optional<std::string> parse_decimal(std::string_view text, int precision, int scale) {
  const bool is_negative = text.starts_with('-');
  const auto digits = scaled_digits(text.substr(is_negative ? 1 : 0), precision, scale);
  if (!digits) {
    return std::nullopt;
  }
  std::string bytes(digits->size() / 2 + 2, '\0');
  for (const char digit : *digits) {
    auto carry = static_cast<unsigned>(digit - '0');
    for (std::size_t i = bytes.size(); i-- > 0;) {
      carry += 10U * static_cast<unsigned char>(bytes[i]);
      bytes[i] = static_cast<char>(carry);
      carry >>= 8U;
    }
  }
  if (is_negative) {
    negate_decimal(bytes);
  }
  return std::string(shortest_decimal(bytes));
}

std::optional<std::int64_t> decimal_to_integer(ByteView bytes) {
  bytes = shortest_decimal(bytes);
  if (bytes.size() > sizeof(std::int64_t)) {
    return std::nullopt;
  }
  std::uint64_t bits = is_negative_decimal(bytes) ? UINT64_MAX : 0;
  for (const char byte : bytes) {
    bits = bits << 8U | static_cast<unsigned char>(byte);
  }
  return static_cast<std::int64_t>(bits);
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  if (std::int64_t number = 0; parse_all(text, number)) {
    return number;
  }
  const std::optional<std::string> bytes = parse_decimal(text, 19, 0);
  return bytes ? decimal_to_integer(*bytes) : std::nullopt;
}

std::string format_uuid(ByteView bytes) {
  return fmt::format("{}-{}-{}-{}-{}", hex_text(bytes.substr(0, 4)), hex_text(bytes.substr(4, 2)),
                     hex_text(bytes.substr(6, 2)), hex_text(bytes.substr(8, 2)),
                     hex_text(bytes.substr(10)));
}

std::optional<std::string> parse_uuid(std::string_view text) {
  std::string digits(text);
  std::erase(digits, '-');
  return digits.size() == 32 ? weir::internal::parse_hex(digits) : std::nullopt;
}

bool is_uuid_text(std::string_view text) {
  return text.size() == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' &&
         text[23] == '-' && parse_uuid(text);
}

}  // namespace weir::avro::detail

#pragma once

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/types.h>

#include <fmt/format.h>

#include <ctime>
#include <optional>
#include <string>
#include <string_view>

// For the servers, the weir tool and the console; not a stable API.
//
// A message about an outage can end with its start, as in "... (since 2026-03-01T12:30:15Z)". Clients
// of every release show such a message, and newer ones also read the time.

namespace weir::log {

inline constexpr std::string_view kOutageStartMark = " (since ";

inline std::string with_outage_start(std::string_view message, Timestamp start) {
  const std::time_t seconds = start / 1000;
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  return fmt::format("{}{}{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z)", message, kOutageStartMark,
                     utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                     utc.tm_sec);
}

// Removes the start from `message` and returns it, if there is one.
inline std::optional<Timestamp> take_outage_start(std::string& message) {
  const std::size_t mark = message.rfind(kOutageStartMark);
  if (mark == std::string::npos || !message.ends_with(')')) {
    return std::nullopt;
  }
  const std::size_t first = mark + kOutageStartMark.size();
  const auto time = weir::internal::parse_iso_8601(
      std::string_view(message).substr(first, message.size() - first - 1));
  if (!time) {
    return std::nullopt;
  }
  message.resize(mark);
  return time->seconds.count() * 1000;
}

}  // namespace weir::log

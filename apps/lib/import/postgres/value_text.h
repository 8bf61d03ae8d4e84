#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace weir::importing {

// How PostgreSQL's text of a value becomes JSON.
struct ValueType {
  enum class Kind : std::uint8_t {
    kText,
    kBoolean,
    kInt32,
    kInt64,
    kFloat,
    kDouble,
    kDecimal,
    kMoney,
    kBytes,
    kJson,
    kUuid,
    kDate,
    kTime,
    kLocalTimestamp,
    kTimestamp,
    kInterval,
  };

  // kText for any other than the built-in scalar types that need a conversion.
  static Kind kind_of(std::uint32_t oid);
  // The members of its Kafka Connect schema, without braces.
  std::string schema() const;
  // Requires: `text` is the server's output under kSessionSettings.
  void append_json(std::string_view text, std::string& out) const;

  Kind kind = Kind::kText;
  bool is_array = false;
};

// The server's defaults would otherwise change the text, or hide rows.
inline constexpr std::string_view kSessionSettings =
    "SET DateStyle = 'ISO, YMD'; SET IntervalStyle = 'iso_8601'; SET TimeZone = 'UTC'; "
    "SET extra_float_digits = 3; SET bytea_output = 'hex'; SET lc_monetary = 'C'; "
    "SET standard_conforming_strings = on; SET row_security = off; SET idle_session_timeout = 0";

}  // namespace weir::importing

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
  // The same text for numbers that are equal, such as 1.50 and 1.5, or -0 and 0.
  std::string_view canonical(std::string_view text) const;

  Kind kind = Kind::kText;
  bool is_array = false;
  bool is_enum = false;
  std::uint8_t money_scale = 2;
};

// The server's defaults would otherwise change the text. Money is stored as a count of the locale's
// smallest unit, so only a locale with cents can be replaced.
inline constexpr std::string_view kSessionSettings =
    "SET DateStyle = 'ISO, YMD'; SET IntervalStyle = 'iso_8601'; SET TimeZone = 'UTC'; "
    "SET extra_float_digits = 3; SET bytea_output = 'hex'; "
    "SELECT set_config('lc_monetary', CASE scale(1::money::numeric) WHEN 2 THEN 'C' "
    "ELSE current_setting('lc_monetary') END, false); "
    "SET standard_conforming_strings = on; SET row_security = on; SET idle_session_timeout = 0; "
    "SET idle_in_transaction_session_timeout = 0; "
    "SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout'";

}  // namespace weir::importing

#pragma once

#include <weir/runtime/result.h>
#include <weir/state/serde.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::orders {

// "12", "-0.5" or "12.340"; nothing if the text is not a whole number of cents.
std::optional<std::int64_t> parse_cents(std::string_view text);
// With two decimals.
std::string cents_text(std::int64_t cents);

struct Revenue {
  std::int64_t cents = 0;
  std::int64_t payments = 0;
};
// Errors: kInvalidArgument if the sum overflows.
Result<Revenue> add_payment(std::int64_t cents, Revenue revenue);

}  // namespace weir::orders

// {"revenue":12.50,"payments":2}, with exact digits.
template <>
struct weir::Serde<weir::orders::Revenue> {
  static constexpr std::string_view kName = "json";
  static void write(const orders::Revenue& revenue, std::string& out);
  static Result<orders::Revenue> read(ByteView bytes);
};

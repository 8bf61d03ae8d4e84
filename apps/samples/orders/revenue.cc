#include "apps/samples/orders/revenue.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

namespace weir::orders {
namespace {

constexpr std::string_view kRevenueMember = R"({"revenue":)";
constexpr std::string_view kPaymentsMember = R"(,"payments":)";

std::optional<std::int64_t> parse_integer(std::string_view text) {
  std::int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  return error == std::errc() && stop == end ? std::optional(value) : std::nullopt;
}

}  // namespace

std::optional<std::int64_t> parse_cents(std::string_view text) {
  const std::string_view whole = text.substr(0, text.find('.'));
  const std::string_view decimals = text.substr(std::min(whole.size() + 1, text.size()));
  if (!parse_integer(whole).has_value() ||
      decimals.find_first_not_of('0', 2) != std::string_view::npos) {
    return std::nullopt;
  }
  return parse_integer(fmt::format("{}{:0<2}", whole, decimals.substr(0, 2)));
}

std::string cents_text(std::int64_t cents) {
  return fmt::format("{}{}.{:02}", cents < 0 ? "-" : "", std::abs(cents / 100),
                     std::abs(cents % 100));
}

Result<Revenue> add_payment(std::int64_t cents, Revenue revenue) {
  if (__builtin_add_overflow(revenue.cents, cents, &revenue.cents)) {
    return Error(Errc::kInvalidArgument,
                 "the revenue of a window exceeds 2^63 cents; use a shorter --window");
  }
  ++revenue.payments;
  return revenue;
}

}  // namespace weir::orders

namespace weir {

void Serde<orders::Revenue>::write(const orders::Revenue& revenue, std::string& out) {
  out += fmt::format("{}{}{}{}}}", orders::kRevenueMember, orders::cents_text(revenue.cents),
                     orders::kPaymentsMember, revenue.payments);
}

// A JSON parser would round large sums to a double.
Result<orders::Revenue> Serde<orders::Revenue>::read(ByteView bytes) {
  const std::size_t middle = bytes.find(orders::kPaymentsMember);
  if (bytes.starts_with(orders::kRevenueMember) && bytes.ends_with('}') &&
      middle != ByteView::npos) {
    const auto cents =
        orders::parse_cents(bytes.substr(0, middle).substr(orders::kRevenueMember.size()));
    const auto payments = orders::parse_integer(
        bytes.substr(0, bytes.size() - 1).substr(middle + orders::kPaymentsMember.size()));
    if (cents.has_value() && payments.has_value()) {
      return orders::Revenue{*cents, *payments};
    }
  }
  return Error(Errc::kCorrupt,
               fmt::format(R"('{}' is not a revenue such as {{"revenue":12.50,"payments":2}})",
                           bytes.substr(0, 64)));
}

}  // namespace weir

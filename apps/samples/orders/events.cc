#include "apps/samples/orders/events.h"

#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/json_lines.h"
#include "apps/samples/orders/revenue.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>

namespace weir::orders {
namespace {

using Json = nlohmann::json;

constexpr Timestamp kYear10000 = 253'402'300'800'000;

Error invalid_member(std::string_view name, std::string_view expected) {
  return {Errc::kCorrupt,
          fmt::format(R"("{}" is missing or invalid; expected {})", name, expected)};
}

bool has_member(const Json& object, const char* name) {
  return object.contains(name) && !object[name].is_null();
}

// Empty unless the member is a string or a number.
std::string member_text(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || !(found->is_string() || found->is_number())) {
    return {};
  }
  return found->is_string() ? found->get<std::string>() : found->dump();
}

Result<std::string> read_name(const Json& object, const char* name) {
  std::string text = member_text(object, name);
  if (text.empty() || object[name].is_number_float()) {
    return invalid_member(name, "a string or a 64-bit integer");
  }
  return text;
}

Result<Timestamp> read_time(const Json& object) {
  const Result<Timestamp> time = cli::parse_time(member_text(object, "time"));
  if (!time.ok() || *time < 0 || *time >= kYear10000) {
    return invalid_member(
        "time", "a time from 1970 to 9999, as 2026-03-01T12:30:00Z or in Unix milliseconds");
  }
  return *time;
}

Status read_event(const Json& object, Customer& customer) {
  WEIR_TRY_ASSIGN(customer.id, read_name(object, "id"));
  WEIR_TRY_ASSIGN(customer.region, read_name(object, "region"));
  if (has_member(object, "time")) {
    WEIR_TRY_ASSIGN(customer.time, read_time(object));
  }
  return {};
}

Status read_event(const Json& object, Order& order) {
  WEIR_TRY_ASSIGN(order.id, read_name(object, "id"));
  WEIR_TRY_ASSIGN(order.customer, read_name(object, "customer"));
  WEIR_TRY_ASSIGN(order.time, read_time(object));
  return {};
}

Status read_event(const Json& object, Payment& payment) {
  if (has_member(object, "id")) {
    WEIR_TRY_ASSIGN(payment.id, read_name(object, "id"));
  }
  WEIR_TRY_ASSIGN(payment.order, read_name(object, "order"));
  WEIR_TRY_ASSIGN(payment.time, read_time(object));
  const std::optional<std::int64_t> cents = parse_cents(member_text(object, "amount"));
  // A larger JSON number may already have been rounded.
  constexpr std::int64_t kCentsMax = 100'000'000'000'000;
  if (!cents.has_value() || *cents >= kCentsMax || *cents <= -kCentsMax) {
    return invalid_member("amount", "a number below 10^12 with at most two decimals");
  }
  payment.cents = *cents;
  return {};
}

Json event_json(const Customer& customer) {
  return {{"id", customer.id}, {"region", customer.region}, {"time", customer.time}};
}

Json event_json(const Order& order) {
  return {{"id", order.id}, {"customer", order.customer}, {"time", order.time}};
}

Json event_json(const Payment& payment) {
  return {{"id", payment.id.has_value() ? Json(*payment.id) : Json()},
          {"order", payment.order},
          {"amount", cents_text(payment.cents)},
          {"time", payment.time}};
}

}  // namespace

std::optional<std::string> with_time_in_milliseconds(std::string_view text) {
  constexpr std::int64_t kNestingMax = 1000;  // dump() recurses
  if (std::ranges::count(text, '[') + std::ranges::count(text, '{') > kNestingMax) {
    return std::nullopt;
  }
  Json object = Json::parse(text, nullptr, false);
  const std::string time = member_text(object, "time");
  double seconds = 0;
  const char* const end = time.data() + time.size();
  if (std::from_chars(time.data(), end, seconds).ptr != end || std::isnan(seconds) ||
      seconds < 1e9 || seconds >= 1e10) {
    return std::nullopt;
  }
  object["time"] = std::llround(seconds * 1e6) / 1000;
  return object.dump();
}

template <class Event>
void EventSerde<Event>::write(const Event& event, std::string& out) {
  out += event_json(event).dump();
}

template <class Event>
Result<Event> EventSerde<Event>::read(ByteView bytes) {
  const Json object = Json::parse(bytes, nullptr, false);
  if (object.is_array()) {
    return Error(Errc::kCorrupt, cli::kJsonArrayAdvice);
  }
  if (!object.is_object()) {
    return Error(Errc::kCorrupt, "expected a complete JSON object in UTF-8");
  }
  Event event;
  WEIR_TRY(read_event(object, event));
  return event;
}

template struct EventSerde<Customer>;
template struct EventSerde<Order>;
template struct EventSerde<Payment>;

}  // namespace weir::orders

#pragma once

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>
#include <weir/state/serde.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// The JSON records of the three input topics. key() is the record key that each must have.

namespace weir::orders {

// The time of an order or a payment becomes the timestamp of changelog and output records. The log
// refuses those that are further ahead than this (message.timestamp.after.max.ms).
inline constexpr std::int64_t kFutureMsMax = 3'600'000;

// From `time` on, the customer is in `region`.
struct Customer {
  std::string id;
  std::string region;
  Timestamp time = 0;
  const std::string& key() const { return id; }
};

struct Order {
  std::string id;
  std::string customer;
  Timestamp time = 0;
  const std::string& key() const { return id; }
};

struct Payment {
  std::optional<std::string> id;
  std::string order;
  std::int64_t cents = 0;
  Timestamp time = 0;
  const std::string& key() const { return order; }
};

// The JSON object with its "time" in milliseconds, if that is a number of Unix seconds between
// September 2001 and 2286. As milliseconds, these would be in the first four months of 1970.
std::optional<std::string> with_time_in_milliseconds(std::string_view text);

// read() fails with kCorrupt and names the member that is missing or invalid.
template <class Event>
struct EventSerde {
  static constexpr std::string_view kName = "json";
  static void write(const Event& event, std::string& out);
  static Result<Event> read(ByteView bytes);
};

}  // namespace weir::orders

template <>
struct weir::Serde<weir::orders::Customer> : orders::EventSerde<orders::Customer> {};
template <>
struct weir::Serde<weir::orders::Order> : orders::EventSerde<orders::Order> {};
template <>
struct weir::Serde<weir::orders::Payment> : orders::EventSerde<orders::Payment> {};

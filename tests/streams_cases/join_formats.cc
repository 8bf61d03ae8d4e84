#include "operators/join/foreign_key_messages.h"
#include "operators/join/unmatched_records.h"
#include "tests/streams_cases/family.h"
#include "tests/streams_cases/functions.h"
#include "tests/streams_cases/values.h"

#include <array>

// The stores and byte formats of joins and table changes

namespace weir::streams_cases::join_formats {
namespace {

constexpr std::array kActionNames{"DELETE_KEY_NO_PROPAGATE", "DELETE_KEY_AND_PROPAGATE",
                                  "PROPAGATE_NULL_IF_NO_FK_VAL_AVAILABLE",
                                  "PROPAGATE_ONLY_IF_FK_VAL_AVAILABLE"};

std::optional<Json> join_store_rows(testing::TopologyTestDriver& driver,
                                    const Topology& /*topology*/, const Text& name,
                                    const Text& kind) {
  Json rows = Json::array();
  if (kind == "fk-subscription") {
    for (const auto& row : driver.rows(name)) {
      const auto subscription = internal::parse_subscription(row.value).value();
      const Json value{
          {"pk", text_of(subscription.primary_key)},
          {"instruction", kActionNames[static_cast<std::size_t>(subscription.action)]}};
      rows.push_back({hex_or_null(row.key), value, row.timestamp});
    }
  } else if (kind == "outer-join-wait") {
    for (const auto& row : driver.rows(name)) {
      const internal::UnmatchedKey key = internal::parse_unmatched_key(row.key).value();
      const std::vector<ByteView> values = internal::parse_unmatched_values(row.value).value();
      for (const ByteView value : values) {
        rows.push_back({key.timestamp, key.side == internal::kLeftSide ? "L" : "R",
                        text_of(key.key), text_of(value)});
      }
    }
  } else if (kind != "window-of-size-0-unreadable") {
    return std::nullopt;
  }
  return rows;
}

MaybeBytes bytes_of(const Json& value) {
  return encode(value, value.is_number() ? "long" : "string").value();
}

std::optional<internal::RowHash> hash_of(const Json& input) {
  std::optional<internal::RowHash> hash;
  if (const MaybeBytes bytes = encode(input.at("hash"), "bytes").value()) {
    bytes->copy(hash.emplace().data(), sizeof(internal::RowHash));
  }
  return hash;
}

std::optional<Json> join_bytes(const BytesRow& row) {
  const Json& input = row.input;
  Text out;
  if (row.what.starts_with("outer join key")) {
    out = internal::encode_unmatched_key(
        {input.at("ts").get<Timestamp>(),
         input.at("side") == "L" ? internal::kLeftSide : internal::kRightSide,
         input.at("key").get<Text>()});
  } else if (row.what == "outer join value") {
    constexpr std::size_t kBytesBeforeFirstElement = 9;
    internal::append_unmatched_value(
        input.contains("left") ? internal::kLeftSide : internal::kRightSide,
        bytes_of(input.front()).value(), out);
    out.erase(0, kBytesBeforeFirstElement);
  } else if (row.what.starts_with("table change")) {
    internal::write_change<Text>({bytes_of(input.at("new")), bytes_of(input.at("old"))}, out);
  } else if (row.what == "fk subscription") {
    internal::append_subscription(
        {input.at("instruction").get<internal::SubscriptionAction>(), hash_of(input),
         input.at("pk").get<Text>(), input.at("partition").get<std::int32_t>()},
        out);
  } else if (row.what == "fk response") {
    const MaybeBytes value = bytes_of(input.at("foreign"));
    internal::append_response({hash_of(input), value ? NullableBytes(*value) : NullableBytes()},
                              out);
  } else if (row.what.starts_with("fk subscription store key")) {
    internal::append_subscription_store_key(input.at(0).get<Text>(), input.at(1).get<Text>(), out);
  } else if (row.what.starts_with("fk subscription store prefix")) {
    internal::append_subscription_store_key(input.get<Text>(), {}, out);
  } else if (row.what.starts_with("murmur3")) {
    const internal::RowHash hash = internal::hash_row(input.get<Text>());
    out.assign(hash.begin(), hash.end());
  } else {
    return std::nullopt;
  }
  return Json{{"hex", hex_or_null(out)}};
}

const bool kRegistered = register_family({.store_rows = join_store_rows, .bytes = join_bytes});

}  // namespace
}  // namespace weir::streams_cases::join_formats

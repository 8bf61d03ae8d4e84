#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>

// The messages of a foreign-key join, in Kafka Streams' formats (docs/internals/formats/joins.md).

namespace weir::internal {

// Identifies the version of a left row. A deleted row has none.
using RowHash = std::array<char, 16>;
// MurmurHash3 x64-128 with Kafka's seed.
RowHash hash_row(ByteView value);

enum class SubscriptionAction : std::uint8_t {
  kDelete = 0,
  kDeleteAndRespond = 1,
  kRespond = 2,
  kRespondIfPresent = 3,
};

struct ForeignKeySubscription {
  SubscriptionAction action = SubscriptionAction::kDelete;
  std::optional<RowHash> hash = {};
  ByteView primary_key = {};
  std::int32_t primary_partition = 0;
};
void append_subscription(const ForeignKeySubscription& subscription, std::string& out);
Result<ForeignKeySubscription> parse_subscription(ByteView bytes);

struct ForeignKeyResponse {
  std::optional<RowHash> hash = {};
  NullableBytes foreign_value = {};  // an empty value is parsed as null
};
void append_response(const ForeignKeyResponse& response, std::string& out);
Result<ForeignKeyResponse> parse_response(ByteView bytes);
// Marks a response whose foreign value is present but empty.
inline constexpr ByteView kEmptyForeignValueHeader = "__weir.join.empty";
// Marks a repeated subscription, and its response, whose result must reach consumers even if it
// seems to change nothing.
inline constexpr ByteView kRepairHeader = "__weir.join.repair";

// With an empty `primary_key`, the prefix of all subscriptions to `foreign_key`.
void append_subscription_store_key(ByteView foreign_key, ByteView primary_key, std::string& out);

}  // namespace weir::internal

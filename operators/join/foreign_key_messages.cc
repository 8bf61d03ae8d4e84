#include "operators/join/foreign_key_messages.h"

#include "operators/task/byte_fields.h"

#include <bit>
#include <utility>

namespace weir::internal {
namespace {

constexpr unsigned kSubscriptionVersion = 1;
constexpr unsigned kResponseVersion = 0;
constexpr unsigned kNoHashBit = 0x80;

// Removes up to eight bytes and returns them as a little-endian number.
std::uint64_t pop_word(ByteView& bytes) {
  if (bytes.size() >= 8) {
    return std::byteswap(load_be<std::uint64_t>(std::exchange(bytes, bytes.substr(8)).data()));
  }
  const std::size_t size = bytes.size();
  std::uint64_t word = 0;
  for (std::size_t i = 0; i < size; ++i) {
    word |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  }
  bytes.remove_prefix(size);
  return word;
}

std::uint64_t avalanche(std::uint64_t word) {
  word = (word ^ (word >> 33U)) * 0xff51afd7ed558ccdULL;
  word = (word ^ (word >> 33U)) * 0xc4ceb9fe1a85ec53ULL;
  return word ^ (word >> 33U);
}

void append_version(unsigned version, const std::optional<RowHash>& hash, std::string& out) {
  out.push_back(static_cast<char>(hash.has_value() ? version : version | kNoHashBit));
}

void append_hash(const std::optional<RowHash>& hash, std::string& out) {
  if (hash.has_value()) {
    out.append(hash->data(), hash->size());
  }
}

std::optional<RowHash> read_hash(unsigned first_byte, unsigned version, ByteFieldReader& fields) {
  fields.require((first_byte & ~kNoHashBit) == version);
  if ((first_byte & kNoHashBit) != 0) {
    return std::nullopt;
  }
  RowHash hash{};
  fields.bytes(hash.size()).copy(hash.data(), hash.size());
  return hash;
}

}  // namespace

RowHash hash_row(ByteView value) {
  constexpr std::uint64_t kSeed = 104'729;
  constexpr std::uint64_t kFirst = 0x87c37b91114253d5ULL;
  constexpr std::uint64_t kSecond = 0x4cf5ad432745937fULL;
  std::uint64_t a = kSeed;
  std::uint64_t b = kSeed;
  for (ByteView rest = value; !rest.empty();) {
    const bool is_whole_block = rest.size() >= 16;
    a ^= std::rotl(pop_word(rest) * kFirst, 31) * kSecond;
    if (is_whole_block) {
      a = (std::rotl(a, 27) + b) * 5 + 0x52dce729;
    }
    b ^= std::rotl(pop_word(rest) * kSecond, 33) * kFirst;
    if (is_whole_block) {
      b = (std::rotl(b, 31) + a) * 5 + 0x38495ab5;
    }
  }
  b ^= value.size();
  a = (a ^ value.size()) + b;
  b = avalanche(a + b);
  a = avalanche(a) + b;
  RowHash hash{};
  store_be(store_be(hash.data(), a), a + b);
  return hash;
}

void append_subscription(const ForeignKeySubscription& subscription, std::string& out) {
  append_version(kSubscriptionVersion, subscription.hash, out);
  out.push_back(static_cast<char>(subscription.action));
  append_hash(subscription.hash, out);
  out.append(subscription.primary_key);
  append_number(subscription.primary_partition, out);
}

Result<ForeignKeySubscription> parse_subscription(ByteView bytes) {
  ByteFieldReader fields(bytes);
  const unsigned first_byte = fields.number<std::uint8_t>();
  const ForeignKeySubscription subscription{
      static_cast<SubscriptionAction>(fields.number<std::uint8_t>()),
      read_hash(first_byte, kSubscriptionVersion, fields), fields.all_but(sizeof(std::int32_t)),
      fields.number<std::int32_t>()};
  fields.require(subscription.action <= SubscriptionAction::kRespondIfPresent);
  WEIR_TRY(fields.status("a foreign-key subscription"));
  return subscription;
}

void append_response(const ForeignKeyResponse& response, std::string& out) {
  append_version(kResponseVersion, response.hash, out);
  append_hash(response.hash, out);
  out.append(response.foreign_value.view_or_empty());
}

Result<ForeignKeyResponse> parse_response(ByteView bytes) {
  ByteFieldReader fields(bytes);
  ForeignKeyResponse response{read_hash(fields.number<std::uint8_t>(), kResponseVersion, fields)};
  if (const ByteView value = fields.all_but(0); !value.empty()) {
    response.foreign_value = value;
  }
  WEIR_TRY(fields.status("a foreign-key response"));
  return response;
}

void append_subscription_store_key(ByteView foreign_key, ByteView primary_key, std::string& out) {
  append_with_length(foreign_key, out);
  out.append(primary_key);
}

}  // namespace weir::internal

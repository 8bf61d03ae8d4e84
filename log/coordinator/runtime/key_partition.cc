#include "log/coordinator/runtime/key_partition.h"

#include <weir/runtime/assert.h>

namespace weir::log {
namespace {

// One UTF-16 code unit of Java's hash.
std::uint32_t hash_step(std::uint32_t hash, std::uint32_t unit) {
  return hash * 31U + unit;
}

// Next code point of UTF-8; malformed bytes give U+FFFD one by one, as Java's decoder does.
std::uint32_t next_code_point(std::string_view text, std::size_t& at) {
  constexpr std::uint32_t kReplacement = 0xFFFD;
  const auto byte = [&text](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const std::uint32_t first = byte(at++);
  if (first < 0x80U) {
    return first;
  }
  const std::size_t more = first >= 0xF0U ? 3 : first >= 0xE0U ? 2 : first >= 0xC2U ? 1 : 0;
  if (more == 0 || first > 0xF4U || at + more > text.size()) {
    return kReplacement;
  }
  std::uint32_t point = first & (0x3FU >> more);
  for (std::size_t i = 0; i < more; ++i) {
    if ((byte(at + i) & 0xC0U) != 0x80U) {
      return kReplacement;
    }
    point = (point << 6U) | (byte(at + i) & 0x3FU);
  }
  at += more;
  return point;
}

std::int32_t java_string_hash(std::string_view text) {
  std::uint32_t hash = 0;
  for (std::size_t at = 0; at < text.size();) {
    const std::uint32_t point = next_code_point(text, at);
    if (point >= 0x10000U) {
      hash = hash_step(hash, 0xD800U + ((point - 0x10000U) >> 10U));
      hash = hash_step(hash, 0xDC00U + ((point - 0x10000U) & 0x3FFU));
    } else {
      hash = hash_step(hash, point);
    }
  }
  return static_cast<std::int32_t>(hash);
}

}  // namespace

PartitionId partition_for_group(std::string_view group_utf8, std::int32_t partitions) {
  WEIR_ASSERT(partitions > 0);
  const std::int32_t hash = java_string_hash(group_utf8);
  const std::int32_t positive = hash == INT32_MIN ? 0 : (hash < 0 ? -hash : hash);
  return PartitionId(positive % partitions);
}

}  // namespace weir::log

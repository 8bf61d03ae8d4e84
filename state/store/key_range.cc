#include <weir/state/key_range.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::state {
namespace {

constexpr ByteView kFirstNegative = "\x80";

// The same cut between two floats, as a bound of the opposite direction. A bound of odd length is
// KeyRange::after() a key.
std::string mirrored(ByteView bound) {
  return bound.size() % 2 == 0 ? KeyRange::after(bound)
                               : std::string(bound.substr(0, bound.size() - 1));
}

KeyRange negative_part(const KeyRange& range, KeyOrder order) {
  const bool has_from = !range.from.empty();
  const bool has_to = range.to.has_value() && *range.to >= kFirstNegative;
  if (order == KeyOrder::kSigned) {
    return {.from = has_from ? range.from : std::string(kFirstNegative),
            .to = has_to ? range.to : std::nullopt,
            .reverse = range.reverse};
  }
  return {.from = has_to ? mirrored(*range.to) : std::string(kFirstNegative),
          .to = has_from ? std::optional(mirrored(range.from)) : std::nullopt,
          .reverse = !range.reverse};
}

}  // namespace

KeyRange KeyRange::with_prefix(ByteView prefix) {
  // The upper bound is the prefix without trailing 0xff bytes, plus one.
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (end.empty()) {
    return {.from = std::string(prefix)};
  }
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1U);
  return {.from = std::string(prefix), .to = std::move(end)};
}

void KeyRange::resume_after(ByteView key) {
  if (reverse) {
    to = key;
  } else {
    from = after(key);
  }
}

KeyOrder key_order_of(std::string_view serde) {
  constexpr auto kSignedSerdes =
      std::to_array<std::string_view>({"int8", "short", "integer", "long", "timestamp", "decimal"});
  if (serde == "float" || serde == "double") {
    return KeyOrder::kFloat;
  }
  return std::ranges::count(kSignedSerdes, serde) != 0 ? KeyOrder::kSigned : KeyOrder::kBytes;
}

std::vector<KeyRange> to_byte_ranges(const KeyRange& range, KeyOrder order) {
  std::vector<KeyRange> parts;
  if (order == KeyOrder::kBytes) {
    parts.push_back(range);
  } else {
    const bool has_negatives = range.from.empty() || range.from >= kFirstNegative;
    if (has_negatives) {
      parts.push_back(negative_part(range, order));
    }
    if (!range.to.has_value() || *range.to < kFirstNegative) {
      parts.push_back({.from = has_negatives ? std::string() : range.from,
                       .to = range.to.value_or(std::string(kFirstNegative)),
                       .reverse = range.reverse});
    }
  }
  std::erase_if(parts, [](const KeyRange& part) { return part.empty(); });
  if (range.reverse) {
    std::ranges::reverse(parts);
  }
  return parts;
}

}  // namespace weir::state

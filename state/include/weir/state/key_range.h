#pragma once

#include <weir/runtime/bytes.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::state {

// The serialized keys in [from, to) and the direction in which to visit them.
struct KeyRange {
  std::string from = {};               // empty: from the first key
  std::optional<std::string> to = {};  // nullopt: through the last key
  bool reverse = false;

  // All keys whose bytes start with `prefix`.
  static KeyRange with_prefix(ByteView prefix);
  // The exclusive upper bound that includes `key`.
  static std::string after(ByteView key) { return std::string(key) + '\0'; }

  // The following two use byte order.
  bool empty() const { return to.has_value() && *to <= from; }
  // Narrows the range to the keys that a scan visits after `key`.
  void resume_after(ByteView key);
};

// How the values of a key type are ordered relative to their bytes.
enum class KeyOrder {
  kBytes,   // the same order: text and unsigned integers
  kSigned,  // big-endian two's complement: the bytes of negative numbers sort last
  kFloat,   // big-endian IEEE 754: they sort last and in descending order
};

// The order of a built-in serde, by its name; kBytes for all others.
KeyOrder key_order_of(std::string_view serde);

// Translates a range whose bounds are meant in `order` into non-empty ranges in byte order.
// Scanning them one after another visits the keys in `order`. Returns none if from >= to.
std::vector<KeyRange> to_byte_ranges(const KeyRange& range, KeyOrder order);

}  // namespace weir::state

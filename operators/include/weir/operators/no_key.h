#pragma once

#include <weir/state/serde.h>

#include <compare>
#include <string>
#include <string_view>

/// @file
/// The key of results that cover all records.

namespace weir {

/// The key of the one series that `Stream::windowed_by()` computes. Printed results have no column
/// for it.
struct NoKey {
  /// All values are equal.
  friend auto operator<=>(const NoKey&, const NoKey&) = default;
};

/// One zero byte, because clients differ in how they treat an empty key.
template <>
struct Serde<NoKey> {
  static constexpr std::string_view kName = "no_key";  ///< The name of the serde.
  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() { return std::string(kName); }
  /// Appends the serialized value to `out`.
  static void write(const NoKey& /*key*/, std::string& out) { out += '\0'; }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<NoKey> read(ByteView bytes) {
    if (bytes.size() != 1 || bytes.front() != '\0') {
      return internal::malformed_value(kName, bytes);
    }
    return NoKey();
  }
};

}  // namespace weir

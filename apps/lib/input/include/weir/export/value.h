#pragma once

#include <cstdint>
#include <string_view>

/// @file
/// Views of JSON text, as a destination of `run_export()` receives them.

namespace weir {

/// A valid JSON value. Numbers keep the digits that were written.
struct ExportValue {
  /// The JSON types.
  enum class Kind : std::uint8_t {
    kNull,     ///< The value `null`.
    kBoolean,  ///< A boolean.
    kNumber,   ///< A number.
    kString,   ///< A string.
    kObject,   ///< An object.
    kArray     ///< An array.
  };

  Kind kind = Kind::kNull;         ///< The type of the value.
  std::string_view json = "null";  ///< The value as JSON text.
  /// A string's content without quotes and escapes. For the other kinds, the same as `json`.
  std::string_view text = "null";
};

/// A member of a JSON object.
struct ExportMember {
  std::string_view name;  ///< Its name.
  ExportValue value;      ///< Its value.
};

}  // namespace weir

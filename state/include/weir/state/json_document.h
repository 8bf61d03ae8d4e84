#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <nlohmann/json.hpp>

#include <string>
#include <type_traits>

// Implementation of JsonSerde for types that nlohmann::json converts.

namespace weir::internal {

// Copying and printing a document recurse, so deeper ones are refused.
inline constexpr int kJsonDepthMax = 256;

// Errors: kCorrupt, with the position of a syntax error.
Result<nlohmann::json> parse_json_document(ByteView bytes);
// Throws SerdeError for invalid UTF-8, NaN, infinity and excessive nesting.
void write_json_document(const nlohmann::json& document, std::string& out, int depth = 0);

// Whether the document has a number that some integer type cannot hold.
bool has_narrowable_number(const nlohmann::json& document);
// nlohmann::json converts 1.9 or 300 to an int8_t without an error. `converted` is the value that
// was read from `document`, as JSON again. Errors: kCorrupt.
Status check_json_integers(const nlohmann::json& document, const nlohmann::json& converted);

// Throws what the conversion of T throws.
template <class T>
Result<T> convert_json_document(const nlohmann::json& document) {
  Result<T> value(document.get<T>());
  if constexpr (std::is_convertible_v<const T&, nlohmann::json> &&
                !std::is_same_v<T, nlohmann::json>) {
    if (has_narrowable_number(document)) {
      WEIR_TRY(check_json_integers(document, *value));
    }
  }
  return value;
}

}  // namespace weir::internal

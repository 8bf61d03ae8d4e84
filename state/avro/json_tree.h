#pragma once

#include <weir/runtime/result.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace weir::avro::detail {

// Enough for a value at Limits::depth_max with a named branch at each level.
inline constexpr int kJsonLevelsMax = 600;

// A JSON document that keeps the text of its numbers, so that decimals stay exact.
struct JsonTree {
  enum class Kind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

  // Errors: kInvalidArgument.
  static Result<JsonTree> parse(std::string_view json);

  // The last member with this key; null if there is none or this is not an object.
  const JsonTree* find(std::string_view wanted) const;
  // The text of a string member; empty if there is none.
  std::string_view string_at(std::string_view wanted) const;
  std::string dump() const;
  // The start of dump(), for messages.
  std::string excerpt() const;

  Kind kind = Kind::kNull;
  std::string text;  // of a scalar; a string is unescaped
  std::string key;   // of a member
  std::vector<JsonTree> children;
};

}  // namespace weir::avro::detail

#pragma once

#include <weir/runtime/result.h>

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace weir::log {

// Parses a JSON object of the bucket and checks its "version".
// Errors: kCorrupt, kUnsupported (a later version).
Result<nlohmann::json> parse_bucket_json(std::string_view text);

// Reads the fields of JSON objects. A missing or invalid field gives a default value, so that a
// document is read straight through and checked once.
// Threading: confined to its owner.
class BucketJsonFields {
 public:
  std::int64_t integer(const nlohmann::json& object, const char* name, std::int64_t low,
                       std::int64_t high = INT64_MAX);
  std::string text(const nlohmann::json& object, const char* name);
  // A string of hexadecimal digits.
  std::uint64_t hex(const nlohmann::json& object, const char* name, std::size_t digits);
  // Null if it is missing or has another type.
  const nlohmann::json* find(const nlohmann::json& object, const char* name,
                             nlohmann::json::value_t type);
  void reject(const char* name);

  // Errors: kCorrupt, for the first invalid field.
  Status status() const;

 private:
  const char* invalid_ = nullptr;
};

}  // namespace weir::log

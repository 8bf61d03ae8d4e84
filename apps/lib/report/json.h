#pragma once

#include <weir/runtime/types.h>

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>

namespace weir::report {

// A JSON value whose objects keep the order in which their keys were added. Print it only with
// json_text(), never with dump(). A file that builds values includes "apps/lib/report/json_values.h".
using Json = nlohmann::ordered_json;

// How json_text() prints the values of wide().
enum class WideIntegers {
  kNumbers,  // `weir -o json`
  kStrings,  // /api/v1: JavaScript rounds numbers above 2^53
};

// A 64-bit quantity: an offset, a count of records, a size in bytes or a timestamp.
Json wide(std::int64_t value);
Json wide(std::uint64_t value);
Json wide(Offset value);

// Text that is valid JSON already, and is printed unchanged.
Json raw_json(const std::string& text);

// One line without spaces. In strings and keys, each byte that is not UTF-8 becomes U+FFFD. A
// floating-point number that is not finite becomes null.
std::string json_text(const Json& value, WideIntegers integers = WideIntegers::kNumbers);

}  // namespace weir::report

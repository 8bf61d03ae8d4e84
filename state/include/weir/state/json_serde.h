#pragma once

#include <weir/state/serde.h>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <exception>
#include <string>
#include <string_view>

namespace weir {

namespace internal {

// Copying and printing a document recurse, so deeper ones are refused.
inline constexpr int kJsonDepthMax = 256;

// False for excessive nesting, and for NaN and infinity, which would be written as null.
inline bool is_storable_json(const nlohmann::json& document, int depth = 0) {
  if (!document.is_structured()) {
    return !document.is_number_float() || std::isfinite(document.get<double>());
  }
  return depth < kJsonDepthMax &&
         std::all_of(
             document.begin(), document.end(),
             [depth](const nlohmann::json& child) { return is_storable_json(child, depth + 1); });
}

}  // namespace internal

// Compact UTF-8 JSON with sorted object keys, for any type that nlohmann::json can convert:
//
//   struct Order { std::string item; std::int64_t cents; };
//   NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Order, item, cents)
//   template <> struct weir::Serde<Order> : weir::JsonSerde<Order> {};
template <class T>
struct JsonSerde {
  static constexpr std::string_view kName = "json";
  static std::string type_layout() { return std::string(kName); }

  // Throws SerdeError for invalid UTF-8, NaN, infinity and more than 256 levels of nesting.
  static void write(const T& value, std::string& out) {
    try {
      const nlohmann::json& document = value;
      if (!internal::is_storable_json(document)) {
        internal::throw_serde_error(
            "cannot write JSON: the value contains NaN or infinity, or is nested too deeply");
      }
      out += document.dump();
    } catch (const nlohmann::json::exception& cause) {
      internal::throw_serde_error(std::string("cannot write JSON: ").append(cause.what()));
    }
  }

  // Errors: kCorrupt, with the position of a syntax error or the name of a missing member.
  static Result<T> read(ByteView bytes) {
    try {
      const nlohmann::json document = nlohmann::json::parse(bytes);
      if (!internal::is_storable_json(document)) {
        return Error(Errc::kCorrupt, "cannot read JSON: it is nested too deeply");
      }
      return Result<T>(document.get<T>());
    } catch (const std::exception& cause) {
      return Error(Errc::kCorrupt, std::string("cannot read JSON: ").append(cause.what()));
    }
  }
};

template <>
struct Serde<nlohmann::json> : JsonSerde<nlohmann::json> {};

}  // namespace weir

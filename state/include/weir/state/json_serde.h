#pragma once

#include <weir/state/serde.h>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <exception>
#include <map>
#include <set>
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

// The numbers of a document by member path. Array indexes are left out, because sets reorder.
using JsonNumbers = std::map<std::string, std::set<long double>>;
inline void collect_numbers(const nlohmann::json& node, const std::string& path,
                            JsonNumbers& integers, JsonNumbers& floats) {
  if (node.is_number()) {
    (node.is_number_float() ? floats : integers)[path].insert(node.get<long double>());
  } else if (node.is_structured()) {
    for (const auto& child : node.items()) {
      collect_numbers(child.value(), node.is_object() ? path + "/" + child.key() : path, integers,
                      floats);
    }
  }
}

// nlohmann::json converts 1.9 or 300 to an int8_t without an error. `converted` is the value that
// was read from `document`, as JSON again.
inline Status check_json_integers(const nlohmann::json& document, const nlohmann::json& converted) {
  JsonNumbers given;
  JsonNumbers integers;
  JsonNumbers floats;
  collect_numbers(document, "", given, given);
  collect_numbers(converted, "", integers, floats);
  for (const auto& [path, kept] : integers) {
    for (const long double number : given[path]) {
      const bool fits_any_integer =
          number >= 0 && number <= INT8_MAX && number == std::floor(number);
      if (!fits_any_integer && !floats.contains(path) && !kept.contains(number)) {
        return Error(Errc::kCorrupt,
                     "cannot read JSON: the number at '" + path +
                         "' does not fit its integer type; correct it or use a wider type");
      }
    }
  }
  return {};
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

  // Errors: kCorrupt, with the position of a syntax error or the name of a member that is missing
  // or out of range.
  static Result<T> read(ByteView bytes) {
    try {
      const nlohmann::json document = nlohmann::json::parse(bytes);
      if (!internal::is_storable_json(document)) {
        return Error(Errc::kCorrupt, "cannot read JSON: it is nested too deeply");
      }
      Result<T> value(document.get<T>());
      if constexpr (std::is_convertible_v<const T&, nlohmann::json> &&
                    !std::is_same_v<T, nlohmann::json>) {
        WEIR_TRY(internal::check_json_integers(document, *value));
      }
      return value;
    } catch (const std::exception& cause) {
      const std::string hint = internal::registry_prefix_hint(bytes);
      return Error(Errc::kCorrupt, "cannot read JSON: " + (hint.empty() ? cause.what() : hint));
    }
  }
};

template <>
struct Serde<nlohmann::json> : JsonSerde<nlohmann::json> {};

}  // namespace weir

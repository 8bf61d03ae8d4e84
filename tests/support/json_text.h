#pragma once

#include <nlohmann/json.hpp>

#include <concepts>
#include <string>

namespace nlohmann {

// EXPECT_EQ(text, json["name"]): clang takes none of the library's operators for it.
template <std::same_as<json> Json>
bool operator==(const std::string& text, const Json& value) {
  return value.is_string() && value.template get_ref<const std::string&>() == text;
}

}  // namespace nlohmann

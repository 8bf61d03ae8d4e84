#pragma once

#include "apps/lib/report/json.h"

#include <nlohmann/json.hpp>

#include <optional>
#include <string>

// For the files that build JSON values. Headers include "apps/lib/report/json.h", which is much cheaper.

namespace weir::report {

template <typename T>
Json wide(const std::optional<T>& value) {
  return value ? wide(*value) : Json();
}

template <typename T>
Json or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

inline Json null_if_empty(const std::string& text) {
  return text.empty() ? Json() : Json(text);
}

// The array of `convert(item)` for each item.
template <typename Items, typename Convert>
Json array_of(const Items& items, const Convert& convert) {
  Json array = Json::array();
  for (const auto& item : items) {
    array.push_back(convert(item));
  }
  return array;
}

}  // namespace weir::report

#pragma once

#include <algorithm>
#include <string_view>

namespace weir::internal {

// Whether `text` is `lower_case` in any mix of ASCII cases. Independent of the locale.
inline bool equals_ignoring_case(std::string_view text, std::string_view lower_case) {
  return std::ranges::equal(text, lower_case, [](char given, char lower) {
    return (given >= 'A' && given <= 'Z' ? given - 'A' + 'a' : given) == lower;
  });
}

}  // namespace weir::internal

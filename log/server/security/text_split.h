#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

namespace weir::log {

// The parts between separators, including empty ones. There is always at least one.
inline std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t start = 0; start <= text.size();) {
    const std::size_t end = std::min(text.find(separator, start), text.size());
    parts.push_back(text.substr(start, end - start));
    start = end + 1;
  }
  return parts;
}

// The parts without surrounding white space. Empty ones are omitted.
inline std::vector<std::string_view> list_items(std::string_view text, char separator) {
  constexpr std::string_view kBlank = " \t\r";
  std::vector<std::string_view> items;
  for (const std::string_view part : split_at(text, separator)) {
    if (const std::size_t first = part.find_first_not_of(kBlank); first != std::string_view::npos) {
      items.push_back(part.substr(first, part.find_last_not_of(kBlank) + 1 - first));
    }
  }
  return items;
}

}  // namespace weir::log

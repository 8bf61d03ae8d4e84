#include "state/serde/json_number_texts.h"

#include "state/serde/scaled_number.h"

#include <algorithm>
#include <charconv>

namespace weir::internal {

void JsonNumberTexts::read_all() {
  bool is_in_string = false;
  while (!unread_.empty()) {
    const char first = unread_.front();
    std::size_t size = first == '\\' ? 2 : 1;
    if (first == '"') {
      is_in_string = !is_in_string;
    } else if (!is_in_string && (first == '-' || (first >= '0' && first <= '9'))) {
      double nearest = 0;  // stays for a number that is too small
      const char* const end =
          std::from_chars(unread_.data(), unread_.data() + unread_.size(), nearest).ptr;
      size = static_cast<std::size_t>(end - unread_.data());
      texts_[nearest].insert(unread_.substr(0, size));
    }
    unread_.remove_prefix(std::clamp<std::size_t>(size, 1, unread_.size()));
  }
}

std::optional<std::string_view> JsonNumberTexts::find(double nearest, int scale) {
  read_all();
  const auto found = texts_.find(nearest);
  if (found == texts_.end()) {
    return std::nullopt;
  }
  const std::string_view first = *found->second.begin();
  const bool is_certain = std::ranges::all_of(found->second, [&](std::string_view text) {
    return parse_scaled(text, scale) == parse_scaled(first, scale);
  });
  return is_certain ? std::optional(first) : std::nullopt;
}

}  // namespace weir::internal

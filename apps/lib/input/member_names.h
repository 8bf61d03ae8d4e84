#pragma once

#include <algorithm>
#include <functional>
#include <string_view>

namespace weir::cli {

// How well the name of a column fits that of a member. "Order ID" and "order_id" are similar, and
// "CO(GT)" and "co_gt" have the same letters.
enum class NameMatch { kNone, kLetters, kSimilar, kExact };
NameMatch match_names(std::string_view a, std::string_view b);

// The first element whose name fits best, or the end.
template <class Range, class NameOf>
auto find_named(Range& range, std::string_view name, NameOf name_of) {
  if (const auto exact = std::ranges::find(range, name, name_of); exact != range.end()) {
    return exact;
  }
  const auto match = [&](const auto& one) { return match_names(std::invoke(name_of, one), name); };
  const auto best = std::ranges::max_element(range, {}, match);
  return best != range.end() && match(*best) != NameMatch::kNone ? best : range.end();
}

}  // namespace weir::cli

#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <vector>

namespace weir::state {

// Sorts by `number_of(item)`, a std::uint32_t; stable. A pass for each byte that the largest number
// has, and no comparison to be guessed wrong. Takes the room of `items` once more.
template <class Item, class NumberOf>
void radix_sort(std::vector<Item>& items, NumberOf number_of) {
  if (items.size() < 2) {
    return;
  }
  std::uint64_t bits = 0;
  for (const Item& item : items) {
    bits |= std::uint32_t{number_of(item)};
  }
  std::vector<Item> sorted(items.size());
  for (unsigned shift = 0; (bits >> shift) != 0; shift += 8) {
    const auto digit = [&](const Item& item) { return (number_of(item) >> shift) & 0xffU; };
    std::array<std::size_t, 257> starts{};
    for (const Item& item : items) {
      ++starts[digit(item) + 1];
    }
    std::partial_sum(starts.begin(), starts.end(), starts.begin());
    for (const Item& item : items) {
      sorted[starts[digit(item)]++] = item;
    }
    items.swap(sorted);
  }
}

}  // namespace weir::state

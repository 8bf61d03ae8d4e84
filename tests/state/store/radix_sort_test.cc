#include "state/store/radix_sort.h"

#include "tests/support/size_of_run.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

namespace weir::state::radix_sort_test {
namespace {

TEST(RadixSort, OrdersNumbersOfEveryWidthAndKeepsEqualOnesAsTheyStood) {
  const std::uint64_t seed = weir::testing::seed_of_run();
  Rng rng(seed);
  for (unsigned width = 0; width <= 32; ++width) {
    for (const int count : {0, 1, 2, 600}) {
      std::vector<std::pair<std::uint32_t, int>> items;
      for (int i = 0; i < count; ++i) {
        items.emplace_back(static_cast<std::uint32_t>(rng.next() % (1ULL << width)), i);
      }
      auto expected = items;
      std::sort(expected.begin(), expected.end());

      radix_sort(items, [](const auto& item) { return item.first; });

      ASSERT_EQ(items, expected) << "WEIR_TEST_SEED=" << seed;
    }
  }
}

}  // namespace
}  // namespace weir::state::radix_sort_test

#include "state/store/tagged_table.h"

#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <set>

namespace weir::state::tagged_table_test {

// Keys share hashes, which include 0 and crowd around the end of the table.
TEST(TaggedTable, EqualsASetWhileItGrowsAndShrinks) {
  Rng rng(weir::testing::given_seed().value_or(1));
  TaggedTable<std::uint64_t> table;
  std::set<std::uint64_t> model;
  for (int step = 0; step < 20'000; ++step) {
    const std::uint64_t key = rng.below(300);
    const std::uint64_t hash = ((key / 2 * 3) - 90) << 32U;
    const std::uint64_t* found = table.find(hash, [&](std::uint64_t item) { return item == key; });
    ASSERT_EQ(found != nullptr, model.contains(key)) << step;
    const bool adds = (step / 2'000 % 2 == 0) != rng.chance(1, 50);
    if (adds && model.insert(key).second) {
      table.insert(hash, key);
    } else if (!adds && model.erase(key) > 0) {
      table.erase(found);
    }
  }
}

}  // namespace weir::state::tagged_table_test

#include "tests/state/store/store_world.h"

#include <weir/runtime/rng.h>

namespace weir::state::testing::warming_test {
namespace {

using Model = std::map<std::string, std::string>;

void change_some(StoreWorld& world, Model& model, Rng& rng, int count) {
  for (int i = 0; i < count; ++i) {
    const std::string key = std::to_string(rng.below(300));
    if (rng.chance(1, 3)) {
      world.remove(key);
      model.erase(key);
    } else {
      model[key] = std::to_string(rng.next());
      world.put(key, model[key]);
    }
  }
}

void commit_and_checkpoint(StoreWorld& world) {
  ASSERT_TRUE(world.commit().ok() && world.store->begin_checkpoint().ok() &&
              world.store->wait_checkpoint().ok());
}

class Warming : public ::testing::TestWithParam<std::size_t> {};

TEST_P(Warming, InSlicesBetweenCommitsAndRollbacksLosesAndRevivesNoKey) {
  Rng rng(GetParam());
  StoreWorld world({.name = "hot", .hot_bytes_max = GetParam(), .rocksdb = true});
  Model model;
  change_some(world, model, rng, 600);
  commit_and_checkpoint(world);
  world.crash();
  ASSERT_TRUE(world.store->is_warming());

  while (world.store->is_warming()) {
    Model aborted;
    change_some(world, aborted, rng, 5);
    ASSERT_TRUE(world.store->write_changelog(world.sink, 0, PartitionId(0)).ok());
    world.store->roll_back();
    change_some(world, model, rng, 10);
    ASSERT_TRUE(world.store->warm_some(10).ok());
    commit_and_checkpoint(world);
  }

  for (int i = 0; i < 300; ++i) {
    EXPECT_EQ(world.get(std::to_string(i)).value_or(""), model[std::to_string(i)]) << i;
  }
}

INSTANTIATE_TEST_SUITE_P(HotBytes, Warming, ::testing::Values(15'000, 30'000, 1'000'000));

}  // namespace
}  // namespace weir::state::testing::warming_test

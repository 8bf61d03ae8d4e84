#include "state/store/cold_rows.h"

#include "tests/state/store/store_world.h"

#include <weir/state/timed_store.h>

#include <gtest/gtest.h>

#include <string>

namespace weir::state::cold_rows_test {
namespace {

std::uint64_t hash_of(int number) {
  return KeyValueStore::hash(std::to_string(number));
}

TEST(ColdRows, NeverDeniesARowAlsoBeyondItsBound) {
  ColdRows cold;
  for (int i = 0; i < 20'000; ++i) {
    cold.add(hash_of(i), i, 20'000);
  }
  int false_positives = 0;
  for (int i = 0; i < 20'000; ++i) {
    ASSERT_TRUE(cold.may_contain(hash_of(i), i));
    ASSERT_FALSE(cold.may_contain(hash_of(i), 20'000));
    false_positives += cold.may_contain(hash_of(-1 - i), 19'000) ? 1 : 0;
  }
  EXPECT_LT(false_positives, 200);
}

TEST(ColdRows, SpareTheCheckpointReadsOfNewKeys) {
  testing::StoreWorld world({.name = "small", .hot_bytes_max = 200'000});
  for (int i = 0; i < 8'000; ++i) {
    world.put(std::to_string(i), "value");
    ASSERT_TRUE(i % 100 != 99 || world.commit().ok());
  }
  EXPECT_GT(world.store->metrics().evictions.value(), 4'000);
  EXPECT_LT(world.store->metrics().loads.value(), 100);
  for (int i = 0; i < 8'000; i += 7) {
    ASSERT_EQ(world.get(std::to_string(i)), "value");
  }
}

TEST(ColdRows, SpareTheCheckpointReadsOfNewRowsInAJoinWindow) {
  testing::StoreWorld world({.name = "small",
                             .hot_bytes_max = 200'000,
                             .schema = {.kind = StoreKind::kWindowWithDuplicates}});
  WindowByteStore windows(*world.store);
  for (int i = 0; i < 4'000; ++i) {
    ASSERT_TRUE(windows.put(std::to_string(i % 1000), i, ByteView("value"), i).value());
    ASSERT_TRUE(i % 100 != 99 || world.commit().ok());
  }
  EXPECT_GT(world.store->metrics().evictions.value(), 2'000);
  EXPECT_EQ(world.store->metrics().loads.value(), 0);
  int rows = 0;
  for (int key = 0; key < 1000; ++key) {
    ASSERT_TRUE(
        windows.fetch(std::to_string(key), {}, [&](const TimedRow&) { return ++rows > 0; }).ok());
  }
  EXPECT_EQ(rows, 4'000);
}

}  // namespace
}  // namespace weir::state::cold_rows_test

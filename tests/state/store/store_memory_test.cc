#include "state/store/store_memory.h"

#include "tests/state/store/store_world.h"

#include <weir/state/table_memory.h>
#include <weir/state/timed_store.h>

#include <gtest/gtest.h>

#include <array>
#include <numeric>
#include <string>
#include <sys/mman.h>
#include <unistd.h>

namespace weir::state::store_memory_test {
namespace {

using testing::StoreWorld;

constexpr std::int64_t kBudget = 1'000'000;

std::size_t charged() {
  return MemoryBudget::process().used(MemoryUse::kStores);
}

// Writes as a task does, with a commit whenever the store asks for one. Returns the peak charge.
std::size_t write_rows(StoreWorld& world, int from, int to) {
  std::size_t peak = 0;
  for (int i = from; i < to; ++i) {
    world.put(std::to_string(i), "value of " + std::to_string(i));
    peak = std::max(peak, charged());
    if (world.store->needs_early_commit() || i + 1 == to) {
      EXPECT_TRUE(world.commit().ok());
    }
  }
  return peak;
}

TEST(StoreMemoryPlan, MeetsModestDemandsAndDividesTheRestByActivity) {
  const std::array<MemoryDemand, 4> demands{
      {{1'000, 1e6}, {SIZE_MAX / 2, 3e5}, {SIZE_MAX / 2, 1e5}, {SIZE_MAX / 2, 0}}};
  const std::vector<std::size_t> planned = plan_store_memory(demands, 1'000'000);
  EXPECT_EQ(planned[0], 1'000U);
  EXPECT_NEAR(static_cast<double>(planned[1]) / static_cast<double>(planned[2]), 2.8, 0.3);
  EXPECT_GT(planned[3], 0U);
  EXPECT_LT(planned[3], planned[2] / 4);
  const std::size_t copies = (planned[1] + planned[2]) * 3 / 4;
  EXPECT_NEAR(static_cast<double>(std::reduce(planned.begin(), planned.end()) + copies), 1e6, 2e3);
}

TEST(StoreMemory, KeepsAStoreWithinTheBudgetAndLosesNoRow) {
  StoreWorld world(
      {.name = "", .hot_bytes_max = INT64_MAX, .rocksdb = true, .memory_max_bytes = 3 * kBudget});
  EXPECT_LT(write_rows(world, 0, 40'000), 3 * kBudget);
  EXPECT_LT(world.store->entries(), 20'000U);
  for (int i = 0; i < 40'000; i += 41) {
    ASSERT_EQ(world.get(std::to_string(i)), "value of " + std::to_string(i));
  }
}

TEST(StoreMemory, MovesMemoryFromAnIdleStoreToABusyOne) {
  StoreWorld idle({.name = "", .memory_max_bytes = kBudget});
  StoreWorld busy({});
  write_rows(idle, 0, 5'000);
  const auto scan = idle.store->scan({}, std::nullopt).value();
  EXPECT_GT(idle.store->bytes_used(), kBudget / 4);
  for (int round = 0; round < 40; ++round) {
    EXPECT_LT(write_rows(busy, round * 1'000, (round + 1) * 1'000), kBudget);
    ASSERT_TRUE(idle.store->poll_checkpoint().ok());
  }
  EXPECT_GT(busy.store->entries(), 2 * idle.store->entries());
  int rows = 0;
  for (; scan->valid(); scan->next()) {
    ASSERT_EQ(scan->value(), "value of " + std::string(scan->key()));
    ++rows;
  }
  EXPECT_EQ(rows, 5'000);
}

TEST(StoreMemory, FreesTheTableWhenTheBudgetFalls) {
  StoreWorld world({.name = "", .schema = {.kind = StoreKind::kWindowWithDuplicates}});
  WindowByteStore windows(*world.store);
  for (int i = 0; i < 8'000; ++i) {
    ASSERT_TRUE(windows.put(std::to_string(i % 1'000), i, ByteView("value"), i).value());
  }
  ASSERT_TRUE(world.commit().ok());
  EXPECT_GT(charged(), kBudget);
  const MemoryBudget::Limit limit(kBudget / 2);
  ASSERT_TRUE(world.store->poll_checkpoint().ok());
  EXPECT_LT(charged(), kBudget / 2);
  EXPECT_GT(world.store->entries(), 100U);
  int rows = 0;
  for (int key = 0; key < 1'000; ++key) {
    ASSERT_TRUE(
        windows.fetch(std::to_string(key), {}, [&](const TimedRow&) { return ++rows > 0; }).ok());
  }
  EXPECT_EQ(rows, 8'000);
}

TEST(StoreMemory, KeepsFrequentlyUsedRowsWhileOthersPassThrough) {
  StoreWorld world({.name = "", .memory_max_bytes = kBudget});
  write_rows(world, 0, 100);
  for (int round = 1; round < 30; ++round) {
    for (int i = 0; i < 100; ++i) {
      ASSERT_NE(world.store->find(std::to_string(i), KeyValueStore::hash(std::to_string(i))),
                nullptr)
          << "round " << round;
    }
    write_rows(world, round * 500, (round + 1) * 500);
  }
  EXPECT_GT(world.store->metrics().evictions.value(), 9'000U);
}

TEST(StoreMemory, DeletesExpiredRowsAsFastAsTheyAreWrittenAndWithinTheBudget) {
  StoreWorld world({.name = "",
                    .schema = {.kind = StoreKind::kWindow, .retention_ms = 1, .is_aligned = true},
                    .memory_max_bytes = kBudget});
  WindowByteStore windows(*world.store);
  constexpr int kKeys = 10'000;
  std::size_t peak = 0;
  for (int i = 0; i < 4 * kKeys; ++i) {
    const Timestamp start = Timestamp{10} * (i / kKeys);
    ASSERT_TRUE(windows.put(std::to_string(i % kKeys), start, ByteView("v"), start).value());
    if (world.store->needs_early_commit() || i + 1 == 4 * kKeys) {
      ASSERT_TRUE(world.store->write_changelog(world.sink, 0, PartitionId(0)).ok());
      peak = std::max(peak, world.store->bytes_used());
      ASSERT_TRUE(world.commit().ok());
    }
  }
  EXPECT_LT(peak, kBudget * 3 / 4);
  EXPECT_EQ(world.sink.fold().size(), kKeys);
}

TEST(StoreMemory, CountsAStoreThatCannotEvictAndRefusesNothing) {
  StoreWorld world({.name = "", .mode = StoreMode::kMemory, .memory_max_bytes = 100'000});
  write_rows(world, 0, 3'000);
  EXPECT_EQ(world.store->entries(), 3'000U);
  EXPECT_EQ(world.store->metrics().promotes.value(), 1U);
  EXPECT_GT(charged(), 3'000U * 64);
  world.store.reset();
  EXPECT_EQ(charged(), 0U);
}

TEST(StoreMemory, ATableDoesNotTakeTheRestOfItsLastHugePage) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const std::size_t bytes = internal::kHugePageBytes + page;
  const internal::TableArray<char> table(bytes);
  unsigned char is_resident = 0;
  EXPECT_EQ(::mincore(table.data() + bytes - page, page, &is_resident), 0);
  EXPECT_NE(::mincore(table.data() + bytes, page, &is_resident), 0) << "the next page is mapped";
}

}  // namespace
}  // namespace weir::state::store_memory_test

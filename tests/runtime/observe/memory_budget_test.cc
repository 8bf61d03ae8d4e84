#include <weir/runtime/memory_budget.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <vector>

namespace weir::memory_budget_test {
namespace {

using ::testing::HasSubstr;

constexpr std::int64_t kMiB = 1 << 20;

TEST(MemoryBudget, AppliesTheSmallestLimitThatExists) {
  MemoryBudget budget(100 * kMiB);
  const MemoryBudget::Limit unset(0, budget);
  EXPECT_FALSE(budget.is_configured());
  {
    const MemoryBudget::Limit large(400 * kMiB, budget);
    EXPECT_EQ(budget.max_bytes(), 400 * kMiB);
    std::optional<MemoryBudget::Limit> small(std::in_place, 64 * kMiB, budget);
    EXPECT_EQ(budget.max_bytes(), 64 * kMiB);
    small.reset();
    EXPECT_EQ(budget.max_bytes(), 400 * kMiB);
    EXPECT_TRUE(budget.is_configured());
  }
  EXPECT_EQ(budget.max_bytes(), 100 * kMiB);
}

TEST(MemoryBudget, GivesTheStoresWhatTheOtherUsesLeave) {
  MemoryBudget budget(256 * kMiB);
  EXPECT_EQ(budget.share(MemoryUse::kStores), 256 * kMiB);
  MemoryCharge fetched(MemoryUse::kFetch, budget);
  {
    MemoryCharge produced(MemoryUse::kProduce, budget);
    produced.set(6 * kMiB);
    fetched.set(16 * kMiB);
    EXPECT_TRUE(budget.is_full(MemoryUse::kFetch));
    fetched.set(10 * kMiB);
    EXPECT_FALSE(budget.is_full(MemoryUse::kFetch));
    EXPECT_EQ(budget.share(MemoryUse::kStores), 240 * kMiB);
  }
  EXPECT_EQ(budget.share(MemoryUse::kStores), 246 * kMiB);
  fetched.set(1000 * kMiB);
  EXPECT_EQ(budget.share(MemoryUse::kStores), 32 * kMiB);
}

TEST(MemoryBudget, SharesAddUpToTheLimitWhenAllAreTaken) {
  MemoryBudget budget(256 * kMiB);
  std::array<std::optional<MemoryCharge>, kMemoryUses> charges;
  for (std::size_t i = 1; i < kMemoryUses; ++i) {
    const auto use = static_cast<MemoryUse>(i);
    charges.at(i).emplace(use, budget).set(budget.share(use));
  }
  std::size_t sum = 0;
  for (std::size_t i = 0; i < kMemoryUses; ++i) {
    sum += budget.share(static_cast<MemoryUse>(i));
  }
  EXPECT_EQ(sum, 256 * kMiB);
}

TEST(MemoryBudget, ReportsEachUse) {
  MemoryBudget budget(4096);
  MemoryCharge charge(MemoryUse::kOrdering, budget);
  charge.set(100);
  std::vector<MetricSample> samples;
  budget.collect(samples);
  const std::string text = prometheus_text(samples);
  EXPECT_THAT(text, HasSubstr("weir_memory_max_bytes 4096\n"));
  EXPECT_THAT(text, HasSubstr("weir_memory_used_bytes{use=\"ordering\"} 100\n"));
  EXPECT_THAT(text, HasSubstr("weir_memory_used_bytes{use=\"stores\"} 0\n"));
}

}  // namespace
}  // namespace weir::memory_budget_test

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/state/json_serde.h>
#include <weir/weir.h>

#include <gtest/gtest.h>

// The pipeline of apps/examples/sales.cc; pages_test.py keeps the two identical.
struct Sale {
  std::string item;
  std::int64_t cents = 0;
};
WEIR_JSON(Sale, item, cents)

inline constexpr weir::Topic<std::string, Sale> kSales{"sales"};
inline constexpr weir::Topic<std::string, std::int64_t> kRevenue{"revenue"};
inline constexpr weir::KvStore<std::string, std::int64_t> kTotals{"totals"};

inline weir::Topology revenue_by_item() {
  weir::StreamBuilder builder;
  builder.from(kSales)
      .filter([](const Sale& sale) { return sale.cents > 0; })
      .group_by([](const Sale& sale) { return sale.item; })
      .aggregate(
          kTotals, [] { return std::int64_t{0}; },
          [](const Sale& sale, std::int64_t total) { return total + sale.cents; })
      .to(kRevenue);
  return std::move(builder).build();
}

TEST(Tutorial, SumsPositiveSalesByItem) {
  weir::testing::TopologyTestDriver driver(revenue_by_item());
  ASSERT_TRUE(driver.pipe(kSales, "london", Sale{"tea", 250}, /*timestamp=*/0).ok());
  ASSERT_TRUE(driver.pipe(kSales, "paris", Sale{"tea", -100}, 1).ok());
  ASSERT_TRUE(driver.pipe(kSales, "paris", Sale{"tea", 300}, 2).ok());

  EXPECT_EQ(driver.get(kTotals, "tea"), 550);
  const auto updates = driver.read_all(kRevenue);
  ASSERT_EQ(updates.size(), 2U);
  EXPECT_EQ(updates[0].value, 250);
  EXPECT_EQ(updates[1].value, 550);
}

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/state/json_serde.h>
#include <weir/weir.h>

#include <gtest/gtest.h>

// The pipeline of apps/examples/cafe.cc; pages_test.py keeps the two identical.
struct CafeOrder {
  std::string item;
  std::int64_t cents = 0;
  std::chrono::sys_time<std::chrono::milliseconds> time;
};
WEIR_JSON(CafeOrder, item, cents, time)

struct Takings {
  std::int64_t cents = 0;
  std::int64_t orders = 0;
};
WEIR_JSON(Takings, cents, orders)

inline constexpr weir::Topic<std::string, CafeOrder> kOrders{"orders"};  // by shop
inline constexpr weir::Topic<weir::Windowed<std::string>, Takings> kTakings{"takings"};
inline constexpr weir::WindowStore<std::string, Takings> kMinutes{"minutes"};

inline void add_takings(weir::StreamBuilder& builder) {
  builder.from(kOrders, &CafeOrder::time)
      .group_by_key()
      .windowed_by(weir::TimeWindows::tumbling(std::chrono::minutes(1),
                                               weir::Grace{std::chrono::seconds(10)}))
      .emit(weir::Emit::kOnClose)
      .aggregate(
          kMinutes, [] { return Takings{}; },
          [](const CafeOrder& order, const Takings& sum) {
            return Takings{.cents = sum.cents + order.cents, .orders = sum.orders + 1};
          })
      .to(kTakings);
}

TEST(Cafe, EmitsAMinuteOnceItsGracePeriodHasPassed) {
  weir::StreamBuilder builder;
  add_takings(builder);
  weir::testing::TopologyTestDriver driver(std::move(builder).build());
  const auto order = [&](int second, std::int64_t cents) {
    const std::chrono::sys_seconds time{std::chrono::seconds(second)};
    return driver.pipe(kOrders, "london", CafeOrder{"tea", cents, time}, /*timestamp=*/0).ok();
  };

  ASSERT_TRUE(order(5, 250));
  ASSERT_TRUE(order(65, 400));  // the second minute
  ASSERT_TRUE(order(50, 300));  // out of order, but within the grace period
  EXPECT_TRUE(driver.read_all(kTakings).empty());

  ASSERT_TRUE(order(70, 100));  // closes the first minute
  ASSERT_TRUE(order(55, 900));  // late
  const auto results = driver.read_all(kTakings);
  ASSERT_EQ(results.size(), 1U);
  EXPECT_EQ(results[0].key->key, "london");
  EXPECT_EQ(results[0].key->start, 0);
  EXPECT_EQ(results[0].value->cents, 550);
  EXPECT_EQ(driver.dropped(), 1U);
}

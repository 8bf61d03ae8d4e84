#include "tests/operators/upgrade/upgrade_world.h"

#include <weir/state/json_serde.h>

namespace weir::json_upgrade_test {

struct Converted {
  std::int32_t count = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Converted, count)
struct Described {
  std::int32_t count = 0;
};
BOOST_DESCRIBE_STRUCT(Described, (), (count))
struct Extended {
  std::int64_t count = 0;
  std::optional<std::string> note = {};
};
BOOST_DESCRIBE_STRUCT(Extended, (), (count, note))

}  // namespace weir::json_upgrade_test

template <>
struct weir::Serde<weir::json_upgrade_test::Converted> : JsonSerde<json_upgrade_test::Converted> {};
template <>
struct weir::Serde<weir::json_upgrade_test::Described> : JsonSerde<json_upgrade_test::Described> {};
template <>
struct weir::Serde<weir::json_upgrade_test::Extended> : JsonSerde<json_upgrade_test::Extended> {};

namespace weir::json_upgrade_test {

using test::each_has;
using test::UpgradeWorld;

template <class T>
Topology json_counter(StreamBuilder b = StreamBuilder()) {
  b.from(UpgradeWorld::kIn)
      .group_by_key()
      .aggregate(
          KvStore<std::string, T>{"counts"}, [] { return T{}; },
          [](const std::string& /*value*/, T total) {
            ++total.count;
            return total;
          })
      .to_stream()
      .map_values([](const T& total) { return std::int64_t{total.count}; })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

TEST(JsonUpgrade, KeepsStateThroughCompatibleChangesOnly) {
  UpgradeWorld world;
  std::int64_t count = 0;
  for (const Topology& program :
       {json_counter<Converted>(), json_counter<Described>(), json_counter<Extended>()}) {
    world.send("a");
    EXPECT_EQ(world.run(program), each_has("a", ++count));
  }
  EXPECT_THAT(world.refusal(json_counter<Described>()),
              ::testing::HasSubstr("to json<object<count<int32>>>. Convert the values"));
}

TEST(JsonUpgrade, RunsADeclaredConversionOnce) {
  for (const Topology& first : {json_counter<Converted>(), json_counter<Described>()}) {
    UpgradeWorld world;
    world.send("a");
    world.run(first);
    for (const std::int64_t expected : {11, 12}) {
      StreamBuilder b;
      b.upgrade<Described>(KvStore<std::string, Extended>{"counts"}, [](const Described& old) {
        return Extended{std::int64_t{10} * old.count};
      });
      world.send("a");
      EXPECT_EQ(world.run(json_counter<Extended>(b)), each_has("a", expected));
    }
  }
}

}  // namespace weir::json_upgrade_test

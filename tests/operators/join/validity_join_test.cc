#include "tests/operators/support/model_world.h"
#include "tests/operators/timers/crashing_world.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <tuple>

namespace weir::test::validity_join_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::TopologyTestDriver;

constexpr Topic<Text, Text> kLeft{"left"};
constexpr Topic<Text, Text> kRight{"right"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr Timestamp kGraceMs = 20;

struct Variant {
  bool is_bounded = true;
  bool unique_left = false;
};

// A left value starts with the end of its validity.
Timestamp end_of(const Text& left) {
  return std::stoll(left);
}
Text pair_of(const Text& left, const Text& right) {
  return left + "/" + right;
}
Text same_key(const Text& key, const Text& /*value*/) {
  return key;
}

Topology joined(Variant variant) {
  StreamBuilder builder;
  const auto left = builder.from(kLeft).select_key(same_key);
  const auto right = builder.from(kRight).select_key(same_key);
  const ValidityJoined options{.name = "j", .unique_left = variant.unique_left};
  const JoinUntil until{end_of, Grace{std::chrono::milliseconds(kGraceMs)}};
  (variant.is_bounded ? left.join(right, until, pair_of, options)
                      : left.join(right, kJoinForever, pair_of, options))
      .to(kOut);
  return std::move(builder).build();
}

std::vector<Text> results(TopologyTestDriver& driver) {
  std::vector<Text> all;
  for (const auto& record : driver.read_all(kOut)) {
    all.push_back(record.value.value());
  }
  return all;
}

TEST(ValidityJoin, IncludesBothBoundsAndForgetsRecordsAfterTheGracePeriod) {
  TopologyTestDriver driver(joined({}));
  ASSERT_TRUE(driver.pipe(kRight, "a", "early", 99).ok());
  ASSERT_TRUE(driver.pipe(kRight, "a", "first", 100).ok());
  ASSERT_TRUE(driver.pipe(kRight, "b", "other", 120).ok());
  ASSERT_TRUE(driver.pipe(kLeft, "a", "200", 100).ok());
  ASSERT_TRUE(driver.pipe(kRight, "a", "after", 220).ok());
  ASSERT_TRUE(driver.pipe(kRight, "a", "last", 200).ok());
  EXPECT_THAT(results(driver), ElementsAre("200/first", "200/last"));
  EXPECT_EQ(driver.dropped(), 0);
  ASSERT_TRUE(driver.pipe(kRight, "b", "other", 221).ok());
  ASSERT_TRUE(driver.pipe(kRight, "a", "late", 200).ok());
  EXPECT_THAT(results(driver), IsEmpty());
  EXPECT_EQ(driver.dropped(), 1);
  EXPECT_EQ(driver.rows("j-join-records").size(), 3);  // "last" waits behind "after"
  ASSERT_TRUE(driver.pipe(kRight, "c", "alone", 300).ok());
  EXPECT_EQ(driver.rows("j-join-records").size(), 1);
  EXPECT_EQ(driver.rows("j-join-keys").size(), 1);
}

TEST(ValidityJoin, WithUniqueLeftStoresNoMatchedRecordAndRefusesAnOverlap) {
  for (const bool is_bounded : {true, false}) {
    TopologyTestDriver driver(joined({is_bounded, true}));
    ASSERT_TRUE(driver.pipe(kLeft, "a", "200", 100).ok());
    ASSERT_TRUE(driver.pipe(kRight, "a", "x", 150).ok());
    EXPECT_THAT(results(driver), ElementsAre("200/x"));
    EXPECT_EQ(driver.rows("j-join-records").size(), 1);
    EXPECT_THAT(driver.pipe(kLeft, "a", "300", 200).error().message(), HasSubstr("unique_left"));
  }
}

TEST(ValidityJoin, CannotLoseUniqueLeftInAnUpgrade) {
  CrashingWorld world(1, "at_least_once");
  for (const char* topic : {"left", "right", "out"}) {
    world.make_topic(topic, 1);
  }
  world.send("left", {1, "a", "20"});
  world.run_to_end(joined({true, true}));
  EXPECT_THAT(world.make_app(joined({true, false}), world.app_options)->start().error().message(),
              HasSubstr("unique left records"));
}

class ValidityJoinModel : public ::testing::TestWithParam<std::tuple<const char*, bool, bool>> {};

std::vector<TimedText> nested_loops(const std::vector<TimedText>& lefts,
                                    const std::vector<TimedText>& rights, bool is_bounded) {
  std::vector<TimedText> pairs;
  for (const TimedText& left : lefts) {
    for (const TimedText& right : rights) {
      const bool is_inside =
          left.timestamp <= right.timestamp && right.timestamp <= end_of(left.value);
      if (left.key == right.key && (is_inside || !is_bounded)) {
        pairs.push_back({std::max(left.timestamp, right.timestamp), left.key,
                         pair_of(left.value, right.value)});
      }
    }
  }
  return pairs;
}

TEST_P(ValidityJoinModel, EqualsNestedLoopsAcrossCrashes) {
  const auto [guarantee, is_bounded, unique_left] = GetParam();
  const Topology topology = joined({is_bounded, unique_left});
  CrashingWorld world(model_seed(3), guarantee);
  world.app_options.store_hot_max_bytes = 4096;
  for (const char* topic : {"left", "right", "out"}) {
    world.make_topic(topic, 4);
  }
  const auto below = [&](std::uint64_t limit) {
    return static_cast<Timestamp>(world.rng.below(limit));
  };
  std::vector<TimedText> lefts;
  std::vector<TimedText> rights;
  std::map<Text, Timestamp> last_end;
  for (Timestamp now = 101; now <= 600; ++now) {
    const Text key = "k" + std::to_string(now / 40 + below(6));
    const Timestamp time = now - below(kGraceMs + 1);
    if (below(4) != 0) {
      world.send("right", rights.emplace_back(TimedText{time, key, std::to_string(now)}));
    } else if (!unique_left || !last_end.contains(key) || (is_bounded && last_end[key] < time)) {
      last_end[key] = time + below(80);
      const Text value = std::to_string(last_end[key]) + " " + std::to_string(now);
      world.send("left", lefts.emplace_back(TimedText{time, key, value}));
    }
    if (now % 100 == 0) {
      world.run_and_crash(topology, 20);
    }
  }
  for (int i = 0; i < 16; ++i) {
    world.send("right", {10'000, "end" + std::to_string(i), ""});
  }
  world.run_to_end(topology);
  const std::vector<TimedText> expected = nested_loops(lefts, rights, is_bounded);
  EXPECT_GT(expected.size(), 50);
  world.expect_output("out", expected);
  if (is_bounded) {
    EXPECT_EQ(world.rows("j-join-records"), 16);
    EXPECT_EQ(world.rows("j-join-keys"), 16);
  }
}

INSTANTIATE_TEST_SUITE_P(Variants, ValidityJoinModel,
                         ::testing::Combine(::testing::Values("at_least_once", "exactly_once_v2"),
                                            ::testing::Bool(), ::testing::Bool()));

}  // namespace
}  // namespace weir::test::validity_join_test

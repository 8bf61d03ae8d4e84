#include "operators/commit/state_directory.h"
#include "operators/upgrade/key_placement.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"

#include <weir/state/aggregate_serde.h>
#include <weir/state/json_serde.h>

namespace weir::upgrade_test {
namespace {

using test::Counts;
using test::each_has;
using test::UpgradeWorld;
using ::testing::HasSubstr;
using Text = std::string;
using Long = std::int64_t;

constexpr std::string_view kKeys = "abcdefghijkl";

bool pass(const Text& /*value*/) {
  return true;
}

struct Counter {
  Text store = "counts";  // empty: generated
  Text repartition = {};
  std::int32_t partitions = 0;
  bool has_filter = false;
};

Topology counter(const Counter& shape = {}) {
  StreamBuilder b({.require_names = false});
  auto stream = b.from(UpgradeWorld::kIn);
  if (shape.has_filter) {
    stream = stream.filter(pass);
  }
  if (!shape.repartition.empty()) {
    stream = stream.repartition({shape.repartition, shape.partitions});
  }
  stream.group_by_key()
      .count(KvStore<Text, Long>::named(shape.store))
      .to_stream()
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

struct Total {
  Long orders = 0;
  Long cents = 0;
};
struct Swapped {
  static constexpr int kSerdeVersion = 2;
  Long cents = 0;
  Long orders = 0;
};
struct Retyped {
  Long orders = 0;
  double cents = 0;
};

// Every order costs 10 cents. The output is 1000 * orders + cents.
template <class T>
Topology totals(StreamBuilder b = StreamBuilder(), const Text& store = "counts") {
  const auto add = [](const Text& /*value*/, T total) {
    total.orders += 1;
    total.cents += 10;
    return total;
  };
  b.from(UpgradeWorld::kIn)
      .group_by_key()
      .aggregate(
          KvStore<Text, T>::named(store), [] { return T{}; }, add)
      .to_stream()
      .map_values(
          [](const T& total) { return 1000 * total.orders + static_cast<Long>(total.cents); })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

Topology swapped_with_upgrades(const Text& name = "counts") {
  StreamBuilder b;
  const auto store = KvStore<Text, Swapped>::named(name);
  b.upgrade<Total>(store, [](const Total& old) { return Swapped{old.cents, old.orders}; });
  b.upgrade<Long>(store, [](Long count) -> Result<Swapped> {
    if (count > 2) {
      return Error(Errc::kInvalidArgument, "too many");
    }
    return Swapped{10 * count, count};
  });
  return totals<Swapped>(b, name);
}

template <class State = Long>
Topology lanes(const Counter& shape = {}, StreamBuilder b = StreamBuilder()) {
  const auto stream = b.from(UpgradeWorld::kIn);
  (shape.has_filter ? stream.filter(pass) : stream)
      .in_lanes(Lanes<Text, Long, State>::named(shape.store),
                [](const Record<Text, Text>& record, LaneContext<Text, Long, State>& lane) {
                  lane.state() = lane.state().value_or(0) + 1;
                  lane.forward({.key = record.key, .value = static_cast<Long>(*lane.state())});
                  return Outcome::ok();
                })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

// Leaves only what version 0.1 recorded.
void forget_layouts(UpgradeWorld& world) {
  internal::RecordedPlan plan = *internal::read_plan_file(world.files, "/state/wc").value();
  plan.repartitions.clear();
  for (auto& store : plan.stores) {
    store.key_layout = store.value_layout = "";
  }
  for (auto& one : plan.lanes) {
    one.session_layout = one.state_layout = "";
  }
  ASSERT_TRUE(replace_file(world.files, "/state/wc/plan.binpb", encode_recorded_plan(plan)).ok());
  ASSERT_TRUE(world.memory.admin().delete_topic(internal::kPlansTopic).ok());
}

TEST(Upgrade, RefusesOtherMemberTypesAndVersionsEvenWithoutTheStateDirectory) {
  UpgradeWorld world;
  world.send("aa");
  world.run(totals<Total>());
  ASSERT_TRUE(remove_tree(world.files, "/state").ok());
  EXPECT_THAT(world.refusal(counter()), HasSubstr("from aggregate<long,long> to long"));
  EXPECT_THAT(world.refusal(totals<Retyped>()), HasSubstr("to aggregate<long,double>"));
  EXPECT_THAT(world.refusal(totals<Swapped>()), HasSubstr("to aggregate<long,long>@2"));
  world.send("a");
  EXPECT_EQ(world.run(totals<Total>()), each_has("a", 3030));
}

TEST(Upgrade, ConvertsValuesOnceInEveryStoreMode) {
  for (const char* mode : {"hot", "direct", "memory"}) {
    UpgradeWorld world(2);
    world.store_mode = mode;
    world.send(kKeys);
    world.run(totals<Total>());
    for (const Long expected : {2020, 3030}) {
      world.send(kKeys);
      EXPECT_EQ(world.run(swapped_with_upgrades()), each_has(kKeys, expected)) << mode;
    }
    EXPECT_THAT(world.refusal(totals<Total>()), HasSubstr("value type changed"));
  }
}

TEST(Upgrade, ChangesNothingIfOneValueFails) {
  UpgradeWorld world;
  world.send("abbb");
  world.run(counter());
  EXPECT_THAT(world.refusal(swapped_with_upgrades()), HasSubstr("key \"b\": too many"));
}

TEST(Upgrade, NeedsAVersionToTellEqualLayoutsApart) {
  StreamBuilder b;
  b.upgrade<Total>(KvStore<Text, Total>{"counts"}, [](const Total& old) { return old; });
  EXPECT_THAT(UpgradeWorld().refusal(totals<Total>(b)), HasSubstr("kSerdeVersion"));
}

TEST(Upgrade, DiscardsCheckpointsTooAndOnlyOnce) {
  UpgradeWorld world;
  world.send("aa");
  world.run(totals<Total>());
  const Text accepted = world.remedy(counter());
  world.store_mode = "memory";
  world.send("a");
  EXPECT_EQ(world.run(counter(), accepted), each_has("a", 1));
  world.store_mode = "hot";
  world.send("a");
  EXPECT_EQ(world.run(counter(), accepted), each_has("a", 2));
}

TEST(Upgrade, ProtectsStateThatIsOnlyInACheckpoint) {
  UpgradeWorld world;
  world.send("a");
  world.run(counter());
  ASSERT_TRUE(world.memory.admin().delete_topic("wc-counts-changelog").ok());
  EXPECT_THAT(world.refusal(totals<Total>()), HasSubstr("value type changed"));
  EXPECT_THAT(world.refusal(swapped_with_upgrades()), HasSubstr("Run the previous program"));
  world.send("a");
  world.run(counter());
  world.send("a");
  EXPECT_EQ(world.run(swapped_with_upgrades()), each_has("a", 3030));
}

TEST(Upgrade, AcceptsAnyChangeWithoutData) {
  UpgradeWorld world;
  world.run(counter({.repartition = "r"}));
  world.grow(3);
  world.send("a");
  EXPECT_EQ(world.run(totals<Total>()), each_has("a", 1010));
  EXPECT_EQ(world.partitions("wc-r-repartition"), 0);
}

TEST(Upgrade, RenamesStoresGeneratedStoresAndLanesAndBack) {
  const std::pair<Topology, Topology> changes[] = {
      {counter(), counter({.store = "other"})},
      {counter({.store = ""}), counter({.store = "", .has_filter = true})},
      {lanes(), lanes({.store = "other"})}};
  for (const auto& [first, second] : changes) {
    UpgradeWorld world(2);
    world.send(kKeys);
    world.run(first);
    world.send(kKeys);
    EXPECT_EQ(world.run(second, world.remedy(second)), each_has(kKeys, 2));
    world.send(kKeys);
    EXPECT_EQ(world.run(first, world.remedy(first)), each_has(kKeys, 3));
  }
}

TEST(Upgrade, NoticesAGeneratedNameThatAnotherOperatorTakes) {
  UpgradeWorld world;
  world.make_topic("lines", 1);
  world.send("a");
  world.run(counter({.store = ""}));
  const auto with_second_count = [](std::string_view store) {
    StreamBuilder b({.require_names = false});
    b.from(test::kLines).group_by_key().count().to_stream().to(UpgradeWorld::kOut);
    b.from(UpgradeWorld::kIn).group_by_key().count({store}).to_stream().to(UpgradeWorld::kOut);
    return std::move(b).build();
  };
  EXPECT_THAT(world.refusal(with_second_count("")), HasSubstr("generated names have shifted"));
  world.send("a");
  EXPECT_EQ(world.run(with_second_count("NEW"), world.remedy(with_second_count(""))),
            each_has("a", 2));
  world.send("a", 0, "lines");
  EXPECT_EQ(world.run(with_second_count("NEW")), each_has("a", 1));
}

TEST(Upgrade, KeepsUnreadRecordsOfARenamedRemovedOrResizedRepartition) {
  for (const Topology& changed :
       {counter({.repartition = "s"}), counter(), counter({.repartition = "r", .partitions = 5})}) {
    UpgradeWorld world(2);
    world.send(kKeys);
    world.run(counter({.repartition = "r"}));
    world.send(kKeys, {}, "wc-r-repartition");
    EXPECT_THAT(world.refusal(changed), HasSubstr("wc-r-repartition has unread records"));
    world.run(counter({.repartition = "r"}));
    world.send(kKeys);
    EXPECT_EQ(world.run(changed), each_has(kKeys, 3));
  }
}

TEST(Upgrade, RefusesAnotherKeyTypeInAStoreAndARepartition) {
  UpgradeWorld world;
  world.send("a");
  world.run(counter({.repartition = "r"}));
  world.send("a", {}, "wc-r-repartition");
  StreamBuilder b;
  b.from(Topic<char, Text>{"in"})
      .repartition({"r"})
      .group_by_key()
      .count({"counts"})
      .to_stream()
      .to(Topic<char, Long>{"out"});
  const Topology changed = std::move(b).build();
  EXPECT_THAT(world.refusal(changed), HasSubstr("key type changed from string"));
  EXPECT_THAT(world.refusal(changed, "discard:counts"), HasSubstr("types changed from (string"));
  world.send("aa");
  EXPECT_EQ(world.run(changed, "keep:counts, discard:wc-r-repartition"), each_has("a", 3));
}

TEST(Upgrade, ContinuesLanesWhenAFilterIsAddedAndRemoved) {
  UpgradeWorld world(3);
  for (Long round = 1; round <= 6; ++round) {
    world.guarantee = round <= 3 ? "at_least_once" : "exactly_once_v2";
    world.send(kKeys);
    EXPECT_EQ(world.run(lanes({.has_filter = round % 2 == 0})), each_has(kKeys, round));
  }
  EXPECT_EQ(world.memory.records({"out", PartitionId(0)}).size(), 6 * kKeys.size());
}

TEST(Upgrade, RefusesAHandoverWhileReadersAreAtDifferentOffsets) {
  const auto with_count = [](const Counter& shape) {
    StreamBuilder b;
    b.from(UpgradeWorld::kIn).group_by_key().count({"all"});
    return lanes(shape, b);
  };
  UpgradeWorld world;
  world.send("a");
  world.run(with_count({}));
  world.send("a");
  const PartitionOffset ahead{{"in", PartitionId(0)}, {Offset(2), kNoLeaderEpoch, {}}};
  ASSERT_TRUE(world.memory.make_group("wc").value()->commit({&ahead, 1}).ok());
  EXPECT_THAT(world.refusal(with_count({.has_filter = true})), HasSubstr("single offset"));
  world.run(with_count({}), "loss:in");
  world.send("a");
  EXPECT_EQ(world.run(with_count({.has_filter = true})), each_has("a", 3));
}

TEST(Upgrade, ConvertsTheStateOfLanes) {
  UpgradeWorld world;
  world.send("aa");
  world.run(lanes());
  EXPECT_THAT(world.refusal(lanes<double>()), HasSubstr("from long to double"));
  EXPECT_THAT(world.refusal(counter()), HasSubstr("lanes counts: the program no longer uses"));
  StreamBuilder b;
  b.upgrade<Long>(Lanes<Text, Long, double>{"counts"},
                  [](Long n) { return static_cast<double>(n); });
  world.send("a");
  EXPECT_EQ(world.run(lanes<double>({}, b)), each_has("a", 3));
}

template <class State>
Topology lanes_with_a_list(StreamBuilder& b) {
  b.from(UpgradeWorld::kIn)
      .in_lanes(
          Lanes<Text, Long, State>{"counts"},
          [](const auto& record, auto& lane) {
            lane.state() = lane.state().value_or(0) + 1;
            const std::size_t size = lane.store(LaneListStore<Long>{"seen"}).push_back(1);
            lane.forward({record.key, static_cast<Long>(size) + static_cast<Long>(*lane.state())});
            return Outcome::ok();
          })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

TEST(Upgrade, LeavesTheCollectionsOfLanesAlone) {
  UpgradeWorld world;
  world.send("aa");
  StreamBuilder before;
  world.run(lanes_with_a_list<Long>(before));
  StreamBuilder b;
  b.upgrade<Long>(Lanes<Text, Long, double>{"counts"},
                  [](Long n) { return static_cast<double>(n); });
  world.send("a");
  EXPECT_EQ(world.run(lanes_with_a_list<double>(b)), each_has("a", 6));
}

TEST(Upgrade, FollowsAnotherPartitionerIntoARepartitionButNotOutOfIt) {
  UpgradeWorld world(3);
  world.send(kKeys, 2);
  world.run(counter());
  world.send(kKeys, 2);
  EXPECT_EQ(world.run(counter({.repartition = "r"})), each_has(kKeys, 2));
  EXPECT_THAT(world.refusal(counter()), HasSubstr("default partitioner"));
}

TEST(Upgrade, OpensPlansOfTheFirstRelease) {
  for (const Topology& same : {counter({.repartition = "r"}), counter({.store = ""}),
                               lanes({.has_filter = true}), totals<Total>()}) {
    UpgradeWorld world(2);
    world.send("a");
    const Long once = world.run(same).at("a");
    forget_layouts(world);
    EXPECT_THAT(world.refusal(totals<Swapped>()), HasSubstr("nothing was changed"));
    world.send("a");
    EXPECT_EQ(world.run(same), each_has("a", 2 * once));
  }
}

TEST(Upgrade, DoesNotGuessTheVersionOfStateWithoutAnyPlan) {
  UpgradeWorld world;
  world.send("a");
  world.run(totals<Total>());
  forget_layouts(world);
  ASSERT_TRUE(remove_tree(world.files, "/state").ok());
  EXPECT_THAT(world.refusal(swapped_with_upgrades()), HasSubstr("once with the stored type"));
  world.run(totals<Total>());
  world.send("a");
  EXPECT_EQ(world.run(swapped_with_upgrades()), each_has("a", 2020));
}

TEST(Upgrade, RefusesThePreviousProgramAfterAnInterruptedConversion) {
  UpgradeWorld world;
  world.send("ab");
  world.run(counter());
  int calls = 0;
  StreamBuilder b;
  b.upgrade<Long>(KvStore<Text, Swapped>{"counts"}, [&calls](Long n) {
    return ++calls < 4 ? Swapped{10 * n, n} : throw std::runtime_error("on the second write");
  });
  ASSERT_FALSE(world.create(totals<Swapped>(b))->start().ok());
  EXPECT_THAT(world.refusal(counter(), "keep:counts"), HasSubstr("was interrupted"));
  world.send("ab");
  EXPECT_EQ(world.run(swapped_with_upgrades()), each_has("ab", 2020));
}

TEST(Upgrade, RefusesBadSettingsAndLongIdsWithoutCreatingAFolder) {
  UpgradeWorld world;
  for (const char* bad : {"yes", "drop:x", "rename:a", "keep:", "keep:a,discard:a",
                          "rename:a=c,rename:b=c", "repartition:other", "split:other"}) {
    EXPECT_THAT(world.refusal(counter(), bad), HasSubstr("weir.upgrade.accept")) << bad;
  }
  world.id = Text(240, 'x');
  EXPECT_THAT(world.refusal(counter()), HasSubstr("shorten application.id"));
  EXPECT_THAT(world.refusal(lanes()), HasSubstr("shorten application.id"));
  EXPECT_FALSE(path_exists(world.files, "/state"));
}

// Returns false if the log failed at that call.
bool starts_before_call(UpgradeWorld& world, std::uint64_t call, const Topology& program,
                        const Text& accepted = "") {
  test::DyingBackend dying(world.memory);
  dying.die_at(call);
  world.backend = &dying;
  const bool has_started = world.create(program, accepted)->start().ok();
  world.backend = &world.memory;
  return has_started;
}

// Ends the first start of `next` at each call of the log in turn.
void expect_resumable(const Topology& first, const Topology& next, const Text& accepted,
                      Long expected) {
  constexpr std::string_view kFew = "abcd";
  for (std::uint64_t call = 0;; ++call) {
    UpgradeWorld world(2);
    world.store_mode = "memory";
    world.send(kFew);
    world.run(first);
    forget_layouts(world);
    world.grow(3);
    const bool has_started = starts_before_call(world, call, next, accepted);
    world.send(kFew);
    ASSERT_EQ(world.run(next, accepted), each_has(kFew, expected)) << "call " << call;
    if (has_started) {
      EXPECT_GT(call, 10U);
      return;
    }
  }
}

TEST(Upgrade, ResumesAfterACrashAtEveryStep) {
  expect_resumable(totals<Total>(), swapped_with_upgrades(), "", 2020);
  expect_resumable(counter(), swapped_with_upgrades("other"), "rename:counts=other", 2020);
  expect_resumable(lanes(), lanes({.has_filter = true}), "", 2);
}

void expect_safe_rollback(const Topology& next, const Text& accepted) {
  int interrupted = 0;
  bool has_started = false;
  for (std::uint64_t call = 0; !has_started; ++call) {
    UpgradeWorld world(3);
    world.store_mode = "memory";
    world.send("abcd", 2);
    world.run(counter());
    has_started = starts_before_call(world, call, next, accepted);
    const Status previous = world.create(counter())->start();
    if (!previous.ok() && previous.error().message().find("was interrupted") != Text::npos) {
      ++interrupted;
    }
    world.send("abcd", 2);
    const Counts counts = previous.ok() ? world.run(counter()) : world.run(next, accepted);
    ASSERT_EQ(counts, each_has("abcd", 2)) << "call " << call;
  }
  EXPECT_GT(interrupted, 0);
}

TEST(Upgrade, RefusesThePreviousProgramAfterAnInterruptedMove) {
  expect_safe_rollback(counter({.repartition = "r"}), "");
  expect_safe_rollback(counter(), "repartition:in");
}

TEST(Upgrade, ResumesTheResizingOfARepartition) {
  expect_resumable(counter({.repartition = "r"}), counter({.repartition = "r", .partitions = 3}),
                   "", 2);
}

TEST(UnwritableValue, FollowsTheErrorPolicyAndIsNeverStored) {
  UpgradeWorld world;
  world.on_exception = "continue";
  world.send("a\xe9z");
  StreamBuilder b;
  const auto pairs = b.from(UpgradeWorld::kIn).map_values([](const Text& text) {
    return std::pair(text, nlohmann::json(text));
  });
  const auto one = [](const std::pair<Text, nlohmann::json>& /*value*/) { return Long{1}; };
  pairs.to_table(KvStore<Text, std::pair<Text, nlohmann::json>>{"last"})
      .to_stream()
      .map_values(one)
      .to(UpgradeWorld::kOut);
  pairs.repartition({"r"}).map_values(one).to(UpgradeWorld::kOut);
  EXPECT_EQ(world.run(std::move(b).build()), each_has("az", 1));
  EXPECT_EQ(world.memory.records({"wc-last-changelog", PartitionId(0)}).size(), 2U);
  EXPECT_EQ(world.memory.records({"out", PartitionId(0)}).size(), 4U);
}

TEST(GrownInput, MovesTheStateOfStoresAndLanes) {
  for (const Topology& program : {counter(), lanes(), counter({.repartition = "r"})}) {
    UpgradeWorld world(2);
    for (std::int32_t round = 1; round <= 3; ++round) {
      world.send(kKeys);
      EXPECT_EQ(world.run(program), each_has(kKeys, round));
      world.grow(2 * round + 1);
    }
  }
}

TEST(GrownInput, IsNoticedWhileRunning) {
  UpgradeWorld world(2);
  const std::unique_ptr<App> app = world.create(counter());
  ASSERT_TRUE(app->start().ok());
  world.send(kKeys);
  ASSERT_TRUE(drain(world, *app).ok());
  world.grow(3);
  world.send(kKeys);
  ASSERT_TRUE(drain(world, *app).ok());
  EXPECT_EQ(world.last_counts("out"), each_has(kKeys, 2));
}

TEST(GrownInput, NeedsARepartitionForUnreadRecordsAndUnderANewId) {
  for (const Topology& program : {counter(), lanes()}) {
    UpgradeWorld world(2);
    world.send(kKeys);
    world.run(program);
    world.send(kKeys);
    world.grow(3);
    world.id = "new";
    EXPECT_EQ(world.remedy(program), "repartition:in");  // before any key is in two partitions
    Long expected = 2;
    for (const char* id : {"wc", "new"}) {
      world.id = id;
      world.send(kKeys);
      EXPECT_EQ(world.run(program, world.remedy(program)), each_has(kKeys, ++expected));
    }
    world.id = "wc";  // it has passed the old records, so the setting can go
    world.send(kKeys);
    EXPECT_EQ(world.run(program), each_has(kKeys, 5));
  }
}

TEST(SplitKey, IsOnlyAWarningOnATopicThatNeverGrew) {
  for (const Topology& program : {counter(), lanes()}) {
    for (const std::int32_t partitions : {2, 3}) {
      UpgradeWorld world(partitions);
      world.send(kKeys, 0);
      world.send(kKeys, partitions - 1);
      weir::testing::CapturedLog log;
      EXPECT_EQ(world.run(program), each_has(kKeys, 1));
      EXPECT_THAT(log.text(), HasSubstr("has separate state in each"));
    }
  }
}

TEST(SplitKey, IsSoughtOnlyInTheFirstRecords) {
  UpgradeWorld world(256);
  world.send(Text(63, 'a') + "bc", 0);
  const internal::UnreadInput input{world.memory.admin().describe_topic("in").value(), ""};
  world.send("c", 255);
  EXPECT_EQ(find_split_key(world.memory, input).value(), "");
  world.send("b", 255);
  EXPECT_THAT(find_split_key(world.memory, input).value(), HasSubstr("partitions 0 and 255"));
}

}  // namespace
}  // namespace weir::upgrade_test

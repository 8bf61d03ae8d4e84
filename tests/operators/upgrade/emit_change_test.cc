#include "operators/commit/state_directory.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"

// Adding or removing Emit::kOnClose neither loses an open window nor counts it twice.
namespace weir::emit_change_test {
namespace {

using test::Counts;
using test::UpgradeWorld;
using ::testing::HasSubstr;
using ::testing::Not;
using Text = std::string;
using Long = std::int64_t;

enum class Shape : std::uint8_t { kTable, kSessions, kSummed };

Topology windows(Emit emit, Shape shape = Shape::kTable) {
  StreamBuilder builder;
  const auto keys = builder.from(UpgradeWorld::kIn).group_by_key();
  if (shape == Shape::kSessions) {
    keys.windowed_by(SessionWindows::with_gap(std::chrono::hours(1), kNoGrace))
        .emit(emit)
        .count({"windows"})
        .to("out");
    return std::move(builder).build();
  }
  const auto counts = keys.windowed_by(TimeWindows::tumbling(std::chrono::hours(1), kNoGrace))
                          .emit(emit)
                          .count({"windows"});
  if (shape == Shape::kSummed) {
    counts.to_stream(kUpdatesAsEvents)
        .map([](const Windowed<Text>& window, const std::optional<Long>& count) {
          return std::pair(window.key, *count);
        })
        .group_by_key()
        .reduce(KvStore<Text, Long>{"sums"}, std::plus<>())
        .to_stream()
        .to(UpgradeWorld::kOut);
  } else {
    counts.to(Topic<Windowed<Text>, Long>{"out"});
  }
  return std::move(builder).build();
}

std::vector<Long> finish(UpgradeWorld& world, const Topology& topology) {
  const std::unique_ptr<App> app = world.create(topology);
  EXPECT_TRUE(app->start().ok());
  const std::unique_ptr<DrainWatch> watch = app->finish_input().value();
  EXPECT_TRUE(step_until(world, *app, [&watch] { return watch->done().value(); }).ok());
  EXPECT_TRUE(app->stop(std::chrono::seconds(10)).ok());
  std::vector<Long> counts;
  for (const auto& [key, count] : world.last_counts("out")) {
    counts.push_back(count);
  }
  return counts;
}

// Leaves only what version 0.6 recorded.
void forget_emit(UpgradeWorld& world) {
  internal::RecordedPlan plan = *internal::read_plan_file(world.files, "/state/wc").value();
  for (auto& store : plan.stores) {
    store.emit = internal::RecordedEmit::kUnknown;
  }
  ASSERT_TRUE(replace_file(world.files, "/state/wc/plan.binpb", encode_recorded_plan(plan)).ok());
  ASSERT_TRUE(world.memory.admin().delete_topic(internal::kPlansTopic).ok());
}

class EmitChange : public ::testing::TestWithParam<bool> {
 protected:
  void deploy(const Topology& topology) {
    world_.send("aa");
    world_.run(topology);
    if (GetParam()) {
      forget_emit(world_);
    }
  }
  UpgradeWorld& world() { return world_; }

 private:
  UpgradeWorld world_;
};
INSTANTIATE_TEST_SUITE_P(OlderData, EmitChange, ::testing::Bool());

TEST_P(EmitChange, DoesNotRemoveItSilentlyUntilTheWindowsAreClosed) {
  deploy(windows(Emit::kOnClose));
  if (GetParam()) {  // the missing result could also be one that emit_on_change() has left out
    const testing::CapturedLog log;
    world().run(windows(Emit::kOnUpdate));
    EXPECT_THAT(log.text(), HasSubstr("did not record when store windows emits"));
    return;
  }
  EXPECT_THAT(world().refusal(windows(Emit::kOnUpdate)),
              HasSubstr("store windows: Emit::kOnClose was removed"));
  EXPECT_EQ(finish(world(), windows(Emit::kOnClose)), std::vector<Long>{2});
  EXPECT_EQ(finish(world(), windows(Emit::kOnUpdate)), std::vector<Long>{2});
}

TEST_P(EmitChange, RemovesItWhenThatIsAccepted) {
  deploy(windows(Emit::kOnClose, Shape::kSessions));
  const Topology updates = windows(Emit::kOnUpdate, Shape::kSessions);
  EXPECT_EQ(world().remedy(updates), "keep:windows");
  EXPECT_EQ(world().run(updates, "keep:windows"), Counts());
}

TEST_P(EmitChange, AddsItBeforeATable) {
  deploy(windows(Emit::kOnUpdate));
  world().send("a");
  EXPECT_EQ(finish(world(), windows(Emit::kOnClose)), std::vector<Long>{3});
}

TEST_P(EmitChange, RefusesToAddItToSessions) {
  deploy(windows(Emit::kOnUpdate, Shape::kSessions));
  EXPECT_THAT(world().refusal(windows(Emit::kOnClose, Shape::kSessions)), HasSubstr("was added"));
}

TEST_P(EmitChange, DoesNotAddItSilentlyBeforeAnAggregation) {
  deploy(windows(Emit::kOnUpdate, Shape::kSummed));
  const testing::CapturedLog log;
  if (GetParam()) {
    world().run(windows(Emit::kOnClose, Shape::kSummed));
    EXPECT_THAT(log.text(), HasSubstr("did not record when store windows emits"));
  } else {
    EXPECT_THAT(world().refusal(windows(Emit::kOnClose, Shape::kSummed)), HasSubstr("was added"));
  }
}

TEST_P(EmitChange, ContinuesUnchangedUpdates) {
  deploy(windows(Emit::kOnUpdate));
  const testing::CapturedLog log;
  const Counts before = world().positions();
  world().run(windows(Emit::kOnUpdate));
  EXPECT_EQ(world().positions().at("out-0"), before.at("out-0"));
  EXPECT_THAT(log.text(), Not(HasSubstr("kOnClose")));
}

}  // namespace
}  // namespace weir::emit_change_test

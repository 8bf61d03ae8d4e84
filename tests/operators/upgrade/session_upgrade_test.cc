#include "tests/operators/upgrade/upgrade_world.h"

namespace weir::session_upgrade_test {
namespace {

using test::each_has;
using ::testing::HasSubstr;

constexpr std::string_view kSessions = "abcdefghijkl";

class GrownSessions : public ::testing::Test {
 public:
  GrownSessions() {
    options.group = "bots";
    options.topics = {"in"};
    options.skips_applied = true;
    options.lanes.has_threads = false;
    options.lanes.commit_interval = std::chrono::milliseconds(20);
    world.send(kSessions);
  }

  Outcome count(const SessionRecord& record, SessionContext& session) {
    const std::int64_t next = session.get_as<std::int64_t>("n").value().value_or(0) + 1;
    EXPECT_TRUE(session.put_as("n", next).ok());
    counts[std::string(record.session.view())] = next;
    return Outcome::ok();
  }
  // The error, or "ok".
  std::string run(const std::function<void()>& midway = [] {}) {
    const Status done = [&]() -> Status {
      WEIR_TRY_ASSIGN(const auto processor,
                      SessionProcessor::open(world.memory, world.clock, options,
                                             std::bind_front(&GrownSessions::count, this)));
      for (int i = 0; i < 60; ++i) {
        WEIR_TRY(processor->run_once(Duration::zero()));
        world.clock.advance(std::chrono::milliseconds(5));
        if (i == 30) {
          midway();
        }
      }
      return processor->close(SessionEngine::Close::kDrainQueued, std::chrono::seconds(30));
    }();
    return done.ok() ? "ok" : done.error().to_string();
  }

  test::UpgradeWorld world{2};  // so that three partitions are no multiple
  SessionProcessorOptions options;
  test::Counts counts;
};

TEST_F(GrownSessions, KeepTheirState) {
  ASSERT_EQ(run(), "ok");
  world.grow(3);
  world.send(kSessions);
  ASSERT_EQ(run(), "ok");
  EXPECT_EQ(counts, each_has(kSessions, 2));
}

TEST_F(GrownSessions, StopWhileRunningAndContinueAfterARestart) {
  const auto grow = [this] {
    world.grow(3);
    world.send(kSessions);
  };
  EXPECT_THAT(run(grow), HasSubstr("then start again"));
  ASSERT_EQ(run(), "ok");
  EXPECT_EQ(counts, each_has(kSessions, 2));
}

TEST_F(GrownSessions, AreRefusedWithUnreadRecordsAndInANewGroup) {
  ASSERT_EQ(run(), "ok");
  world.send(kSessions);
  world.grow(3);
  for (const char* group : {"bots", "new"}) {
    options.group = group;
    options.accepted_changes = "";
    const test::Counts before = world.positions();
    EXPECT_THAT(run(), HasSubstr("\"keep:in\""));
    EXPECT_EQ(world.positions(), before);
    options.accepted_changes = "keep:in";
    EXPECT_EQ(run(), "ok");
    EXPECT_EQ(counts, each_has(kSessions, 2));
  }
}

TEST_F(GrownSessions, SkipAppliedRecordsAfterASplit) {
  ASSERT_EQ(run(), "ok");
  world.grow(6);
  world.send(kSessions);
  ASSERT_EQ(run(), "ok");
  options.accepted_changes = "split:in";
  ASSERT_EQ(run(), "ok");
  ASSERT_EQ(world.partitions("bots-in-session-changelog"), 6);
  for (std::int32_t child = 2; child < 6; ++child) {
    const PartitionOffset start{{"in", PartitionId(child)}, {Offset(0), kNoLeaderEpoch, {}}};
    ASSERT_TRUE(world.memory.make_group("bots").value()->commit({&start, 1}).ok());
  }
  world.send(kSessions);
  ASSERT_EQ(run(), "ok");
  EXPECT_EQ(counts, each_has(kSessions, 3));
}

TEST_F(GrownSessions, AreNotInferredFromTheChangelogOfAnotherTopic) {
  world.make_topic("eu-orders", 1);
  world.send("z", 0, "eu-orders");
  options.topics = {"eu-orders"};
  ASSERT_EQ(run(), "ok");
  counts.clear();
  world.make_topic("orders", 3);
  world.send(kSessions, 2, "orders");
  options.topics = {"orders"};
  ASSERT_EQ(run(), "ok");
  EXPECT_EQ(counts, each_has(kSessions, 1));
}

TEST_F(GrownSessions, AreNotInferredFromRoundRobinInput) {
  world.make_topic("orders", 2);
  world.send(kSessions, 0, "orders");
  world.send(kSessions, 1, "orders");
  options.topics = {"orders"};
  ASSERT_EQ(run(), "ok");
  EXPECT_EQ(counts, each_has(kSessions, 1));
}

}  // namespace
}  // namespace weir::session_upgrade_test

#include "tests/runtime/lane/session_engine_fixture.h"
#include "tests/support/captured_log.h"

#include <thread>

namespace weir::session_lease_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LeasedGroup final : public testing::FakeGroup {
 public:
  Duration assured_time() override { return assured; }
  Status commit(std::span<const PartitionOffset> offsets) override {
    WEIR_TRY(before_commit());
    return FakeGroup::commit(offsets);
  }
  Status leave() override {
    on_leave();
    return FakeGroup::leave();
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY(std::exchange(offsets_error, {}));
    if (unstable.has_value() && std::ranges::count(partitions, *unstable) > 0) {
      return Error(Errc::kUnstableOffset, "unstable");
    }
    return FakeGroup::committed(partitions);
  }

  Duration assured = seconds(10);
  std::optional<TopicPartition> unstable;
  Status offsets_error;  // once
  // NOLINTNEXTLINE(misc-non-private-member-variables-in-classes)
  std::function<Status()> before_commit = [] { return Status(); };
  std::function<void()> on_leave = [] {};
};

// Two partitions; session i is in partition i % 2. The clock is manual even with threads.
struct World : testing::EngineWorld {
  explicit World(const SessionOptions& chosen) : EngineWorld(chosen) {}
  ~World() { engine.reset(); }
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  void open() {
    change_parts = [this](SessionEngine::Parts& parts) {
      parts.clock = &clock;
      parts.group = &member;
      parts.restore = restore;
      parts.on_released = [this](std::uint32_t number) { released.push_back(number); };
    };
    member.due.emplace_back([this](GroupListener& listener) { listener.on_assigned(all); });
    restart();
  }
  void run_for(Duration time) {
    for (const MonotonicTime end = clock.monotonic() + time; clock.monotonic() < end;) {
      ASSERT_TRUE(engine->run_once(Duration::zero()).ok());
      clock.advance(milliseconds(100));
    }
  }
  std::size_t handled(const std::string& session) {
    const MutexLock lock(handlers.mutex);
    return handlers.seen[session].size();
  }
  // Returns when a handler is blocked.
  void block_handlers() {
    {
      const MutexLock lock(handlers.mutex);
      handlers.is_shut = true;
    }
    run_until([&] { return running() > 0; });
  }
  int running() {
    const MutexLock lock(handlers.mutex);
    return handlers.inside;
  }

  LeasedGroup member;
  std::function<Result<RestoreStep>(std::uint32_t)> restore;
  std::vector<std::uint32_t> released;
};

SessionOptions one_thread() {
  SessionOptions options = testing::with_threads();
  options.workers = 1;
  return options;
}

TEST(SessionLease, NothingStartsOrCommitsUntilTheMembershipIsConfirmed) {
  const testing::CapturedLog log;
  World world(testing::without_threads());
  world.member.assured = Duration::zero();
  world.open();
  world.produce(2, 5);
  world.run_for(seconds(3));
  EXPECT_EQ(world.handled("session-0"), 0U);
  EXPECT_EQ(world.member.commits, 0);
  EXPECT_NE(log.text().find("membership is not confirmed"), std::string::npos);
  world.member.assured = seconds(10);
  world.run_all();
  world.expect_everything_in_order();
}

// The polling thread does not run between the pause and the worker's next attempt.
TEST(SessionLease, AWorkerThreadNoticesAPauseByItself) {
  for (const bool is_suspend : {false, true}) {
    World world(one_thread());
    world.open();
    world.produce(1, 5);
    world.block_handlers();
    is_suspend ? world.clock.set_now(world.clock.now() + 11'000) : world.clock.advance(seconds(11));
    world.handlers.open_gate();
    while (world.handled("session-0") == 0) {
      std::this_thread::yield();
    }
    world.member.assured = Duration::zero();
    world.run_until([&] { return world.engine->signals().terminal > 0; });
    EXPECT_EQ(world.handled("session-0"), 1U);
    world.member.assured = seconds(10);
    world.run_all();
    world.expect_everything_in_order();
  }
}

TEST(SessionLease, AnUnstableOffsetHoldsOnlyItsPartition) {
  const testing::CapturedLog log;
  World world(testing::without_threads());
  world.member.unstable = world.all[0];
  world.open();
  world.produce(2, 5);
  world.run_for(seconds(6));
  EXPECT_EQ(world.handled("session-0"), 0U);
  EXPECT_EQ(world.member.offset(1), Offset(5));
  EXPECT_NE(log.text().find("waiting to start; other partitions continue group=g partition=chat-0"),
            std::string::npos);
  world.member.unstable.reset();
  world.run_all();
  world.expect_everything_in_order();
}

TEST(SessionLease, ATimeoutAtAnAssignmentIsRetriedAndAFenceRejoins) {
  World world(testing::without_threads());
  world.member.offsets_error = Error(Errc::kFenced, "fenced");
  world.open();
  world.produce(2, 5);
  world.run_for(seconds(1));
  EXPECT_EQ(world.member.joins, 2);
  world.member.offsets_error = Error(Errc::kTimedOut, "no response");
  world.member.due.emplace_back([&](GroupListener& listener) { listener.on_assigned(world.all); });
  world.run_all();
  world.expect_everything_in_order();
}

TEST(SessionLease, ACloseDoesNotWaitForAnUnstableOffset) {
  World world(testing::without_threads());
  world.member.unstable = world.all[0];
  world.open();
  world.run_for(seconds(1));
  EXPECT_EQ(world.engine->starting_partitions(), 1U);
  EXPECT_TRUE(world.engine->close(SessionEngine::Close::kDrainRunning, seconds(1)).ok());
  EXPECT_TRUE(world.member.has_left);
}

TEST(SessionLease, ALongRestoreGoesInStepsBetweenPollsAndEndsWhenItIsRevoked) {
  World world(testing::without_threads());
  int steps = 0;
  world.restore = [&](std::uint32_t number) -> Result<RestoreStep> {
    steps += number == 0 ? 1 : 0;
    world.clock.advance(milliseconds(100));
    return RestoreStep{.is_done = number != 0, .has_progress = true};
  };
  world.open();
  world.produce(2, 5);
  world.run_for(seconds(20));
  EXPECT_EQ(steps, world.member.polls + 1);
  EXPECT_EQ(world.handled("session-0"), 0U);
  EXPECT_EQ(world.member.offset(1), Offset(5));
  world.member.due.emplace_back(
      [&](GroupListener& listener) { listener.on_revoked({world.all.data(), 1}); });
  world.run_for(seconds(1));
  EXPECT_EQ(world.released, std::vector<std::uint32_t>{0});
  EXPECT_EQ(world.engine->starting_partitions(), 0U);
}

TEST(SessionLease, ACloseKeepsThePartitionForASlowHandlerAcrossARebalance) {
  SessionOptions options = one_thread();
  options.drain_max = seconds(1);  // the deadline of the close replaces it
  World world(options);
  world.open();
  world.produce(1, 1);
  world.block_handlers();
  std::atomic<bool> is_revoking = false;
  world.member.due.emplace_back([&](GroupListener& listener) {
    is_revoking = true;
    listener.on_revoked(world.all);
  });
  const std::jthread slow_call([&] {
    while (!is_revoking) {
      std::this_thread::yield();
    }
    world.clock.advance(seconds(20));
    // The second report comes from a round that began after the clock had moved.
    for (int i = 0; i < 2; ++i) {
      world.engine->report({.wait = seconds(60)});
    }
    world.handlers.open_gate();
  });
  EXPECT_TRUE(world.engine->close(SessionEngine::Close::kDrainRunning, seconds(35)).ok());
  EXPECT_EQ(world.member.offset(0), Offset(1));
}

TEST(SessionLease, AnAnnouncedCloseEndsTheWaitOfARebalance) {
  World world(one_thread());
  world.open();
  world.produce(1, 1);
  world.block_handlers();
  world.member.due.emplace_back([&](GroupListener& listener) { listener.on_revoked(world.all); });
  world.engine->announce_close(Duration::zero());
  EXPECT_TRUE(world.engine->run_once(Duration::zero()).ok());
  EXPECT_EQ(world.released.size(), 2U);
  world.handlers.open_gate();
}

TEST(SessionLease, TheLastCommitOutlastsALongRebalanceButNotAnOutage) {
  for (const bool is_outage : {false, true}) {
    const testing::CapturedLog log;
    World world(testing::without_threads());
    world.open();
    world.run_for(seconds(1));
    const Status refused = Error(Errc::kTimedOut, "not now");
    world.member.before_commit = [&] { return Status(refused); };
    world.produce(1, 5);
    world.run_for(seconds(1));
    int attempts = 0;
    world.member.before_commit = [&] {
      world.member.assured = seconds(is_outage ? 0 : 60);
      world.clock.advance(seconds(20));
      return ++attempts < 10 ? refused : Status();
    };
    EXPECT_NE(world.engine->close(SessionEngine::Close::kDrainRunning, seconds(600)).ok(),
              is_outage);
    EXPECT_NE(world.member.offset(0) == Offset(5), is_outage);
  }
}

TEST(SessionLease, AnEngineThatIsDestroyedLeavesAfterItsHandlers) {
  World world(one_thread());
  world.open();
  world.produce(1, 1);
  world.block_handlers();
  std::size_t handled_at_leave = 0;
  world.member.on_leave = [&] { handled_at_leave = world.handled("session-0"); };
  const std::jthread slow_call([&] { world.handlers.open_gate(); });
  world.engine.reset();
  EXPECT_EQ(handled_at_leave, 1U);
}

TEST(SessionLease, HandlersGetTheWholeDrainTime) {
  EXPECT_EQ(session_hand_over_max({}), seconds(605));
  SessionOptions options;
  options.drain_max = seconds(4);
  EXPECT_EQ(session_hand_over_max(options), seconds(5));
}

}  // namespace
}  // namespace weir::session_lease_test

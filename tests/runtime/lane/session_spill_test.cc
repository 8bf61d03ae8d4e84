#include "tests/runtime/lane/session_engine_fixture.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace weir::session_spill_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::with_threads;
using testing::without_threads;

// A world whose hot sessions are read again from a second source.
struct SpillingWorld : testing::EngineWorld {
  explicit SpillingWorld(const SessionOptions& chosen) : EngineWorld(chosen, 1) {
    engine.reset();
    options.hot = HotSession::kSpill;
    options.lane_records_max = 16;
    options.stash_records_high = 8;
    options.stash_records_low = 2;
    again = std::move(backend.make_source({.poll_bytes_max = 1'000})).value();
    change_parts = [this](SessionEngine::Parts& parts) {
      parts.spill_source = again.get();
      parts.log_start = [this](const TopicPartition& partition) -> Result<Offset> {
        WEIR_TRY_ASSIGN(const PartitionOffsets offsets, backend.admin().offsets(partition));
        return offsets.log_start;
      };
    };
    restart();
  }
  ~SpillingWorld() { engine.reset(); }
  SpillingWorld(const SpillingWorld&) = delete;
  SpillingWorld& operator=(const SpillingWorld&) = delete;

  // session-0 gets nowhere until the others are done.
  void hold_hot(int cold_records) {
    handlers.outcome = [this, cold_records](const Attempt& attempt) {
      if (attempt.session.view() != "session-0") {
        ++cold;
      } else if (cold < cold_records) {
        Outcome outcome = Outcome::retry(Error(Errc::kTimedOut, "slow"), milliseconds(1));
        outcome.is_counted = false;
        return outcome;
      }
      return Outcome::ok();
    };
  }

  std::unique_ptr<RecordSource> again;
  std::atomic<int> cold = 0;
};

TEST(HotSession, IsReadAgainFromTheLogInOrder) {
  SessionOptions options = without_threads();
  options.backoff_records_max = 0;
  SpillingWorld world(options);
  world.hold_hot(200);
  world.produce(1, 1'000);
  world.produce(20, 10);
  // Pausing would never come here: 200 cold records lie behind 1,000 hot ones.
  world.run_until([&] { return world.cold == 190; });
  world.cold = 200;
  world.run_all();

  world.expect_everything_in_order();
  EXPECT_GE(world.engine->signals().spilled, 900U);
  EXPECT_EQ(world.engine->signals().vanished, 0U);
  world.run_until([&] { return world.group.offset(0) == Offset(1'200); });
}

TEST(HotSession, KeepsOrderWithThreads) {
  SpillingWorld world(with_threads());
  world.produce(3, 2'000);
  world.produce(50, 20);
  world.run_all();
  ASSERT_TRUE(world.engine->close(SessionEngine::Close::kDrainRunning, seconds(30)).ok());
  world.expect_everything_in_order();
  EXPECT_GT(world.engine->signals().spilled, 0U);
  EXPECT_EQ(world.group.offset(0), Offset(7'000));
}

TEST(HotSession, FinishesWhatRetentionTook) {
  SessionOptions options = without_threads();
  options.backoff_records_max = 0;
  SpillingWorld world(options);
  world.hold_hot(1);
  world.produce(1, 500);
  world.run_until([&] { return world.engine->signals().accepted == 500; });
  ASSERT_TRUE(world.backend.admin().delete_records(world.all[0], Offset(400)).ok());
  world.cold = 1;
  world.run_all();

  const SessionSignals signals = world.engine->signals();
  EXPECT_GE(signals.vanished, 350U);
  const MutexLock lock(world.handlers.mutex);
  const std::vector<std::string>& seen = world.handlers.seen["session-0"];
  EXPECT_EQ(seen.size(), 500 - signals.vanished);
  EXPECT_EQ(seen.back(), "session-0/499");
}

TEST(HotSession, NeedsASecondSource) {
  testing::EngineWorld world(without_threads());
  SessionOptions options;
  options.hot = HotSession::kSpill;
  SessionEngine::Parts parts;
  parts.clock = &world.clock;
  parts.group = &world.group;
  parts.source = world.source.get();
  parts.make_worker = [](std::uint32_t) { return nullptr; };
  parts.make_writer = [] { return nullptr; };
  parts.start_offset = [](const TopicPartition&) { return Offset(0); };
  EXPECT_THAT(SessionEngine::open(options, std::move(parts), {}).error().message(),
              ::testing::HasSubstr("spill_source"));
}

}  // namespace
}  // namespace weir::session_spill_test

#include "runtime/lane/lane_shard.h"
#include "tests/runtime/lane/session_engine_fixture.h"

#include <weir/runtime/session_hash.h>

#include <atomic>
#include <thread>

namespace weir::session_report_test {
namespace {

using std::chrono::milliseconds;
using testing::EngineWorld;

SessionOptions without_jitter() {
  SessionOptions options = testing::without_threads();
  options.retry.backoff_base = milliseconds(100);
  options.retry.jitter = 0;
  return options;
}

// Asks, lets the engine come round, takes the answer.
SessionReport report(EngineWorld& world, SessionQuery query = {}) {
  query.wait = Duration::zero();
  static_cast<void>(world.engine->report(query));
  EXPECT_TRUE(world.engine->run_once(Duration::zero()).ok());
  return world.engine->report(query);
}

Outcome fail_first_of_session_0(const Attempt& attempt) {
  return attempt.record->value.view() == "session-0/0"
             ? Outcome::retry({Errc::kTimedOut, "no answer"})
             : Outcome::ok();
}

// Worked by hand: two partitions with a session each; the first record of session-0 fails at 0 ms
// and waits 100 ms, the two behind it wait for it.
TEST(SessionReport, ListsWhatIsUnfinishedOneByOne) {
  EngineWorld world(without_jitter());
  world.handlers.outcome = fail_first_of_session_0;
  world.produce(2, 3);
  for (int i = 0; i < 4; ++i) {
    ASSERT_TRUE(world.engine->run_once(Duration::zero()).ok());
  }
  world.clock.advance(milliseconds(40));
  const SessionReport now = report(world);

  ASSERT_EQ(now.partitions.size(), 2U);
  const PartitionSignals& stuck = now.partitions[0];
  EXPECT_EQ(stuck.position, Offset(0));
  EXPECT_EQ(stuck.end, Offset(3));
  EXPECT_EQ(stuck.lag, 3);
  EXPECT_EQ(stuck.unfinished, 3U);
  EXPECT_EQ(stuck.gap_age, milliseconds(40));
  EXPECT_EQ(stuck.oldest, (std::array<Duration, kRecordStates>{milliseconds(40), Duration{},
                                                               milliseconds(40), Duration{}}));
  EXPECT_EQ(now.partitions[1].lag, 0);
  EXPECT_EQ(now.partitions[1].position, Offset(3));
  EXPECT_EQ(now.partitions[1].oldest, (std::array<Duration, kRecordStates>{}));

  ASSERT_EQ(now.stuck.size(), 3U);
  const StuckRecord& first = now.stuck[0];
  EXPECT_EQ(first.partition.to_string(), "chat-0");
  EXPECT_EQ(first.offset, Offset(0));
  EXPECT_EQ(first.session, "session-0");
  EXPECT_EQ(first.state, RecordState::kRetrying);
  EXPECT_EQ(first.failures, 1U);
  EXPECT_EQ(first.behind, 2U);
  EXPECT_EQ(first.cause, "REQUEST_TIMED_OUT: no answer");
  EXPECT_EQ(now.stuck[1].state, RecordState::kQueued);
  EXPECT_EQ(now.stuck[1].age, milliseconds(40));

  EXPECT_EQ(now.signals.lanes, 2U);
  EXPECT_EQ(now.signals.lanes_retrying, 1U);
  EXPECT_EQ(now.signals.lanes_ready, 0U);
  EXPECT_EQ(now.signals.records_behind_failures, 2U);
  EXPECT_EQ(now.signals.retries, 1U);
  EXPECT_EQ(now.signals.depths.lanes, (decltype(LaneDepths::lanes){0, 0, 1}));  // 3 to 5 records
  EXPECT_EQ(now.signals.depths.records, 3U);
  EXPECT_EQ(now.signals.order_violations, 0U);
}

// They have something to do, though no worker sees them yet.
TEST(SessionReport, SessionsBehindAFullLaneHaveADepth) {
  SessionOptions options = without_jitter();
  options.lane_records_max = 2;
  options.backoff_records_max = 0;
  EngineWorld world(options, 1);
  world.handlers.outcome = fail_first_of_session_0;
  world.produce(1, 4);
  world.produce(3, 1);
  for (int i = 0; i < 4; ++i) {
    ASSERT_TRUE(world.engine->run_once(Duration::zero()).ok());
  }
  const LaneDepths depths = report(world).signals.depths;
  EXPECT_EQ(depths.lanes, (decltype(LaneDepths::lanes){2, 0, 1}));
  EXPECT_EQ(depths.records, 7U);
}

// Polls on a thread of its own, as a program does.
class Polling {
 public:
  explicit Polling(EngineWorld& world)
      : world_(world), thread_([this] {
          while (!is_over_) {
            EXPECT_TRUE(world_.engine->run_once(milliseconds(5)).ok());
          }
        }) {}
  ~Polling() {
    is_over_ = true;
    world_.engine->wake();
    thread_.join();
  }
  Polling(const Polling&) = delete;
  Polling& operator=(const Polling&) = delete;

 private:
  EngineWorld& world_;
  std::atomic<bool> is_over_{false};
  std::thread thread_;
};

TEST(SessionReport, TellsOfOneSessionAlone) {
  SessionOptions options = testing::with_threads();
  options.retry.backoff_base = std::chrono::hours(1);
  options.retry.backoff_max = std::chrono::hours(1);
  EngineWorld world(options, 1);
  world.handlers.outcome = [](const Attempt&) { return Outcome::retry({Errc::kIo, "down"}); };
  world.produce(200, 2);
  const Polling polling(world);
  SessionReport now;
  while (now.signals.lanes_retrying < 200) {
    now = world.engine->report({.stuck_max = 3, .wait = std::chrono::seconds(60)});
  }
  EXPECT_EQ(now.stuck.size(), 3U);
  now = world.engine->report({.session = "session-199", .wait = std::chrono::seconds(60)});
  ASSERT_EQ(now.stuck.size(), 2U);
  EXPECT_EQ(now.stuck[0].offset, Offset(199));
  EXPECT_EQ(now.stuck[0].state, RecordState::kRetrying);
  EXPECT_EQ(now.stuck[1].offset, Offset(399));
  EXPECT_EQ(now.stuck[1].state, RecordState::kQueued);
}

// Three records of one session in back-off, the clock runs, all ends: nothing is left to see.
TEST(SessionReport, IsEmptyOnceAllIsDone) {
  EngineWorld world(without_jitter());
  int failures = 0;
  world.handlers.outcome = [&](const Attempt&) {
    return ++failures < 3 ? Outcome::retry({Errc::kIo, "down"}) : Outcome::ok();
  };
  world.produce(1, 3);
  world.run_all();
  const SessionReport now = report(world);
  EXPECT_TRUE(now.stuck.empty());
  EXPECT_EQ(now.partitions[0].lag, 0);
  EXPECT_EQ(now.signals.retries, 2U);
  EXPECT_EQ(now.signals.lanes_retrying, 0U);

  ASSERT_TRUE(
      world.engine->close(SessionEngine::Close::kDrainQueued, std::chrono::seconds(1)).ok());
  const SessionReport last = world.engine->report({});
  EXPECT_TRUE(last.is_closed);
  EXPECT_TRUE(last.partitions.empty());
  EXPECT_EQ(last.signals.lanes, 0U);
  EXPECT_EQ(last.signals.terminal, 3U);
}

// Records behind an open transaction come in no block until it ends.
TEST(SessionReport, LagGrowsWhileNothingCanBeFetched) {
  EngineWorld world(without_jitter(), 1);
  world.produce(1, 2);
  world.run_all();
  EXPECT_EQ(report(world).partitions[0].lag, 0);
  world.log_end = Offset(9);
  world.clock.advance(std::chrono::seconds(6));
  EXPECT_EQ(report(world).partitions[0].lag, 7);
}

TEST(SessionReport, AnHourInOtherHandsIsNoPause) {
  SessionOptions options = without_jitter();
  options.window_records_max = 4;
  EngineWorld world(options, 1);
  world.handlers.outcome = fail_first_of_session_0;
  world.produce(1, 9);
  for (int i = 0; i < 4; ++i) {
    ASSERT_TRUE(world.engine->run_once(Duration::zero()).ok());
  }
  world.clock.advance(milliseconds(40));
  ASSERT_EQ(report(world).partitions[0].paused_time, milliseconds(40));

  world.group.due.emplace_back([&](GroupListener& listener) { listener.on_lost(world.all); });
  ASSERT_TRUE(world.engine->run_once(Duration::zero()).ok());
  world.clock.advance(std::chrono::hours(1));
  world.group.due.emplace_back([&](GroupListener& listener) { listener.on_assigned(world.all); });
  EXPECT_EQ(report(world).partitions[0].paused_time, milliseconds(40));
}

// Nobody else would answer it.
TEST(SessionReport, ThePollingThreadDoesNotWaitForItself) {
  EngineWorld world(without_jitter(), 1);
  ASSERT_TRUE(world.engine->run_once(Duration::zero()).ok());
  constexpr auto kWait = std::chrono::seconds(5);
  const MonotonicTime asked = system_clock().monotonic();
  static_cast<void>(world.engine->report({.wait = kWait}));
  EXPECT_LT(system_clock().monotonic() - asked, kWait);
}

// A plain handler that never returns occupies its worker: what it runs is told all the same.
TEST(SessionReport, ShowsWhatASilentWorkerRuns) {
  SessionOptions options = testing::with_threads();
  options.workers = 1;
  EngineWorld world(options, 1);
  {
    const MutexLock lock(world.handlers.mutex);
    world.handlers.is_shut = true;
  }
  world.produce(1, 2);
  const Polling polling(world);
  world.handlers.wait_inside(1);
  SessionReport now = world.engine->report({.wait = std::chrono::seconds(60)});
  EXPECT_EQ(now.workers_busy, 1U);
  ASSERT_EQ(now.stuck.size(), 2U);
  EXPECT_EQ(now.stuck[0].state, RecordState::kRunning);
  EXPECT_EQ(now.stuck[0].session, "session-0");
  EXPECT_EQ(now.stuck[1].state, RecordState::kQueued);

  now = world.engine->report({.session = "nobody", .wait = std::chrono::seconds(60)});
  EXPECT_TRUE(now.stuck.empty());
  world.handlers.open_gate();
}

// R1 is checked: a lane that is given an earlier record behind a later one says so.
TEST(LaneShard, CountsARecordThatBeginsBehindALaterOne) {
  internal::LaneShard shard({}, 1);
  shard.open(0, 1, 0);
  RecordView record;
  record.key = ByteView("s");
  const auto run = [&](std::uint32_t seq) {
    const internal::Delivery delivery{
        .record = &record, .session = record.key, .hash = session_hash("s"), .seq = seq};
    shard.deliver({&delivery, 1}, MonotonicTime(1));
    Attempt attempt;
    ASSERT_TRUE(shard.start(attempt, MonotonicTime(1)));
    shard.finish(attempt.run, Outcome::ok(), MonotonicTime(1));
  };
  run(7);
  run(8);
  EXPECT_EQ(shard.report().order_violations, 0U);
  run(3);
  EXPECT_EQ(shard.report().order_violations, 1U);
}

// Lag that retries make is no reason for more machines.
TEST(SessionReport, AsksForMoreOnlyWhenWorkWaitsForProcessors) {
  EXPECT_TRUE(wants_scale_out(9, 2, 0.9));
  EXPECT_FALSE(wants_scale_out(8, 2, 0.9));
  EXPECT_FALSE(wants_scale_out(1'000, 2, 0.5));
  EXPECT_FALSE(wants_scale_out(0, 2, 1.0));
}

TEST(SessionReport, NamesWhyAPartitionIsPaused) {
  EXPECT_EQ(pause_reason_names(0), "");
  EXPECT_EQ(pause_reason_names(4 | 8), "stash,window");
}

}  // namespace
}  // namespace weir::session_report_test

#include "tests/runtime/lane/handler_gate.h"
#include "tests/runtime/lane/session_engine_fixture.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/session_settings.h>

#include <array>
#include <thread>

namespace weir::lane_pool_test {
namespace {

using std::chrono::milliseconds;
using testing::HandlerGate;

Outcome unavailable() {
  return Outcome::retry(Error(Errc::kTimedOut, "unavailable"));
}

bool is_first_record(const Attempt& attempt) {
  return attempt.record->value.view() == "session-0/0";
}

SessionOptions pool_of(std::uint32_t workers) {
  SessionOptions options = testing::with_threads();
  options.workers = workers;
  return options;
}

// Counts stop signals, and throttles a partition when `is_full` says so.
class PoolWorker final : public testing::TestWorker, LaneRuns {
 public:
  PoolWorker(testing::TestHandlers& handlers, std::atomic<int>& stops,
             std::function<bool()> is_full)
      : TestWorker(handlers), stops_(stops), is_full_(std::move(is_full)) {}
  void run(LaneRuns& runs) override {
    runs_ = &runs;
    TestWorker::run(*this);
  }
  void signal_attempt_stop(RunId /*run*/) noexcept override { ++stops_; }

 private:
  bool next(Attempt& attempt) override {
    const bool has_next = runs_->next(attempt);
    attempt_ = attempt;
    return has_next;
  }
  void finish(RunId run, Outcome outcome) override {
    if (is_full_()) {
      runs_->throttle_partition_of(attempt_);
    }
    runs_->finish(run, std::move(outcome));
  }
  void answer_letter(RunId letter, bool ok) override { runs_->answer_letter(letter, ok); }
  MonotonicTime now() const override { return runs_->now(); }

  std::atomic<int>& stops_;
  std::function<bool()> is_full_;
  LaneRuns* runs_ = nullptr;
  Attempt attempt_;
};

struct PoolWorld : testing::EngineWorld {
  explicit PoolWorld(const SessionOptions& chosen, std::int32_t partitions = 1)
      : EngineWorld(testing::without_threads(), partitions) {
    options = chosen;
    change_parts = [this](SessionEngine::Parts& parts) {
      parts.make_worker = [this](std::uint32_t) {
        return std::make_unique<PoolWorker>(handlers, stops, [this] { return is_full(); });
      };
      parts.is_full = [this](std::uint32_t) { return is_full(); };
      parts.clock = is_time_frozen ? &clock : parts.clock;
    };
    restart();
  }
  ~PoolWorld() {
    gate.open();
    engine.reset();
  }

  void block_if(const std::function<bool(const Attempt&)>& blocks) {
    handlers.outcome = [this, blocks](const Attempt& attempt) {
      if (blocks(attempt)) {
        gate.pass();
      }
      return Outcome::ok();
    };
  }
  void await(const std::function<bool()>& is_done) {
    const MonotonicTime end = system_clock().monotonic() + HandlerGate::kPatience;
    bool has_happened = false;
    run_until([&] {
      has_happened = has_happened || is_done();
      return has_happened || system_clock().monotonic() > end;
    });
    EXPECT_TRUE(has_happened);
  }
  void await_finished(std::uint64_t records) {
    await([&] { return engine->signals().terminal == records; });
  }
  void close(SessionEngine::Close mode = SessionEngine::Close::kDrainRunning) {
    EXPECT_TRUE(engine->close(mode, HandlerGate::kPatience).ok());
  }
  void finish_in_order() {
    gate.open();
    await_finished(total());
    close();
    expect_everything_in_order();
  }
  std::uint32_t threads() { return engine->report({.stuck_max = 0, .wait = {}}).workers; }

  HandlerGate gate;
  std::atomic<int> stops{0};
  std::function<bool()> is_full = [] { return false; };
  bool is_time_frozen = false;
};

TEST(LanePool, KeepsOrderWithBlockingAndFailingHandlersOn64Workers) {
  std::array<std::atomic<int>, 200> running{};
  PoolWorld world(pool_of(64), 2);
  world.handlers.outcome = [&](const Attempt& attempt) {
    std::atomic<int>& of_session =
        running.at(std::stoul(std::string(attempt.session.view().substr(8))));
    EXPECT_EQ(++of_session, 1);
    const std::int64_t offset = attempt.record->offset.value();
    testing::block_handler_for(std::chrono::microseconds(offset % 7 * 300));
    --of_session;
    return attempt.number == 1 && offset % 11 == 0 ? unavailable() : Outcome::ok();
  };
  world.produce(200, 25);
  world.finish_in_order();
  EXPECT_EQ(world.group.offset(0), Offset(2'500));
  EXPECT_EQ(world.group.offset(1), Offset(2'500));
}

// With a frozen clock every handler looks fast, so one worker takes all attempts until it blocks.
TEST(LanePool, OthersTakeOverWhenAFastWorkerBlocks) {
  PoolWorld world(pool_of(2));
  world.is_time_frozen = true;
  world.restart();
  world.block_if([](const Attempt& attempt) { return attempt.record->offset == Offset(2'000); });
  world.produce(5'000, 1);
  world.await_finished(4'999);
  world.finish_in_order();
}

// Takes what the handlers have queued whenever it runs.
class QueueWriter final : public testing::TestWorker {
 public:
  struct Queue {
    std::function<void()> wake;
    std::atomic<std::int64_t> queued{0};
    std::atomic<std::int64_t> written{0};
  };

  QueueWriter(testing::TestHandlers& handlers, Queue& queue)
      : TestWorker(handlers), queue_(queue) {}
  void set_waker(std::function<void()> waker) override { queue_.wake = std::move(waker); }
  void run(LaneRuns& /*runs*/) override { queue_.written = queue_.queued.load(); }

 private:
  Queue& queue_;
};

// The clock is frozen, so no commit wakes the writer. A worker counts as fast after 256 attempts.
TEST(LanePool, TheWriterRunsWhileTheWorkerThatWokeItIsBlocked) {
  for (const std::int64_t before_block : {1, 2'000}) {
    QueueWriter::Queue queue;
    PoolWorld world(pool_of(1));
    world.change_parts = [&, change = world.change_parts](SessionEngine::Parts& parts) {
      change(parts);
      parts.make_writer = [&] { return std::make_unique<QueueWriter>(world.handlers, queue); };
    };
    world.is_time_frozen = true;
    world.restart();
    world.handlers.outcome = [&](const Attempt& /*attempt*/) {
      if (queue.queued == before_block) {
        world.gate.pass();
      }
      ++queue.queued;
      queue.wake();
      return Outcome::ok();
    };
    world.produce(3'000, 1);
    world.await([&] { return queue.written == before_block; });
    world.gate.open();
    world.await([&] { return queue.written == 3'000; });
    world.finish_in_order();
  }
}

TEST(LanePool, TheBacklogOfABlockedSessionDoesNotDelayOthers) {
  PoolWorld world(pool_of(2));
  world.block_if(is_first_record);
  world.produce(1, 5'000);
  world.produce(10, 1);
  world.await_finished(9);
  world.finish_in_order();
}

TEST(LanePool, CommitsTimersAndDeadLettersDoNotWaitForTheOnlyWorker) {
  SessionOptions options = pool_of(1);
  options.handler_timeout = milliseconds(5);
  PoolWorld world(options);
  world.handlers.outcome = [&](const Attempt& attempt) {
    if (attempt.record->offset == Offset(2)) {
      world.gate.pass();
    }
    return is_first_record(attempt) ? Outcome::dead(Error(Errc::kInvalidRecord, "bad"))
                                    : Outcome::ok();
  };
  world.produce(3, 1);
  world.await([&] { return world.gate.waiting() == 1; });
  world.await([&] { return world.group.offset(0) == Offset(2) && world.stops > 0; });
  const std::vector<StuckRecord> stuck = world.engine->stuck(10);
  ASSERT_EQ(stuck.size(), 1U);
  EXPECT_EQ(stuck[0].state, RecordState::kRunning);
}

TEST(LanePool, GrowsToItsBoundAndShrinksRepeatedly) {
  SessionOptions options = pool_of(2);
  options.workers_max = 24;
  options.worker_idle = milliseconds(20);
  std::array<HandlerGate, 2> gates;
  PoolWorld world(options);
  world.handlers.outcome = [&](const Attempt& attempt) {
    gates.at(attempt.record->offset < Offset(100) ? 0 : 1).pass();
    return Outcome::ok();
  };
  for (HandlerGate& gate : gates) {
    world.produce(100, 1);
    world.await([&] { return gate.waiting() == 24 && world.threads() == 24; });
    gate.open();
    world.await_finished(world.total());
    world.await([&] { return world.threads() == 2; });
  }
  world.finish_in_order();
}

TEST(LanePool, GrowsForASessionThatArrivesWhileAllWorkersAreBlocked) {
  SessionOptions options = pool_of(1);
  options.workers_max = 8;
  PoolWorld world(options);
  world.block_if(is_first_record);
  world.produce(1, 1);
  world.await([&] { return world.gate.waiting() == 1; });
  world.produce(1, 3'000);
  world.produce(2, 1);
  world.await_finished(1);
  world.finish_in_order();
}

TEST(LanePool, OneWorkerKeepsOneThreadAndWarnsOnce) {
  std::atomic<int> warnings{0};
  const LogLevel level = log_level();
  set_log_level(LogLevel::kWarn);
  const LogSink previous = set_log_sink([&](LogLevel, std::string_view line) {
    warnings += line.find("session.workers.max") != std::string_view::npos ? 1 : 0;
  });
  PoolWorld world(pool_of(1));
  world.block_if([](const Attempt&) { return true; });
  world.produce(10, 2);
  world.await([&] { return warnings > 0 && world.gate.waiting() == 1 && world.threads() == 1; });
  world.finish_in_order();
  EXPECT_EQ(warnings, 1);
  set_log_sink(previous);
  set_log_level(level);
}

TEST(LanePool, RevokingAnotherPartitionDoesNotWaitForABlockedHandler) {
  SessionOptions options = pool_of(1);
  options.drain_max = std::chrono::hours(1);
  PoolWorld world(options, 2);
  world.block_if(is_first_record);
  world.produce(2, 5);
  world.await([&] { return world.gate.waiting() == 1; });
  world.group.due.emplace_back(
      [&](GroupListener& listener) { listener.on_revoked({&world.all[1], 1}); });
  world.await([&] { return world.engine->positions().size() == 1; });
  EXPECT_EQ(world.gate.waiting(), 1);
}

TEST(LanePool, FetchesCommitsAndReportsWhileARevokedPartitionDrains) {
  SessionOptions options = pool_of(2);
  options.drain_max = std::chrono::hours(1);
  PoolWorld world(options, 2);
  world.block_if(is_first_record);
  world.produce(1, 1);
  world.await([&] { return world.gate.waiting() == 1; });
  world.group.due.emplace_back([&](GroupListener& listener) {
    world.produce(2, 5);
    listener.on_revoked({world.all.data(), 1});
  });
  std::thread observer([&] {
    for (bool is_committed = false; !is_committed && world.gate.waiting() == 1;) {
      const SessionReport report = world.engine->report({});
      is_committed = report.partitions.size() == 2 && report.partitions[1].committed == Offset(5);
    }
    EXPECT_EQ(world.gate.waiting(), 1);
    EXPECT_EQ(world.stops, 1);
    world.gate.open();
  });
  EXPECT_TRUE(world.engine->run_once({}).ok());
  observer.join();
  EXPECT_EQ(world.group.offset(0), Offset(1));
}

// Effects are pending until the committed offset passes their record.
void check_pending_bound(bool closes_early) {
  PoolWorld world(testing::without_threads());
  std::int64_t handled = 0;
  std::int64_t pending_max = 0;
  const auto pending = [&] {
    return handled - std::max<std::int64_t>(0, world.group.offset(0).value());
  };
  world.handlers.outcome = [&](const Attempt&) {
    ++handled;
    pending_max = std::max(pending_max, pending());
    return Outcome::ok();
  };
  world.await([&] { return !world.engine->positions().empty(); });
  world.is_full = [&] { return pending() >= 100; };
  world.produce(100, 20);
  world.await(
      [&] { return closes_early ? world.engine->signals().accepted == 2'000 : handled == 2'000; });
  world.close(SessionEngine::Close::kDrainQueued);
  world.expect_everything_in_order();
  EXPECT_LE(pending_max, 100 + 32);
}

TEST(LanePool, QueuedRecordsRespectTheBoundOnPendingEffects) {
  check_pending_bound(false);
}

TEST(LanePool, AThrottledPartitionDrainsItsQueueOnClose) {
  check_pending_bound(true);
}

TEST(LanePool, AttemptCountsOfManySessionsSurviveRestarts) {
  SessionOptions options = testing::without_threads();
  options.retry.attempts_max = 3;
  options.retry.backoff_base = std::chrono::seconds(20);
  PoolWorld world(options);
  std::uint32_t calls = 0;
  world.handlers.outcome = [&](const Attempt& attempt) {
    EXPECT_EQ(attempt.number, calls++ / 200 + 1);
    return unavailable();
  };
  world.produce(200, 1);
  for (std::uint32_t run = 1; run <= 3; ++run) {
    world.await([&] { return calls == 200 * run; });
    world.close();
    world.restart();
  }
  const MutexLock lock(world.handlers.mutex);
  EXPECT_EQ(world.handlers.letters.size(), 200U);
}

TEST(LanePool, RejectsABoundBelowTheNumberOfWorkers) {
  EXPECT_EQ(parse_session_options({{"session.workers.max", "64"}}).value().workers_max, 64U);
  const auto parsed =
      parse_session_options({{"session.workers", "8"}, {"session.workers.max", "4"}});
  ASSERT_FALSE(parsed.ok());
  EXPECT_NE(parsed.error().message().find("session.workers.max"), std::string::npos);
}

}  // namespace
}  // namespace weir::lane_pool_test

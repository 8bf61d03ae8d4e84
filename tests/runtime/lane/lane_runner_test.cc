#include "runtime/lane/lane_pool.h"

#include <weir/runtime/session_hash.h>
#include <weir/runtime/testing/manual_clock.h>

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace weir::internal::lane_runner_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// A worker that does what the test says.
struct Played : LaneWorker {
  void run(LaneRuns& runs) override { on_run(runs); }
  void write(std::span<const DeadLetter> letters, LaneRuns& runs) override {
    on_write(letters, runs);
  }
  std::function<void(LaneRuns&)> on_run = [](LaneRuns&) {};
  std::function<void(std::span<const DeadLetter>, LaneRuns&)> on_write =
      [](std::span<const DeadLetter>, LaneRuns&) {};
};

std::vector<std::unique_ptr<LaneWorker>> only(LaneWorker* worker) {
  std::vector<std::unique_ptr<LaneWorker>> workers;
  workers.emplace_back(worker);
  return workers;
}

// One worker and the writer without threads, one open partition.
struct RunnerWorld {
  explicit RunnerWorld(const LaneOptions& options = {})
      : runner({.lanes = options}, clock, only(worker), std::unique_ptr<LaneWorker>(writer),
               [](LaneOutbox::Urgency) {}) {
    command(ShardCommand::Kind::kOpen);
    runner.run_round();
  }
  void command(ShardCommand::Kind kind) {
    ShardMessage message;
    message.commands.push_back(
        {.kind = kind, .epoch = kind == ShardCommand::Kind::kDetach ? 2U : 1U});
    send(std::move(message));
  }
  void records(const std::string& session, std::uint32_t count) {
    ShardMessage message;
    const ByteView view(keys.emplace_back(session));
    for (std::uint32_t i = 0; i < count; ++i) {
      message.records.push_back(
          {.record = &record, .session = view, .hash = session_hash(view), .seq = next_seq++});
    }
    send(std::move(message));
  }
  void send(ShardMessage message) {
    std::vector<ShardMessage> messages;
    messages.push_back(std::move(message));
    runner.scheduler().send(std::move(messages));
  }

  testing::ManualClock clock;
  Played* worker = new Played;  // the runner's
  Played* writer = new Played;  // likewise
  LanePool runner;
  RecordView record;
  std::deque<std::string> keys;
  std::uint32_t next_seq = 0;
};

// lanes.h: a letter's record and session live until write() returns, answered or not.
TEST(LaneRunner, LettersLiveUntilTheyAreWritten) {
  RunnerWorld world;
  world.worker->on_run = [](LaneRuns& runs) {
    for (Attempt attempt; runs.next(attempt);) {
      runs.finish(attempt.run, Outcome::dead(Error(Errc::kInvalidRecord, "bad")));
    }
  };
  int written = 0;
  world.writer->on_write = [&](std::span<const DeadLetter> letters, LaneRuns& runs) {
    for (const DeadLetter& letter : letters) {
      runs.answer_letter(letter.id, true);
      world.command(ShardCommand::Kind::kDetach);
      EXPECT_EQ(letter.session.view(), std::string(100, 'a'));
      ++written;
    }
  };
  world.records(std::string(100, 'a'), 1);
  world.runner.run_round();
  EXPECT_EQ(written, 1);
  EXPECT_EQ(world.runner.scheduler().survey().depths.records, 0U);
}

// A thread that thinks that nothing happened would sleep while a lane is ready.
TEST(LaneRunner, AnOutcomeOrAnAnswerIsWork) {
  RunnerWorld world;
  Attempt open;
  std::vector<RunId> letters;
  world.worker->on_run = [&](LaneRuns& runs) { ASSERT_TRUE(runs.next(open)); };
  world.writer->on_write = [&](std::span<const DeadLetter> written, LaneRuns&) {
    letters.push_back(written[0].id);
  };
  world.records("a", 2);
  EXPECT_TRUE(world.runner.run_round());
  world.worker->on_run = [&](LaneRuns& runs) {
    runs.finish(open.run, Outcome::dead(Error(Errc::kInvalidRecord, "bad")));
  };
  EXPECT_TRUE(world.runner.run_round());
  ASSERT_EQ(letters.size(), 1U);
  world.worker->on_run = [](LaneRuns&) {};
  world.writer->on_run = [&](LaneRuns& runs) { runs.answer_letter(letters[0], true); };
  EXPECT_TRUE(world.runner.run_round());
  world.writer->on_run = [](LaneRuns&) {};
  EXPECT_FALSE(world.runner.run_round());
}

// A round has a bound in time, so that reports, flushes and letters go on beside slow handlers.
TEST(LaneRunner, ARoundEndsAfterAMillisecond) {
  RunnerWorld world;
  int handled = 0;
  world.worker->on_run = [&](LaneRuns& runs) {
    for (Attempt attempt; runs.next(attempt); ++handled) {
      world.clock.advance(microseconds(50));
      runs.finish(attempt.run, Outcome::ok());
    }
  };
  world.records("a", 1'000);
  world.runner.run_round();
  EXPECT_GE(handled, 16);
  EXPECT_LE(handled, 36);
}

// What a worker has not come to stays where it is cheap, for 10 ms at most: it may be another
// session's.
TEST(LaneRunner, AWorkerThatIsBehindGetsNoMoreForAWhile) {
  RunnerWorld world;
  int cold = 0;
  world.worker->on_run = [&](LaneRuns& runs) {
    for (Attempt attempt; runs.next(attempt);) {
      world.clock.advance(microseconds(60));
      cold += attempt.session.view() == "cold" ? 1 : 0;
      runs.finish(attempt.run, Outcome::ok());
    }
  };
  for (int i = 0; i < 8; ++i) {
    world.records("session-" + std::to_string(i), 1'000);
  }
  world.records("cold", 1);
  const auto run_for = [&](Duration span) {
    const MonotonicTime end = world.clock.monotonic() + span;
    while (world.clock.monotonic() < end) {
      world.runner.run_round();
    }
  };
  run_for(milliseconds(13));
  EXPECT_GE(world.runner.scheduler().survey().depths.records, 4'000U);
  EXPECT_LE(world.runner.scheduler().survey().depths.records, 5'200U);
  EXPECT_EQ(cold, 0);
  run_for(milliseconds(100));
  EXPECT_EQ(cold, 1);
}

// Attempts that are open for long leave others' records no reason to wait.
TEST(LaneRunner, AWorkerThatTakesNothingGetsItAll) {
  RunnerWorld world;
  for (int i = 0; i < 8; ++i) {
    world.records("session-" + std::to_string(i), 1'000);
  }
  for (int i = 0; i < 8; ++i) {
    world.runner.run_round();
  }
  EXPECT_EQ(world.runner.scheduler().survey().depths.records, 8'000U);
  LaneOutbox::Contents outbox;
  world.runner.outbox().take(outbox);
  std::uint32_t received = 0;
  for (const ShardReport& report : outbox.reports) {
    received += report.batches_received;
  }
  EXPECT_EQ(received, 8U);
}

TEST(LaneRunner, TheWriterAnswersARequestForAFlush) {
  RunnerWorld world;
  int handled = 0;
  world.worker->on_run = [&](LaneRuns& runs) {
    for (Attempt attempt; runs.next(attempt);) {
      if (++handled == 3) {
        world.runner.scheduler().request_flush();
      }
      runs.finish(attempt.run, Outcome::ok());
    }
  };
  world.records("a", 1'000);
  world.runner.run_round();
  EXPECT_EQ(handled, 1'000);
  LaneOutbox::Contents outbox;
  world.runner.outbox().take(outbox);
  EXPECT_EQ(outbox.flushes, 1U);
}

}  // namespace
}  // namespace weir::internal::lane_runner_test

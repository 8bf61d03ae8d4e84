#include "tests/operators/session/exactly_once_world.h"
#include "tests/runtime/observe/capture.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/async_session.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <tuple>
#include <utility>

namespace weir::exactly_once_test {
namespace {

using testing::ExactlyOnceWorld;
using testing::SteppedLog;
using Step = SteppedLog::Step;
using Lines = ExactlyOnceWorld::Lines;

void send_some(ExactlyOnceWorld& world) {
  world.send("a");
  world.send("b");
  world.send("c", "s");  // holds back its partition for a while
  for (const char* fate : {"", "r", "x", ""}) {
    for (const char* session : {"a", "b", "c", "d", "e"}) {
      world.send(session, fate);
    }
  }
}

void send_hot(ExactlyOnceWorld& world) {
  world.send("c", "s");
  for (int i = 0; i < 60; ++i) {
    world.send("c", i % 10 == 0 ? "r" : "");
    world.send(i % 2 == 0 ? "a" : "b");
  }
}

// The crash matrix: begin | outputs, state, letters, lane map one by one | offsets | end
// | stores and committed positions.
class ExactlyOnceCuts
    : public ::testing::TestWithParam<std::tuple<SessionTransaction, ExactlyOnceWorld::Crash>> {
 protected:
  // The steps that were passed; dies before step `at`.
  static int live(ExactlyOnceWorld& world, int at, void (*send)(ExactlyOnceWorld&) = send_some) {
    int steps = 0;
    EXPECT_TRUE(world.start());
    world.stepped->on_step = [&](Step) {
      if (steps++ == at) {
        world.files.cut_power_at(0);
      }
      return Status();
    };
    EXPECT_TRUE(world.open_processor().ok());
    send(world);
    world.run(200).ignore("nobody is left to hear of it");
    world.stepped->on_step = [](Step) { return Status(); };  // the hook refers to locals
    return steps;
  }
};

TEST_P(ExactlyOnceCuts, BetweenAnyTwoStepsLeaveTheSerialResult) {
  testing::LogCapture quiet;
  const auto [transaction, how] = GetParam();
  int steps = INT32_MAX;
  for (int at = 0; at < steps; at += testing::apart(1)) {
    SCOPED_TRACE(fmt::format("cut before step {}", at));
    ExactlyOnceWorld world;
    world.options.transaction = transaction;
    const int passed = live(world, at);
    if (!world.files.power_is_off()) {
      steps = passed;
    }
    world.crash(how);
    ASSERT_TRUE(world.start());
    const Status opened = world.open_processor();
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
    world.run_to_end();
    world.expect_serial();
    if (HasFailure()) {
      return;
    }
  }
  EXPECT_GT(steps, 30);
}

// With session.hot=spill: records that are read a second time have their effects once.
TEST_P(ExactlyOnceCuts, AHotSessionThatIsLeftToTheLogIsHandledOnce) {
  testing::LogCapture quiet;
  const auto [transaction, how] = GetParam();
  std::uint64_t spilled = 0;
  for (const int cut : {20, 60, 150, INT32_MAX}) {
    SCOPED_TRACE(fmt::format("cut before step {}", cut));
    ExactlyOnceWorld world;
    world.options.transaction = transaction;
    world.options.lanes.hot = HotSession::kSpill;
    world.options.lanes.lane_records_max = 4;
    live(world, cut, send_hot);
    spilled += world.processor->signals().spilled;
    world.crash(how);
    ASSERT_TRUE(world.start());
    const Status opened = world.open_processor();
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
    world.run_to_end();
    world.expect_serial();
  }
  EXPECT_GT(spilled, 40U);
}

INSTANTIATE_TEST_SUITE_P(Kinds, ExactlyOnceCuts,
                         ::testing::Combine(::testing::Values(SessionTransaction::kPrefix,
                                                              SessionTransaction::kBulk),
                                            ::testing::Values(ExactlyOnceWorld::Crash::kKill,
                                                              ExactlyOnceWorld::Crash::kPowerCut)));

class ExactlyOnce : public ::testing::Test {
 protected:
  void open() {
    ASSERT_TRUE(world.start());
    open_processor();
  }
  void open_processor() {
    const Status opened = world.open_processor();
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
  }
  void run(int rounds = 40) {
    const Status ran = world.run(rounds);
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
  }
  void restart() {
    world.crash(ExactlyOnceWorld::Crash::kKill);
    open();
  }

  testing::LogCapture quiet;
  ExactlyOnceWorld world;
};

TEST_F(ExactlyOnce, EffectsAreSeenWithTheirOffsetsAndNotBefore) {
  world.options.lanes.commit_interval = std::chrono::milliseconds(500);
  open();
  run();
  world.send("a");
  run(10);
  EXPECT_EQ(world.processor->counts().handled, 1U);
  EXPECT_TRUE(world.read("answers").empty());
  world.clock.advance(std::chrono::milliseconds(500));
  run(3);
  EXPECT_EQ(world.read("answers"), (Lines{{"a", {"1:1"}}}));
  EXPECT_EQ(world.committed(ExactlyOnceWorld::partition_of("a")), 1);
}

// One stuck session delays what the partition's others did behind it.
TEST_F(ExactlyOnce, APrefixTransactionWaitsForAStuckSession) {
  world.options.lanes.retry.backoff_base = std::chrono::seconds(2);
  open();
  world.send("a", "r");
  world.send("c");
  world.send("b");
  run(60);
  EXPECT_EQ(world.read("answers"), (Lines{{"b", {"1:1"}}}));
  run(800);
  EXPECT_EQ(world.read("answers"), (Lines{{"a", {"1r:1"}}, {"b", {"1:1"}}, {"c", {"1:1"}}}));
}

// What is committed ahead of a stuck session is never done again, also when
// the process dies once more while it reads all that again, or goes on with prefix transactions.
TEST_F(ExactlyOnce, ABulkTransactionPassesAStuckSessionForGood) {
  world.options.transaction = SessionTransaction::kBulk;
  world.options.lanes.retry.backoff_base = std::chrono::seconds(2);
  world.options.lanes.retry.backoff_max = std::chrono::seconds(2);
  open();
  world.send("a", "s");
  for (int i = 0; i < 20; ++i) {
    world.send("c");
    world.send("e", i % 5 == 0 ? "x" : "");
  }
  run(60);
  EXPECT_EQ(world.read("answers")["c"].size(), 20U);
  EXPECT_EQ(world.read("chat.dlq")["e"].size(), 4U);
  for (const SessionTransaction next : {SessionTransaction::kBulk, SessionTransaction::kPrefix}) {
    world.options.transaction = next;
    restart();
    run(60);
    EXPECT_EQ(world.processor->counts().handled, 0U);
    EXPECT_EQ(world.processor->signals().replay_skipped, 40U);
  }
  world.run_to_end();
  world.expect_serial();
}

// Hashes of these two have the same 40 bits, and a lane map by sessions knows no more of them.
TEST_F(ExactlyOnce, ASessionIsNotTakenForAnotherThatIsStuck) {
  const std::string stuck = "u3117970";
  const std::string alike = "u2525190";
  world.options.transaction = SessionTransaction::kBulk;
  world.options.lanes.retry.backoff_base = std::chrono::seconds(2);
  world.options.lanes.retry.backoff_max = std::chrono::seconds(2);
  open();
  world.send(stuck, "s");
  world.send(alike);
  run(60);
  EXPECT_EQ(world.read("answers")[alike], Lines::mapped_type{"1:1"});
  world.send(std::vector<ExactlyOnceWorld::Message>(200, {stuck, ""}));  // too many to name each
  world.send("b");
  run(60);
  restart();
  run(60);
  EXPECT_EQ(world.processor->counts().handled, 0U);
  world.run_to_end();
  world.expect_serial();
}

// A commit's metadata has 4,096 bytes. Neither the offsets of 3,150 waiting records, nor a bit
// for each of 25,200, nor 450 stuck sessions fit there.
TEST_F(ExactlyOnce, ALaneMapThatIsLargerThanMetadataIsKept) {
  constexpr int kStuck = 450;
  constexpr int kRecords = 7 * kStuck;
  world.options.transaction = SessionTransaction::kBulk;
  world.options.lanes.retry.backoff_base = std::chrono::hours(1);
  world.options.lanes.retry.backoff_max = std::chrono::hours(1);
  open();
  std::vector<ExactlyOnceWorld::Message> messages;
  for (int i = 0; i < kRecords; ++i) {
    messages.push_back({fmt::format("stuck-{}-a", i % kStuck), "r"});
    for (int other = 0; other < 7; ++other) {
      messages.push_back({fmt::format("{}-a", other), ""});
    }
  }
  world.send(messages);
  run(200);
  EXPECT_EQ(world.read("answers")["0-a"].size(), std::size_t{kRecords});
  restart();
  run(200);
  EXPECT_EQ(world.processor->signals().replay_skipped, std::uint64_t{7 * kRecords});
  EXPECT_EQ(world.read("answers")["0-a"].size(), std::size_t{kRecords});
}

// A transaction that failed counts for nothing, and nothing follows it.
TEST_F(ExactlyOnce, AfterAFailedWriteNothingIsCountedAsDone) {
  for (const Step step : {Step::kSend, Step::kEnd}) {
    open();
    const std::int64_t committed = world.committed(0) + world.committed(1);
    world.send("a");
    world.send("b");
    bool has_failed = false;
    world.stepped->on_step = [&](Step at) -> Status {
      if (at == step && !std::exchange(has_failed, true)) {
        return Error(Errc::kNoSpace, "the disk is full");
      }
      return {};
    };
    const Status ran = world.run(60);
    ASSERT_FALSE(ran.ok());
    EXPECT_NE(ran.error().message().find("the disk is full"), std::string::npos);
    EXPECT_FALSE(
        world.processor->close(SessionEngine::Close::kDrainQueued, std::chrono::seconds(1)).ok());
    world.processor.reset();
    EXPECT_EQ(world.committed(0) + world.committed(1), committed);

    open_processor();
    world.run_to_end();
    world.processor.reset();
    world.log.reset();
  }
  open();
  world.expect_serial();
}

// An answer that was lost is found out before anything new is written.
TEST_F(ExactlyOnce, AnUnknownEndIsResolvedBeforeNewWork) {
  for (const auto answer : {SteppedLog::Answer::kLost, SteppedLog::Answer::kLostRequest}) {
    open();
    int commits = 0;
    world.stepped->on_commit = [&] {
      return commits++ % 2 == 0 ? answer : SteppedLog::Answer::kReal;
    };
    send_some(world);
    world.run_to_end();
    world.expect_serial();
    EXPECT_GT(commits, 2);
    world.close();
    world.log.reset();
  }
}

// T72, KIP-447: the group's generation fences offsets, not the transactional id alone.
TEST_F(ExactlyOnce, AnOlderGenerationCommitsNothing) {
  open();
  run();
  world.send("a");
  run(1);  // claims the partition
  bool is_older = true;
  world.stepped->on_metadata = [&](GroupMetadata member) {
    member.generation -= is_older ? 1 : 0;
    return member;
  };
  run(20);
  EXPECT_TRUE(world.read("answers").empty());
  EXPECT_EQ(world.committed(ExactlyOnceWorld::partition_of("a")), 0);
  is_older = false;  // it has its partitions anew, although its group never took them away
  world.run_to_end();
  world.expect_serial();
}

// What the older one had done and not committed is done by the newer one.
TEST_F(ExactlyOnce, ANewerProcessorFencesTheOneBefore) {
  world.options.transactional_id = "bots-1";
  world.options.lanes.commit_interval = std::chrono::milliseconds(500);
  open();
  run();
  world.send("a");
  run(10);
  EXPECT_EQ(world.processor->counts().handled, 1U);
  std::unique_ptr<SessionProcessor> older = std::move(world.processor);
  open_processor();
  Status ended;
  for (int i = 0; i < 200 && ended.ok(); ++i) {
    ended = older->run_once(Duration::zero());
    world.clock.advance(std::chrono::milliseconds(5));
  }
  ASSERT_FALSE(ended.ok());
  EXPECT_NE(ended.error().message().find("transactional_id"), std::string::npos);
  older->close(SessionEngine::Close::kDrainRunning, std::chrono::seconds(1))
      .ignore("it says the same");
  older.reset();
  world.run_to_end();
  world.expect_serial();
}

// Too late to find out in the transaction, which could only be aborted.
TEST_F(ExactlyOnce, AnAnswerThatItsTopicRefusesIsADeadLetterAndNoFailedTransaction) {
  ASSERT_TRUE(world.start());
  ASSERT_TRUE(world.log->admin().alter_topic("answers", {{"max.message.bytes", "1000"}}, {}).ok());
  const std::string long_text(2'000, 'x');
  Result<std::unique_ptr<SessionProcessor>> opened = SessionProcessor::open(
      *world.stepped, world.clock, world.options,
      [&](const SessionRecord& record, SessionContext& session) {
        const bool is_long = record.record.value.view() == "1";
        const Status sent = session.emit(0, {.key = record.session,
                                             .value = ByteView(is_long ? long_text : "short"),
                                             .headers = {}});
        return sent.ok() ? Outcome::ok() : Outcome::stop(sent.error());
      });
  ASSERT_TRUE(opened.ok());
  world.processor = std::move(opened).value();
  world.send("a");
  world.send("a");
  world.run_to_end();
  EXPECT_EQ(world.read("answers"), (Lines{{"a", {"short"}}}));
  EXPECT_EQ(world.read("chat.dlq"), (Lines{{"a", {"1"}}}));
}

// A bound in bytes on what waits.
TEST_F(ExactlyOnce, APartitionPausesWhenTooManyEffectsWait) {
  world.options.lanes.retry.backoff_base = std::chrono::seconds(2);
  world.options.pending_bytes_max = 4'000;
  open();
  run();
  world.send("a", "r");
  for (int i = 0; i < 200; ++i) {
    world.send("c");
    run(1);
  }
  const std::uint64_t handled = world.processor->counts().handled;
  EXPECT_GT(handled, 5U);
  EXPECT_LT(handled, 60U);
  world.run_to_end();
  world.expect_serial();
}

// The dead letter of a skipped gap counts, not what its handler does after all.
TEST_F(ExactlyOnce, AHandlerThatEndsBehindItsDeadLetterHasNoEffect) {
  world.options.lanes.gap_timeout = std::chrono::milliseconds(100);
  world.options.lanes.has_gap_guard = false;
  ASSERT_TRUE(world.start());
  SessionDone stuck;
  const SessionStarter start = [&](const SessionRecord& record, AsyncSessionContext& session,
                                   SessionDone done) {
    EXPECT_TRUE(
        session.emit(0, {.key = record.session, .value = ByteView("done"), .headers = {}}).ok());
    if (record.session.view() == "c") {
      stuck = std::move(done);
    } else {
      done(Outcome::ok());
    }
  };
  auto opened =
      open_async_sessions(*world.stepped, world.clock, world.options, async_session_handler(start));
  ASSERT_TRUE(opened.ok());
  world.processor = std::move(opened).value();
  world.send("c");
  for (int i = 0; i < 60; ++i) {
    world.send("a");
  }
  run(60);
  EXPECT_EQ(world.read("chat.dlq"), (Lines{{"c", {"1"}}}));
  ASSERT_TRUE(stuck);
  stuck(Outcome::ok());
  run(20);
  EXPECT_FALSE(world.read("answers").contains("c"));
  EXPECT_EQ(world.read("answers")["a"].size(), 60U);
}

TEST_F(ExactlyOnce, GoesOnWhereAtLeastOnceEndedAndBack) {
  for (const auto guarantee :
       {ProcessingGuarantee::kAtLeastOnce, ProcessingGuarantee::kExactlyOnceV2,
        ProcessingGuarantee::kAtLeastOnce}) {
    world.options.processing_guarantee = guarantee;
    world.options.transaction = SessionTransaction::kBulk;
    open();
    send_some(world);
    run(20);
    world.close();
    world.log.reset();
  }
  open();
  world.expect_serial();
}

}  // namespace
}  // namespace weir::exactly_once_test

// What went wrong once, each so that it fails without its mend.
#include "operators/session/session_transactions.h"
#include "operators/session/session_worker.h"
#include "operators/session/session_writer.h"
#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/operators/session/session_world.h"

#include <weir/operators/async_session.h>
#include <weir/runtime/commit_metadata.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace weir::session_bugs_test {
namespace {

using internal::SessionPartition;
using std::chrono::milliseconds;
using testing::ExactlyOnceWorld;
using testing::send_to;
using Step = testing::SteppedLog::Step;
using testing::SessionWorld;
using Values = std::vector<std::string>;

const std::vector<internal::OutputRecord> kOneOutput(1);

// The worker forgets a lost partition at its next flush, a handler that still waits must not.
TEST(SessionBugs, AnAttemptOutlivesAPartitionThatEverybodyElseForgot) {
  SessionWorld world;
  ASSERT_TRUE(world.backend.admin().create_topic({"other", 1, {}}).ok());
  world.options.topics = {"chat", "other"};
  std::vector<SessionResume> kept;
  auto opened = open_async_sessions(
      world.backend, world.clock, world.options,
      [&](const SessionRecord& record, AsyncSessionContext& session) -> SessionTask {
        if (record.partition.topic == "chat") {
          const Status ended = co_await session.until(
              [&](SessionResume resume) { kept.push_back(std::move(resume)); });
          EXPECT_TRUE(ended.ok());
        }
        co_return testing::append(record, session);
      });
  ASSERT_TRUE(opened.ok());
  world.processor = std::move(opened).value();
  world.send("s", "a");
  world.run_ok(3);
  ASSERT_EQ(kept.size(), 1U);
  ASSERT_TRUE(world.backend.admin().delete_topic("chat").ok());
  send_to(world.backend, {"other", PartitionId(0)}, "s", "b");
  world.run_ok();
  kept[0]();
  world.run_ok();
  EXPECT_EQ(world.values("replies"), Values{"b"});
}

// One attempt, and what became of it.
class OneRun final : public LaneRuns {
 public:
  explicit OneRun(const RecordView& record) : record_(record) {}
  bool next(Attempt& attempt) override {
    attempt = Attempt{.run = {0, 1}, .record = &record_, .session = record_.key, .fence = {}};
    return !std::exchange(is_given_, true);
  }
  void finish(RunId /*run*/, Outcome ended) override { outcome = std::move(ended); }
  void answer_letter(RunId /*letter*/, bool /*ok*/) override {}
  MonotonicTime now() const override { return {}; }

  std::optional<Outcome> outcome;

 private:
  const RecordView& record_;
  bool is_given_ = false;
};

// Its state is gone: the handler would take that for an error of the log.
TEST(SessionBugs, NoHandlerBeginsInAPartitionThatWasGivenUp) {
  SessionWorld world;
  internal::SessionShared shared(world.backend.admin(), world.clock);
  shared.options = world.options;
  bool has_run = false;
  shared.handlers.blocking = [&](const SessionRecord&, SessionContext&) {
    has_run = true;
    return Outcome::ok();
  };
  shared.partitions.set(0, std::make_shared<SessionPartition>());
  shared.partitions.retire(0);
  internal::SessionWorker worker(shared);
  const RecordView record{.key = ByteView("s"), .value = {}, .offset = Offset(0), .headers = {}};
  OneRun runs(record);
  worker.run(runs);
  EXPECT_FALSE(has_run);
  ASSERT_TRUE(runs.outcome.has_value());
  EXPECT_EQ(runs.outcome->kind, Outcome::Kind::kRetry);
  EXPECT_FALSE(runs.outcome->is_counted);
}

// The next owner writes it again when it handles the record.
TEST(SessionBugs, ADeadLetterOfALostEpochIsNotInTheNextOne) {
  SessionWorld world;
  ASSERT_TRUE(world.backend.admin().create_topic({"chat.dlq", 1, {}}).ok());
  internal::SessionShared shared(world.backend.admin(), world.clock);
  shared.options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
  const auto writer = internal::SessionWriter::open(world.backend, shared).value();
  const auto partition = std::make_shared<SessionPartition>();
  partition->source = {"chat", PartitionId(0)};
  partition->epoch = 2;
  shared.partitions.set(0, partition);
  const RecordView record{.key = ByteView("s"), .value = {}, .offset = Offset(0), .headers = {}};
  OneRun runs(record);
  for (const std::uint32_t epoch : {1U, 2U}) {
    const DeadLetter letter{
        .id = {}, .record = &record, .session = record.key, .cause = {}, .epoch = epoch};
    writer->write({&letter, 1}, runs);
    EXPECT_EQ(partition->pending.bytes() > 0, epoch == 2);
  }
}

// Otherwise the partition pauses for ever one day.
TEST(SessionBugs, EffectsThatAreReplacedDoNotCountAsWaiting) {
  internal::PendingEffects pending;
  for (int i = 0; i < 2; ++i) {
    pending.add(Offset(3), {.lane_hash = 0, .outputs = kOneOutput, .state = {}});
  }
  pending.settle(pending.take({Offset(4), {}}));
  EXPECT_EQ(pending.bytes(), 0U);
}

// Its letter was on its way when the handler ended after all.
TEST(SessionBugs, ASkippedRecordThatEndedFirstKeepsItsEffects) {
  internal::PendingEffects pending;
  const internal::RecordEffects handled{.lane_hash = 1, .outputs = kOneOutput, .state = {}};
  const internal::RecordEffects letter{.lane_hash = 2, .outputs = kOneOutput, .state = {}};
  EXPECT_TRUE(pending.add(Offset(3), handled));
  pending.add_skipped(Offset(3), letter);
  pending.add_skipped(Offset(4), letter);
  EXPECT_FALSE(pending.add(Offset(4), handled));
  const auto taken = pending.take({Offset(5), {}});
  ASSERT_EQ(taken.size(), 2U);
  EXPECT_EQ(std::pair(taken[0].offset, taken[0].effects.lane_hash),
            std::pair(Offset(3), std::uint64_t{1}));
  EXPECT_EQ(std::pair(taken[1].offset, taken[1].effects.lane_hash),
            std::pair(Offset(4), std::uint64_t{2}));
  pending.add_skipped(Offset(3), letter);
  EXPECT_TRUE(pending.take({Offset(5), {}}).empty());
}

TEST(SessionBugs, AProcessorThatGoesWithoutCloseAsksItsHandlersToStop) {
  SessionWorld world;
  world.options.lanes.has_threads = true;
  std::atomic<bool> has_begun{false};
  std::atomic<bool> was_asked{false};
  auto opened = SessionProcessor::open(
      world.backend, system_clock(), world.options,
      [&](const SessionRecord&, SessionContext& session) {
        has_begun = true;
        const MonotonicTime deadline = system_clock().monotonic() + std::chrono::seconds(10);
        while (!session.is_stop_requested() && system_clock().monotonic() < deadline) {
          std::this_thread::yield();
        }
        was_asked = session.is_stop_requested();
        return Outcome::retry(testing::broken());
      });
  ASSERT_TRUE(opened.ok());
  world.processor = std::move(opened).value();
  world.send("s", "a");
  while (!has_begun) {
    ASSERT_TRUE(world.processor->run_once(milliseconds(1)).ok());
  }
  world.processor.reset();
  EXPECT_TRUE(was_asked);
}

// --- Exactly once

class ExactlyOnceBugs : public testing::ExactlyOnceTest {};

// The changelog grows with the topic, the sink's handle of it does not.
TEST_F(ExactlyOnceBugs, ATopicThatGrowsIsReadOn) {
  world.options.accepted_changes = "keep:chat";
  ASSERT_TRUE(world.start());
  open(echo);
  send_to(*world.log, {"chat", PartitionId(0)}, "s", "a");
  run_until_committed(0, 1);
  ASSERT_TRUE(world.log->admin().grow_topic("chat", 3).ok());
  send_to(*world.log, {"chat", PartitionId(2)}, "s", "b");
  run_until_committed(2, 1);
  EXPECT_EQ(world.read("answers")["s"], (Values{"a", "b"}));
}

// The transaction is aborted by its log, whichever part of it is refused then; it ended the
// processor, and said that another one had its id.
TEST_F(ExactlyOnceBugs, ATransactionThatTookTooLongIsWrittenOnceMore) {
  world.has_background = true;
  ASSERT_TRUE(world.start());
  const std::string large(100'000, 'x');  // in a batch of its own, which goes with the next record
  int large_ones = 0;
  open([&](const SessionRecord& record, SessionContext& session) {
    for (int i = 0; i < large_ones; ++i) {
      EXPECT_TRUE(
          session.emit(0, {.key = record.session, .value = ByteView(large), .headers = {}}).ok());
    }
    return echo(record, session);
  });
  struct Late {
    Step step;
    int count;  // before the transaction's step of that number
    int large_ones;
  };
  std::int64_t records = 0;
  std::size_t answers = 0;
  for (const Late& late : {Late{Step::kSend, 3, 3}, Late{Step::kOffsets, 1, 3},
                           Late{Step::kEnd, 1, 3}, Late{Step::kEnd, 1, 0}}) {
    int steps = 0;
    world.stepped->on_step = [&](Step step) {
      if (step == late.step && ++steps == late.count) {
        world.clock.advance(std::chrono::minutes(2));
        world.executor.run_ready();
      }
      return Status();
    };
    large_ones = late.large_ones;
    answers += static_cast<std::size_t>(large_ones) + 1;
    send_to(*world.log, {"chat", PartitionId(0)}, "s", "a");
    run_until_committed(0, ++records);
    EXPECT_GT(steps, late.count) << "written twice";
    EXPECT_EQ(world.read("answers")["s"].size(), answers);
  }
}

// By the next assignment another member may have committed.
TEST_F(ExactlyOnceBugs, WhatAnAssignmentThatFailedHasReadIsReadAnew) {
  ASSERT_TRUE(world.start());
  Backend& log = *world.log;
  const TopicPartition chat{"chat", PartitionId(0)};
  send_to(log, chat, "s", "a");
  internal::SessionShared shared(log.admin(), world.clock);
  shared.options = world.options;
  internal::SessionTransactions transactions(log, shared,
                                             std::move(log.make_group("bots")).value());
  ASSERT_TRUE(transactions.committed({&chat, 1}).ok());
  const PartitionOffset later{chat, {Offset(1), kNoLeaderEpoch, encode_commit_metadata({})}};
  ASSERT_TRUE(std::move(log.make_group("bots")).value()->commit({&later, 1}).ok());

  ASSERT_TRUE(transactions.committed({&chat, 1}).ok());
  const auto partition = std::make_shared<SessionPartition>();
  partition->source = chat;
  transactions.own(partition);
  const Status known = transactions.commit({&later, 1});  // no member: nothing can be written
  EXPECT_TRUE(known.ok()) << known.error().to_string();
}

TEST_F(ExactlyOnceBugs, ATopicThatMayLoseRecordsIsRefused) {
  ASSERT_TRUE(world.start());
  ASSERT_TRUE(world.log->admin().alter_topic("chat", {{"weir.durability", "memory"}}, {}).ok());
  const auto opened = SessionProcessor::open(*world.stepped, world.clock, world.options, echo);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code(), Errc::kInvalidConfig);
}

// At least once on such a topic. The map names records that a power cut took away, and their
// offsets have others when it is read again.
TEST_F(ExactlyOnceBugs, RecordsInPlaceOfLostOnesAreHandled) {
  world.options.processing_guarantee = ProcessingGuarantee::kAtLeastOnce;
  ASSERT_TRUE(world.start());
  ASSERT_TRUE(world.log->admin().alter_topic("chat", {{"weir.durability", "memory"}}, {}).ok());
  const SessionHandler but_stuck = [](const SessionRecord& record, SessionContext& session) {
    return record.session.view() == "stuck" ? Outcome::retry(testing::broken())
                                            : echo(record, session);
  };
  world.options.lanes.retry.attempts_max = 0;
  world.options.lanes.retry.elapsed_max = Duration::zero();
  open(but_stuck);
  const TopicPartition chat{"chat", PartitionId(0)};
  send_to(*world.log, chat, "first", "1");
  run_until_committed(0, 1);
  send_to(*world.log, chat, "stuck", "1");
  for (int i = 0; i < 20; ++i) {
    send_to(*world.log, chat, "s", "lost");
  }
  ASSERT_TRUE(world.run(60).ok());
  EXPECT_EQ(world.read("answers")["s"].size(), 20U);
  world.crash(ExactlyOnceWorld::Crash::kPowerCut);

  ASSERT_TRUE(world.start());
  const std::int64_t left = world.log->admin().offsets(chat).value().log_end.value();
  ASSERT_LT(left, 22);
  for (std::int64_t i = left; i < 30; ++i) {
    send_to(*world.log, chat, "s", "new");
  }
  open(echo);
  run_until_committed(0, 30);
  const Values answers = world.read("answers")["s"];
  EXPECT_EQ(std::count(answers.begin(), answers.end(), "new"), 30 - left);
}

}  // namespace
}  // namespace weir::session_bugs_test

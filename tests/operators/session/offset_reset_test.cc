#include "tests/operators/session/session_world.h"
#include "tests/support/captured_log.h"

#include <weir/operators/dead_letters.h>
#include <weir/operators/internal/session_offsets.h>
#include <weir/runtime/commit_metadata.h>

#include <gmock/gmock.h>

namespace weir::offset_reset_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

const TopicPartition kChat{"chat", PartitionId(0)};

// The record at offset 0 always fails, and the session "k" has finished "abc" above it.
class SessionReset : public ::testing::TestWithParam<ProcessingGuarantee> {
 public:
  SessionReset() {
    world.options.processing_guarantee = GetParam();
    world.options.transaction = SessionTransaction::kBulk;
    world.options.lanes.retry.on_exhausted = OnExhausted::kBlock;
    world.options.lanes.retry.wait_max = Duration::zero();
  }
  void run() {
    world.open([this](const SessionRecord& record, SessionContext& session) {
      if (record.session.view().starts_with("stuck")) {
        return Outcome::retry(testing::broken(), std::chrono::hours(1));
      }
      tokens.push_back(record.fence);
      return testing::append(record, session);
    });
    world.run_ok();
    ASSERT_TRUE(world.processor->close(SessionEngine::Close::kDrainRunning, {}).ok());
    world.processor.reset();
  }
  void get_stuck(int sessions = 1) {
    for (int i = 0; i < sessions; ++i) {
      world.send("stuck" + std::to_string(i), "x");
    }
    for (const char* letter : {"a", "b", "c"}) {
      world.send("k", letter);
    }
    run();
    ASSERT_EQ(world.committed(), 0);
    ASSERT_EQ(world.values("replies").back(), "abc");
  }
  void set_offset(std::int64_t offset, std::string metadata) {
    const PartitionOffset commit{kChat, {Offset(offset), kNoLeaderEpoch, std::move(metadata)}};
    ASSERT_TRUE(world.backend.make_group("bots").value()->commit({&commit, 1}).ok());
  }
  // As `weir group reset` does.
  std::string move_to(std::int64_t offset) {
    const PartitionOffset current = world.backend.admin().group_offsets("bots")->front();
    std::string metadata =
        internal::session_metadata_at(world.backend, "bots", current, Offset(offset)).value();
    set_offset(offset, metadata);
    return metadata;
  }
  std::string text_after_one_more() {
    world.send("k", "d");
    run();
    EXPECT_LT(tokens.front(), tokens.back());
    return world.values("replies").back();
  }

  testing::SessionWorld world;
  std::vector<FencingToken> tokens;
};

TEST_P(SessionReset, AForwardMoveKeepsTheFinishedRecords) {
  get_stuck();
  EXPECT_FALSE(decode_commit_metadata(move_to(1))->lane_map.empty());  // as 0.3 reads it
  EXPECT_EQ(text_after_one_more(), "abcd");
  EXPECT_EQ(world.committed(), 5);
}

TEST_P(SessionReset, AForwardMoveKeepsALaneMapThatDoesNotFitInTheMetadata) {
  get_stuck(1'500);  // each has a count of its attempts
  EXPECT_TRUE(decode_commit_metadata(move_to(1))->lane_map.empty());
  move_to(2);
  EXPECT_EQ(text_after_one_more(), "abcd");
  EXPECT_EQ(world.committed(), 2);
}

TEST_P(SessionReset, AForwardMoveByAnotherToolKeepsThemToo) {
  get_stuck();
  set_offset(1, "");
  EXPECT_EQ(text_after_one_more(), "abcd");
  EXPECT_EQ(world.committed(), 5);
}

TEST_P(SessionReset, ABackwardMoveByAnotherToolIsSkipped) {
  world.send("k", "a");
  world.send("k", "b");
  run();
  set_offset(1, "");
  const testing::CapturedLog log;
  EXPECT_EQ(text_after_one_more(), "abd");
  EXPECT_THAT(log.text(), AllOf(HasSubstr("moved back or deleted"), HasSubstr("resume_at=2")));
}

TEST_P(SessionReset, StateWithoutAPositionIsWarnedOf) {
  world.send("k", "a");
  run();
  const auto sink = world.backend.make_sink({}).value();
  const RecordRef row{.key = ByteView("\x02zvtext"), .value = ByteView("of 0.3"), .headers = {}};
  const SinkTopic changelog = sink->open_topic("bots-chat-session-changelog")->handle;
  ASSERT_TRUE(sink->send(changelog, PartitionId(0), {&row, 1}).ok() && sink->flush().ok());
  set_offset(0, "");
  const testing::CapturedLog log;
  run();
  EXPECT_THAT(log.text(), HasSubstr("applied to it twice"));
}

TEST_P(SessionReset, ABackwardMoveIsRefusedUntilTheStateIsDeleted) {
  get_stuck();
  const Status refused = internal::check_sessions_may_replay(world.backend, "bots", "chat");
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message(),
              AllOf(HasSubstr("skips_applied"), HasSubstr("weir app reset"),
                    HasSubstr("weir topic delete bots-chat-session-changelog")));
  ASSERT_TRUE(world.backend.admin().delete_topic("bots-chat-session-changelog").ok());
  EXPECT_TRUE(internal::check_sessions_may_replay(world.backend, "bots", "chat").ok());
}

TEST_P(SessionReset, SkipsAppliedAllowsABackwardMove) {
  world.options.skips_applied = true;
  world.send("k", "a");
  run();
  EXPECT_TRUE(internal::check_sessions_may_replay(world.backend, "bots", "chat").ok());
  move_to(0);
  EXPECT_EQ(text_after_one_more(), "ad");
}

TEST_P(SessionReset, SkipsAppliedLeavesADeadLetterToItsRedrive) {
  world.options.skips_applied = true;
  world.send("k", "a");
  world.open(
      [](const SessionRecord&, SessionContext&) { return Outcome::dead(testing::broken()); });
  world.run_ok();
  world.close();
  move_to(0);
  world.send("k", "b");
  run();
  EXPECT_EQ(world.values("replies"), std::vector<std::string>{"b"});
}

TEST_P(SessionReset, ARedrivenRecordCarriesThePositionOfItsInput) {
  world.send("k", "a");
  world.send("k", "b");
  world.open([](const SessionRecord& record, SessionContext& session) {
    return record.record.value.view() == "a" ? Outcome::dead(testing::broken())
                                             : testing::append(record, session);
  });
  world.run_ok();
  world.close();
  ASSERT_TRUE(redrive_dead_letters(world.backend, {"chat.dlq", {}, 3, true}, [](const auto&, auto) {
              }).ok());
  run();
  const auto rows = world.backend.records({"bots-chat-session-changelog", PartitionId(0)});
  ASSERT_EQ(rows.back().value, "ba");
  // After the topic id: partition 0 and offset 2.
  EXPECT_EQ(testing::header(rows.back(), "weir.position").substr(16, 12),
            std::string(11, '\0') + '\2');
}

INSTANTIATE_TEST_SUITE_P(Guarantees, SessionReset,
                         ::testing::Values(ProcessingGuarantee::kAtLeastOnce,
                                           ProcessingGuarantee::kExactlyOnceV2));

}  // namespace
}  // namespace weir::offset_reset_test

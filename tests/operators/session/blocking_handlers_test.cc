#include "tests/operators/session/session_world.h"
#include "tests/runtime/lane/handler_gate.h"
#include "tests/support/log_fixture.h"
#include "tests/support/succeeds.h"

#include <algorithm>
#include <atomic>
#include <functional>

namespace weir::blocking_handlers_test {
namespace {

using testing::HandlerGate;
using testing::succeeds;

// A processor with threads and state. Each reply is the concatenation of its session's values.
class BlockingHandlers : public ::testing::TestWithParam<ProcessingGuarantee> {
 public:
  void prepare(std::int32_t partitions, std::uint32_t workers) {
    fixture.open();
    fixture.create("chat", partitions);
    fixture.create("replies");
    options.group = "bots";
    options.topics = {"chat"};
    options.outputs = {"replies"};
    options.processing_guarantee = GetParam();
    options.lanes.workers = workers;
    options.lanes.commit_interval = std::chrono::milliseconds(20);
  }
  void TearDown() override {
    gate.open();
    processor.reset();
  }

  // One record per session and character of `values`.
  void send(int sessions, std::string_view values) const {
    const auto sink = fixture.log->make_sink({}).value();
    const SinkTopicInfo topic = sink->open_topic("chat").value();
    for (std::size_t i = 0; i < values.size(); ++i) {
      for (int session = 0; session < sessions; ++session) {
        const std::string key = std::to_string(session);
        const RecordRef record{.key = ByteView(key), .value = values.substr(i, 1), .headers = {}};
        ASSERT_TRUE(succeeds(
            sink->send(topic.handle, PartitionId(session % topic.partitions), {&record, 1})));
      }
    }
    ASSERT_TRUE(sink->flush().ok());
  }
  void open(SessionHandler handler) {
    processor =
        SessionProcessor::open(*fixture.log, system_clock(), options, std::move(handler)).value();
  }
  // Handlers block with uncommitted state and output. An empty `session` blocks all of them.
  void open_blocking(const std::string& session) {
    open([this, session](const SessionRecord& record, SessionContext& context) {
      Outcome outcome = testing::append(record, context);
      if (session.empty() || record.session.view() == session) {
        gate.pass();
      }
      return outcome;
    });
  }
  void await(const std::function<bool()>& is_done) const {
    const MonotonicTime end = system_clock().monotonic() + HandlerGate::kPatience;
    while (!is_done()) {
      ASSERT_TRUE(succeeds(processor->run_once(std::chrono::milliseconds(5))));
      ASSERT_LT(system_clock().monotonic(), end);
    }
  }
  void close() {
    EXPECT_TRUE(
        succeeds(processor->close(SessionEngine::Close::kDrainRunning, HandlerGate::kPatience)));
    processor.reset();
  }
  std::int64_t committed() const {
    const auto offsets = fixture.log->admin().group_offsets("bots");
    std::int64_t sum = 0;
    for (const auto& [partition, offset] : offsets.value()) {
      sum += offset.offset.value();
    }
    return sum;
  }
  // What a read_committed consumer sees: each key's values, each followed by a space.
  std::map<std::string, std::string> visible(const std::string& topic) const {
    const auto source = fixture.log->make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{topic, PartitionId(0)}}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    std::map<std::string, std::string> values;
    for (auto blocks = source->poll({}); !blocks.value().empty(); blocks = source->poll({})) {
      for (const RecordBlock& block : *blocks) {
        for (const RecordView& record : block.records) {
          values[std::string(record.key.view())].append(record.value.view()).append(" ");
        }
      }
    }
    return values;
  }
  void finish(int sessions, std::int64_t records_each, const std::string& replies) {
    gate.open();
    await([&] { return committed() == sessions * records_each; });
    close();
    std::map<std::string, std::string> expected;
    for (int session = 0; session < sessions; ++session) {
      expected[std::to_string(session)] = replies;
    }
    EXPECT_EQ(visible("replies"), expected);
  }
  void expect_concurrency(int handlers) {
    send(200, "ab");
    open_blocking("");
    await([&] { return gate.waiting() == handlers; });
    finish(200, 2, "a ab ");
  }

  testing::LogFixture fixture;
  SessionProcessorOptions options;
  HandlerGate gate;
  std::atomic<std::uint32_t> calls{0};
  std::unique_ptr<SessionProcessor> processor;
};

TEST_P(BlockingHandlers, ABlockedSessionDelaysNoOtherOfItsPartition) {
  prepare(1, 8);
  options.transaction = SessionTransaction::kBulk;
  send(1'000, "a");
  open_blocking("0");
  await([&] { return processor->counts().handled == 999 && visible("replies").size() == 999; });
  EXPECT_EQ(committed(), 0);
  finish(1'000, 1, "a ");
}

TEST_P(BlockingHandlers, OtherPartitionsCommitWhileAHandlerBlocks) {
  prepare(4, 4);
  send(1'000, "a");
  open_blocking("0");
  await([&] { return committed() == 750 && visible("replies").size() >= 750; });
  finish(1'000, 1, "a ");
}

TEST_P(BlockingHandlers, OnePartitionUses64Workers) {
  prepare(1, 64);
  expect_concurrency(64);
}

TEST_P(BlockingHandlers, EightPartitionsUse100Workers) {
  prepare(8, 100);
  expect_concurrency(100);
}

TEST_P(BlockingHandlers, AnElasticPoolGrowsToItsBound) {
  prepare(1, 1);
  options.lanes.workers_max = 64;
  expect_concurrency(64);
}

TEST_P(BlockingHandlers, StateAndRepliesStayInOrderAcrossFailuresAndARestart) {
  prepare(2, 64);
  options.lanes.retry.backoff_base = std::chrono::milliseconds(1);
  options.transaction = SessionTransaction::kBulk;
  const auto handler = [this](const SessionRecord& record, SessionContext& context) {
    Outcome outcome = testing::append(record, context);
    const std::int64_t offset = record.record.offset.value();
    testing::block_handler_for(std::chrono::microseconds(offset % 7 * 500));
    ++calls;
    return record.attempt == 1 && offset % 11 == 0 ? Outcome::retry(testing::broken())
                                                   : std::move(outcome);
  };
  send(300, "abcde");
  open(handler);
  await([&] { return calls >= 500; });
  close();
  open(handler);
  finish(300, 5, "a ab abc abcd abcde ");
}

TEST_P(BlockingHandlers, WorkersReadStateWhileItIsCheckpointedAndEvicted) {
  prepare(1, 16);
  options.state_dir = "/state";
  options.files = fixture.files.get();
  options.state_bytes_max = 16U << 10U;
  options.checkpoint_changelog_bytes = 1;
  options.lanes.commit_records_max = 1;
  options.lanes.window_records_max = 64;  // or all records could finish before the first commit
  send(400, "abc");
  open(testing::append);
  finish(400, 3, "a ab abc ");
}

TEST_P(BlockingHandlers, AHandlerThatOutlivesItsPartitionHasNoEffect) {
  prepare(2, 4);
  options.state_dir = "/state";
  options.files = fixture.files.get();
  options.lanes.drain_max = Duration::zero();
  send(2, "ab");
  open_blocking("");
  await([&] { return gate.waiting() == 2; });
  const auto successor =
      SessionProcessor::open(*fixture.log, system_clock(), options, testing::append).value();
  const auto has_committed = [&](std::int64_t records) {
    EXPECT_TRUE(succeeds(successor->run_once(Duration::zero())));
    return committed() == records;
  };
  await([&] { return has_committed(2); });
  EXPECT_EQ(gate.waiting(), 2);
  gate.open();
  await([&] { return has_committed(4); });
  finish(2, 2, "a ab ");
}

TEST_P(BlockingHandlers, TheAttemptLimitHoldsAcrossCleanRestarts) {
  prepare(1, 4);
  options.lanes.retry.attempts_max = 3;
  options.lanes.retry.wait_max = Duration::zero();
  options.lanes.retry.backoff_base = Duration::zero();
  const auto handler = [this](const SessionRecord& record, SessionContext&) {
    EXPECT_EQ(record.attempt, ++calls);
    return Outcome::retry(testing::broken(), std::chrono::hours(calls % 2 == 0 ? 1 : 0));
  };
  send(1, "a");
  open(handler);
  await([&] { return std::ranges::count(processor->stuck(1), 2U, &StuckRecord::failures) == 1; });
  close();
  open(handler);
  await([&] { return committed() == 1; });
  close();
  EXPECT_EQ(calls, 3U);
  EXPECT_EQ(visible("chat.dlq"), (std::map<std::string, std::string>{{"0", "a "}}));
}

INSTANTIATE_TEST_SUITE_P(Guarantees, BlockingHandlers,
                         ::testing::Values(ProcessingGuarantee::kAtLeastOnce,
                                           ProcessingGuarantee::kExactlyOnceV2));

class BlockingHandlersReplies : public BlockingHandlers {};

TEST_P(BlockingHandlersReplies, AReplyWaitsNeitherForACommitNorForItsWorker) {
  prepare(1, 1);
  options.lanes.commit_interval = std::chrono::hours(24 * 365 * 20);
  send(2, "a");
  open_blocking("1");
  await([&] { return gate.waiting() == 1 && visible("replies").contains("0"); });
  EXPECT_EQ(processor->signals().commits, 1U);  // the claim
  EXPECT_EQ(committed(), 0);
}

INSTANTIATE_TEST_SUITE_P(AtLeastOnce, BlockingHandlersReplies,
                         ::testing::Values(ProcessingGuarantee::kAtLeastOnce));

}  // namespace
}  // namespace weir::blocking_handlers_test

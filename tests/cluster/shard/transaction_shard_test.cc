#include "log/format/record/control_record.h"
#include "log/storage/partition/replay.h"
#include "tests/cluster/shard/shard_world.h"

namespace weir::log::shard_test {
namespace {

namespace error = protocol::error;

constexpr std::int16_t kMarkers = protocol::WriteMarkers::kInfo.key;
constexpr std::int16_t kMarkerAcks = protocol::MarkersWritten::kInfo.key;
constexpr std::int16_t kVerified = protocol::TransactionVerified::kInfo.key;

struct TransactionShardTest : ShardWorld {
  TransactionShardTest() : producer(init()->value) {}

  Later<ProducerIdAndEpoch> init() {
    return ask<ProducerIdAndEpoch>(
        [&](const auto& done) { at(0).transactions().init("t", 10'000, {}, done); });
  }
  Later<> add(NodeId node = 0) {
    return ask([&](const auto& done) {
      at(node).transactions().add_partitions({"t", producer}, {orders}, done);
    });
  }
  Later<> add_offsets() {
    return ask(
        [&](const auto& done) { at(0).transactions().add_offsets({"t", producer}, "g", done); });
  }
  Later<> send_offset(std::int64_t offset) {
    const TransactionalCommit request{
        "t", producer, {"g", -1, "", {}}, {{orders, {Offset(offset), kNoLeaderEpoch, ""}}}};
    return ask([&](const auto& done) { at(1).transactions().commit_offsets(request, done); });
  }
  Later<ProducerIdAndEpoch> end(bool commits, NodeId node = 0, ConnectionNumber connection = 0) {
    return ask<ProducerIdAndEpoch>([&](const auto& done) {
      at(node).transactions().end({"t", producer, connection}, commits, 0, done);
    });
  }
  Later<> verify() {
    return ask(
        [&](const auto& done) { at(1).transactions().verify("t", producer, {orders}, 0, done); });
  }
  TransactionStatus status(NodeId node = 0) {
    const auto all = ask<std::vector<ListedTransaction>>(
        [&](const auto& done) { at(node).transactions().list(done); });
    return all->value.at(0).value.status;
  }
  // The committed markers of `orders`: C for a commit, A for an abort.
  std::string markers() {
    std::string found;
    const auto note = [&found](const BatchHeader& /*batch*/, const RecordView& record) {
      found += parse_control_record(record).value().type == ControlType::kCommit ? 'C' : 'A';
      return Status();
    };
    EXPECT_TRUE(replay_batches(*logs.at("orders"), Offset(0), note).ok());
    return found;
  }
  void repeat_all_messages() {
    for (const Message& message : std::vector(sent)) {
      deliver(message);
    }
    settle();
  }

  const ProducerIdAndEpoch producer;
};

TEST_F(TransactionShardTest, ADecidedTransactionCompletesOnceMinIsrIsBack) {
  ASSERT_EQ(add()->code, error::kNone);
  set_min_isr(state_topic, 0, 2);
  EXPECT_EQ(end(true)->code, error::kCoordinatorNotAvailable);
  set_min_isr(state_topic, 0, 1);
  stalled = {"orders"};
  end(true);
  const Offset decided = logs.at(state_topic)->offsets().log_end;
  set_min_isr(state_topic, 0, 2);
  stalled = {};
  pass(std::chrono::seconds(3));
  EXPECT_EQ(logs.at(state_topic)->offsets().log_end, decided);
  set_min_isr(state_topic, 0, 1);
  pass(std::chrono::seconds(2));
  EXPECT_EQ(status(), TransactionStatus::kCompleteCommit);
  EXPECT_EQ(markers(), "C");
}

TEST_F(TransactionShardTest, EachStepIsCommittedBeforeTheNext) {
  ASSERT_EQ(add()->code, error::kNone);
  stalled = {state_topic, "orders"};
  const auto ended = end(true);
  EXPECT_EQ(ended->code, kWaiting);
  EXPECT_EQ(logs.at("orders")->offsets().log_end, Offset(0));
  stalled = {"orders"};
  pass(std::chrono::milliseconds(
      500));  // the copies that are sent meanwhile must not be acknowledged
  EXPECT_EQ(ended->code, error::kNone);
  EXPECT_EQ(status(), TransactionStatus::kPrepareCommit);
  stalled = {};
  settle();
  EXPECT_EQ(status(), TransactionStatus::kCompleteCommit);
  EXPECT_EQ(markers(), "C");
}

// KAFKA-9666.
TEST_F(TransactionShardTest, ADecisionThatTimedOutStillTakesEffect) {
  add();
  stalled = {state_topic};
  const auto ended = end(true);
  pass(std::chrono::seconds(20));  // longer than the transaction's timeout
  EXPECT_EQ(ended->code, error::kCoordinatorNotAvailable);
  stalled = {};
  settle();
  EXPECT_EQ(end(true)->code, error::kNone);
  EXPECT_EQ(markers(), "C");
}

// KAFKA-17754: the repeated EndTxn must not end the transaction that waits.
TEST_F(TransactionShardTest, TheNextTransactionWaitsForTheMarkers) {
  add();
  stalled = {"orders"};
  end(true);
  const Later<> gave_up = add();
  pass(std::chrono::milliseconds(1100));
  EXPECT_EQ(gave_up->code, error::kConcurrentTransactions);
  const Later<> next = add();
  EXPECT_EQ(end(true)->code, error::kConcurrentTransactions);
  stalled = {};
  settle();
  EXPECT_EQ(next->code, error::kNone);
  EXPECT_EQ(status(), TransactionStatus::kOngoing);
}

TEST_F(TransactionShardTest, OldMarkersDoNotEndALaterTransaction) {
  add();
  end(false);
  add();
  repeat_all_messages();
  EXPECT_EQ(markers(), "A");
  end(true);
  add();
  repeat_all_messages();
  elect("orders", 1);
  repeat_all_messages();
  elect(state_topic, 1);
  repeat_all_messages();
  EXPECT_EQ(markers(), "AC");
}

TEST_F(TransactionShardTest, AnAcknowledgmentOfAnEarlierLeaderDoesNotCount) {
  add();
  lost_types = {kMarkerAcks};
  end(true);
  const Message old_acknowledgment = sent.back();
  ASSERT_EQ(old_acknowledgment.type, kMarkerAcks);
  lost_types = {kMarkers};
  elect("orders", 1);
  deliver(old_acknowledgment);
  EXPECT_EQ(status(), TransactionStatus::kPrepareCommit);
  lost_types = {};
  pass(std::chrono::milliseconds(200));
  EXPECT_EQ(status(), TransactionStatus::kCompleteCommit);
}

TEST_F(TransactionShardTest, MarkersThatWereLostForLongAreAppendedOnce) {
  add();
  lost_types = {kMarkers};
  end(true);
  pass(std::chrono::seconds(12));
  lost_types = {};
  pass(std::chrono::milliseconds(200));
  ASSERT_EQ(add()->code, error::kNone);
  repeat_all_messages();
  EXPECT_EQ(markers(), "C");
}

TEST_F(TransactionShardTest, ANewCoordinatorFinishesAndTheOldOneIsFenced) {
  add();
  lost_types = {kMarkers};
  end(true);
  elect(state_topic, 1, 0);
  EXPECT_EQ(status(1), TransactionStatus::kCompleteCommit);
  lost_types = {};
  pass(std::chrono::milliseconds(200));
  EXPECT_EQ(markers(), "C");
  EXPECT_EQ(add(0)->code, error::kNotCoordinator);
}

TEST_F(TransactionShardTest, ADeposedCoordinatorAcknowledgesNoCommit) {
  add();
  end(true);
  elect(state_topic, 1, 0);
  ASSERT_EQ(add(1)->code, error::kNone);
  EXPECT_EQ(end(true, 0)->code, error::kNotCoordinator);
}

// KAFKA-17754.
TEST_F(TransactionShardTest, ANewCoordinatorRefusesAnEndFromAnEarlierConnection) {
  const ConnectionNumber earlier = next_connection_number();
  add();
  elect(state_topic, 1);
  EXPECT_EQ(end(true, 1, earlier)->code, code_of(TransactionCode::kStaleConnection));
  EXPECT_EQ(status(1), TransactionStatus::kOngoing);
  EXPECT_EQ(end(true, 1, next_connection_number())->code, error::kNone);
}

TEST_F(TransactionShardTest, Version2AddsThePartitionsOfTheNextTransactionAfterTheMarkers) {
  const auto enlist = [&](ProducerIdAndEpoch who) {
    return ask([&](const auto& done) { at(1).transactions().verify("t", who, {orders}, 2, done); });
  };
  ASSERT_EQ(enlist(producer)->code, error::kNone);
  lost_types = {kMarkers};
  const auto next = ask<ProducerIdAndEpoch>(
      [&](const auto& done) { at(0).transactions().end({"t", producer}, true, 2, done); });
  ASSERT_EQ(next->value, (ProducerIdAndEpoch{producer.id, producer.epoch.next()}));
  const Later<> added = enlist(next->value);
  EXPECT_EQ(added->code, kWaiting);
  lost_types = {};
  pass(std::chrono::milliseconds(200));
  EXPECT_EQ(added->code, error::kNone);
  repeat_all_messages();
  EXPECT_EQ(status(), TransactionStatus::kOngoing);
  EXPECT_EQ(markers(), "C");
}

TEST_F(TransactionShardTest, EndsWithoutADeletedTopic) {
  add();
  lost_types = {kMarkers};
  end(true);
  remove("orders");
  EXPECT_EQ(status(), TransactionStatus::kCompleteCommit);
}

TEST_F(TransactionShardTest, TimesOutByElapsedTime) {
  add();
  clock.set_now(clock.now() + 3'600'000);
  pass(std::chrono::seconds(9));
  EXPECT_EQ(status(), TransactionStatus::kOngoing);
  pass(std::chrono::seconds(3));
  EXPECT_EQ(markers(), "A");
  EXPECT_EQ(end(true)->code, error::kProducerFenced);
}

TEST_F(TransactionShardTest, ANewProducerAbortsAndFencesInOneRequest) {
  add();
  const Later<ProducerIdAndEpoch> successor = init();
  EXPECT_EQ(successor->code, error::kNone);
  EXPECT_GT(successor->value.epoch, producer.epoch);
  EXPECT_EQ(markers(), "A");
}

// KIP-447.
TEST_F(TransactionShardTest, OffsetsAreUnstableUntilTheMarkerArrives) {
  EXPECT_EQ(send_offset(7)->code, code_of(TransactionCode::kTransactionAbortable));
  add_offsets();
  ASSERT_EQ(send_offset(7)->code, error::kNone);
  lost_types = {kMarkers};
  ASSERT_EQ(end(true)->code, error::kNone);
  EXPECT_TRUE(fetch(1, true)->value[orders].is_unstable);
  elect(offsets_topic, 1);
  EXPECT_TRUE(fetch(1, true)->value[orders].is_unstable);
  EXPECT_EQ(committed(1), -1);
  lost_types = {};
  pass(std::chrono::milliseconds(200));
  EXPECT_FALSE(fetch(1, true)->value[orders].is_unstable);
  EXPECT_EQ(committed(1), 7);
}

// KAFKA-14884.
TEST_F(TransactionShardTest, AMarkerOvertakesTheVerificationOfOffsets) {
  add_offsets();
  lost_types = {kVerified};
  const Later<> offsets = send_offset(7);
  end(false);
  repeat_all_messages();
  EXPECT_EQ(offsets->code, error::kCoordinatorNotAvailable);
  EXPECT_FALSE(fetch(1, true)->value[orders].is_unstable);
}

TEST_F(TransactionShardTest, AnOldVerificationAnswersNoNewQuestion) {
  add();
  EXPECT_EQ(verify()->code, error::kNone);
  end(false);
  lost_types = {kVerified};
  const std::vector<Message> old = sent;
  const Later<> again = verify();
  for (const Message& message : old) {
    deliver(message);
  }
  pass(std::chrono::milliseconds(3100));
  EXPECT_EQ(again->code, error::kCoordinatorNotAvailable);
}

TEST_F(TransactionShardTest, ProducerIdsAreUniqueAcrossBlocksAndNodes) {
  std::set<ProducerId> ids = {producer.id};
  for (const NodeId node : {0, 1, 0, 0, 1, 1, 0}) {
    ids.insert(ask<ProducerIdAndEpoch>([&](const auto& done) {
                 at(node).transactions().new_producer(done);
               })->value.id);
  }
  EXPECT_EQ(ids.size(), 8U);
}

}  // namespace
}  // namespace weir::log::shard_test

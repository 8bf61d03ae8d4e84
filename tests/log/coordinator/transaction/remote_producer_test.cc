// The rules of the coordinator that only producers on a connection meet.
#include "log/coordinator/transaction/transaction_coordinator.h"

#include <gtest/gtest.h>

namespace weir::log::remote_producer_test {
namespace {

using enum TransactionCode;

// Records are durable at once. Markers are written only by write_markers().
struct RemoteProducer : ::testing::Test {
  static constexpr ConnectionNumber kFirstConnection = 10;

  void load(std::int16_t epoch, TransactionStatus status = TransactionStatus::kEmpty) {
    producer = {ProducerId(7), ProducerEpoch(epoch)};
    ASSERT_TRUE(core.load("t", TransactionValue{.producer_id = producer.id,
                                                .producer_epoch = producer.epoch,
                                                .timeout_ms = 60'000,
                                                .status = status,
                                                .partitions = {}})
                    .ok());
  }
  TransactionCode carry_out(TransactionEffects effects) {
    for (std::size_t i = 0; i < effects.size(); ++i) {
      const TransactionEffect effect = effects[i];
      if (const auto* record = std::get_if<AppendTransactionState>(&effect)) {
        core.on_appended(record->token, Status(), 0, effects);
      } else if (const auto* wanted = std::get_if<WriteTransactionMarkers>(&effect)) {
        markers = *wanted;
      } else {
        answer = std::get<TransactionAnswer>(effect);
      }
    }
    return answer.code;
  }
  TransactionCode add(std::int16_t version, ConnectionNumber connection = kNoConnection) {
    TransactionEffects effects;
    core.add_partitions({0, "t", producer, {{"a", PartitionId(0)}}, version, false, connection}, 0,
                        effects);
    return carry_out(std::move(effects));
  }
  TransactionCode end(bool commit, std::int16_t version,
                      ConnectionNumber connection = kNoConnection) {
    TransactionEffects effects;
    core.end_transaction({0, "t", producer, commit, version, ProducerId(8), connection}, 0,
                         effects);
    return carry_out(std::move(effects));
  }
  TransactionCode init(std::optional<ProducerIdAndEpoch> known) {
    TransactionEffects effects;
    core.init_producer_id({0, "t", 60'000, known, std::nullopt}, 0, effects);
    return carry_out(std::move(effects));
  }
  void write_markers() {
    TransactionEffects effects;
    core.on_markers_written(markers.token, markers.partitions, 0, effects);
    carry_out(std::move(effects));
  }

  TransactionCoordinator core{{}, kFirstConnection};
  ProducerIdAndEpoch producer;
  TransactionAnswer answer;
  WriteTransactionMarkers markers;
};

TEST_F(RemoteProducer, WaitsForTheMarkersWithItsNextProducerId) {
  load(32'766);
  ASSERT_EQ(add(2), kNone);
  ASSERT_EQ(end(true, 2), kNone);
  producer = answer.producer;
  EXPECT_EQ(producer, (ProducerIdAndEpoch{ProducerId(8), ProducerEpoch(0)}));
  EXPECT_EQ(add(2), kConcurrentTransactions);
  EXPECT_EQ(end(false, 2), kConcurrentTransactions);
  EXPECT_EQ(init(producer), kConcurrentTransactions);
  write_markers();
  EXPECT_EQ(add(2), kNone);
}

// A partition would take a marker of version 2 with the same epoch for a delayed one.
TEST_F(RemoteProducer, GetsMarkersOfTheVersionThatEndsTheTransaction) {
  load(3);
  ASSERT_EQ(add(2), kNone);
  ASSERT_EQ(end(true, 0), kNone);
  EXPECT_EQ(markers.producer, producer);
  EXPECT_EQ(markers.client_version, 0);
}

TEST_F(RemoteProducer, CannotEndATransactionOnAConnectionThatItHasLeft) {
  load(3);
  ASSERT_EQ(add(0, 11), kNone);
  ASSERT_EQ(end(true, 0, 12), kNone);
  write_markers();
  ASSERT_EQ(add(0, 12), kNone);
  EXPECT_EQ(end(true, 0, 11), kStaleConnection);
  EXPECT_EQ(end(false, 0, 12), kNone);
}

TEST_F(RemoteProducer, MayUseAConnectionFromBeforeTheLoadOnceItHasAddedAPartition) {
  load(3, TransactionStatus::kOngoing);
  EXPECT_EQ(end(true, 0, 4), kStaleConnection);
  EXPECT_EQ(end(true, 0, 4), kStaleConnection);
  ASSERT_EQ(add(0, 4), kNone);
  EXPECT_EQ(end(true, 0, 5), kStaleConnection);
  EXPECT_EQ(end(true, 0, 4), kNone);
}

TEST_F(RemoteProducer, IsNotDisconnectedByItsPredecessor) {
  load(3);
  ASSERT_EQ(add(0, 20), kNone);
  ASSERT_EQ(end(true, 0, 20), kNone);
  write_markers();
  ASSERT_EQ(init(std::nullopt), kNone);
  const ProducerIdAndEpoch successor = answer.producer;
  EXPECT_EQ(add(0, 21), kProducerFenced);
  producer = successor;
  ASSERT_EQ(add(0, 15), kNone);
  EXPECT_EQ(end(true, 0, 15), kNone);
}

}  // namespace
}  // namespace weir::log::remote_producer_test

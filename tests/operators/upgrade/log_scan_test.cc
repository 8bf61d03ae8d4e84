#include "operators/commit/log_scan.h"

#include "tests/operators/session/exactly_once_world.h"

#include <weir/runtime/internal/partition_scanner.h>

#include <gtest/gtest.h>

namespace weir::log_scan_test {
namespace {

void write_transaction(Backend& log, TransactionOutcome outcome) {
  SinkOptions options;
  options.transactional_id = "writer";
  const auto sink = log.make_sink(options).value();
  const RecordRef record{.key = ByteView("k"), .value = ByteView("v"), .headers = {}};
  ASSERT_TRUE(sink->begin().ok());
  ASSERT_TRUE(
      sink->send(sink->open_topic("chat").value().handle, PartitionId(0), {&record, 1}).ok());
  ASSERT_TRUE(sink->flush().ok());
  ASSERT_EQ(sink->end(outcome == TransactionOutcome::kCommitted).value(), outcome);
}

TEST(LogScan, CountsNeitherMarkersNorAbortedRecordsAsUnread) {
  testing::ExactlyOnceWorld world;
  ASSERT_TRUE(world.start());
  Backend& log = *world.log;
  write_transaction(log, TransactionOutcome::kAborted);
  EXPECT_FALSE(internal::has_unread_records(log, "g", "chat").value());
  EXPECT_FALSE(internal::has_live_entries(log, "chat").value());

  write_transaction(log, TransactionOutcome::kCommitted);  // the record has offset 2
  write_transaction(log, TransactionOutcome::kAborted);
  EXPECT_TRUE(internal::has_unread_records(log, "g", "chat").value());

  const PartitionOffset read{{"chat", PartitionId(0)}, {Offset(3), kNoLeaderEpoch, {}}};
  ASSERT_TRUE(log.make_group("g").value()->commit({&read, 1}).ok());
  EXPECT_FALSE(internal::has_unread_records(log, "g", "chat").value());
}

using internal::PartitionScanner;

class RangeScan : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.start());
    for (int i = 0; i < 3; ++i) {
      write_transaction(log(), TransactionOutcome::kCommitted);  // offsets 0, 2 and 4
    }
  }
  Backend& log() const { return *world_.log; }
  Status scan(PartitionScanner scanner, std::int64_t end) {
    return scanner.scan(chat_, next_, Offset(end), [this](const RecordView& record) {
      if (record.offset == refused_) {
        return Result<bool>(Error(Errc::kInvalidArgument, "refused"));
      }
      seen_.push_back(record.offset.value());
      return Result<bool>(true);
    });
  }

  testing::ExactlyOnceWorld world_;
  const TopicPartition chat_{"chat", PartitionId(0)};
  Offset next_{0};
  Offset refused_ = kNoOffset;
  std::vector<std::int64_t> seen_;
};

TEST_F(RangeScan, SkipsDeletedRecordsUnlessItIsStrict) {
  ASSERT_TRUE(log().admin().delete_records(chat_, Offset(2)).ok());
  EXPECT_EQ(scan(PartitionScanner::strict(log()), 6).error().code(), Errc::kOffsetOutOfRange);
  EXPECT_TRUE(scan(PartitionScanner(log(), PartitionScanner::Isolation::kCommitted), 6).ok());
  EXPECT_EQ(seen_, (std::vector<std::int64_t>{2, 4}));
}

TEST_F(RangeScan, DoesNotTakeAnOpenTransactionForTheEndIfItIsStrict) {
  SinkOptions options;
  options.transactional_id = "open";
  const auto sink = log().make_sink(options).value();
  const RecordRef record{.key = ByteView("k"), .value = ByteView("v"), .headers = {}};
  ASSERT_TRUE(sink->begin().ok());
  ASSERT_TRUE(sink->send(sink->open_topic("chat")->handle, PartitionId(0), {&record, 1}).ok());
  ASSERT_TRUE(sink->flush().ok());
  EXPECT_EQ(scan(PartitionScanner::strict(log(), Duration::zero()), 7).error().code(),
            Errc::kTimedOut);
  ASSERT_EQ(sink->end(true).value(), TransactionOutcome::kCommitted);
  EXPECT_TRUE(scan(PartitionScanner::strict(log()), 7).ok());
  EXPECT_EQ(seen_, (std::vector<std::int64_t>{0, 2, 4, 6}));
}

TEST_F(RangeScan, ContinuesAtTheRecordThatTheVisitorRefused) {
  refused_ = Offset(2);
  EXPECT_EQ(scan(PartitionScanner::strict(log()), 4).error().message(), "refused");
  refused_ = kNoOffset;
  EXPECT_TRUE(scan(PartitionScanner::strict(log()), 4).ok());
  EXPECT_EQ(seen_, (std::vector<std::int64_t>{0, 2}));
  EXPECT_EQ(next_, Offset(4));
}

}  // namespace
}  // namespace weir::log_scan_test

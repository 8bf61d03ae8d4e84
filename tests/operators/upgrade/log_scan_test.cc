#include "operators/commit/log_scan.h"

#include "tests/operators/session/exactly_once_world.h"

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

}  // namespace
}  // namespace weir::log_scan_test

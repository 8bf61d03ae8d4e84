#include "tests/log/directory/directory_on_disk.h"
#include "tests/log/storage/partition/producer_support.h"
#include "tests/runtime/observe/capture.h"

// Recovery cuts the transactional and internal batches that the write-ahead log lacks.

namespace weir::log::unlogged_batches_test {
namespace {

using test::Directory;

TEST(UnloggedBatches, AreKeptAfterAnyCrashOfARecoveryWithoutAWriteAheadLog) {
  const weir::testing::LogCapture quiet;
  bool has_recovered = false;
  for (std::uint64_t operation = 0; !has_recovered; ++operation) {
    SCOPED_TRACE(operation);
    Directory directory;
    directory.open();
    directory.create();
    ASSERT_TRUE(directory.partition()
                    .append(test::producer_batch({1, 0, 0, true}, 1), AppendOrigin::kBuilder)
                    .ok());
    directory.send(1);
    directory.kill();
    ASSERT_TRUE(remove_tree(directory.disk, "data/wal").ok());

    directory.disk.cut_power_at(operation);
    has_recovered = directory.try_open().ok() && !directory.disk.power_is_off();
    directory.kill();
    ASSERT_NO_FATAL_FAILURE(directory.open());
    ASSERT_EQ(directory.ranges(), (test::Ranges{{0, 1}}));
  }
}

// Otherwise a decision to commit could survive a crash without the offsets that precede it.
TEST(UnloggedBatches, OfACoordinatorStayAboveTheRecoveryPoint) {
  Directory directory;
  directory.open();
  directory.create();
  Transactions& transactions = directory.log->transactions();
  const ProducerIdAndEpoch producer = transactions.init("tx", 60'000).value();
  directory.disk.hold_submits(true);
  ASSERT_TRUE(transactions.add_partitions("tx", producer, {test::kLines}).ok());
  ASSERT_TRUE(directory.log->checkpoint().ok());

  std::int64_t unlogged = 0;
  for (const auto& [name, opened] : directory.log->opened_partitions()) {
    if (name.topic == kTransactionTopic) {
      const Partition& state = *directory.log->partition(name).value();
      unlogged += state.offsets().log_end.value() - state.recovery_point().value();
    }
  }
  EXPECT_EQ(unlogged, 1);
}

}  // namespace
}  // namespace weir::log::unlogged_batches_test

#include "tests/log/directory/directory_on_disk.h"
#include "tests/log/storage/partition/producer_support.h"

#include <weir/log/log_repair.h>

#include <gtest/gtest.h>

namespace weir::log::test::log_repair_test {
namespace {

std::string file_of(std::int64_t base, std::string_view suffix) {
  return join_path(kFolderOfLines, segment_file_name(Offset(base), suffix));
}

RepairResult repair(Directory& directory) {
  return repair_log("data", {.files = &directory.disk}).value();
}

TEST(LogRepair, ReleasesAQuarantinedRangeOnlyAfterItIsRestored) {
  Directory directory;
  directory.open();
  directory.create({{"segment.bytes", "200"}});
  directory.send(3);
  directory.close();
  const std::string path = file_of(1, kLogSuffix);
  const std::string backup = file_text(directory.disk, path);
  write_text(directory.disk, path, std::string(backup).replace(90, 1, "?"));
  directory.open();
  for (int step = 0; step < 10; ++step) {
    directory.log->scrub_step();
  }
  directory.close();

  EXPECT_EQ(repair(directory).damage.size(), 1U);
  directory.open();
  EXPECT_EQ(directory.log->quarantined_ranges().size(), 1U);
  directory.close();

  write_text(directory.disk, path, backup);
  EXPECT_TRUE(repair(directory).damage.empty());
  directory.open();
  EXPECT_TRUE(directory.log->quarantined_ranges().empty());
  EXPECT_EQ(directory.ranges(), (Ranges{{0, 2}}));
}

TEST(LogRepair, RebuildsAMissingOrEmptiedTransactionIndex) {
  Directory directory;
  directory.open();
  directory.create();
  ASSERT_TRUE(directory.partition()
                  .append(producer_batch({.transactional = true}, 2), AppendOrigin::kBuilder)
                  .ok());
  ASSERT_TRUE(directory.partition()
                  .append(marker(ControlType::kAbort, 1, 0), AppendOrigin::kCoordinator)
                  .ok());
  directory.send(1);
  directory.close();
  const std::string path = file_of(0, kTransactionIndexSuffix);
  const std::string original = file_text(directory.disk, path);

  ASSERT_TRUE(directory.disk.remove_file(path).ok());
  EXPECT_TRUE(repair(directory).damage.empty());
  EXPECT_EQ(file_text(directory.disk, path), original);

  write_text(directory.disk, path, "");
  EXPECT_TRUE(repair(directory).damage.empty());
  EXPECT_EQ(file_text(directory.disk, path), original);
}

// A disk on which only the sync of single files is safe.
class WithoutSyncfs : public weir::testing::MemoryFileSystem {
 public:
  bool can_sync_disk(const std::string& /*path*/) override { return false; }
  Status sync_disk(const std::string& /*path*/) override { return {}; }
};

TEST(LogRepair, FindsNoDamageAfterManyPartitionsWereFlushedWithoutSyncfs) {
  constexpr std::int32_t kPartitions = 70;
  WithoutSyncfs disk;
  Directory defaults;
  LogDirectoryOptions options = defaults.options();
  options.files = &disk;
  auto log = LogDirectory::open("data", options).value();
  ASSERT_TRUE(log->create_topic({"t", 2 * kPartitions, {}}).ok());
  for (std::int32_t i = 0; i < 2 * kPartitions; ++i) {
    const auto partition = log->partition_for_append({"t", PartitionId(i)}).value();
    ASSERT_TRUE(partition->append(make_batch(1, 5)).ok());
    ASSERT_TRUE(i != kPartitions || log->checkpoint().ok());
  }
  ASSERT_TRUE(log->close().ok());
  log.reset();
  disk.power_cut();

  EXPECT_TRUE(repair_log("data", {.files = &disk}).value().damage.empty());
}

}  // namespace
}  // namespace weir::log::test::log_repair_test

#include "tests/log/directory/directory_on_disk.h"
#include "tests/log/storage/partition/producer_support.h"
#include "tests/support/succeeds.h"

#include <weir/log/log_erasure.h>
#include <weir/log/log_repair.h>

#include <gtest/gtest.h>

namespace weir::log::test::log_erasure_test {
namespace {

using weir::testing::succeeds;

int files_with(FileSystem& files, const std::string& folder, const std::string& text) {
  int count = 0;
  const std::vector<DirectoryEntry> entries = files.list(folder).value();
  for (const DirectoryEntry& entry : entries) {
    const std::string path = join_path(folder, entry.name);
    if (entry.kind == FileKind::kDirectory) {
      count += files_with(files, path, text);
    } else if (read_file(files, path).value().find(text) != std::string::npos) {
      ++count;
    }
  }
  return count;
}

// The log starts at 4, inside a batch of an aborted transaction. Only deleted records have an 's'.
void fill_and_kill(Directory& directory) {
  directory.open();
  directory.create();
  directory.send(3, 1, 50, 's');
  Partition& log = directory.partition();
  ASSERT_TRUE(log.append(producer_batch({.transactional = true}, 2), AppendOrigin::kBuilder).ok());
  ASSERT_TRUE(log.append(marker(ControlType::kAbort, 1, 0), AppendOrigin::kCoordinator).ok());
  directory.send(2);
  ASSERT_TRUE(succeeds(directory.log->delete_records(kLines, Offset(4))));
  directory.kill();
}

void expect_intact(Directory& directory) {
  directory.open();
  EXPECT_TRUE(directory.recovered_without_damage());
  EXPECT_EQ(directory.ranges(), (Ranges{{3, 7}}));  // of whole batches
  directory.close();
  const RepairResult checked = repair_log("data", {.files = &directory.disk}).value();
  EXPECT_TRUE(checked.damage.empty()) << checked.damage.front().what;
  const std::string index = segment_file_name(Offset(0), kTransactionIndexSuffix);
  EXPECT_EQ(file_text(directory.disk, join_path(kFolderOfLines, index)).size(), 34U);
}

TEST(LogErasure, LosesNothingElseInAPowerCutAndCanBeRepeated) {
  const std::string secret(20, 's');
  bool was_cut = true;
  for (std::uint64_t operation = 0; was_cut && !HasFailure(); ++operation) {
    SCOPED_TRACE(operation);
    Directory directory(operation + 1);
    fill_and_kill(directory);
    ASSERT_EQ(files_with(directory.disk, "data", secret), 2);

    directory.disk.cut_power_at(operation);
    const Status erased = erase_deleted_records("data", &directory.disk).status();
    was_cut = directory.disk.power_is_off();
    directory.cut_power();

    ASSERT_TRUE(
        succeeds(was_cut ? erase_deleted_records("data", &directory.disk).status() : erased));
    EXPECT_EQ(files_with(directory.disk, "data", secret), 0);
    expect_intact(directory);
  }
}

}  // namespace
}  // namespace weir::log::test::log_erasure_test

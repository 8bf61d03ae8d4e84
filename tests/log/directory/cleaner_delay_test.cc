#include "log/directory/log_directory.h"
#include "log/format/record/batch_builder.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

namespace weir::log::cleaner_delay_test {
namespace {

using std::chrono::seconds;
using weir::testing::succeeds;

TEST(Cleaner, DoesNotAddItsBackoffToTheWaitForACheckpoint) {
  weir::testing::MemoryFileSystem files;
  weir::testing::ManualClock clock;
  const auto directory = *LogDirectory::open("/data", {.files = &files, .clock = &clock});
  ASSERT_TRUE(succeeds(
      directory->create_topic({"t", 2, {{"cleanup.policy", "compact"}, {"segment.bytes", "100"}}})
          .status()));
  const auto work = [&] {
    Duration wait = directory->cleaner_step();
    while (wait < std::chrono::milliseconds(1)) {
      wait = directory->cleaner_step();
    }
    return wait;
  };
  for (int i = 0; i < 6; ++i) {
    const auto partition = *directory->partition_for_append({"t", PartitionId(i % 2)});
    BatchBuilder builder(100);
    builder.append({ByteView("key"), ByteView("value"), clock.now(), {}});
    ASSERT_TRUE(succeeds(partition->append(builder.seal()).status()));
  }
  EXPECT_EQ(work(), seconds(1));
  EXPECT_EQ(directory->cleaner_progress().passes, 0);
  ASSERT_TRUE(succeeds(directory->checkpoint()));
  clock.advance(seconds(1));
  EXPECT_EQ(work(), seconds(15));
  EXPECT_EQ(directory->cleaner_progress().passes, 2);
}

}  // namespace
}  // namespace weir::log::cleaner_delay_test

#include "runtime/io/syncfs_support.h"

#include <weir/runtime/file_system.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <cstdlib>
#include <linux/magic.h>
#include <unistd.h>

namespace weir::file_system_limits_test {
namespace {

TEST(FileSystemLimits, TrustsSyncfsOnLocalFileSystemsFromLinux58) {
  EXPECT_TRUE(internal::is_syncfs_reliable("5.8.0", EXT4_SUPER_MAGIC));
  EXPECT_TRUE(internal::is_syncfs_reliable("6.1.0-18-amd64", XFS_SUPER_MAGIC));
  EXPECT_FALSE(internal::is_syncfs_reliable("5.7.19", EXT4_SUPER_MAGIC));
  EXPECT_FALSE(internal::is_syncfs_reliable("4.18.0-513.el8", XFS_SUPER_MAGIC));
  EXPECT_FALSE(internal::is_syncfs_reliable("", EXT4_SUPER_MAGIC));
  EXPECT_FALSE(internal::is_syncfs_reliable("6.1.0", V9FS_MAGIC));
  EXPECT_FALSE(internal::is_syncfs_reliable("6.1.0", NFS_SUPER_MAGIC));
}

TEST(FileSystemLimits, DoesNotTrustSyncfsWithAFolderOnAnotherDevice) {
  std::string folder = ::testing::TempDir() + "weir-limits-XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  const std::string link = join_path(folder, "t-0");
  ASSERT_EQ(::symlink("/proc", link.c_str()), 0);

  EXPECT_FALSE(posix_file_system().can_sync_disk(folder));

  ::unlink(link.c_str());
  ::rmdir(folder.c_str());
}

TEST(FileSystemLimits, TreatsACapacityOfZeroAsUnknown) {
  const DiskSpace space = posix_file_system().disk_space("/proc").value();
  EXPECT_EQ(space.capacity_bytes, UINT64_MAX);
  EXPECT_EQ(space.available_bytes, UINT64_MAX);
}

TEST(FileSystemLimits, NewParentFoldersSurviveAPowerCut) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    weir::testing::MemoryFileSystem disk(weir::testing::MemoryFileSystem::Options{.seed = seed});
    ASSERT_TRUE(create_directories_durably(disk, "a/b/c").ok());
    disk.power_cut();
    EXPECT_TRUE(path_exists(disk, "a/b/c")) << seed;
  }
}

}  // namespace
}  // namespace weir::file_system_limits_test

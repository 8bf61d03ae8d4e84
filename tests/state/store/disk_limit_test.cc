#include "state/checkpoint/disk_room.h"

#include <weir/runtime/testing/memory_file_system.h>
#include <weir/state/internal/disk_limit.h>

#include <gtest/gtest.h>

namespace weir::state::disk_limit_test {
namespace {

TEST(DiskLimit, MakesALargeDiskShortForTheFilesUnderItsDirectory) {
  weir::testing::MemoryFileSystem files;
  for (const char* folder : {"/state/a/rocksdb", "/state/b", "/state2"}) {
    ASSERT_TRUE(files.create_directories(folder).ok());
    ASSERT_TRUE(replace_file(files, join_path(folder, "file"), ByteView("0123456789")).ok());
  }
  const auto room_of = [&files](const char* path) {
    return judge_disk_room(DiskLimit::space(files, path), 10, DiskRoom::kAmple);
  };
  {
    const DiskLimit limit(files, "/state", 100);
    const DiskSpace space = DiskLimit::space(files, "/state/a/rocksdb").value();
    EXPECT_EQ(space.capacity_bytes, 100U);
    EXPECT_EQ(space.available_bytes, 80U);
    EXPECT_EQ(room_of("/state/a/rocksdb"), DiskRoom::kShort);
    EXPECT_EQ(room_of("/state2"), DiskRoom::kAmple);
    const DiskLimit exceeded(files, "/state/", 15);
    EXPECT_EQ(DiskLimit::space(files, "/state/b").value().available_bytes, 0U);
  }
  const DiskLimit none(files, "/state", 0);
  EXPECT_EQ(room_of("/state/a/rocksdb"), DiskRoom::kAmple);
}

}  // namespace
}  // namespace weir::state::disk_limit_test

#include "tests/log/storage/wal/wal_world.h"

#include <chrono>
#include <future>
#include <thread>

namespace weir::log::write_ahead_log_test {
namespace {

// Makes checkpoints fail for lack of space. Returns the number of accepted batches.
int append_until_refused(World& world) {
  world.recovery_point_status = Error(Errc::kNoSpace, "recovery points");
  int added = 0;
  while (added < 100 && world.wal().admit().ok()) {
    world.append(1, added++, 3900);
  }
  EXPECT_LT(added, 100) << "nothing is refused";
  return added;
}

TEST(WriteAheadLog, RefusesRetriablyWhileItsCheckpointHasNoRoomAndGoesOnAfterwards) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.total_bytes_max = 2 * kFile;
  world.open();
  const int added = append_until_refused(world);
  EXPECT_EQ(world.wal().admit().error().code(), Errc::kNoSpace);
  EXPECT_LT(world.log(1)->durable, Offset(added));
  world.recovery_point_status = Status();
  EXPECT_TRUE(world.wal().admit().ok());
  EXPECT_EQ(world.log(1)->durable, Offset(added));
  EXPECT_EQ(world.log(1)->lost, "");
}

TEST(WriteAheadLog, GoesOnWhenACheckpointThatNobodyWaitedForMadeRoom) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.total_bytes_max = 2 * kFile;
  world.open();
  const int added = append_until_refused(world);
  EXPECT_LT(world.log(1)->durable, Offset(added));
  world.recovery_point_status = Status();
  ASSERT_TRUE(world.wal().checkpoint().ok());
  EXPECT_EQ(world.log(1)->durable, Offset(added));
}

// An append waits for the queue to shrink. It is released when the files are used up again, and
// before the checkpoint that frees them.
TEST(WriteAheadLog, AdmitsAnAppendWhileACheckpointMakesRoom) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.total_bytes_max = 2 * kFile;
  world.options.waiting_bytes_max = 1;
  world.open();
  int added = append_until_refused(world);
  for (const int end = added + 100; added < end; ++added) {
    const WriteAheadLog::Entry entry = world.entry(1, added, 3900);
    world.wal().add({entry.log, entry.batch, entry.end});
  }
  ASSERT_FALSE(world.wal().admit().ok());  // flushes the log, so no later checkpoint submits a sync
  world.recovery_point_status = Status();
  disk.hold_submits(true);
  std::future<Status> admitted;
  world.on_recovery_points = [&admitted, driver = std::this_thread::get_id()] {
    if (std::this_thread::get_id() == driver) {
      admitted.wait();
    }
  };
  admitted = std::async(std::launch::async, [&world] { return world.wal().admit(); });
  while (admitted.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
    disk.run_submitted();
  }
  while (disk.run_submitted() > 0) {
  }
  disk.hold_submits(false);
  const Status status = admitted.get();
  EXPECT_TRUE(status.ok()) << status.error().to_string();
  EXPECT_EQ(world.log(1)->durable, Offset(added));
}

TEST(WriteAheadLog, SurvivesAFullDiskAfterAPowerCutWhileItCreatedAFile) {
  for (std::uint64_t seed = 0; seed < 120; ++seed) {
    SCOPED_TRACE(seed);
    MemoryFileSystem disk(MemoryFileSystem::Options{.seed = seed + 1});
    World world(disk);
    disk.cut_power_at(seed % 12);
    world.try_open().ignore("the power may be off");
    world.close();
    disk.power_cut();

    world.open(true);
    EXPECT_FALSE(path_exists(disk, "wal/unfinished"));
    world.append(1, 0);
    disk.set_capacity(0);
    for (int i = 1; i < 40 && world.wal().admit().ok(); ++i) {
      world.append(1, i, 6000);
    }
    EXPECT_EQ(world.log(1)->lost, "");
  }
}

// Version 0.1 leaves such a file if it crashes while it creates one.
TEST(WriteAheadLog, RefusesRetriablyWhenTheDiskIsFullAndItsSpareFileIsTooShort) {
  MemoryFileSystem disk;
  World world(disk);
  ASSERT_TRUE(replace_file(disk, "wal/000.wal", "").ok());
  world.open();
  world.append(1, 0);
  disk.set_capacity(0);
  int added = 1;
  while (added < 40 && world.wal().admit().ok()) {
    world.append(1, added++, 6000);
  }
  EXPECT_EQ(world.wal().admit().error().code(), Errc::kNoSpace);
  disk.set_capacity(UINT64_MAX);
  EXPECT_TRUE(world.wal().admit().ok());
  EXPECT_EQ(world.log(1)->durable, Offset(added));
}

}  // namespace
}  // namespace weir::log::write_ahead_log_test

#include "log/storage/wal/write_ahead_log.h"

#include "tests/log/storage/wal/wal_world.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <map>
#include <optional>

namespace weir::log::write_ahead_log_test {
namespace {

std::vector<std::int64_t> bases(WalContents& contents, int number) {
  Uuid id;
  id.bytes[15] = static_cast<std::uint8_t>(number);
  std::vector<std::int64_t> found;
  for (const WalBatch& batch : contents.tail(id, PartitionId(number)).batches) {
    found.push_back(batch.header.base_offset.value());
  }
  return found;
}

std::vector<std::int64_t> up_to(std::int64_t end) {
  std::vector<std::int64_t> all;
  for (std::int64_t i = 0; i < end; ++i) {
    all.push_back(i);
  }
  return all;
}

TEST(WriteAheadLog, KeepsWhatItCalledDurableThroughAPowerCut) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int i = 0; i < 50; ++i) {
    world.append(1, i);
    world.append(2, i, 3000, static_cast<char>('a' + i % 26));
  }
  EXPECT_EQ(world.log(1)->durable, Offset(50));
  EXPECT_EQ(world.log(2)->durable, Offset(50));

  disk.power_cut();

  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_TRUE(contents->intact);
  EXPECT_EQ(bases(*contents, 1), up_to(50));
  Uuid id;
  id.bytes[15] = 2;
  const WalTail tail = contents->tail(id, PartitionId(2));
  ASSERT_EQ(tail.batches.size(), 50U);
  EXPECT_EQ(tail.batches[30].bytes.bytes, batch_at(Offset(30), 3000, 'e').view());
}

TEST(WriteAheadLog, ServesWhatComesDuringAWriteByTheNextOne) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  disk.hold_submits(true);
  for (int i = 0; i < 20; ++i) {
    world.append(i % 5, i / 5);
  }
  EXPECT_EQ(world.log(0)->durable, Offset(0));
  EXPECT_EQ(disk.run_submitted(), 1U);
  EXPECT_EQ(world.log(0)->durable, Offset(1));
  EXPECT_EQ(world.log(1)->durable, Offset(0));
  EXPECT_EQ(disk.run_submitted(), 1U);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(world.log(i)->durable, Offset(4));
  }
  EXPECT_EQ(disk.run_submitted(), 0U);
  EXPECT_EQ(world.wal().metrics().writes, 2U);
  disk.hold_submits(false);
}

TEST(WriteAheadLog, WritesFramesWhileItsNextFileIsMade) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.file_bytes_max = 64 * kFile;
  world.options.total_bytes_max = 256 * kFile;
  world.open();
  std::int64_t next = 0;
  const auto append_until = [&](std::uint64_t files) {
    while (world.wal().metrics().files < files) {
      world.append(1, next++, 3900);
    }
  };
  append_until(3);  // files of 1, 1 and 2 units
  disk.hold_submits(true);
  std::uint64_t longest = 0;
  while (world.wal().metrics().files < 5) {
    const std::int64_t told = world.log(1)->durable.value();
    for (int i = 0; i < 3; ++i) {
      world.append(1, next++, 3900);
    }
    std::uint64_t rounds = 0;
    for (; world.log(1)->durable < Offset(next); ++rounds) {
      ASSERT_GT(disk.run_submitted(), 0U) << "it waits for nothing";
    }
    EXPECT_LT(told, next);
    longest = std::max(longest, rounds);
  }
  // The file of 8 units takes at least 4 rounds: 2 pieces, each written and synced.
  EXPECT_LE(longest, 3U) << "a frame waited for a whole file";
  disk.hold_submits(false);
  while (disk.run_submitted() > 0) {
  }
  EXPECT_EQ(world.log(1)->durable, Offset(next));
}

TEST(WriteAheadLog, WaitsForAFileThatIsNotMadeYetAndGoesOn) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  disk.hold_submits(true);
  std::int64_t next = 0;
  for (; next < 60; ++next) {  // three files and a half
    world.append(1, next, 3900);
  }
  while (disk.run_submitted() > 0) {
  }
  EXPECT_EQ(world.log(1)->durable, Offset(next));
  world.append(1, next++, 3900);  // begins another file, and is left alone
  disk.hold_submits(false);
  while (disk.run_submitted() > 0) {
  }
  world.close();
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_EQ(bases(*contents, 1), up_to(next));
}

TEST(WriteAheadLog, StartsWhenEveryFileIsTooShortForAHeader) {
  MemoryFileSystem disk;
  World world(disk);
  for (const char* name : {"wal/000", "wal/001"}) {
    ASSERT_TRUE(disk.open(fmt::format("{}{}", name, kWalSuffix), OpenMode::kCreateTruncate).ok());
  }
  ASSERT_TRUE(world.try_open().ok());
  world.append(1, 0);
  world.close();
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_EQ(bases(*contents, 1), up_to(1));
}

TEST(WriteAheadLog, GoesOnBehindWhatItReads) {
  MemoryFileSystem disk;
  World world(disk);
  for (int life = 0; life < 5; ++life) {
    world.open();
    for (int i = 0; i < 7; ++i) {
      world.append(1, life * 7 + i, 2000);
    }
    world.close();
    disk.power_cut();
  }
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_EQ(bases(*contents, 1), up_to(35));
}

TEST(WriteAheadLog, ForgetsEverythingInAFreshGeneration) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int i = 0; i < 60; ++i) {
    world.append(1, i, 2000);
  }
  world.open(true);
  world.append(1, 0, 10);
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_TRUE(contents->intact);
  EXPECT_EQ(bases(*contents, 1), up_to(1));
}

TEST(WriteAheadLog, SplitsABatchThatIsLargerThanAFrame) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  world.append(1, 0, 10);
  world.append(1, 1, 3 * kFile, 'x');
  world.append(1, 2, 10);
  EXPECT_EQ(world.log(1)->durable, Offset(3));
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  Uuid id;
  id.bytes[15] = 1;
  const WalTail tail = contents->tail(id, PartitionId(1));
  ASSERT_EQ(tail.batches.size(), 3U);
  EXPECT_EQ(tail.batches[1].bytes.bytes, batch_at(Offset(1), 3 * kFile, 'x').view());
}

TEST(WriteAheadLog, ReusesItsFilesAfterCheckpointsAndStaysWithinItsBound) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  constexpr int kBatches = 1000;  // 4 MB through 8 files of 64 KiB
  for (int i = 0; i < kBatches; ++i) {
    world.append(1, i, 3900);
  }
  EXPECT_EQ(world.log(1)->durable, Offset(kBatches));
  EXPECT_GT(world.recovery_points_written, 0);
  EXPECT_LE(world.wal().metrics().file_bytes, world.options.total_bytes_max);
  const Offset flushed = world.log(1)->flushed;
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_TRUE(contents->intact);
  const std::vector<std::int64_t> found = bases(*contents, 1);
  ASSERT_FALSE(found.empty());
  EXPECT_EQ(found.back(), kBatches - 1);
  EXPECT_LE(found.front(), flushed.value());
  EXPECT_EQ(static_cast<std::int64_t>(found.size()), kBatches - found.front());
}

TEST(WriteAheadLog, ForgetsOnlyWhatACheckpointFlushed) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int i = 0; i < 40; ++i) {
    world.append(1, i, 3900);
  }
  ASSERT_TRUE(world.wal().checkpoint().ok());
  EXPECT_EQ(world.log(1)->flushed, Offset(40));
  EXPECT_EQ(world.recovery_points_written, 1);
  for (int i = 40; i < 80; ++i) {
    world.append(1, i, 3900);
  }
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  const std::vector<std::int64_t> found = bases(*contents, 1);
  ASSERT_FALSE(found.empty());
  EXPECT_GT(found.front(), 0);
  EXPECT_LE(found.front(), 40);
  EXPECT_EQ(found.back(), 79);
}

TEST(WriteAheadLog, FlushesManyFilesByOneSyncOfTheDisk) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.flush_by_file_max = 8;
  world.open();
  for (int i = 0; i < 9; ++i) {
    world.append(i, 0);
  }
  std::map<std::string, int> syncs;
  disk.set_fault([&syncs](MemoryFileSystem::Operation operation, const std::string& path) {
    syncs[path] += operation == MemoryFileSystem::Operation::kSync ? 1 : 0;
    return Status();
  });
  ASSERT_TRUE(world.wal().checkpoint().ok());
  EXPECT_EQ(syncs["log"], 1);
  EXPECT_EQ(syncs["log/3"], 0);
  world.append(1, 1);
  ASSERT_TRUE(world.wal().checkpoint().ok());
  EXPECT_EQ(syncs["log"], 1);
  EXPECT_EQ(syncs["log/1"], 1);
  disk.set_fault(nullptr);
}

TEST(WriteAheadLog, NeverRetriesAFailedWriteIntoSuccess) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  world.append(1, 0);
  int failures = 1;
  disk.set_fault([&failures](MemoryFileSystem::Operation operation, const std::string& path) {
    const bool hit = operation == MemoryFileSystem::Operation::kWrite && path.ends_with(".wal");
    return hit && failures-- > 0 ? Status(Error(Errc::kIo, "write " + path)) : Status();
  });
  world.append(1, 1);
  world.append(2, 0);
  disk.set_fault(nullptr);
  EXPECT_EQ(world.log(1)->durable, Offset(1));
  EXPECT_NE(world.log(1)->lost, "");
  EXPECT_NE(world.log(2)->lost, "");
  EXPECT_EQ(world.wal().admit().error().code(), Errc::kIo);
  EXPECT_EQ(world.wal().checkpoint().error().code(), Errc::kIo);
  world.wal().drain();
}

TEST(WriteAheadLog, NeverRetriesAFailedFlushIntoSuccess) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  world.append(1, 0);
  disk.set_fault([](MemoryFileSystem::Operation operation, const std::string& path) {
    const bool hit = operation == MemoryFileSystem::Operation::kSync && path == "log/1";
    return hit ? Status(Error(Errc::kIo, "sync " + path)) : Status();
  });
  EXPECT_EQ(world.wal().checkpoint().error().code(), Errc::kIo);
  disk.set_fault(nullptr);
  EXPECT_NE(world.log(1)->lost, "");
  EXPECT_EQ(world.recovery_points_written, 0);
  EXPECT_EQ(world.wal().admit().error().code(), Errc::kIo);
}

// What waited for room was flushed by the checkpoint that made it, and still waits for its write.
TEST(WriteAheadLog, TellsALogThatWaitedForRoomThatItsBatchIsLost) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.total_bytes_max = 2 * kFile;
  world.open();
  disk.set_fault([&world](MemoryFileSystem::Operation operation, const std::string& path) {
    const bool fails = operation == MemoryFileSystem::Operation::kWrite && path.ends_with(".wal") &&
                       world.recovery_points_written > 0;
    return fails ? Status(Error(Errc::kIo, "EIO")) : Status();
  });
  for (int i = 0; i < 100 && world.recovery_points_written == 0; ++i) {
    world.append(1, i, 6000);
  }

  EXPECT_EQ(world.recovery_points_written, 1);
  EXPECT_NE(world.log(1)->lost, "");
}

// Files are used again as they fit, not in their order.
TEST(WriteAheadLog, TakesNoFrameOfAFreedFileForLost) {
  for (std::uint64_t cut = 0; cut < 12; ++cut) {
    SCOPED_TRACE(cut);
    MemoryFileSystem disk(MemoryFileSystem::Options{.seed = cut + 1});
    World world(disk);
    world.options.file_bytes_min = kFile / 4;
    world.open();
    std::int64_t next = 0;
    for (int i = 0; i < 40; ++i) {  // 16, 16, 32, 64 KiB, ...
      world.append(1, next++, 4000);
    }
    ASSERT_TRUE(world.wal().checkpoint().ok());
    disk.cut_power_at(cut);
    for (int i = 0; i < 6; ++i) {
      world.append(1, next++, 7000);
    }
    world.close();
    disk.power_cut();

    const Result<WalContents> contents = world.contents();
    ASSERT_TRUE(contents.ok());
    EXPECT_TRUE(contents->intact) << contents->damaged.front();
  }
}

// A bad frame with nothing sound behind it was never whole.
TEST(WriteAheadLog, TakesABadFrameAtTheEndForATornWrite) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int i = 0; i < 5; ++i) {
    world.append(1, i, 2000);
  }
  world.close();
  disk.flip_bit("wal/000.wal", 5 * kWalBlockBytes + 500,
                3);  // the last frame's payload
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_TRUE(contents->intact);
  EXPECT_EQ(bases(*contents, 1), up_to(4));
}

TEST(WriteAheadLog, TellsRotFromATornWriteAndGoesOnBehindIt) {
  for (const std::uint64_t position : {std::uint64_t{3 * kWalBlockBytes + 20},       // frame header
                                       std::uint64_t{3 * kWalBlockBytes + 70},       // entry head
                                       std::uint64_t{3 * kWalBlockBytes + 110},      // batch header
                                       std::uint64_t{3 * kWalBlockBytes + 1000}}) {  // records
    SCOPED_TRACE(position);
    MemoryFileSystem disk;
    World world(disk);
    world.open();
    for (int i = 0; i < 5; ++i) {
      world.append(1, i, 2000);
    }
    world.close();
    disk.flip_bit("wal/000.wal", position, 3);
    Result<WalContents> contents = world.contents();
    ASSERT_TRUE(contents.ok());
    EXPECT_FALSE(contents->intact);
    EXPECT_EQ(contents->damaged.size(), 1U);
    EXPECT_EQ(bases(*contents, 1), (std::vector<std::int64_t>{0, 1, 3, 4}));
    // What is appended next stands behind all of it.
    world.open();
    world.append(1, 5, 2000);
    world.close();
    contents = world.contents();
    ASSERT_TRUE(contents.ok());
    EXPECT_EQ(bases(*contents, 1), (std::vector<std::int64_t>{0, 1, 3, 4, 5}));
  }
}

TEST(WriteAheadLog, ReadsAFileWhoseHeaderDecayedByItsFirstFrame) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int i = 0; i < 40; ++i) {
    world.append(1, i, 3900);  // 8 or so in a file
  }
  world.close();
  const Result<WalContents> sound = world.contents();
  ASSERT_TRUE(sound.ok());
  ASSERT_GE(sound->files.size(), 3U);
  for (const WalFile& file : sound->files) {  // the first, the last, and those between
    SCOPED_TRACE(file.path);
    const auto copy = disk.clone(1);
    copy->flip_bit(file.path, 20, 1);
    const Result<WalContents> contents = read_wal(*copy, "wal");
    ASSERT_TRUE(contents.ok());
    WalContents found = *contents;
    EXPECT_EQ(bases(found, 1), up_to(40));
    EXPECT_TRUE(found.damaged.empty());
    ASSERT_EQ(found.headless.size(), 1U);
    EXPECT_TRUE(found.headless.front().starts_with(file.path));
  }
}

TEST(WriteAheadLog, MissesNothingWhenTheHeaderOfAFreedFileDecays) {
  MemoryFileSystem disk;
  World world(disk);
  world.options.total_bytes_max = 4 * kFile;
  world.open();
  for (int i = 0; i < 60; ++i) {
    world.append(1, i, 3900);
    if (i % 20 == 19) {
      ASSERT_TRUE(world.wal().checkpoint().ok());
      world.append(1, i * 1000, 100);  // the driver frees files
    }
  }
  const Result<WalContents> before = read_wal(disk, "wal");
  ASSERT_TRUE(before.ok());
  ASSERT_FALSE(before->spare.empty());
  world.close();
  for (const WalFile& spare : before->spare) {
    const auto copy = disk.clone(1);
    copy->flip_bit(spare.path, 20, 1);
    const Result<WalContents> contents = read_wal(*copy, "wal");
    ASSERT_TRUE(contents.ok());
    EXPECT_TRUE(contents->intact);
    EXPECT_GE(contents->batches, before->batches);
  }
}

// The options have changed since: its files cannot take a frame.
TEST(WriteAheadLog, ReplacesFilesThatAreTooSmallForItsFrames) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int i = 0; i < 40; ++i) {
    world.append(1, i, 3900);
  }
  world.close();
  world.options.file_bytes_min = 16 * kFile;
  world.options.file_bytes_max = 16 * kFile;
  world.options.total_bytes_max = 32 * kFile;
  world.open();
  for (int i = 40; i < 50; ++i) {
    world.append(1, i, 3 * kFile);
    ASSERT_EQ(world.log(1)->durable, Offset(i + 1));
  }
  ASSERT_TRUE(world.wal().checkpoint().ok());
  EXPECT_LE(world.wal().metrics().file_bytes, 48 * kFile);
}

TEST(WriteAheadLog, ReadsAGroupWholeOrNotAtAllWhereverThePowerIsCut) {
  bool none = false;
  bool all = false;
  for (std::uint64_t cut = 0; cut < 24; ++cut) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      MemoryFileSystem disk({seed, 4096, UINT64_MAX});
      World world(disk);
      world.open();
      world.append(1, 0);
      disk.cut_power_at(cut);
      std::vector<WriteAheadLog::Entry> group;
      for (int i = 0; i < 9; ++i) {
        group.push_back(world.entry(1 + i % 3, 1 + i / 3, 14'000));
      }
      world.wal().add_group(std::move(group));
      world.wal().start();
      // Nobody is told of a part of it: what a reader saw would go with the rest.
      const bool told = world.log(3)->durable == Offset(4);
      for (const int number : {1, 2, 3}) {
        EXPECT_EQ(world.log(number)->durable > Offset(1), told) << number;
      }
      world.close();
      disk.power_cut();
      Result<WalContents> contents = world.contents();
      ASSERT_TRUE(contents.ok());
      const std::size_t found = bases(*contents, 3).size();
      EXPECT_TRUE(found == 0 || found == 3) << "cut " << cut << " seed " << seed;
      EXPECT_EQ(bases(*contents, 1).size(), found == 0 ? 1U : 4U);
      EXPECT_TRUE(!told || found == 3);
      none |= found == 0;
      all |= found == 3;
    }
  }
  EXPECT_TRUE(none);
  EXPECT_TRUE(all);
}

TEST(WriteAheadLog, TheRestOfAGroupWhoseBeginningDecayedIsNothing) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  world.append(1, 0);
  std::vector<WriteAheadLog::Entry> group;
  for (int i = 0; i < 9; ++i) {
    group.push_back(world.entry(1 + i % 3, 1 + i / 3, 14'000));  // a frame each
  }
  world.wal().add_group(std::move(group));
  world.wal().start();
  world.append(1, 4);
  world.close();
  disk.flip_bit("wal/000.wal", 2 * kWalBlockBytes + 20, 1);
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  EXPECT_FALSE(contents->intact);
  EXPECT_EQ(bases(*contents, 1), (std::vector<std::int64_t>{0, 4}));
  EXPECT_TRUE(bases(*contents, 3).empty());
}

// Its first frames stay until the last is written.
TEST(WriteAheadLog, ACheckpointInTheMiddleOfAGroupForgetsNothingOfIt) {
  MemoryFileSystem disk;
  World world(disk);
  world.open();
  for (int round = 0; round < 3; ++round) {
    disk.hold_submits(true);
    std::vector<WriteAheadLog::Entry> group;
    for (int i = 0; i < 3; ++i) {
      group.push_back(world.entry(1 + i, round, 14'000));
    }
    world.wal().add_group(std::move(group));
    world.wal().start();
    EXPECT_EQ(disk.run_submitted(), 1U);  // the first frame alone
    ASSERT_TRUE(world.wal().checkpoint().ok());
    disk.hold_submits(false);
    while (disk.run_submitted() > 0) {
    }
    world.wal().drain();
  }
  world.close();
  disk.power_cut();
  Result<WalContents> contents = world.contents();
  ASSERT_TRUE(contents.ok());
  for (const int number : {1, 2, 3}) {
    const std::vector<std::int64_t> found = bases(*contents, number);
    ASSERT_FALSE(found.empty());
    EXPECT_EQ(found.back(), 2) << number;
  }
}

// Random lives of appends, groups, checkpoints, clean and unclean ends. After each crash the
// write-ahead log holds of every log what was told durable and not flushed, without a hole, and no
// more than was added.
class WalLife {
 public:
  explicit WalLife(std::uint64_t seed)
      : rng_(seed), disk_({seed, 4096, UINT64_MAX}), world_(disk_) {}

  void run(int lives) {
    for (int life = 0; life < lives && !::testing::Test::HasFailure(); ++life) {
      world_.open(clean_);
      clean_ = false;
      for (const auto& [number, known] : known_) {  // as a partition that recovered them
        world_.log(number)->write(Offset(known.added));
        world_.wal().note_unflushed(world_.log(number));
      }
      const auto steps = static_cast<int>(rng_.between(1, 60));
      const bool dies_midway = rng_.chance(2, 3);
      if (dies_midway) {
        disk_.cut_power_at(rng_.below(80));
      }
      for (int i = 0; i < steps; ++i) {
        step();
      }
      complete_submits();
      if (!dies_midway && rng_.chance(1, 3)) {
        clean_end();
        continue;
      }
      note_told();
      world_.close();
      disk_.power_cut();
      check();
    }
  }

 private:
  static constexpr int kLogs = 4;
  struct Known {
    std::int64_t added = 0;    // end of what was added
    std::int64_t durable = 0;  // told
    std::int64_t flushed = 0;  // told
  };

  void complete_submits() {
    disk_.hold_submits(false);
    while (disk_.run_submitted() > 0) {
    }
  }

  void step() {
    if (rng_.chance(1, 10)) {
      disk_.hold_submits(true);
    } else if (rng_.chance(1, 10)) {
      complete_submits();
    } else if (rng_.chance(1, 3)) {
      disk_.run_submitted();
    }
    if (rng_.chance(1, 12)) {
      world_.wal().checkpoint().ignore("a power cut may come");
      return;
    }
    const int number = static_cast<int>(rng_.below(kLogs));
    if (rng_.chance(1, 10)) {
      std::vector<WriteAheadLog::Entry> group;
      for (int i = 0; i < 3; ++i) {
        const int log = static_cast<int>(rng_.below(kLogs));
        group.push_back(world_.entry(log, known_[log].added++, rng_.below(9000)));
      }
      world_.wal().add_group(std::move(group));
      world_.wal().start();
      return;
    }
    world_.append(number, known_[number].added++, rng_.below(rng_.chance(1, 8) ? 60'000 : 3000));
  }

  void note_told() {
    for (auto& [number, known] : known_) {
      known.durable = std::max(known.durable, world_.log(number)->durable.value());
      known.flushed = std::max(known.flushed, world_.log(number)->flushed.value());
    }
  }

  void clean_end() {
    world_.wal().drain();
    note_told();
    world_.close();
    clean_ = true;
    for (auto& [number, known] : known_) {
      EXPECT_EQ(known.durable, known.added);
      known.flushed = known.added;
    }
  }

  void check() {
    Result<WalContents> contents = world_.contents();
    ASSERT_TRUE(contents.ok()) << contents.error().to_string();
    EXPECT_TRUE(contents->intact) << contents->damaged.front();
    for (auto& [number, known] : known_) {
      SCOPED_TRACE(number);
      const std::vector<std::int64_t> found = bases(*contents, number);
      const std::int64_t end = found.empty() ? known.flushed : found.back() + 1;
      for (std::size_t i = 1; i < found.size(); ++i) {
        // What a flush reached before the write-ahead log did needs no frame.
        EXPECT_TRUE(found[i] == found[i - 1] + 1 || found[i] <= known.flushed) << found[i];
      }
      EXPECT_LE(found.empty() ? end : found.front(), known.flushed);
      EXPECT_GE(std::max(end, known.flushed), known.durable);  // a flush may be ahead of frames
      EXPECT_LE(end, known.added);
      // The partition cuts what is not there, and goes on behind the rest.
      known.added = std::max(end, known.flushed);
      known.durable = known.added;
    }
  }

  Rng rng_;
  MemoryFileSystem disk_;
  World world_;
  std::map<int, Known> known_;
  bool clean_ = true;
};

TEST(WriteAheadLog, HoldsEveryThingToldDurableThroughRandomLives) {
  const std::uint64_t seed = weir::testing::is_full_run()
                                 ? weir::testing::seed_of_run()
                                 : weir::testing::given_seed().value_or(4711);
  for (std::uint64_t i = 0; i < weir::testing::rounds(40U, 400U); ++i) {
    SCOPED_TRACE(fmt::format("seed {}", seed + i));
    WalLife(seed + i).run(12);
    if (HasFailure()) {
      break;
    }
  }
}

}  // namespace
}  // namespace weir::log::write_ahead_log_test

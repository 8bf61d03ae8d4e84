#include "state/rocksdb/file_system_adapter.h"
#include "state/rocksdb/key_format.h"
#include "state/rocksdb/open_rocksdb.h"
#include "state/rocksdb/status_mapping.h"
#include "tests/state/store/changelog_sink.h"

#include <weir/runtime/testing/memory_file_system.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/state/checkpoint_store.h>

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string>

namespace weir::state::rocksdb_checkpoints_test {
namespace {

using testing::position_at;
using weir::testing::MemoryFileSystem;

std::unique_ptr<CheckpointDatabase> open(FileSystem& files,
                                         const CheckpointDatabaseOptions& options = {}) {
  auto opened = open_rocksdb_checkpoints(files, "state", options);
  EXPECT_TRUE(opened.ok()) << (opened.ok() ? "" : opened.error().to_string());
  return opened.ok() ? std::move(opened).value() : nullptr;
}

Status ingest_one(CheckpointStore& store, ByteView key, ByteView value,
                  const StorePosition& position) {
  bool given = false;
  return store.ingest(
      [&](StoreChange& change) {
        change = {.key = key, .value = value};
        return !std::exchange(given, true);
      },
      position);
}

TEST(RocksDbCheckpoints, SaysThatAnotherProcessHoldsThem) {
  MemoryFileSystem files;
  const auto first = open(files);

  const auto second = open_rocksdb_checkpoints(files, "state", {});

  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code(), Errc::kLocked) << second.error().to_string();
}

TEST(RocksDbCheckpoints, ReadOnlyNeedsNoLockAndKeepsItsCheckpointWhileTheOwnerGoesOn) {
  MemoryFileSystem files;
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  ASSERT_TRUE(ingest_one(*store, "a", "old", position_at(1)).ok());

  const auto reader = open(files, {.read_only = true});
  auto seen = reader->open_store("counts-0").value();
  for (std::size_t i = 2; i < 40; ++i) {  // enough for compactions that remove the reader's files
    ASSERT_TRUE(ingest_one(*store, "a", "new", position_at(i)).ok());
  }

  EXPECT_EQ(seen->get("a").value(), "old");
  EXPECT_EQ(seen->position().value(), position_at(1));
  EXPECT_EQ(seen->clear().error().code(), Errc::kReadOnly);
  EXPECT_EQ(ingest_one(*seen, "a", "mine", position_at(9)).error().code(), Errc::kReadOnly);
  EXPECT_EQ(reader->open_store("absent-0").error().code(), Errc::kNotFound);
}

TEST(RocksDbCheckpoints, ReadOnlySaysThatThereIsNothing) {
  MemoryFileSystem files;
  const auto opened = open_rocksdb_checkpoints(files, "state", {.read_only = true});
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code(), Errc::kNotFound);
}

TEST(RocksDbCheckpoints, WritesNoInfoLogFile) {
  MemoryFileSystem files;
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  ASSERT_TRUE(ingest_one(*store, "a", "1", position_at(1)).ok());

  const std::vector<DirectoryEntry> entries = files.list("state").value();

  EXPECT_TRUE(std::none_of(entries.begin(), entries.end(), [](const DirectoryEntry& entry) {
    return entry.name == "LOG" || entry.name.ends_with(".ingest");
  }));
}

TEST(RocksDbCheckpoints, TheCostOfCreatingAStoreDoesNotGrowWithTheirNumber) {
  const auto accesses_per_store = [](int stores) {
    MemoryFileSystem files;
    const auto owner = open(files);
    std::atomic<int> accesses = 0;
    files.set_fault([&](MemoryFileSystem::Operation, const std::string&) {
      ++accesses;
      return Status();
    });
    for (int i = 0; i < stores; ++i) {
      EXPECT_TRUE(owner->open_store("counts-" + std::to_string(i)).ok());
    }
    files.set_fault(nullptr);
    return static_cast<double>(accesses) / stores;
  };

  EXPECT_LE(accesses_per_store(256), 1.5 * accesses_per_store(8));
}

TEST(RocksDbCheckpoints, RemovesFilesOfInterruptedIngestsAtOpen) {
  MemoryFileSystem files;
  open(files).reset();
  ASSERT_TRUE(files.open("state/17.ingest", OpenMode::kCreateNew).ok());

  const auto owner = open(files);

  EXPECT_FALSE(path_exists(files, "state/17.ingest"));
}

TEST(RocksDbCheckpoints, TakesTheNextIngestAfterTheDiskWasFull) {
  MemoryFileSystem files;
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  ASSERT_TRUE(ingest_one(*store, "a", "1", position_at(1)).ok());
  auto scan = store->scan("", std::nullopt).value();  // may stay open for ever
  files.set_fault([](MemoryFileSystem::Operation operation, const std::string&) {
    return operation == MemoryFileSystem::Operation::kWrite
               ? Status(Error(Errc::kNoSpace, "the disk is full"))
               : Status();
  });

  const Status full = ingest_one(*store, "a", "2", position_at(2));
  ASSERT_FALSE(full.ok());
  EXPECT_EQ(full.error().code(), Errc::kNoSpace) << full.error().to_string();
  EXPECT_EQ(store->get("a").value(), "1");
  files.set_fault(nullptr);

  const Status done = ingest_one(*store, "a", "3", position_at(3));
  ASSERT_TRUE(done.ok()) << done.error().to_string();
  EXPECT_EQ(store->get("a").value(), "3");
  EXPECT_EQ(scan->key(), "a");
}

// Writes `value` to every `step`th of 4,000 keys, starting with `first`.
Status ingest_every(CheckpointStore& store, std::size_t first, std::size_t step,
                    const std::string& value) {
  std::size_t row = first;
  std::string key;
  return store.ingest(
      [&](StoreChange& change) {
        key = std::to_string(10'000 + row);
        change = {.key = key, .value = ByteView(value)};
        return std::exchange(row, row + step) < 4'000;
      },
      position_at(first));
}

TEST(RocksDbCheckpoints, UpdatesAllRowsOnADiskOfTwiceTheirSize) {
  MemoryFileSystem files;
  files.set_capacity(std::uint64_t{2} * 4'000 * 6'000);
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  for (const char fill : {'a', 'b', 'c'}) {
    for (std::size_t part = 0; part < 6; ++part) {
      const Status done = ingest_every(*store, part, 6, std::string(6'000, fill));
      ASSERT_TRUE(done.ok()) << done.error().to_string();
    }
  }
  for (int row = 0; row < 4'000; row += 7) {
    ASSERT_EQ(store->get(std::to_string(10'000 + row)).value(), std::string(6'000, 'c'));
  }
}

// Compactions run on RocksDB's threads.
bool shrinks_below(FileSystem& files, std::uint64_t bytes) {
  Mutex mutex;
  const MutexLock lock(mutex);
  for (int look = 0; look < 6'000 && directory_bytes(files, "state") >= bytes; ++look) {
    CondVar().wait_for(mutex, std::chrono::milliseconds(10));
  }
  return directory_bytes(files, "state") < bytes;
}

TEST(RocksDbCheckpoints, CompactsEagerlyOnlyWhileTheDiskIsShort) {
  constexpr std::uint64_t kStateBytes = 4'000'000;
  MemoryFileSystem files;
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  auto other = owner->open_store("counts-1").value();
  for (const std::string_view fills : {"abcde", "fghij"}) {
    files.set_capacity(100'000'000'000);
    for (const char fill : fills) {
      ASSERT_TRUE(ingest_every(*store, 0, 1, std::string(1'000, fill)).ok());
    }
    EXPECT_GT(directory_bytes(files, "state"), 5 * kStateBytes);

    files.set_capacity(100'000'000);
    ASSERT_TRUE(ingest_one(*other, "a", "1", position_at(1)).ok());
    EXPECT_TRUE(shrinks_below(files, kStateBytes * 3 / 2));
    EXPECT_EQ(store->get("12345").value(), std::string(1'000, fills.back()));
  }
}

TEST(RocksDbCheckpoints, DropsOutdatedRowsOnADiskWithRoomToo) {
  MemoryFileSystem files;
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  for (int round = 0; round < 30; ++round) {
    ASSERT_TRUE(ingest_every(*store, 0, 40, std::string(2'000, 'v')).ok());
  }
  EXPECT_TRUE(shrinks_below(files, std::uint64_t{14} * 200'000));
}

// Adds a run of `rows` values of 1,000 bytes to a level, as the compactions of releases to 0.4 did.
void write_run(FileSystem& files, int level, int rows, char fill) {
  const auto env = rocksdb::NewCompositeEnv(std::make_shared<FileSystemAdapter>(files));
  rocksdb::Options options;
  options.env = env.get();
  options.create_if_missing = options.create_missing_column_families = true;
  options.disable_auto_compactions = true;
#if ROCKSDB_MAJOR < 10
  options.fail_if_options_file_error = false;
#endif
  options.level_compaction_dynamic_level_bytes = false;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  std::unique_ptr<rocksdb::DB> db;
  const rocksdb::Status status = open_rocksdb(db, [&](auto* opened) {
    return rocksdb::DB::Open(options, "state", {{"default", options}, {"counts-0", options}},
                             &handles, opened);
  });
  ASSERT_TRUE(status.ok());
  for (int row = 0; row < rows; ++row) {
    EXPECT_TRUE(
        db->Put({}, handles[1], stored_key(std::to_string(row)), std::string(1'000, fill)).ok());
  }
  EXPECT_TRUE(db->Flush({}, handles[1]).ok());
  rocksdb::ColumnFamilyMetaData family;
  db->GetColumnFamilyMetaData(handles[1], &family);
  rocksdb::CompactionOptions plain;
  plain.compression = rocksdb::kNoCompression;
  EXPECT_TRUE(db->CompactFiles(plain, handles[1], {family.levels[0].files.at(0).name}, level).ok());
  for (rocksdb::ColumnFamilyHandle* handle : handles) {
    EXPECT_TRUE(db->DestroyColumnFamilyHandle(handle).ok());
  }
}

TEST(RocksDbCheckpoints, DropsTheOutdatedRowsOfAnOlderReleaseOnceThereIsRoom) {
  for (const int oldest_level : {6, 3}) {
    MemoryFileSystem files;
    write_run(files, oldest_level, 2'000, 'a');
    write_run(files, oldest_level - 1, 2'000, 'b');
    write_run(files, 1, 1, 'c');
    for (const std::uint64_t free_bytes : {100'000U, 10'000'000U}) {
      files.set_capacity(directory_bytes(files, "state") + free_bytes);
      const auto owner = open(files);
      ASSERT_NE(owner, nullptr);
      const auto store = owner->open_store("counts-0").value();
      EXPECT_EQ(store->get("0").value(), std::string(1'000, 'c'));
      EXPECT_EQ(store->get("1999").value(), std::string(1'000, 'b'));
    }
    EXPECT_LT(directory_bytes(files, "state"), 2'500'000U) << oldest_level;
  }
}

TEST(RocksDbCheckpoints, AFullDiskNamesTheSpaceThatLetsItContinue) {
  MemoryFileSystem files;
  files.set_capacity(1'000'000);
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  const std::string value(3'000, 'v');

  const Status full = ingest_every(*store, 0, 1, value);

  ASSERT_FALSE(full.ok());
  const std::string& text = full.error().message();
  const std::size_t at = text.find("needs up to ");
  ASSERT_NE(at, std::string::npos) << text;
  const std::uint64_t needed = std::stoull(text.substr(at + 12));
  EXPECT_LT(needed, 3U * 12'000'000);
  files.set_capacity(needed);
  EXPECT_TRUE(ingest_every(*store, 0, 1, value).ok());
}

TEST(RocksDbCheckpoints, TellsAStoreThatItsDatabaseWasRemoved) {
  MemoryFileSystem files;
  const auto owner = open(files);
  auto store = owner->open_store("counts-0").value();
  ASSERT_TRUE(remove_tree(files, "state").ok());

  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_FALSE(ingest_one(*store, "a", "1", position_at(1)).ok());
  }
  EXPECT_FALSE(store->get("a").ok());
}

TEST(RocksDbCheckpoints, TellsADirectStoreThatItsUnflushedCommitsAreLost) {
  MemoryFileSystem files;
  const auto owner = open(files);
  auto direct = owner->open_store("direct-0").value();
  ASSERT_TRUE(direct->write({{.key = "a", .value = ByteView("1")}}, position_at(1)).ok());
  ASSERT_TRUE(direct->flush().ok());
  ASSERT_TRUE(direct->write({{.key = "a", .value = ByteView("2")}}, position_at(2)).ok());
  files.set_fault([](MemoryFileSystem::Operation operation, const std::string&) {
    return operation == MemoryFileSystem::Operation::kSync ? Status(Error(Errc::kIo, "EIO"))
                                                           : Status();
  });
  ASSERT_FALSE(direct->flush().ok());
  files.set_fault(nullptr);

  const Status written = direct->write({{.key = "b", .value = ByteView("1")}}, position_at(3));

  ASSERT_FALSE(written.ok());
  EXPECT_EQ(written.error().code(), Errc::kIo);
  EXPECT_FALSE(direct->get("a").ok());
  auto next_owner = owner->open_store("direct-0").value();
  EXPECT_EQ(next_owner->position().value(), position_at(1));
  EXPECT_EQ(next_owner->get("a").value(), "1");
}

TEST(RocksDbCheckpoints, ReportsACorruptDatabase) {
  MemoryFileSystem files;
  {
    const auto owner = open(files);
    auto store = owner->open_store("counts-0").value();
    ASSERT_TRUE(ingest_one(*store, "a", "1", position_at(1)).ok());
  }
  ASSERT_TRUE(replace_file(files, "state/CURRENT", "MANIFEST-999999\n").ok());

  const auto opened = open_rocksdb_checkpoints(files, "state", {});

  ASSERT_FALSE(opened.ok());
  EXPECT_NE(opened.error().message().find("state"), std::string::npos);
}

}  // namespace
}  // namespace weir::state::rocksdb_checkpoints_test

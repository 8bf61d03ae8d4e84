#include "tests/state/store/changelog_sink.h"

#include <weir/runtime/testing/memory_file_system.h>
#include <weir/state/checkpoint_store.h>

#include <gmock/gmock.h>

#include <atomic>
#include <string>
#include <thread>

namespace weir::state::checkpoint_damage_test {
namespace {

using weir::testing::MemoryFileSystem;

// Stores `offset` both as the position and as the value of "a".
Status checkpoint(CheckpointStore& store, std::size_t offset) {
  const std::string value = std::to_string(offset);
  bool given = false;
  return store.ingest(
      [&](StoreChange& change) {
        change = {.key = "a", .value = ByteView(value)};
        return !std::exchange(given, true);
      },
      testing::position_at(offset));
}

Status create(FileSystem& files) {
  WEIR_TRY_ASSIGN(const auto database, open_rocksdb_checkpoints(files, "state", {}));
  WEIR_TRY_ASSIGN(const auto store, database->open_store("counts-0"));
  return checkpoint(*store, 1);
}

Status read_back(FileSystem& files, const CheckpointDatabaseOptions& options) {
  WEIR_TRY_ASSIGN(const auto database, open_rocksdb_checkpoints(files, "state", options));
  WEIR_TRY_ASSIGN(const auto store, database->open_store("counts-0"));
  WEIR_TRY_ASSIGN(const auto position, store->position());
  WEIR_TRY_ASSIGN(const auto value, store->get("a"));
  EXPECT_EQ(value, position.has_value() ? std::to_string(position->next_offset.value()) : "lost");
  return {};
}

Status damage(FileSystem& files, std::string_view name_part, std::string_view how) {
  WEIR_TRY_ASSIGN(const auto entries, files.list("state"));
  for (const DirectoryEntry& entry : entries) {
    if (entry.name.find(name_part) != std::string::npos) {
      const std::string path = join_path("state", entry.name);
      WEIR_TRY_ASSIGN(std::string bytes, read_file(files, path));
      bytes[10] = static_cast<char>(~bytes[10]);
      WEIR_TRY(how == "removed" ? files.remove_file(path)
                                : replace_file(files, path, how == "empty" ? "" : bytes));
    }
  }
  return {};
}

TEST(CheckpointDamage, TheErrorNamesTheWayOut) {
  for (const char* file : {"CURRENT", "MANIFEST", ".sst"}) {
    for (const char* how : {"removed", "empty", "flipped"}) {
      SCOPED_TRACE(::testing::Message() << file << " " << how);
      MemoryFileSystem files;
      ASSERT_TRUE(create(files).ok());
      ASSERT_TRUE(damage(files, file, how).ok());

      const Status read = read_back(files, {});

      ASSERT_FALSE(read.ok());
      EXPECT_THAT(read.error().message(), ::testing::HasSubstr("rename state to state.damaged"));
    }
  }
}

TEST(CheckpointDamage, AStoreIsUsableAfterItsOptionsFileCouldNotBeWritten) {
  MemoryFileSystem files;
  const auto database = open_rocksdb_checkpoints(files, "state", {}).value();
  files.set_fault([](MemoryFileSystem::Operation, const std::string& path) {
    return path.find("OPTIONS") == std::string::npos ? Status() : Status(Error(Errc::kIo, "EIO"));
  });
  database->open_store("counts-0").status().ignore("fails with RocksDB 9, succeeds with 7");
  files.set_fault(nullptr);

  EXPECT_TRUE(checkpoint(*database->open_store("counts-0").value(), 1).ok());
  EXPECT_TRUE(database->close().ok());
}

TEST(CheckpointReader, SeesWholeCheckpointsWhileTheOwnerWrites) {
  MemoryFileSystem files;
  ASSERT_TRUE(create(files).ok());
  const auto database = open_rocksdb_checkpoints(files, "state", {}).value();
  const auto store = database->open_store("counts-0").value();
  std::atomic<bool> done = false;
  const std::jthread owner([&] {
    for (std::size_t offset = 2; offset < 100; ++offset) {
      EXPECT_TRUE(checkpoint(*store, offset).ok());
    }
    done = true;
  });

  do {
    const Status read = read_back(files, {.read_only = true});
    ASSERT_TRUE(read.ok()) << read.error().to_string();
  } while (!done);
}

}  // namespace
}  // namespace weir::state::checkpoint_damage_test

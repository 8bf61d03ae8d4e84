#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

/// @file
/// The durable storage behind a state store.

namespace weir::state {

/// The position of a checkpoint in its changelog.
struct StorePosition {
  /// The id of the changelog topic; zero if the backend has no topic ids.
  Uuid changelog_topic_id;
  Offset next_offset;  ///< The checkpoint contains all records below this offset.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< The leader epoch at that position.
  Timestamp time = kNoTimestamp;              ///< When the checkpoint was taken.
  /// The `weir.restored.ms` of the changelog at that time. It identifies a restore from a backup.
  Timestamp restored = kNoTimestamp;
  /// Compares all members.
  friend bool operator==(const StorePosition&, const StorePosition&) = default;
};

/// One change to a checkpoint.
struct StoreChange {
  ByteView key;         ///< The key.
  NullableBytes value;  ///< The new value; null deletes the key.
};

/// Where a store may create a temporary file.
struct ScratchPlace {
  FileSystem* files = nullptr;  ///< The file system, which outlives the checkpoint store.
  std::string path;             ///< A path that nothing else uses.
};

/// An ordered scan of the checkpoint of one store partition.
///
/// The RocksDB implementation reads rows in blocks and holds no resources in between, so an open
/// iterator blocks nothing. Each row has a value from some moment between the start of the scan and
/// its visit.
///
/// Threading: One thread at a time.
class CheckpointIterator {
 public:
  virtual ~CheckpointIterator() = default;
  /// Returns false at the end or after an error.
  virtual bool valid() const = 0;
  /// Returns the key of the current row.
  virtual ByteView key() const = 0;
  /// Returns the value of the current row.
  virtual ByteView value() const = 0;
  /// Advances to the next row.
  virtual void next() = 0;
  /// Returns the error that ended the scan, if any.
  virtual Status status() const = 0;
};

/// The durable table behind one store partition: a RocksDB column family, or memory. Changes and
/// their position become visible atomically, also after a crash.
///
/// Errors: After `ingest()`, `write()`, `flush()` or `clear()` fails, the next such call starts
/// from the durable state. A `kIo` error that says to give up the store means that unflushed
/// changes of `write()` were lost.
///
/// Threading: Reads and `flush()` are thread-safe. `ingest()`, `write()` and `clear()` may run
/// concurrently with them, but not with each other.
class CheckpointStore {
 public:
  virtual ~CheckpointStore() = default;
  /// Returns the position of the checkpoint, or `std::nullopt` if there is none yet.
  virtual Result<std::optional<StorePosition>> position() = 0;
  /// Returns the key's value, or `std::nullopt` if there is none.
  virtual Result<std::optional<std::string>> get(ByteView key) = 0;
  /// Returns the values of several keys, in the same order. It is cheaper than a `get()` for each.
  virtual Result<std::vector<std::optional<std::string>>> get_many(
      const std::vector<ByteView>& keys) = 0;
  /// Iterates over `[from, to)` in byte order. Without `to`, it continues to the last key.
  virtual Result<std::unique_ptr<CheckpointIterator>> scan(ByteView from,
                                                           std::optional<ByteView> to) = 0;
  /// Like `scan()`, in descending order.
  ///
  /// Errors: `kUnsupported`, unless it is overridden.
  virtual Result<std::unique_ptr<CheckpointIterator>> scan_reverse(ByteView /*from*/,
                                                                   std::optional<ByteView> /*to*/) {
    return Error(Errc::kUnsupported, "this checkpoint store does not implement scan_reverse()");
  }
  /// Writes a checkpoint: builds SST files and ingests them together with the position. `next`
  /// supplies the changes in strictly ascending key order and returns false at the end. The data is
  /// durable on success.
  virtual Status ingest(const std::function<bool(StoreChange&)>& next,
                        const StorePosition& position) = 0;
  /// Writes the changes and the position as one batch, for `StoreMode::kDirect`. They are durable
  /// only after `flush()`, because the changelog takes the place of a write-ahead log.
  virtual Status write(const std::vector<StoreChange>& changes, const StorePosition& position) = 0;
  /// Makes earlier calls of `write()` durable.
  virtual Status flush() = 0;
  /// Durably removes all rows and the position.
  virtual Status clear() = 0;
  /// Returns an estimate of the number of keys; 0 if nothing is stored.
  virtual std::uint64_t estimated_keys() = 0;
  /// Returns a place for a copy of the rows that are evicted from memory, which makes reading them
  /// cheaper. By default there is none.
  virtual std::optional<ScratchPlace> scratch_place() { return std::nullopt; }
};

/// The checkpoints of all store partitions of one application instance.
///
/// Threading: Thread-safe.
class CheckpointDatabase {
 public:
  virtual ~CheckpointDatabase() = default;
  /// Opens or creates the checkpoint of a store partition. `name` is `<store>-<partition>`.
  virtual Result<std::unique_ptr<CheckpointStore>> open_store(const std::string& name) = 0;
  /// Returns the names of the store partitions.
  virtual Result<std::vector<std::string>> list_stores() = 0;
  /// Closes the database.
  virtual Status close() = 0;
  /// Deletes a store partition and its files, if it exists. The default implementation only empties
  /// it.
  ///
  /// Requires: The store partition is not in use.
  virtual Status drop_store_partition(const std::string& name) {
    WEIR_TRY_ASSIGN(const std::unique_ptr<CheckpointStore> store, open_store(name));
    return store->clear();
  }
};

/// The options of `open_rocksdb_checkpoints()`.
struct CheckpointDatabaseOptions {
  /// Opens the database for reading while its owner may be running. The reader sees the last
  /// complete checkpoint, which is retained while the database is open.
  bool read_only = false;
  /// The size of a block cache for this database alone. With 0, it shares one cache with the other
  /// databases of the process, whose size follows the MemoryBudget.
  std::size_t block_cache_bytes = 0;
};
/// Opens a RocksDB database in the directory `path`. `files` must outlive it.
///
/// Errors: `kLocked`, `kCorrupt`, `kIo`, `kNotFound`.
Result<std::unique_ptr<CheckpointDatabase>> open_rocksdb_checkpoints(
    FileSystem& files, const std::string& path, const CheckpointDatabaseOptions& options);
/// Creates an in-memory database, whose data is lost when it is destroyed.
std::unique_ptr<CheckpointDatabase> make_memory_checkpoints();

}  // namespace weir::state

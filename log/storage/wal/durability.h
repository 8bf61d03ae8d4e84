#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::log {

// How a flush of many logs makes their files durable.
enum class FlushMode {
  kByFile,  // every file and folder that is named, one by one
  kByDisk   // one FileSystem::sync_disk() for all: nothing has to be named or synced
};

// A log whose bytes become durable. Implemented by Partition.
// Threading: thread-safe. No callback holds a lock of the caller.
class DurableLog {
 public:
  virtual ~DurableLog() = default;

  // Its name in the write-ahead log.
  struct Identity {
    Uuid topic_id;
    PartitionId partition;
  };
  virtual Identity identity() const = 0;

  // What stands in its files and was not flushed yet.
  struct Unflushed {
    std::vector<std::shared_ptr<File>> files;
    std::vector<std::string> folders;  // whose names changed, to be synced in this order
    Offset end;                        // behind the last of these bytes
  };
  // How many files and folders a flush would name now; cheap.
  virtual std::size_t unflushed_count() const = 0;
  // Writes side files, too, so that what is named here (or a sync of the disk) is all there is to
  // do. Errors: kIo, kNoSpace.
  virtual Result<Unflushed> prepare_flush(FlushMode mode) = 0;
  // The files hold everything below `end`, durably. Moves the recovery point. Monotonic. Returns
  // false if recovery must not rely on this flush.
  virtual bool on_flushed(Offset end) = 0;

  // Everything below `end` survives a power cut. Moves the durable end, unless the log was
  // truncated after the entry of that `generation` was added.
  virtual void on_durable(Offset end, std::uint32_t generation) = 0;
  // Wakes who waits for that. Behind on_durable() of all logs that one write made durable, so that
  // who waits for several is woken once.
  virtual void wake_waiters() = 0;
  // Unknown bytes are lost. The log refuses further appends.
  virtual void on_durability_lost(const Error& error) = 0;
};

// Makes appended batches durable, in the order of their appends. Implemented by WriteAheadLog.
//
// Threading: thread-safe. Calls DurableLog from the file system's completion thread or from the
//            thread that calls start() or drain().
class Durability {
 public:
  virtual ~Durability() = default;

  // Not ok while nothing can be added: kNoSpace (retriable), kIo once bytes were lost.
  virtual Status admit() const = 0;
  // `batch`, which ends at `end`, is in `log`'s file.
  struct Entry {
    std::shared_ptr<DurableLog> log;
    SharedBytes batch;
    Offset end;
    // How often a replicated log has been truncated. A later generation voids this entry.
    std::uint32_t generation = 0;
    ByteView part = {};  // of `batch`, if that buffer holds more than this batch
    // It may wait for further entries, so that they are synced together: until one that is not
    // deferred, start_deferred(), drain(), a checkpoint, or the bound of deferred bytes.
    bool is_deferred = false;

    ByteView bytes() const { return part.empty() ? batch.view() : part; }
  };
  // In the order of each log's appends. Moves from the entries, and calls nothing back.
  virtual void add_each(std::span<Entry> entries) = 0;
  void add(Entry entry) { add_each({&entry, 1}); }
  // Adds several batches atomically: all or none survive a crash. Requires: not empty.
  virtual void add_group(std::vector<Entry> group) = 0;
  // Starts what was added; what is added while work is under way is served together by the next
  // round. At the bound of waiting bytes it returns when there is room again. Hold no lock.
  virtual void start() = 0;
  // Like start(), for the deferred entries. Does nothing if there are none.
  virtual void start_deferred() = 0;
  // `log` has bytes in its files that the next checkpoint is to flush, though none were added.
  virtual void note_unflushed(std::shared_ptr<DurableLog> log) = 0;
  // Waits until everything added so far is durable or lost.
  virtual void drain() = 0;
};

}  // namespace weir::log

#pragma once

#include "log/format/record/batch_header.h"
#include "log/storage/remote/manifest.h"
#include "log/storage/remote/segment_meta.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace weir::log {

class DownloadCache;  // log/storage/remote/download_cache.h
class ReadAhead;      // log/storage/remote/read_ahead.h

struct RemoteRead {
  Offset from;
  std::size_t bytes_max = SegmentBlock::kBytesMax;
  Offset limit = kOffsetMax;  // no batch that starts at or after it
};

struct RemoteBatch {
  SharedSlice bytes;  // verified
  BatchHeader header;
};

struct RemoteBatches {
  std::vector<RemoteBatch> batches;
  AbortedTransactions aborted;  // those that overlap the batches, in marker order
  // After the last batch. Without a batch, the offsets [from, next_offset) hold no records.
  Offset next_offset;
};

struct RemoteTimeMatch {
  Offset offset = kNoOffset;  // kNoOffset: no tiered record is that late
  Timestamp timestamp = kNoTimestamp;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

// Called once, on a download thread and without a lock, when the call that returned nullopt is
// worth repeating. The reader keeps only a weak reference. May be null.
using RemoteWaiter = std::shared_ptr<const std::function<void()>>;

struct RemoteReaderOptions {
  std::size_t cache_bytes = 128U << 20U;  // half of it is for read-ahead
  // False frees a block as soon as its last batch has been read, so that the next download reuses
  // its memory. For a single sequential reader.
  bool keeps_read_blocks = true;
};

struct RemoteReaderStats {
  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  std::uint64_t downloaded_bytes = 0;
  std::uint64_t cached_bytes = 0;
};

// Reads the tiered segments of all partitions of one store through one cache.
//
// Each operation has two forms. try_*() never blocks: it starts the downloads that it needs and
// returns nullopt. They go on whether or not the caller comes back. The other form waits, and makes
// the request on the calling thread if no thread of the executor has started it.
//
// Errors:    kOffsetOutOfRange if `from` is outside [log start, tiered end) of the manifest, and
//            never for another reason. kCorrupt for a wrong checksum or lost offsets. kNotFound if
//            an object is missing, which is expected if the manifest is outdated. Otherwise those
//            of the store. The next call after an error tries again.
// Threading: thread-safe. Each thread of `downloads` runs one request at a time.
// Ownership: borrows the store, the executor and the clock. The destructor waits for running
//            requests, so cancel the store first. Tasks that are still queued do nothing.
// Bounds:    `cache_bytes`, and one block for each waiting thread. Read-ahead stops and try_*()
//            returns nullopt while the cache is full of bytes that have not been read.
class RemoteReader {
 public:
  static constexpr int kDownloadThreads = 16;  // a good size for the executor

  RemoteReader(ObjectStore& store, Executor& downloads, const Clock& clock,
               RemoteReaderOptions options = {});
  ~RemoteReader();

  // Whole batches from the one that holds `from`: at least one, then up to `bytes_max`.
  Result<std::optional<RemoteBatches>> try_read(const Manifest& manifest, const RemoteRead& request,
                                                const RemoteWaiter& waiter);
  Result<RemoteBatches> read(const Manifest& manifest, const RemoteRead& request);

  // The first record at or after `from` whose timestamp is at least `time`.
  Result<std::optional<RemoteTimeMatch>> try_find_time(const Manifest& manifest, Timestamp time,
                                                       Offset from, const RemoteWaiter& waiter);
  Result<RemoteTimeMatch> find_time(const Manifest& manifest, Timestamp time, Offset from);

  Result<std::shared_ptr<const SegmentMeta>> meta(const Manifest& manifest,
                                                  const RemoteSegment& segment);

  RemoteReaderStats stats() const;

 private:
  std::shared_ptr<DownloadCache> cache_;  // shared with the tasks in the executor
  std::unique_ptr<ReadAhead> read_ahead_;
};

}  // namespace weir::log

#pragma once

#include "log/storage/partition/partition.h"
#include "log/storage/remote/remote_reader.h"

#include <weir/log/stored_log.h>

#include <memory>
#include <vector>

namespace weir::log {

struct StoredBatches {
  std::vector<FetchedBatch> batches;
  Offset next_offset;  // behind the last batch, and behind what is lost at the end of the log
  // Of tiered batches, sorted by producer and offset.
  AbortedTransactions aborted = {};
  bool is_pending = false;  // nothing was read, because a download is running

  bool is_aborted(const BatchHeader& header) const;
};

// The offsets [start, end) of a stored partition, which are read from a bucket and verified on the
// way. Offsets that no segment of the manifest holds are stepped over and are in gaps().
//
// Threading: thread-safe. Ownership: borrows `reader`.
class StoredHistory {
 public:
  struct Options {
    TopicPartition name;
    std::string url;
    std::shared_ptr<const Manifest> manifest;  // not null
    Offset start;
    Offset end;
    StoredLogOptions::LossHandler on_loss = {};
  };

  StoredHistory(RemoteReader& reader, Options options)
      : reader_(reader), options_(std::move(options)) {}

  const Options& options() const { return options_; }
  std::vector<LostOffsets> gaps() const;
  // Does not wait for a download, but calls `waiter` at its end.
  // Requires: start <= from < end. Errors: kCorrupt (only without `on_loss`); those of the store.
  Result<StoredBatches> read(Offset from, std::size_t bytes_max, const RemoteWaiter& waiter) const;
  Result<std::optional<Offset>> offset_for_time(Timestamp time) const;

 private:
  Offset end_of_damage(const RemoteSegment& segment, Offset from) const;

  RemoteReader& reader_;
  const Options options_;
};

}  // namespace weir::log

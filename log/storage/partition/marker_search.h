#pragma once

#include "log/storage/partition/partition.h"

#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <map>
#include <optional>

// A lost segment takes its transaction index with it, and a copy of it has none until the indexes
// are rebuilt. The absence of an index entry then does not prove that a transaction committed.

namespace weir::log {

// Whether the read has transactional records.
bool has_transactions(const FetchResult& result);

// Whether the segments may lack some of the offsets [start, end). Reads the end of each sealed
// segment that is not yet known to be whole.
bool may_lack_offsets(FileSystem& files, const std::vector<std::shared_ptr<Segment>>& segments,
                      Offset start, Offset end);

// The markers that recent searches found. Without it, each read of a long transaction would search
// the whole rest of it.
//
// Threading: thread-safe. Bounds: one marker for each of 1,024 producers; then it is emptied.
class MarkerCache {
 public:
  struct Marker {
    Offset first;  // the producer has no other marker from here on
    Offset offset;
    bool is_abort = false;
    std::uint64_t version = 0;  // of the log's segments; the marker is valid for no other
  };
  void add(ProducerId producer, const Marker& marker);
  // The marker that ends the transaction of `batch`.
  std::optional<Marker> find(const BatchHeader& batch, std::uint64_t version) const;

 private:
  mutable Mutex mutex_;
  std::map<ProducerId, Marker> markers_ WEIR_GUARDED_BY(mutex_);
};

// Decides the transactions of `result` by their markers, and completes its list of aborted ones.
// It ends the result before the first transaction whose marker `read_from` cannot reach.
// Errors: those of `read_from`; kCorrupt only if no batch is left.
Status decide_by_markers(FetchResult& result, MarkerCache& cache, std::uint64_t version,
                         const std::function<Result<FetchResult>(Offset)>& read_from);

}  // namespace weir::log

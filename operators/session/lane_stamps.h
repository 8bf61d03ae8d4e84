#pragma once

#include "operators/task/stamp.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/thread_annotations.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Carries event-time order through the lanes of a pipeline. Lanes finish their records in any order,
// so each output gets the stamp of its input record, and the next task sorts them.
//
// Threading: thread-safe. Bounds: one stamp for each fetched record above the committed offset.
class LaneStamps {
 public:
  enum class Mode {
    kRemove,  // the output is not ordered; the input's headers are only removed
    kCopy,    // the input is an ordered topic
    kAssign,  // the input is stamped here, as a task would
  };
  struct Options {
    Mode mode = Mode::kRemove;
    bool is_repartitioned = false;  // the input
    std::string group;
    std::size_t topic_rank = 0;
  };

  // Borrows `admin`.
  LaneStamps(Admin& admin, Options options) : admin_(admin), options_(std::move(options)) {}

  // The sources borrow this object. The first reads each record once, the second reads some again.
  std::unique_ptr<RecordSource> wrap(std::unique_ptr<RecordSource> source);
  std::unique_ptr<RecordSource> wrap_rereading(std::unique_ptr<RecordSource> source);

  struct Cause {
    const TopicPartition& partition;
    Offset offset;
    ByteView session;
  };
  // Adds the header to an output of `bytes` bytes.
  void stamp(const Cause& cause, Timestamp timestamp, std::size_t bytes, Headers& headers);
  // CommitMetadata::order for a commit of `offset`. Forgets the records below it.
  std::string progress(const TopicPartition& partition, Offset offset);

  // Puts the records of a child, which is not fetched yet, after those that its ancestor has fetched
  // below the cut. Call it after each poll. Returns whether the child's stamp has risen.
  bool inherit(const TopicPartition& child, const GrowthCut& cut);
  // The same for a child that has no stamp yet, although its ancestors have passed their cuts.
  bool inherit_if_new(const TopicPartition& child, std::span<const PartitionId> ancestors);

  // Puts the records of a redrive partition, from an offset on, before an offset of `input`.
  void place_redriven(const TopicPartition& redrive, Offset from, const TopicPartition& input,
                      Offset before);

  // The highest stamp and the bytes that each partition has written since the last call.
  std::vector<std::pair<Stamp, std::size_t>> take_output();
  // Partitions that have passed this stamp are not fetched (OutputBacklog).
  void set_limit(Stamp limit);
  bool is_ahead(const TopicPartition& partition) const;

 private:
  class Source;
  struct Entry {
    Offset offset;
    Place place;
  };
  struct Partition {
    Offset base;                // entries start here
    Stamp before = kUnstamped;  // the last stamp below it
    std::deque<Entry> entries = {};
    Stamp written = kUnstamped;
    std::size_t written_bytes = 0;

    Stamp last() const { return entries.empty() ? before : entries.back().place.stamp; }
    Stamp last_below(Offset offset) const;
  };

  void keep_only(const std::vector<TopicPartition>& partitions);
  // False if the stamps at this offset are not known.
  bool continue_at(const TopicPartition& partition, Offset offset);
  void start_at(const TopicPartition& partition, Offset offset, Stamp before);
  void add(const TopicPartition& partition, RecordBlock& block);

  Admin& admin_;
  const Options options_;
  mutable Mutex mutex_;
  std::map<TopicPartition, Partition> partitions_ WEIR_GUARDED_BY(mutex_);
  Stamp limit_ WEIR_GUARDED_BY(mutex_) = kStampMax;
};

}  // namespace weir::internal

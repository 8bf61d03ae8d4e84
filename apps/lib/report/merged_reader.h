#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_growth.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <queue>
#include <utility>
#include <vector>

namespace weir::report {

enum class ScanOrder : std::uint8_t { kOldestFirst, kNewestFirst };

// Polled at least every 100 ms while records are read. It may be empty.
using IsCancelled = std::function<bool()>;

// The offsets [from, to) of a partition.
struct OffsetRange {
  TopicPartition partition;
  Offset from;
  Offset to;
};

// The bytes of a record's key, value and headers.
std::size_t payload_bytes(const RecordView& record);

// Reads ranges of partitions in either direction, and merges them by timestamp, except where that
// would reorder a key across a cut. A range that cannot be read fails alone.
//
// Bounds:    while 128 MiB are buffered, the remaining ranges wait and the merge is only approximate.
//            A range fails after five seconds without a response.
// Threading: confined to its owner.
class MergedReader {
 public:
  struct Options {
    ScanOrder order = ScanOrder::kOldestFirst;
    std::size_t records_expected = 1;  // sizes the first backward reads
    Uuid topic_id = {};                // if not zero, records of another topic fail their range
    IsCancelled is_cancelled = {};
    internal::TopicGrowth growth = {};  // requires ranges of one topic
  };
  struct Item {
    std::size_t range = 0;
    RecordView record;  // valid until the next call of the reader
  };

  static SourceOptions source_options(std::size_t ranges, bool read_committed);
  // Replaces the assignment of `source`, which outlives the reader.
  static Result<MergedReader> open(RecordSource& source, const std::vector<OffsetRange>& ranges,
                                   Options options);

  // nullopt if nothing is left, or if `deadline` passes while it reads and a position has moved.
  // Errors: kClosed (cancelled), and those of the source.
  Result<std::optional<Item>> next(MonotonicTime deadline);
  // Waits for records behind the ranges, and extends the ranges over them.
  // Requires: kOldestFirst, and is_finished() or a failure for every range.
  Status extend(Duration timeout);
  // Gives up the rest of a range.
  void abandon(std::size_t range);

  // The boundary between the records that next() has returned and the others.
  Offset position(std::size_t range) const;
  bool is_finished(std::size_t range) const;
  const Status& failure(std::size_t range) const { return lanes_[range].failure; }

 private:
  // The records of one lane below an offset precede all records of another.
  struct Cut {
    std::uint32_t parent = 0;
    std::uint32_t child = 0;
    Offset offset;
  };
  struct Lane {
    Offset from;  // [from, to) is neither returned nor ready
    Offset to;
    std::int64_t window = 0;  // backward reads cover [to - window, to)
    Offset window_position = {};
    bool is_reading = false;  // if so, `records` are not ready
    bool is_queued = false;
    std::deque<RecordView> records = {};
    std::vector<std::shared_ptr<const void>> owners = {};
    std::size_t bytes = 0;
    Status failure = {};
    std::vector<Cut> cuts = {};  // those that can hold this lane
  };
  using Head = std::pair<Timestamp, std::int64_t>;  // complemented so that the greatest is next

  MergedReader(RecordSource& source, Options options)
      : source_(&source), options_(std::move(options)) {}

  bool is_backward() const { return options_.order == ScanOrder::kNewestFirst; }
  void add_cuts(const std::vector<OffsetRange>& ranges);
  bool is_held(std::uint32_t index) const;
  void requeue_held();
  Result<bool> fill(MonotonicTime deadline);
  Status start_reading(std::uint32_t index);
  void stop_reading(std::uint32_t index);
  void take(RecordBlock& block);
  Status take_all(std::vector<RecordBlock>& blocks);
  Status settle(std::uint32_t index);
  Status settle_window(std::uint32_t index);
  void fail_silent_lanes();
  void release(Lane& lane);
  void enqueue(std::uint32_t index);

  RecordSource* source_;
  Options options_;
  std::vector<Lane> lanes_;
  std::priority_queue<Head> heads_;
  std::vector<std::uint32_t> drained_;  // lanes that have run out of records
  std::vector<std::uint32_t> held_;     // lanes that were taken out of heads_ at a cut
  std::size_t reading_ = 0;
  std::size_t bytes_ = 0;
  bool has_moved_ = false;
};

}  // namespace weir::report

#pragma once

#include <weir/operators/internal/aggregate_object.h>

#include <cstddef>
#include <memory>
#include <unordered_map>
#include <vector>

namespace weir::internal {

// The records of one key that some of its sliding windows still lack, in the order of their arrival.
// They are the leaves of a binary tree whose nodes are merged when a window first needs them, so a
// window takes n records that arrived in time order with O(log n) merges.
//
// Bounds: the owner's. Threading: confined to the task.
class DeferredRecords {
 public:
  // The starts of windows, both inclusive.
  struct Starts {
    Timestamp from = 0;
    Timestamp to = 0;
  };
  struct Lacking {
    std::vector<const AggregateObject*> aggregates;  // to be merged in this order
    Timestamp latest = kNoTimestamp;
  };

  // Borrows `maker`. Requires: its Merging is not kNone.
  explicit DeferredRecords(AggregateMaker& maker) : maker_(maker) {}

  // `windows.to` is the record's timestamp.
  void add(std::unique_ptr<AggregateObject> record, Starts windows);
  // The window has all records that were added so far.
  void mark_complete(Timestamp start);
  // Sets `lacking` to what the window lacks, and marks it complete. May throw.
  void take(ByteView key, Timestamp start, Lacking& lacking);

  std::size_t size() const { return levels_.front().size(); }
  // No other window lacks a record.
  Starts windows() const { return windows_; }

 private:
  struct Run {
    Starts with_all;  // the windows that contain all its records
    Starts with_any;
    std::unique_ptr<AggregateObject> aggregate = {};
  };
  struct Query {
    ByteView key;
    Timestamp start;
    std::size_t first_record;
    Lacking& lacking;
  };

  void collect(std::size_t level, std::size_t index, const Query& query);
  const AggregateObject& aggregate_of(std::size_t level, std::size_t index, ByteView key);

  AggregateMaker& maker_;
  // Run i of level n has 2^n records, from record i * 2^n on.
  std::vector<std::vector<Run>> levels_ = std::vector<std::vector<Run>>(1);
  std::unordered_map<Timestamp, std::size_t> first_lacking_;  // by window; absent: 0
  Starts windows_{INT64_MAX, INT64_MIN};
};

}  // namespace weir::internal

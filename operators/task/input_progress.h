#pragma once

#include "operators/task/stamp.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

namespace weir::internal {

// The order in which the records of one partition of an ordered topic are processed.
struct OrderKey {
  Stamp stamp;
  std::uint32_t writer = 0;
  Offset offset;
  std::string origin = {};

  friend bool operator==(const OrderKey&, const OrderKey&) = default;
  friend auto operator<=>(const OrderKey& a, const OrderKey& b) {
    return std::tie(a.stamp, a.origin, a.writer, a.offset) <=>
           std::tie(b.stamp, b.origin, b.writer, b.offset);
  }
};

inline OrderKey order_key(const Place& place, Offset offset) {
  return {place.stamp, place.writer, offset, std::string(place.origin())};
}

// Which records above the committed offset have been processed. Pure.
//
// A task always processes the lowest record that it has fetched, so one step describes all of them.
// Each late record that is still being worked off adds one.
class Cursor {
 public:
  // Every record below offset `end` with a key of at most `key`.
  struct Step {
    Offset end;
    OrderKey key;
    friend bool operator==(const Step&, const Step&) = default;
  };

  bool covers(const OrderKey& key) const;
  // Requires: step.end >= end().
  void add(const Step& step);
  // `lowest` is the lowest unprocessed record below offset `end`, if there is one. Merges the steps
  // that it does not separate. Requires: end >= end().
  void merge(Offset end, const std::optional<OrderKey>& lowest);
  // All records below `position` are processed.
  void forget_below(Offset position);
  // The log has lost its records from `end` on, and will reuse their offsets.
  void cut(Offset end);

  bool empty() const { return steps_.empty(); }
  Offset end() const { return empty() ? kNoOffset : steps_.back().end; }
  const std::vector<Step>& steps() const { return steps_; }
  friend bool operator==(const Cursor&, const Cursor&) = default;

 private:
  std::vector<Step> steps_;  // ends ascend and keys descend
};

// What the commit of an input partition says about event-time order (CommitMetadata::order).
struct InputProgress {
  // The records of the partition that remain have at least this stamp, unless they are late.
  Stamp next;
  // The highest stamp that the task has processed.
  Stamp last = kUnstamped;
  // Only where withheld results feed a window: the highest time that the task has fetched, and the
  // time at which it releases its next result.
  Timestamp seen = kNoTimestamp;
  Timestamp release = INT64_MAX;
  Cursor cursor = {};
  // More results with the stamp `last` follow. It is not encoded; progress_of() derives it.
  bool has_paused_release = false;
  std::string last_origin = {};  // the highest of the task's results with the stamp `last`
  // The records that it has got in memory instead. Unlike the others, this needs no order.
  std::int64_t passed = 0;

  friend bool operator==(const InputProgress&, const InputProgress&) = default;
};

// With a cursor of up to six steps.
inline constexpr std::size_t kInputProgressBytesMax = 320;
// What its origins add.
inline constexpr std::size_t kProgressOriginsBytesMax = 7 * (1 + kOriginBytesMax);

// Empty for InputProgress().
std::string encode_input_progress(const InputProgress& progress);
// nullopt if the bytes are damaged.
std::optional<InputProgress> decode_input_progress(ByteView bytes);
// The progress in a commit. Metadata without it, or that of another program, has the lowest.
InputProgress progress_of(const CommittedOffset& committed);

}  // namespace weir::internal

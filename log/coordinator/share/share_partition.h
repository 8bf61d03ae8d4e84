#pragma once

#include "log/coordinator/share/share_state.h"

#include <weir/runtime/clock.h>

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

namespace weir::log {

struct ShareLimits {
  Duration lock_duration = std::chrono::seconds(30);  // share.record.lock.duration.ms
  std::int16_t deliveries_max = 5;                    // share.delivery.count.limit
  std::int64_t window_max = 2000;                     // share.partition.max.record.locks
};

// Identifies a member among those that fetch from one node.
using LockHolder = StrongInt<struct LockHolderTag, std::uint64_t>;

// The values are Kafka's.
enum class AcknowledgeType : std::int8_t { kGap, kAccept, kRelease, kReject, kRenew };

struct Acknowledgement {
  Offset first = {};
  Offset last = {};  // inclusive
  AcknowledgeType type = AcknowledgeType::kAccept;
};

// What a read has found at the offsets [from, end). Offsets outside the runs have nothing to
// deliver: they are control records, aborted, or removed by compaction.
struct DeliverableRecords {
  struct Run {
    Offset first = {};
    Offset last = {};  // inclusive
    bool starts_batch = true;
  };
  Offset from = {};
  Offset end = {};
  std::vector<Run> runs = {};  // ascending; the first one may begin below `from`
};

// One member's fetch, which can span several reads and partitions.
struct Acquisition {
  LockHolder holder = {};
  std::int64_t records_max = 0;
  bool splits_batches = false;  // otherwise the last batch may exceed `records_max`

  std::int64_t count = 0;
  // Records that have failed often are delivered without others. This many may still be added.
  std::optional<std::int64_t> suspects_left = {};
  std::vector<DeliveryRange> ranges = {};  // the caller takes them after each partition

  bool is_full() const { return count >= records_max || suspects_left == 0; }
};

// Decides which records of one partition each member of a share group receives (KIP-932). Pure:
// the caller reads the log, supplies the time, and stores what take_changes() returns.
//
// Threading: confined to its owner.
// Cost:      depends on the number of ranges in the window, not on the number of records.
class SharePartition {
 public:
  enum class Verdict { kOk, kNotHeld, kNeverFetched };

  // Requires: stored.start >= 0.
  SharePartition(const ShareProgress& stored, const ShareLimits& limits);

  void set_limits(const ShareLimits& limits) { limits_ = limits; }
  // Expires locks. Call it before the other methods.
  void advance_time(MonotonicTime now);
  // Records below the log start are finished.
  void follow_log_start(Offset log_start);

  // Where to read; nullopt if the window is full and none of its records is available.
  std::optional<Offset> next_offset() const;
  // Locks available records, lowest first. Returns whether a further read could add more.
  bool acquire(const DeliverableRecords& records, Acquisition& fetch);
  // All or nothing. Requires: the ranges ascend and do not overlap.
  Verdict acknowledge(LockHolder holder, std::span<const Acknowledgement> all);
  void release_all(LockHolder holder);
  bool has_locks_of(LockHolder holder) const;

  Offset start() const { return start_; }
  // No lock expires before it.
  MonotonicTime next_expiry() const { return next_expiry_; }
  bool has_changes() const { return has_changes_; }
  // What has changed since the last call. Acquisitions are not changes.
  ShareProgress take_changes();

 private:
  struct Range {
    Offset last = {};
    DeliveryState state = DeliveryState::kAvailable;
    std::int16_t deliveries = 0;
    bool is_changed = false;
    // These two have their defaults unless the state is kAcquired.
    LockHolder holder = {};
    MonotonicTime expiry = {};
  };
  using Ranges = std::map<Offset, Range>;  // by first offset

  bool is_window_full() const { return end_.value() - start_.value() >= limits_.window_max; }
  void extend_to(Offset end);
  Ranges::iterator split_at(Offset offset);
  template <class Change>
  void change(Offset first, Offset last, const Change& apply);
  void coalesce(Offset first, Offset last);
  void drop_finished();

  void skip(Offset first, Offset last);
  bool acquire_run(Offset first, const DeliverableRecords::Run& run, Acquisition& fetch);
  std::int64_t allowance(Offset first, const Range& range, Acquisition& fetch) const;
  Verdict check(LockHolder holder, const Acknowledgement& acknowledgement) const;
  void lock(Range& range, LockHolder holder);
  void settle(Range& range, DeliveryState state);
  template <class Matches>
  void release_if(const Matches& matches);

  ShareLimits limits_;
  MonotonicTime now_ = {};
  MonotonicTime next_expiry_ = MonotonicTime::max();
  Offset start_;
  Offset end_;     // no record from here on has been delivered
  Ranges ranges_;  // they cover [start_, end_)
  bool has_changes_ = false;
};

}  // namespace weir::log

#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace weir::log {

// Keeps a follower from missing a deletion, that is, a tombstone or a transaction marker that
// compaction removes from one replicated log (docs/adr/0014-compaction-and-replicas.md).
//
// An admitted follower has a hold, and keeps it until a deletion that it lacks is removed. The
// cleaner removes none while the follower makes progress.
//
// Threading: thread-safe. The cleaner and the leader share it.
// Bounds:    one hold for each follower.
class DeletionGuard {
 public:
  struct Follower {
    std::int32_t id = -1;
    Offset durable_end;
    Offset log_end;
    bool is_empty = false;
    bool has_all_committed = false;
  };

  DeletionGuard(const Clock& clock, Offset horizon) : clock_(clock), horizon_(horizon) {}

  // Deletions below this offset may be missing from the log.
  Offset horizon() const;
  void raise_horizon(Offset horizon);

  // Whether the follower can continue at its log end. Otherwise it must start again with an empty
  // log. The cleaner respects its hold until it has made no progress for `patience`.
  bool admit(const Follower& follower, Duration patience);
  // At the end of a leader epoch.
  void release_all();

  // The deletions from this offset on must be kept.
  std::optional<Offset> held_from() const;
  // Announces that deletions below `end` will be removed, and raises the horizon. Returns false if
  // a follower holds some of them. Otherwise call end_removal() once readers see the new segments.
  bool begin_removal(Offset end);
  void end_removal();

 private:
  struct Hold {
    std::int32_t id = -1;
    Offset from;
    MonotonicTime until;
  };

  std::optional<Offset> lowest_hold() const WEIR_REQUIRES(mutex_);

  const Clock& clock_;
  mutable Mutex mutex_;
  Offset horizon_ WEIR_GUARDED_BY(mutex_);
  bool is_removing_ WEIR_GUARDED_BY(mutex_) = false;
  std::vector<Hold> holds_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log

#pragma once

#include "operators/instances/progress_watch.h"

#include <weir/operators/session.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace weir::internal {

// Tells a ProgressWatch what a session processor waits for. A single stuck session is no stall,
// because the others continue.
//
// Threading: confined to the polling thread, except report().
class SessionStalls {
 public:
  struct Facts {
    bool is_joining = false;  // it is in no generation of its group
    bool is_unconfirmed = false;
    std::size_t starting_partitions = 0;
    std::uint64_t restored_records = 0;
    std::uint64_t commits = 0;
    std::uint64_t commit_failures = 0;
    Duration commit_interval{};
    Duration lease = Duration::max();  // what remains of it; each answer of the server extends it
  };

  bool is_due(MonotonicTime now) const { return watch_.is_due(now); }
  // Logs a stall when it begins.
  void observe(const std::string& group, const Facts& facts, MonotonicTime now);
  // Adds a stall to SessionReport::waiting, without a partition.
  void report(SessionReport& report) const;

 private:
  // Continues a stall whose own wait has ended although the server has not answered since.
  std::optional<Stall> prolong(std::optional<Stall> stall, Duration lease, MonotonicTime now);

  ProgressWatch watch_;
  bool is_unconfirmed_ = false;
  Duration lease_{};  // at the last observation
  std::optional<MonotonicTime> observed_at_;
  std::optional<MonotonicTime> stalled_since_;  // as of the last observation
  bool awaits_answer_ = false;                  // the stall lasts until the lease is extended
  std::uint64_t commit_failures_ = 0;
  std::optional<MonotonicTime> failed_at_;
  mutable Mutex mutex_;
  std::optional<Stall> stall_ WEIR_GUARDED_BY(mutex_);
};

// Whether the entry is that of SessionStalls::report().
inline bool is_stall_entry(const WaitingPartition& entry) {
  return entry.partition.topic.empty();
}

// What SessionStalls has reported, or else the long silence of the polling thread.
std::optional<Stall> stall_of(const SessionStatus& status);

}  // namespace weir::internal

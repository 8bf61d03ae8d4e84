#pragma once

#include <weir/runtime/lanes.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/runtime/types.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>
#include <vector>

namespace weir::internal {

// Gives one order to a session that has lanes in both an input and its redrive topic: a record runs
// only when the session's records that were fetched before it from other partitions are committed.
// Unlike SessionTurns, it delays no other session, and knows only sessions with a redriven record.
//
// Threading: thread-safe.
// Bounds:    about 200 bytes for each session with a redriven record that is fetched and uncommitted.
class RedriveTurns {
 public:
  struct Record {
    std::uint64_t session = 0;  // lane_hash(); equal hashes merely wait for each other
    PartitionId member;         // SessionPartition::member(); negative if it is redriven
    Offset offset;
  };

  // False nearly always, and cheap.
  bool is_active() const { return is_active_; }
  // Once it is true for a record, it stays so.
  bool may_run(const Record& record) const;

  // Call for each fetched record before it can run; for those of an input only while is_active().
  void add(const Record& record);
  // A session's first redriven record waits until end_survey(). Before that, pass the input records
  // that were fetched earlier and may be uncommitted, in order, to add_earlier().
  void add_earlier(const Record& record);
  void end_survey();
  // Ends the turns whose last record is committed.
  void settle(const std::function<bool(const Record&)>& is_committed);

 private:
  struct Turn {
    PartitionId member;
    Offset first;
    Offset last;
  };
  struct Session {
    bool is_surveyed = false;
    std::map<PartitionId, Offset> earlier;  // the last records before the first turn
    std::vector<Turn> turns;
  };

  std::atomic<bool> is_active_{false};
  mutable Mutex mutex_;
  std::unordered_map<std::uint64_t, Session> sessions_ WEIR_GUARDED_BY(mutex_);
};

// The outcome of an attempt that may not run yet. It counts as no failure.
Outcome wait_for_turn();

}  // namespace weir::internal

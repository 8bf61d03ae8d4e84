#pragma once

#include "log/cluster/raft/raft_storage.h"

#include <map>
#include <vector>

namespace weir::log {

struct RaftEntry {
  Offset base;
  Offset end;
  LeaderEpoch epoch;
  SharedSlice bytes;
  VoterSet voters = {};  // empty unless the entry changes them
};

// Splits slices of whole batches. Errors: kCorrupt, also unless they follow `from` without a gap.
Result<std::vector<RaftEntry>> parse_raft_entries(const std::vector<SharedSlice>& slices,
                                                  Offset from);

// The epochs and voter sets of a Raft log. All positions are exclusive end offsets.
//
// Threading: confined to its owner.
class RaftLog {
 public:
  RaftLog(const SnapshotId& start, VoterSet voters) { reset(start, std::move(voters)); }

  // The log is empty and follows this snapshot.
  void reset(const SnapshotId& start, VoterSet voters);
  void add(const RaftEntry& entry);
  void truncate(Offset end);
  // Forgets the entries below `start`.
  void trim(Offset start);

  Offset start() const { return epochs_.begin()->first.next(); }
  Offset end() const { return end_; }
  LeaderEpoch last_epoch() const { return epochs_.rbegin()->second; }
  // The epoch of the record before `end`; kNoLeaderEpoch outside [start(), end()].
  LeaderEpoch epoch_before(Offset end) const;
  // The largest epoch up to `epoch`, and its end; kNoOffset if the log starts after it.
  SnapshotId end_of_epoch(LeaderEpoch epoch) const;

  // The newest set, committed or not. Empty before the first leader has recorded one.
  const VoterSet& voters() const { return voters_.rbegin()->second; }
  Offset voters_end() const { return voters_.rbegin()->first; }
  // Requires: end >= start().
  const VoterSet& voters_at(Offset end) const {
    return std::prev(voters_.upper_bound(end))->second;
  }

 private:
  std::map<Offset, LeaderEpoch> epochs_;  // by first offset; begins with the record before start()
  std::map<Offset, VoterSet> voters_;     // by the end of the entry
  Offset end_;
};

}  // namespace weir::log

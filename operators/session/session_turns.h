#pragma once

#include <weir/runtime/types.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace weir::internal {

// Lets the partitions of a family take turns on a session: a record may run only when the records of
// its session that were fetched before it from other partitions are committed. Two partitions thus
// never run a session at the same time, and no commit contains state that depends on a record which
// it does not pass. Records wait only for records that were fetched earlier, so there is no cycle.
//
// Pure. Bounds: at most 200 bytes for each session that had an uncommitted record at the same time.
class SessionTurns {
 public:
  // The offsets up to which partitions must be committed.
  using Needs = std::map<PartitionId, Offset>;

  // The sessions of the records of `lead` below `end` are unknown, so all others wait for them.
  SessionTurns(PartitionId lead, Offset end) : lead_(lead), lead_end_(end) {}

  // What every record of `partition` needs.
  Needs needs_of(PartitionId partition) const;
  // Registers a fetched record, and adds what it has to wait for to `needs`. Sessions with the same
  // hash merely wait for each other.
  void claim(std::uint64_t session_hash, PartitionId partition, Offset offset, Needs& needs);
  void set_committed(PartitionId partition, Offset offset) { committed_[partition] = offset; }
  // Removes the needs that are met.
  void settle(Needs& needs) const;

 private:
  struct Claim {
    std::uint64_t session_hash = 0;
    Offset end = kNoOffset;  // of the session's last record; kNoOffset: the slot is free
    PartitionId partition;
  };

  bool is_committed(PartitionId partition, Offset end) const;
  Claim& slot_of(std::uint64_t session_hash);
  // Drops the claims that are committed, and leaves the table at most a quarter full.
  void rebuild();

  PartitionId lead_;
  Offset lead_end_;
  std::map<PartitionId, Offset> committed_;
  std::vector<Claim> claims_;  // open addressing; the size is a power of two
  std::size_t used_ = 0;
};

}  // namespace weir::internal

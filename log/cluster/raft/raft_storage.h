#pragma once

#include "log/format/metadata/metadata_snapshot.h"
#include "log/format/metadata/voter_set.h"

#include <string>
#include <vector>

namespace weir::log {

// What a node must remember of elections.
struct ElectionState {
  LeaderEpoch epoch = LeaderEpoch(0);
  VoterKey voted = {};
  NodeId leader = kNoNode;
  friend bool operator==(const ElectionState&, const ElectionState&) = default;
};

// Port: the disk of one Raft node. After kNoSpace nothing has changed, and the call can be repeated.
class RaftStorage {
 public:
  struct Chunk {
    SnapshotId id;
    std::int64_t size = 0;  // of the whole snapshot
    std::string bytes;
  };

  virtual ~RaftStorage() = default;
  // Durable on return.
  virtual Status save(const ElectionState& state) = 0;
  // One batch that has its offset and epoch. It becomes durable later.
  virtual Status append(const SharedSlice& batch) = 0;
  virtual Status truncate(Offset end) = 0;
  // A truncation lowers it, and a write that was started before cannot raise it again.
  virtual Offset durable_end() const = 0;
  // At least one batch. Requires: a batch starts at `from`.
  virtual Result<std::vector<SharedSlice>> read(Offset from, std::size_t bytes_max) = 0;
  // A part of the newest snapshot.
  virtual Result<Chunk> read_snapshot(std::int64_t position, std::size_t bytes_max) = 0;
  // Durably replaces the log and the state with a snapshot, and returns its voters.
  // Errors: kInvalidRecord if the bytes are no snapshot; nothing has changed then.
  virtual Result<VoterSet> install_snapshot(const SnapshotId& id, ByteView bytes) = 0;
};

}  // namespace weir::log

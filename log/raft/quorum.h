#pragma once

#include "log/metadata/metadata_delta.h"
#include "log/net/node_context.h"

#include <functional>
#include <optional>
#include <vector>

namespace weir::log {

struct QuorumStatus {
  struct Member {
    NodeId id = kNoNode;
    Uuid directory;  // zero before the cluster is formed
    bool is_voter = false;
    Offset log_end = kNoOffset;  // durable; only the leader knows it of other nodes
    std::optional<MonotonicTime> last_contact = {};
  };
  NodeId leader = kNoNode;
  LeaderEpoch epoch;
  Offset high_watermark;
  std::vector<Member> members;  // by id: the voters and, on the leader, the observers
};

// Replicates `__cluster_metadata` with Raft, and applies what is committed and durable here to the
// directory. Nodes that are not voters follow the log as observers.
//
// Threading: confined to NodeContext::control. Callbacks never run inside a call to this class.
class Quorum {
 public:
  struct Listener {
    std::function<void(MetadataDelta)> on_applied;
    // leader(), epoch() or is_active() has changed.
    std::function<void()> on_leadership;
  };

  Quorum(NodeContext& context, Listener listener);
  // Errors: kCorrupt, kIo.
  Status start();

  NodeId leader() const;
  LeaderEpoch epoch() const;
  // This node leads and has applied the first entry of its epoch, and thus all earlier ones. At the
  // call of on_leadership that reports it, the directory's image is that of the whole log.
  bool is_active() const;
  Offset applied_offset() const;
  QuorumStatus status() const;

  // The rest requires is_active().

  // The offset that the next proposed record gets.
  Offset next_offset() const;
  // Appends one atomic batch and returns its end. It is committed if applied_offset() gets there
  // while this node is still active in the same epoch.
  // Errors: kRecordTooLarge (over 8 MiB), kUnavailable (too much is uncommitted).
  Result<Offset> propose(const std::vector<MetadataRecord>& records);
  // Starts to remove another voter; status() shows when it is gone.
  // Errors: kNotFound, kInvalidArgument (this node), kUnavailable (another change is in progress).
  Status remove_voter(NodeId voter);
  // Hands the leadership to the most current other voter, and does not seek it again. It may also
  // be called on a node that is not active. Returns false if no other voter can take over.
  bool retire();
};

}  // namespace weir::log

#pragma once

#include "log/cluster/net/node_context.h"
#include "log/format/metadata/metadata_delta.h"

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

class FormationCensus;
class LeaderlessReport;
class OutdatedCopyCheck;
class QuorumDisk;
class RaftCore;
class VoterAddresses;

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
  NodeIds waiting_for = {};     // while there is no leader: the voters that do not answer
  std::string obstacle = {};    // why there is no leader, if that is not only because of those
};

// Replicates `__cluster_metadata` with Raft, and applies what is committed and durable here to the
// directory. Nodes that are not voters follow the log as observers.
//
// Threading: confined to NodeContext::control, except voter_ids(). Callbacks never run inside a call
//            to this class.
class Quorum {
 public:
  struct Listener {
    std::function<void(MetadataDelta)> on_applied;
    // leader(), epoch() or is_active() has changed.
    std::function<void()> on_leadership;
  };

  Quorum(NodeContext& context, Listener listener);
  ~Quorum();
  Quorum(const Quorum&) = delete;
  Quorum& operator=(const Quorum&) = delete;
  // Errors: kCorrupt, kIo.
  Status start();

  NodeId leader() const { return published_.leader; }
  LeaderEpoch epoch() const { return published_.epoch; }
  // This node leads and has applied the first entry of its epoch, and thus all earlier ones. At the
  // call of on_leadership that reports it, the directory's image is that of the whole log.
  bool is_active() const { return published_.is_active; }
  Offset applied_offset() const;
  QuorumStatus status() const;
  // No other node is elected before this time, unless this one hands over: the voters that have
  // answered it refuse their votes for an election timeout. In the past if this node does not lead.
  MonotonicTime leads_until() const;
  // Whether the newest voter set is committed and has this node's directory.
  bool is_voter() const;
  // Of the newest voter set, which may be uncommitted. Thread-safe.
  NodeIds voter_ids() const;

  // The rest requires is_active().

  // The offset that the next proposed record gets.
  Offset next_offset() const;
  // Appends one atomic batch and returns its end. It is committed if applied_offset() gets there
  // while this node is still active in the same epoch.
  // Errors: kRecordTooLarge (over 8 MiB), kUnavailable (too much is uncommitted, the disk is full, or
  // a handover has begun).
  Result<Offset> propose(const std::vector<MetadataRecord>& records);
  // Starts to remove another voter; status() shows when it is gone.
  // Errors: kNotFound, kInvalidArgument (this node), kUnavailable (another change is in progress).
  Status remove_voter(NodeId voter);
  // Hands the leadership to the most current other voter, and does not seek it again. It may also
  // be called on a node that is not active. Returns false if no other voter can take over.
  bool retire();

 private:
  struct Leadership {
    NodeId leader = kNoNode;
    LeaderEpoch epoch = LeaderEpoch(0);
    bool is_active = false;
    friend bool operator==(const Leadership&, const Leadership&) = default;
  };

  // Gives the core the time. False if it is not running.
  bool begin_input();
  // Whether the log has entries of a cluster. Until then, this node follows any leader.
  bool has_joined() const;
  void publish_formation();
  // False for a node of another formation, which is told so if `answers`.
  bool admit(const Peer& from, bool answers);
  // Ends an input that came from a caller, who must not get callbacks.
  void end_call();
  void tick();
  void schedule_step();  // thread-safe
  // Sends, applies and reports what the last input has caused.
  void step();
  void send_messages();
  void publish_leadership();
  void report_waiting();
  // Reports the delta, unless it shows that the directory is an outdated copy.
  bool report_applied(MetadataDelta delta);
  void fail(const Error& cause);
  void fail_as_outdated_copy();

  NodeContext& context_;
  const Listener listener_;
  MetadataStore& store_;
  const std::unique_ptr<QuorumDisk> disk_;
  const std::unique_ptr<FormationCensus> census_;
  const std::unique_ptr<VoterAddresses> addresses_;
  const std::unique_ptr<LeaderlessReport> leaderless_;
  const std::shared_ptr<Notifier> on_durable_;
  // Both are null before start().
  std::unique_ptr<RaftCore> core_;
  std::unique_ptr<OutdatedCopyCheck> copy_check_;
  Leadership published_;
  Uuid formation_;  // zero unless has_joined()
  mutable Mutex voter_ids_mutex_;
  NodeIds voter_ids_ WEIR_GUARDED_BY(voter_ids_mutex_);
  MonotonicTime next_wait_report_{};
  std::atomic<bool> is_step_scheduled_ = false;
  bool has_failed_ = false;
};

}  // namespace weir::log

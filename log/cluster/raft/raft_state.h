#pragma once

#include "log/cluster/raft/raft_log.h"
#include "log/format/protocol/raft_messages.h"

#include <weir/runtime/clock.h>

#include <optional>
#include <variant>
#include <vector>

namespace weir::log {

using RaftMessage = std::variant<protocol::RaftVote, protocol::RaftVoteReply, protocol::RaftAppend,
                                 protocol::RaftAck, protocol::RaftReject, protocol::RaftSnapshot,
                                 protocol::RaftSnapshotReply, protocol::RaftTakeOver,
                                 protocol::RaftAnnounce, protocol::RaftRedirect>;

struct RaftOutput {
  NodeId to = kNoNode;
  RaftMessage message;
};

struct RaftConfig {
  VoterKey self;
  VoterSet initial_voters;  // without directory ids
  // The log was written outside a cluster, so only this node can found the cluster.
  bool is_founder = false;
  Duration election_timeout = std::chrono::milliseconds(750);
  std::uint64_t seed = 0;
  std::size_t message_bytes = 256U << 10U;  // of batches or a snapshot; one batch may be larger
  std::size_t messages_in_flight_max = 16;  // per follower
  std::size_t uncommitted_bytes_max = 64U << 20U;

  Duration heartbeat_interval() const { return election_timeout / 8; }
};

// Proof that the disks of a quorum are from different times, which Raft does not tolerate.
enum class DiskMismatch {
  kNone,
  kLostEntries,  // this node lacks entries that it has acknowledged
  kLeaderLacks,  // the leader lacks entries that this node knows to be committed
};

// What the roles of a Raft node share.
struct RaftState {
  const RaftConfig config;
  RaftStorage& storage;
  RaftLog log;
  ElectionState election;
  Offset commit;
  MonotonicTime now = {};
  Timestamp wall_time = 0;
  std::vector<RaftOutput> outbox = {};
  std::optional<Error> failure = {};
  DiskMismatch mismatch = DiskMismatch::kNone;

  std::int32_t epoch() const { return election.epoch.value(); }
  void send(NodeId to, RaftMessage message) { outbox.push_back({to, std::move(message)}); }
  // Whether the disk did as asked. A shortage passes; any other error stops the node.
  bool succeeded(const Status& status) {
    if (!status.ok() && !is_shortage(status.error().code()) && !failure) {
      failure = status.error();
    }
    return status.ok();
  }
  bool append(const RaftEntry& entry) {
    if (!succeeded(storage.append(entry.bytes))) {
      return false;
    }
    log.add(entry);
    return true;
  }
};

}  // namespace weir::log

#pragma once

#include <weir/log/kafka_backend.h>
#include <weir/runtime/file_system.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

// Inspects and changes where a cluster keeps its partitions. Link weir::server.

namespace weir::log {

struct NodeState {
  enum class Role { kUnknown, kVoter, kObserver };  // in the metadata quorum

  std::int32_t id = -1;
  std::string address = {};  // for clients; empty if it is not registered as a broker
  std::string rack = {};
  bool is_fenced = false;
  Role role = Role::kUnknown;
  // How many committed metadata records it lacks, if the controller has heard from it lately.
  std::optional<std::int64_t> metadata_lag = {};
  // Without a controller, nobody updates `is_fenced`, and this is whether it accepts connections.
  // With one, it is set only if the node is not fenced and does not answer.
  std::optional<bool> is_reachable = {};
  // What else is wrong, such as that the process that answers has not registered; usually empty.
  std::string problem = {};

  bool is_broker() const { return !address.empty(); }
};

struct ClusterState {
  std::string cluster_id = {};
  std::int32_t controller = -1;  // the leader of the metadata quorum
  std::int32_t controller_epoch = -1;
  std::string quorum_problem = {};    // why `controller` is -1
  std::vector<NodeState> nodes = {};  // by id
};

struct PartitionState {
  TopicPartition name = {};
  std::int32_t leader = -1;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::vector<std::int32_t> replicas = {};  // the preferred leader comes first
  std::vector<std::int32_t> isr = {};
  std::vector<std::int32_t> elr = {};     // eligible leader replicas (KIP-966)
  std::vector<std::int32_t> adding = {};  // by a reassignment; both are subsets of `replicas`
  std::vector<std::int32_t> removing = {};
  // min.insync.replicas, at most the replication factor. 0 if the client may not read it.
  std::size_t min_isr = 0;
  Uuid topic_id = {};  // zero if the server does not report it

  // The definitions of Kafka's kafka-topics tool.
  std::size_t replication_factor() const { return replicas.size() - adding.size(); }
  bool is_offline() const { return leader < 0; }
  bool is_under_replicated() const { return isr.size() < replication_factor(); }
  bool is_at_min_isr() const { return !is_offline() && isr.size() == min_isr; }
  bool is_under_min_isr() const { return is_offline() || isr.size() < min_isr; }
  bool is_being_reassigned() const { return !adding.empty() || !removing.empty(); }
};

struct ReplicaMove {
  TopicPartition partition;
  // The preferred leader comes first. nullopt cancels the reassignment in progress.
  std::optional<std::vector<std::int32_t>> replicas;
};

struct PartitionResult {
  TopicPartition partition;
  Status status;
};

// A blocking client for a Weir cluster or for Apache Kafka 3.3 or later. It uses the first bootstrap
// server that is in contact with the controller, or else the first that can answer. A call takes at
// most the API timeout, except for host name lookups.
// Errors of every call: kUnavailable, kTimedOut, kUnauthorized, kUnsupported (an older server).
// Threading: confined to one thread at a time.
class ClusterAdmin {
 public:
  enum class Election {
    kPreferred,  // the first replica, if it is in sync
    kUnclean,    // any live replica of an offline partition; committed records can be lost
  };

  // Does not connect yet. Of the properties it supports security.protocol, SASL with PLAIN or SCRAM,
  // and TLS with PEM files. Errors: kInvalidConfig.
  static Result<std::unique_ptr<ClusterAdmin>> open(const std::string& bootstrap_servers,
                                                    const KafkaOptions& options = {});
  virtual ~ClusterAdmin() = default;

  // Also succeeds if the cluster has no controller. It asks every node that is not fenced, because
  // the controller notices a failure only after a session timeout.
  virtual Result<ClusterState> cluster() = 0;
  // Sorted. Of all topics if `topic` is empty. Errors: kUnknownTopic.
  virtual Result<std::vector<PartitionState>> partitions(const std::string& topic) = 0;
  // Partitions that need no election are not in the result.
  virtual Result<std::vector<PartitionResult>> elect(
      Election kind, std::span<const TopicPartition> partitions) = 0;
  // Starts the moves; partitions() shows their progress.
  virtual Result<std::vector<PartitionResult>> reassign(std::span<const ReplicaMove> moves) = 0;
  // Forgets a stopped node. Errors: kNotFound; kInvalidArgument if it runs or hosts replicas.
  virtual Status remove_node(std::int32_t id) = 0;
  // The address of a bootstrap server that is in contact with the controller. Each is asked once.
  // Errors: kUnavailable (those that answer have no controller), kTimedOut (none answers).
  virtual Result<std::string> find_current_server() {
    return Error(Errc::kUnsupported, "this client cannot select a server");
  }
};

struct ClusterHealth {
  std::size_t under_replicated = 0;
  std::size_t under_min_isr = 0;
  std::size_t offline = 0;
  std::size_t unreplicated = 0;  // with one replica; this is not a problem
  std::size_t reassigning = 0;
  std::vector<std::string> problems = {};  // empty if the cluster is healthy
};
ClusterHealth assess_health(const ClusterState& cluster,
                            std::span<const PartitionState> partitions);

struct RebalanceOptions {
  std::optional<std::int32_t> replication_factor = {};  // default: each partition keeps its own
  std::vector<std::int32_t> excluded_nodes = {};        // they lose all their replicas
};
// The moves that spread each partition over the racks, and then the replicas and preferred leaders
// over the nodes, the leaders also within each topic. Replicas stay where they are if possible. A
// fenced node gets no new replica, but keeps its own unless it is excluded.
// Errors: kInvalidArgument (too few nodes, or an excluded node that does not exist).
Result<std::vector<ReplicaMove>> plan_rebalance(std::span<const NodeState> nodes,
                                                std::span<const PartitionState> partitions,
                                                const RebalanceOptions& options);

struct ClusterRecoveryOptions {
  FileSystem* files = nullptr;  // null: the machine's disk
  bool execute = false;         // otherwise the directory stays a member of its cluster
};

struct SurvivingPartition {
  enum class Copy {
    kInSync,   // it had every committed record, as far as the node last knew
    kBehind,   // it may lack committed records
    kMissing,  // the node has no replica
  };
  TopicPartition name = {};
  Copy copy = Copy::kMissing;
  Offset end = kNoOffset;
};

struct ClusterRecovery {
  std::string cluster_id = {};
  std::int32_t node_id = -1;
  // The end of the node's metadata log. Of two directories, the one with the higher epoch, or else
  // the higher offset, is the newer.
  std::int32_t metadata_epoch = 0;
  Offset metadata_offset = Offset(0);
  std::vector<SurvivingPartition> partitions = {};  // sorted
};

// Makes the stopped node the only voter, and the only source of every partition that it has. Records
// that only other nodes had are lost. Those nodes can join with empty directories, and are refused
// with their old ones. An interrupted recovery can be run again.
//
// Threading: any thread; blocks.
// Errors:    kNotFound (not a data directory), kInvalidArgument (not that of a cluster node),
//            kLocked, kCorrupt, kIo, kNoSpace.
Result<ClusterRecovery> recover_cluster(const std::string& path,
                                        const ClusterRecoveryOptions& options = {});

}  // namespace weir::log

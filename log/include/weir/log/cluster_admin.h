#pragma once

#include <weir/log/kafka_backend.h>
#include <weir/runtime/file_system.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

/// @file
/// Inspects and changes where a cluster keeps its partitions. Link `weir::server`.

namespace weir::log {

/// The state of one node.
struct NodeState {
  /// A node's role in the metadata quorum.
  enum class Role {
    kUnknown,  ///< The role is not known.
    kVoter,    ///< It is a member of the quorum.
    kObserver  ///< It follows the metadata log without voting.
  };

  std::int32_t id = -1;  ///< The node id.
  /// The address for clients; empty if the node is not registered as a broker.
  std::string address = {};
  std::string rack = {};       ///< Its `broker.rack`.
  bool is_fenced = false;      ///< Whether the controller has fenced it.
  Role role = Role::kUnknown;  ///< Its role in the metadata quorum.
  /// The number of committed metadata records that it lacks, if the controller has heard from it
  /// recently.
  std::optional<std::int64_t> metadata_lag = {};
  /// Whether it accepts connections. Without a controller, use this instead of `is_fenced`, which
  /// is then stale. With a controller, it is set only for an unfenced node that does not respond.
  std::optional<bool> is_reachable = {};
  /// Any other problem, such as a responding process that has not registered. Usually empty.
  std::string problem = {};
  /// Whether it began a controlled shutdown in the last 25 seconds. Only Weir's nodes report this.
  bool is_restarting = false;

  /// Returns whether the node is registered as a broker.
  bool is_broker() const { return !address.empty(); }
};

/// The state of a cluster's nodes and metadata quorum.
struct ClusterState {
  std::string cluster_id = {};         ///< The cluster id.
  std::int32_t controller = -1;        ///< The leader of the metadata quorum, or -1.
  std::int32_t controller_epoch = -1;  ///< That leader's epoch.
  std::string quorum_problem = {};     ///< Why `controller` is -1.
  std::vector<NodeState> nodes = {};   ///< The nodes, sorted by id.
};

/// The replicas of one partition. The predicates follow the definitions of Kafka's `kafka-topics`
/// tool.
struct PartitionState {
  TopicPartition name = {};                   ///< The partition.
  std::int32_t leader = -1;                   ///< The leader's node id, or -1.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< The current leader epoch.
  std::vector<std::int32_t> replicas = {};    ///< All replicas, with the preferred leader first.
  std::vector<std::int32_t> isr = {};         ///< The in-sync replicas.
  std::vector<std::int32_t> elr = {};         ///< The eligible leader replicas (KIP-966).
  /// The members of `replicas` that a reassignment is adding.
  std::vector<std::int32_t> adding = {};
  /// The members of `replicas` that a reassignment is removing.
  std::vector<std::int32_t> removing = {};
  /// `min.insync.replicas`, limited to the replication factor; 0 if the client may not read it.
  std::size_t min_isr = 0;
  Uuid topic_id = {};  ///< Zero if the server does not report it.

  /// Returns the number of replicas, excluding those being added.
  std::size_t replication_factor() const { return replicas.size() - adding.size(); }

  /// Returns whether the partition has no leader.
  bool is_offline() const { return leader < 0; }

  /// Returns whether the ISR is smaller than the replication factor.
  bool is_under_replicated() const { return isr.size() < replication_factor(); }

  /// Returns whether the partition has a leader and exactly `min_isr` in-sync replicas.
  bool is_at_min_isr() const { return !is_offline() && isr.size() == min_isr; }

  /// Returns whether the partition is offline or has fewer than `min_isr` in-sync replicas.
  bool is_under_min_isr() const { return is_offline() || isr.size() < min_isr; }

  /// Returns whether a reassignment is in progress.
  bool is_being_reassigned() const { return !adding.empty() || !removing.empty(); }
};

/// A reassignment of one partition.
struct ReplicaMove {
  TopicPartition partition;  ///< The partition.
  /// The new replicas, with the preferred leader first. `nullopt` cancels the reassignment in
  /// progress.
  std::optional<std::vector<std::int32_t>> replicas;
};

/// The result of an operation on one partition.
struct PartitionResult {
  TopicPartition partition;  ///< The partition.
  Status status;             ///< Its result.
};

/// A blocking client for a Weir cluster or for Apache Kafka 3.3 or later. It uses the first
/// bootstrap server that is in contact with the controller, or else the first that can respond. A
/// call takes at most the API timeout, except for host name lookups.
///
/// Errors: every call can return `kUnavailable`, `kTimedOut`, `kUnauthorized` or `kUnsupported` (an
/// older server).
///
/// Threading: confined to one thread at a time.
class ClusterAdmin {
 public:
  /// The kinds of leader election.
  enum class Election {
    kPreferred,  ///< Elects the first replica, if it is in sync.
    kUnclean,  ///< Elects any live replica of an offline partition. Committed records can be lost.
  };

  /// Creates a client without connecting. The supported properties are `security.protocol`, SASL
  /// with PLAIN or SCRAM, and TLS with PEM files.
  ///
  /// Errors: `kInvalidConfig`.
  static Result<std::unique_ptr<ClusterAdmin>> open(const std::string& bootstrap_servers,
                                                    const KafkaOptions& options = {});
  virtual ~ClusterAdmin() = default;

  /// Describes the cluster, even if it has no controller. It contacts every unfenced node, because
  /// the controller notices a failure only after a session timeout.
  virtual Result<ClusterState> cluster() = 0;

  /// Returns the sorted partitions of `topic`, or of all topics if it is empty.
  ///
  /// Errors: `kUnknownTopic`.
  virtual Result<std::vector<PartitionState>> partitions(const std::string& topic) = 0;

  /// Elects leaders. The result omits partitions that need no election.
  virtual Result<std::vector<PartitionResult>> elect(
      Election kind, std::span<const TopicPartition> partitions) = 0;

  /// Starts the moves; partitions() shows their progress.
  virtual Result<std::vector<PartitionResult>> reassign(std::span<const ReplicaMove> moves) = 0;

  /// Unregisters a stopped node.
  ///
  /// Errors: `kNotFound`; `kInvalidArgument` if the node is running or hosts replicas.
  virtual Status remove_node(std::int32_t id) = 0;

  /// Returns the address of a bootstrap server that is in contact with the controller. Each server
  /// is asked once.
  ///
  /// Errors: `kUnavailable` (the servers that respond have no controller), `kTimedOut` (none
  /// responds).
  virtual Result<std::string> find_current_server() {
    return Error(Errc::kUnsupported, "this client cannot select a server");
  }
};

/// The result of assess_health().
struct ClusterHealth {
  std::size_t under_replicated = 0;  ///< Under-replicated partitions.
  std::size_t under_min_isr = 0;     ///< Partitions below `min.insync.replicas`.
  std::size_t offline = 0;           ///< Partitions without a leader.
  std::size_t unreplicated = 0;      ///< Partitions with one replica; not counted as a problem.
  std::size_t reassigning = 0;       ///< Partitions being reassigned.
  std::vector<std::string> problems = {};  ///< Empty if the cluster is healthy.
};

/// Summarizes the health of a cluster's nodes and partitions.
ClusterHealth assess_health(const ClusterState& cluster,
                            std::span<const PartitionState> partitions);

/// Options for plan_rebalance().
struct RebalanceOptions {
  /// The new replication factor. If it is unset, each partition keeps its own.
  std::optional<std::int32_t> replication_factor = {};
  std::vector<std::int32_t> excluded_nodes = {};  ///< Nodes from which all replicas are removed.
};

/// Returns the moves that spread each partition over the racks, and then the replicas and preferred
/// leaders over the nodes. Leaders are also balanced within each topic. Replicas stay where they
/// are if possible. A fenced node receives no new replicas, but keeps its own unless it is
/// excluded.
///
/// Errors: `kInvalidArgument` (too few nodes, or an excluded node that does not exist).
Result<std::vector<ReplicaMove>> plan_rebalance(std::span<const NodeState> nodes,
                                                std::span<const PartitionState> partitions,
                                                const RebalanceOptions& options);

/// Options for recover_cluster().
struct ClusterRecoveryOptions {
  FileSystem* files = nullptr;  ///< Null selects the real file system.
  /// Whether to apply the recovery. If false, the directory stays a member of its cluster.
  bool execute = false;
};

/// What a surviving node has of one partition.
struct SurvivingPartition {
  /// The state of the node's replica.
  enum class Copy {
    kInSync,   ///< It had every committed record, as far as the node last knew.
    kBehind,   ///< It may lack committed records.
    kMissing,  ///< The node has no replica.
  };
  TopicPartition name = {};    ///< The partition.
  Copy copy = Copy::kMissing;  ///< The state of the replica.
  Offset end = kNoOffset;      ///< The replica's end offset.
};

/// The result of recover_cluster().
struct ClusterRecovery {
  std::string cluster_id = {};  ///< The cluster id.
  std::int32_t node_id = -1;    ///< The id of the surviving node.
  /// The epoch at the end of the node's metadata log. Of two directories, the newer one has the
  /// higher epoch or, if the epochs are equal, the higher `metadata_offset`.
  std::int32_t metadata_epoch = 0;
  Offset metadata_offset = Offset(0);               ///< The end offset of the node's metadata log.
  std::vector<SurvivingPartition> partitions = {};  ///< The partitions, sorted.
};

/// Makes the stopped node in `path` the only voter, and the only source of every partition that it
/// has. Records that only other nodes had are lost. Those nodes can join with empty directories,
/// and are rejected with their old ones. An interrupted recovery can be run again.
///
/// Errors: `kNotFound` (not a data directory), `kInvalidArgument` (not that of a cluster node),
/// `kLocked`, `kCorrupt`, `kIo`, `kNoSpace`.
///
/// Threading: any thread may call it. It blocks.
Result<ClusterRecovery> recover_cluster(const std::string& path,
                                        const ClusterRecoveryOptions& options = {});

}  // namespace weir::log

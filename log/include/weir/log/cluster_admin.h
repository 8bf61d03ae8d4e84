#pragma once

#include <weir/log/kafka_backend.h>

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
  // Whether it accepts connections. It is tested only without a controller, since nobody updates
  // `is_fenced` then.
  std::optional<bool> is_reachable = {};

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
// server that can answer. A call takes at most the API timeout, except for host name lookups.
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

  // Also succeeds if the cluster has no controller.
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

}  // namespace weir::log

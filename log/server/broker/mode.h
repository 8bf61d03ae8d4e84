#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/cluster/replica/replica_view.h"
#include "log/coordinator/group/group_settings.h"
#include "log/server/broker/client_info.h"
#include "log/server/broker/wire_errors.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

// What differs between a standalone directory and a cluster node, as the handlers see it.
// Threading: thread-safe. A callback runs once, inline or on any thread, unless the node stops.

namespace weir::log {
class ClusterNode;
class MetadataCache;
}  // namespace weir::log

namespace weir::log::broker {

// A partition on this node.
struct Replica {
  std::shared_ptr<PartitionView> log;
  const ReplicaView* view = nullptr;  // the same object, if it is replicated

  bool is_leader() const { return view == nullptr || view->is_leader(); }
  bool is_cut_off() const { return view != nullptr && view->is_cut_off(); }
  Leadership leadership_at(MonotonicTime time) const {
    return view == nullptr ? Leadership::kConfirmed : view->leadership_at(time);
  }
  bool has_current_high_watermark() const {
    return view == nullptr || view->has_current_high_watermark();
  }
  NodeId preferred_read_replica(const std::string& rack, Offset offset) const {
    const bool chooses = view != nullptr && !rack.empty() && view->is_leader();
    return chooses ? view->preferred_read_replica(rack, offset) : kNoNode;
  }
};

enum class PartitionUse { kAnyReplica, kLeader, kAppend };
using OutcomeCallback = std::function<void(Outcome)>;

// The partitions on this node.
class Replicas {
 public:
  virtual ~Replicas() = default;
  // Does not check the role. Errors: kUnknownTopic, kClosed (not on this node), or a recovery error.
  virtual Result<Replica> open(const TopicPartition& name, PartitionUse use) = 0;
  // Whether the partition is known to be on this node and never written, without opening it.
  virtual bool is_unused(const TopicPartition& name) const = 0;
  // Blocks on the local disk.
  virtual Status delete_records(const TopicPartition& name, Offset before) = 0;
};

struct BrokerAddress {
  NodeId id = kNoNode;
  std::string host = {};
  std::int32_t port = -1;
  std::optional<std::string> rack = {};
  bool is_fenced = false;
  bool is_restarting = false;  // see RestartWatch
};

// The cluster as this node knows it.
class Topology {
 public:
  enum class KeyType : std::int8_t { kGroup, kTransaction };
  using Partitions = std::vector<std::pair<TopicPartition, PartitionImage>>;

  virtual ~Topology() = default;
  virtual NodeId node_id() const = 0;
  virtual std::string cluster_id() const = 0;
  virtual const MetadataCache& metadata() const = 0;
  // Whether the metadata has been current at some time since the start. Until then no topic is
  // found, and no client may be told that one does not exist.
  virtual bool has_caught_up() const = 0;
  // By id, including the fenced ones. A voter that has not registered is fenced and has no port.
  virtual std::vector<BrokerAddress> brokers(const ClientInfo& client) const = 0;
  // These two return kNoNode while there is none.
  virtual NodeId controller() const = 0;
  virtual NodeId coordinator(KeyType type, const std::string& key) const = 0;
  // If the outcome is an error, the status is what this node knows by itself.
  virtual void describe_quorum(std::function<void(Outcome, QuorumStatus)> done) const = 0;
  virtual std::int32_t default_replication_factor() const = 0;
  // This node's defaults and bounds for the settings of groups.
  virtual const ModernGroupConfig& group_defaults() const = 0;

  // Sorted by name.
  virtual std::vector<TopicDescription> topics() const = 0;
  virtual std::optional<TopicDescription> topic(const std::string& name) const = 0;
  // At most `count`, from index `first` on. This node is not named as a leader that is cut off.
  virtual std::vector<PartitionImage> partitions(const TopicDescription& topic, std::int32_t first,
                                                 std::int32_t count) const = 0;
  // Sorted. Requires: `matches` is false for a partition that has one replica, which leads.
  virtual Partitions find_partitions(bool (*matches)(const PartitionImage&)) const = 0;

  // The result of an admin request if topic() has found nothing. The node may have caught up since.
  Outcome unknown_topic(const std::string& name) const {
    return has_caught_up() && !topic(name) ? Outcome{error::kUnknownTopicOrPartition}
                                           : catching_up();
  }
};

struct ConfigChanges {
  TopicConfig set;
  std::vector<std::string> remove;
};

// As ControllerClient. A standalone directory blocks until the change is durable.
class MetadataChanges {
 public:
  using Options = ControllerClient::Options;
  using Election = ControllerClient::Election;
  using Reassignment = ControllerClient::Reassignment;
  // One outcome for each item.
  using EachCallback = std::function<void(std::vector<Outcome>)>;

  virtual ~MetadataChanges() = default;
  virtual void create_topic(const TopicSpec& spec, const std::vector<NodeIds>& assignment,
                            Options options, OutcomeCallback done) = 0;
  virtual void grow_topic(const std::string& name, std::int32_t count,
                          const std::vector<NodeIds>& assignment, Options options,
                          OutcomeCallback done) = 0;
  virtual void delete_topic(const TopicDescription& topic, Options options,
                            OutcomeCallback done) = 0;
  virtual void alter_topic(const std::string& name, const ConfigChanges& changes, Options options,
                           OutcomeCallback done) = 0;
  virtual void create_acls(const std::vector<Acl>& acls, OutcomeCallback done) = 0;
  virtual void delete_acls(const std::vector<Acl>& acls, OutcomeCallback done) = 0;
  virtual void change_settings(const std::vector<MetadataRecord>& wanted, Options options,
                               OutcomeCallback done) = 0;
  virtual void elect(Election kind, const std::vector<TopicPartition>& names, Options options,
                     EachCallback done) = 0;
  virtual void reassign(const std::vector<Reassignment>& moves, Options options,
                        EachCallback done) = 0;
  virtual void unregister(NodeId node, OutcomeCallback done) = 0;
};

// For the timeout of a request. Clients that do not want to wait send 0, but get the result anyway.
inline MetadataChanges::Options change_options(std::int32_t timeout_ms,
                                               bool validate_only = false) {
  MetadataChanges::Options options{.validate_only = validate_only};
  if (timeout_ms > 0) {
    options.timeout = std::chrono::milliseconds(std::min(timeout_ms, 30'000));
  }
  return options;
}

class Mode : public Replicas, public Topology, public MetadataChanges {};

// The argument outlives the result.
std::unique_ptr<Mode> make_standalone_mode(LogDirectory& directory);
std::unique_ptr<Mode> make_node_mode(ClusterNode& node);

}  // namespace weir::log::broker

#include "log/cluster/node/cluster_node.h"
#include "log/directory/topic_rules.h"
#include "log/server/broker/mode.h"

#include <algorithm>
#include <atomic>

namespace weir::log::broker {
namespace {

Outcome controller_outcome(ControllerResult result) {
  // The message for an unknown topic may suggest others, which the client may not be allowed to see.
  if (result.message.empty() || result.code == error::kUnknownTopicOrPartition) {
    return {result.code};
  }
  return {result.code, std::move(result.message)};
}

ControllerClient::Done forward_outcome(OutcomeCallback done) {
  return [then = std::move(done)](ControllerResult result) {
    then(controller_outcome(std::move(result)));
  };
}

ControllerClient::EachDone forward_outcomes(std::size_t count, MetadataChanges::EachCallback done) {
  return [count, then = std::move(done)](const ControllerResult& whole,
                                         std::vector<ControllerResult> each) {
    std::vector<Outcome> outcomes(count, controller_outcome(whole));
    if (whole.ok() && each.size() == count) {
      std::ranges::transform(each, outcomes.begin(), controller_outcome);
    }
    then(std::move(outcomes));
  };
}

// The client's listener on a node, or else the node's first one for clients.
BrokerAddress client_address(NodeId id, const std::vector<Endpoint>& endpoints,
                             const std::string& rack, const ClientInfo& client) {
  BrokerAddress address{.id = id, .rack = rack.empty() ? std::nullopt : std::optional(rack)};
  auto chosen = std::ranges::find(endpoints, client.listener, &Endpoint::name);
  chosen = chosen == endpoints.end() ? endpoints.begin() : chosen;
  if (chosen != endpoints.end() && chosen->name != kNodeListenerName) {
    address.host = chosen->host.empty() ? client.advertised_host : chosen->host;
    address.port = chosen->port;
  }
  return address;
}

TopicDescription replicated_description(const MetadataImage& image, const TopicImage& topic) {
  TopicDescription description = description_of(topic);
  if (const auto partitions = image.partitions(topic.id); !partitions.empty()) {
    description.replication_factor =
        static_cast<std::int32_t>(partitions[0].replicas.size() - partitions[0].adding.size());
  }
  return description;
}

// Reads the node's metadata image and forwards changes to the active controller.
class NodeMode final : public Mode {
 public:
  explicit NodeMode(ClusterNode& node)
      : node_(node), metadata_(node.context().directory.metadata()) {}

  Result<Replica> open(const TopicPartition& name, PartitionUse /*use*/) override {
    const Result<std::shared_ptr<ReplicaView>> view = node_.replicas().view(name);
    if (view.ok()) {
      return Replica{*view, view->get()};
    }
    // The replicas learn of a new topic after the image does.
    const bool is_unknown = view.error().code() == Errc::kUnknownTopic;
    return is_unknown ? Error(Errc::kClosed, "this node has no such replica yet") : view.error();
  }

  // A node keeps all its replicas open.
  bool is_unused(const TopicPartition& /*name*/) const override { return false; }

  Status delete_records(const TopicPartition& name, Offset before) override {
    return node_.replicas().delete_records(name, before);
  }

  NodeId node_id() const override { return node_.context().id(); }
  std::string cluster_id() const override { return node_.context().directory.cluster_id(); }
  const MetadataCache& metadata() const override { return metadata_; }

  bool has_caught_up() const override {
    if (!was_ready_ && node_.is_ready()) {
      was_ready_ = true;
    }
    return was_ready_;
  }

  std::vector<BrokerAddress> brokers(const ClientInfo& client) const override {
    std::vector<BrokerAddress> all;
    bool is_fenced = true;
    metadata_.read([&](const MetadataImage& image) {
      for (const auto& [id, broker] : image.brokers()) {
        if (id == node_id()) {
          is_fenced = broker.fenced;
        } else {
          all.push_back(client_address(id, broker.endpoints, broker.rack, client));
          all.back().is_fenced = broker.fenced;
        }
      }
    });
    // This node's registration may be missing, or have the address of an earlier start.
    const NodeConfig& config = node_.context().config;
    all.push_back(client_address(node_id(), config.client_endpoints, config.rack, client));
    all.back().is_fenced = is_fenced || !has_caught_up();
    for (const NodeId voter : node_.voter_ids()) {
      if (std::ranges::find(all, voter, &BrokerAddress::id) == all.end()) {
        all.push_back({.id = voter, .is_fenced = true});
      }
    }
    for (BrokerAddress& broker : all) {
      broker.is_restarting = node_.is_restarting(broker.id);
    }
    std::ranges::sort(all, {}, &BrokerAddress::id);
    return all;
  }

  NodeId controller() const override { return node_.controller().controller(); }

  NodeId coordinator(KeyType type, const std::string& key) const override {
    const auto kind =
        type == KeyType::kGroup ? Coordinators::Kind::kGroup : Coordinators::Kind::kTransaction;
    return has_caught_up() ? node_.coordinators().find(kind, key) : kNoNode;
  }

  void describe_quorum(std::function<void(Outcome, QuorumStatus)> done) const override {
    node_.controller().describe_quorum(
        {.timeout = 3 * node_.context().config.election_timeout},
        [&node = node_, then = std::move(done)](const ControllerResult& result,
                                                QuorumStatus status) {
          then(controller_outcome(result),
               result.ok() ? std::move(status) : node.quorum().status());
        });
  }

  std::int32_t default_replication_factor() const override {
    return node_.context().config.default_replication_factor();
  }

  const ModernGroupConfig& group_defaults() const override {
    return node_.context().directory.options().groups.groups.modern;
  }

  std::vector<TopicDescription> topics() const override {
    std::vector<TopicDescription> all;
    if (has_caught_up()) {
      metadata_.read([&](const MetadataImage& image) {
        for (const auto& entry : image.topics()) {
          all.push_back(replicated_description(image, entry.second));
        }
      });
    }
    return all;
  }

  std::optional<TopicDescription> topic(const std::string& name) const override {
    if (!has_caught_up()) {
      return std::nullopt;
    }
    return metadata_.read([&](const MetadataImage& image) {
      const TopicImage* found = image.find(name);
      return found == nullptr ? std::nullopt : std::optional(replicated_description(image, *found));
    });
  }

  std::vector<PartitionImage> partitions(const TopicDescription& of, std::int32_t first,
                                         std::int32_t count) const override {
    std::vector<PartitionImage> found = metadata_.read([&](const MetadataImage& image) {
      auto states = image.partitions(of.id);
      states = states.subspan(std::min(static_cast<std::size_t>(first), states.size()));
      states = states.first(std::min(static_cast<std::size_t>(count), states.size()));
      return std::vector<PartitionImage>(states.begin(), states.end());
    });
    if (node_.context().lease->has_lapsed(node_.context().clock.monotonic())) {
      std::int32_t index = first;
      for (PartitionImage& state : found) {
        const TopicPartition name{of.name, PartitionId(index++)};
        if (state.leader == node_id() && is_cut_off(name)) {
          state.leader = kNoNode;
        }
      }
    }
    return found;
  }

  Partitions find_partitions(bool (*matches)(const PartitionImage&)) const override {
    return metadata_.read([&](const MetadataImage& image) {
      Partitions found;
      for (const auto& [name, entry] : image.topics()) {
        std::int32_t index = 0;
        for (const PartitionImage& state : image.partitions(entry.id)) {
          if (matches(state)) {
            found.emplace_back(TopicPartition{name, PartitionId(index)}, state);
          }
          ++index;
        }
      }
      return found;
    });
  }

  void create_topic(const TopicSpec& spec, const std::vector<NodeIds>& assignment, Options options,
                    OutcomeCallback done) override {
    const Status has_bucket =
        node_.context().directory.tiering().check_may_enable(spec.name, spec.config);
    if (!has_bucket.ok()) {
      done(outcome_of(has_bucket));
      return;
    }
    node_.controller().create_topic(spec, assignment, options, forward_outcome(std::move(done)));
  }
  void grow_topic(const std::string& name, std::int32_t count,
                  const std::vector<NodeIds>& assignment, Options options,
                  OutcomeCallback done) override {
    node_.controller().grow_topic(name, count, assignment, options,
                                  forward_outcome(std::move(done)));
  }
  void delete_topic(const TopicDescription& deleted, Options options,
                    OutcomeCallback done) override {
    node_.controller().delete_topic(deleted.id, options, forward_outcome(std::move(done)));
  }
  void alter_topic(const std::string& name, const ConfigChanges& changes, Options options,
                   OutcomeCallback done) override {
    const Status has_bucket =
        node_.context().directory.tiering().check_may_enable(name, changes.set);
    if (!has_bucket.ok()) {
      done(outcome_of(has_bucket));
      return;
    }
    node_.controller().alter_topic(name, changes.set, changes.remove, options,
                                   forward_outcome(std::move(done)));
  }
  void create_acls(const std::vector<Acl>& acls, OutcomeCallback done) override {
    node_.controller().create_acls(acls, {}, forward_outcome(std::move(done)));
  }
  void delete_acls(const std::vector<Acl>& acls, OutcomeCallback done) override {
    node_.controller().delete_acls(acls, {}, forward_outcome(std::move(done)));
  }
  void change_settings(const std::vector<MetadataRecord>& wanted, Options options,
                       OutcomeCallback done) override {
    node_.controller().change_settings(wanted, options, forward_outcome(std::move(done)));
  }
  void elect(Election kind, const std::vector<TopicPartition>& names, Options options,
             EachCallback done) override {
    node_.controller().elect_leaders(kind, names, options,
                                     forward_outcomes(names.size(), std::move(done)));
  }
  void reassign(const std::vector<Reassignment>& moves, Options options,
                EachCallback done) override {
    node_.controller().reassign(moves, options, forward_outcomes(moves.size(), std::move(done)));
  }
  void unregister(NodeId node, OutcomeCallback done) override {
    node_.controller().unregister_node(node, {}, forward_outcome(std::move(done)));
  }

 private:
  bool is_cut_off(const TopicPartition& name) const {
    const Result<std::shared_ptr<ReplicaView>> view = node_.replicas().view(name);
    return view.ok() && (*view)->is_cut_off();
  }

  ClusterNode& node_;
  const MetadataCache& metadata_;
  mutable std::atomic<bool> was_ready_ = false;
};

}  // namespace

std::unique_ptr<Mode> make_node_mode(ClusterNode& node) {
  return std::make_unique<NodeMode>(node);
}

}  // namespace weir::log::broker

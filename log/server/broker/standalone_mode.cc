#include "log/directory/topic_rules.h"
#include "log/format/metadata/setting_changes.h"
#include "log/server/broker/mode.h"
#include "log/server/broker/partition_views.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log::broker {
namespace {

// One broker that leads every partition and is the controller and every coordinator.
class StandaloneMode final : public Mode {
 public:
  explicit StandaloneMode(LogDirectory& directory) : directory_(directory), views_(directory) {}

  Result<Replica> open(const TopicPartition& name, PartitionUse use) override {
    WEIR_TRY_ASSIGN(std::shared_ptr<PartitionView> view,
                    views_.open(name, use == PartitionUse::kAppend));
    return Replica{std::move(view)};
  }

  // The first append creates the folder.
  bool is_unused(const TopicPartition& name) const override {
    if (!exists(name)) {
      return false;
    }
    const Result<FileInfo> folder =
        directory_.options().files->info(join_path(directory_.layout().log, name.to_string()));
    return !folder.ok() && folder.error().code() == Errc::kNotFound;
  }

  Status delete_records(const TopicPartition& name, Offset before) override {
    return directory_.delete_records(name, before);
  }

  NodeId node_id() const override { return kNodeId; }
  std::string cluster_id() const override { return directory_.cluster_id(); }
  const MetadataCache& metadata() const override { return directory_.metadata(); }
  bool has_caught_up() const override { return true; }
  std::vector<BrokerAddress> brokers(const ClientInfo& client) const override {
    return {{kNodeId, client.advertised_host, client.advertised_port}};
  }
  NodeId controller() const override { return kNodeId; }
  NodeId coordinator(KeyType /*type*/, const std::string& /*key*/) const override {
    return kNodeId;
  }
  std::int32_t default_replication_factor() const override { return 1; }
  const ModernGroupConfig& group_defaults() const override {
    return directory_.options().groups.groups.modern;
  }

  void describe_quorum(std::function<void(Outcome, QuorumStatus)> done) const override {
    const auto log = directory_.partition({std::string(kMetadataTopic), PartitionId(0)});
    const PartitionOffsets at = log.ok() ? (*log)->offsets() : PartitionOffsets();
    done({}, {kNodeId,
              at.leader_epoch,
              at.high_watermark,
              {{kNodeId, directory_.directory_id(), true, at.high_watermark,
                directory_.clock().monotonic()}}});
  }

  std::vector<TopicDescription> topics() const override { return directory_.list_topics(); }

  std::optional<TopicDescription> topic(const std::string& name) const override {
    return directory_.metadata().read([&](const MetadataImage& image) {
      const TopicImage* found = image.find(name);
      return found == nullptr ? std::nullopt : std::optional(description_of(*found));
    });
  }

  std::vector<PartitionImage> partitions(const TopicDescription& of, std::int32_t first,
                                         std::int32_t count) const override {
    std::vector<PartitionImage> states;
    for (std::int32_t index = first; index < of.partitions && index - first < count; ++index) {
      states.push_back({.replicas = {kNodeId},
                        .isr = {kNodeId},
                        .leader = kNodeId,
                        .leader_epoch = leader_epoch({of.name, PartitionId(index)})});
    }
    return states;
  }

  Partitions find_partitions(bool (* /*matches*/)(const PartitionImage&)) const override {
    return {};
  }

  void create_topic(const TopicSpec& spec, const std::vector<NodeIds>& assignment, Options options,
                    OutcomeCallback done) override {
    const Status valid = directory_.metadata().read([&](const MetadataImage& image) {
      return plan_topic_creation(image, spec, {}, standalone_placement({})).status();
    });
    if (!valid.ok()) {
      done(outcome_of(valid));
    } else if (spec.replication_factor != -1 && spec.replication_factor != 1) {
      done({error::kInvalidReplicationFactor,
            fmt::format("replication factor {} is not possible with one broker; use 1 or -1",
                        spec.replication_factor)});
    } else if (!std::ranges::all_of(assignment, is_this_broker)) {
      done(invalid_assignment());
    } else {
      done(options.validate_only ? Outcome() : outcome_of(directory_.create_topic(spec).status()));
    }
  }

  void grow_topic(const std::string& name, std::int32_t count,
                  const std::vector<NodeIds>& assignment, Options options,
                  OutcomeCallback done) override {
    const Result<TopicImage> grown = directory_.metadata().topic(name);
    const auto plan = [&](const MetadataImage& image) {
      const TopicImage* const topic = image.find(name);
      return topic == nullptr ? Status()
                              : plan_topic_growth(image, *topic, count, OrderedGrowth::kRefuse,
                                                  standalone_placement({}))
                                    .status();
    };
    Status status = grown.ok() ? metadata().read(plan) : grown.status();
    if (status.ok() && !std::ranges::all_of(assignment, is_this_broker)) {
      done(invalid_assignment());
      return;
    }
    if (status.ok() && !options.validate_only) {
      status = directory_.grow_topic(name, count, OrderedGrowth::kRefuse);
    }
    Outcome outcome = outcome_of(status);
    outcome.code =
        outcome.code == error::kInvalidRequest ? error::kInvalidPartitions : outcome.code;
    done(std::move(outcome));
  }

  void delete_topic(const TopicDescription& deleted, Options /*options*/,
                    OutcomeCallback done) override {
    done(outcome_of(directory_.delete_topic(deleted.name)));
  }

  void alter_topic(const std::string& name, const ConfigChanges& changes, Options options,
                   OutcomeCallback done) override {
    if (!options.validate_only) {
      done(outcome_of(directory_.alter_topic(name, changes.set, changes.remove)));
      return;
    }
    const Result<TopicImage> altered = directory_.metadata().topic(name);
    done(outcome_of(altered.ok() ? plan_topic_change(*altered, changes.set, changes.remove).status()
                                 : altered.status()));
  }

  void create_acls(const std::vector<Acl>& acls, OutcomeCallback done) override {
    done(outcome_of(directory_.create_acls(acls)));
  }
  void delete_acls(const std::vector<Acl>& acls, OutcomeCallback done) override {
    done(outcome_of(directory_.delete_acls(acls)));
  }

  void change_settings(const std::vector<MetadataRecord>& wanted, Options options,
                       OutcomeCallback done) override {
    done(outcome_of(options.validate_only ? metadata().read(plan_setting_changes, wanted).status()
                                          : directory_.change_settings(wanted)));
  }

  void elect(Election /*kind*/, const std::vector<TopicPartition>& names, Options /*options*/,
             EachCallback done) override {
    std::vector<Outcome> each;
    each.reserve(names.size());
    for (const TopicPartition& name : names) {
      each.push_back({exists(name) ? error::kElectionNotNeeded : error::kUnknownTopicOrPartition});
    }
    done(std::move(each));
  }

  void reassign(const std::vector<Reassignment>& moves, Options /*options*/,
                EachCallback done) override {
    std::vector<Outcome> each;
    for (const Reassignment& move : moves) {
      if (!exists(move.partition)) {
        each.push_back({error::kUnknownTopicOrPartition});
      } else if (!move.replicas) {
        each.push_back({error::kNoReassignmentInProgress});
      } else {
        each.push_back(is_this_broker(*move.replicas) ? Outcome() : invalid_assignment());
      }
    }
    done(std::move(each));
  }

  void unregister(NodeId node, OutcomeCallback done) override {
    done({node == kNodeId ? error::kInvalidRequest : error::kBrokerIdNotRegistered,
          fmt::format("cannot remove node {}: this server is not part of a cluster", node)});
  }

 private:
  static bool is_this_broker(const NodeIds& nodes) { return nodes == NodeIds{kNodeId}; }
  static Outcome invalid_assignment() {
    return {error::kInvalidReplicaAssignment,
            fmt::format(
                "this server is not part of a cluster; assign each partition to broker {} alone",
                kNodeId)};
  }
  bool exists(const TopicPartition& name) const {
    return directory_.metadata().read(
        [&](const MetadataImage& image) { return image.partition(name) != nullptr; });
  }
  // An open partition costs memory, so an unused one stays closed. A folder can have a later epoch
  // than the metadata, for example if it was copied from Kafka.
  LeaderEpoch leader_epoch(const TopicPartition& name) const {
    if (is_unused(name)) {
      return directory_.metadata().read([&](const MetadataImage& image) {
        const PartitionImage* state = image.partition(name);
        return state == nullptr ? kNoLeaderEpoch : state->leader_epoch;
      });
    }
    // A partition that does not open keeps its leader, so that a client gets the real error.
    const auto log = directory_.partition(name);
    return log.ok() ? (*log)->offsets().leader_epoch : kNoLeaderEpoch;
  }

  LogDirectory& directory_;
  PartitionViews views_;
};

}  // namespace

std::unique_ptr<Mode> make_standalone_mode(LogDirectory& directory) {
  return std::make_unique<StandaloneMode>(directory);
}

}  // namespace weir::log::broker

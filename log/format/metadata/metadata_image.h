#pragma once

#include "log/format/metadata/acl_image.h"
#include "log/format/metadata/features.h"
#include "log/format/metadata/metadata_records.h"

#include <weir/runtime/backend.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

namespace weir::log {

using BrokerImage = RegisterBrokerMetadataRecord;

struct TopicImage {
  std::string name;
  Uuid id;
  TopicConfig config;  // the topic's own settings
  std::int32_t partitions = 0;
  // The broker-wide defaults, which all topics and all copies of an image share. May be null.
  std::shared_ptr<const TopicConfig> defaults = {};

  // Those of the defaults that apply to this topic.
  TopicConfig inherited_config() const;
  // `config`, and the inherited values of the other settings.
  TopicConfig effective_config() const;
};

// The settings of one group, by name.
using GroupOverrides = std::map<std::string, std::string>;
// By entity and quota key.
using ClientQuotas = std::map<QuotaEntity, std::map<std::string, double>>;
// By user name and mechanism.
using ScramCredentials = std::map<std::string, std::map<std::int8_t, ScramMetadataRecord>>;

// What the metadata log says so far. Pure: records in, state out.
// Threading: confined to its owner.
class MetadataImage {
 public:
  // Errors: kCorrupt when the record contradicts what came before (a partition of no topic).
  Status apply(const MetadataRecord& record);

  const TopicImage* find(const std::string& name) const;
  const TopicImage* find(const Uuid& id) const;
  const std::map<std::string, TopicImage>& topics() const { return topics_; }
  // By index. Empty if the topic does not exist.
  std::span<const PartitionImage> partitions(const Uuid& topic_id) const;
  // Null if it does not exist.
  const PartitionImage* partition(const TopicPartition& name) const;
  const std::map<NodeId, BrokerImage>& brokers() const { return brokers_; }
  const BrokerImage* broker(NodeId id) const;
  const AclImage& acls() const { return acls_; }
  // See topic_defaults.h.
  TopicConfig topic_defaults() const { return topic_defaults_ ? *topic_defaults_ : TopicConfig(); }
  // Only groups that have settings.
  const std::map<std::string, GroupOverrides>& group_configs() const { return group_configs_; }
  const ClientQuotas& quotas() const { return quotas_; }
  const ScramCredentials& scram_credentials() const { return scram_credentials_; }
  Features features() const;
  // The stored weir.version; 0 if no controller of a cluster has written one.
  std::int16_t weir_level() const { return weir_level_; }
  // Whether the directory is outside a cluster.
  void set_standalone(bool is_standalone) { is_standalone_ = is_standalone; }
  bool is_standalone() const { return is_standalone_; }
  // Whether the records that begin every metadata log are still to come.
  bool is_empty() const { return feature_levels_.empty(); }
  // The content of a snapshot: records that rebuild this image, in the order of Kafka's snapshots
  // (org.apache.kafka.image.MetadataImage.write). Removed topics are not in them.
  std::vector<MetadataRecord> records() const;

  // Of its last registration; -1 when there is none.
  std::int64_t broker_epoch(std::int32_t broker) const;
  // No id from here on was given to anybody.
  ProducerId next_producer_id() const { return next_producer_id_; }
  // Whether a topic with this id existed and was removed: its folders are garbage.
  bool was_removed(const Uuid& id) const { return removed_.contains(id); }
  // Whether a topic of this name existed and was removed.
  bool was_removed(const std::string& name) const { return removed_names_.contains(name); }
  // The id of the topic of this name that was removed last, when there is no topic of it now.
  std::optional<Uuid> removed_id(const std::string& name) const;
  bool has_removed() const { return !removed_.empty(); }
  // Requires: nothing is left of these topics that could be taken for a topic of their name.
  void forget_removed();

 private:
  Status take(const RegisterBrokerMetadataRecord& broker);
  Status take(const UnregisterBrokerMetadataRecord& broker);
  Status take(const BrokerChangeMetadataRecord& change);
  Status take(const TopicMetadataRecord& topic);
  Status take(const PartitionMetadataRecord& partition);
  Status take(const ConfigMetadataRecord& config);
  Status take(const PartitionChangeMetadataRecord& change);
  Status take(const RemoveTopicMetadataRecord& removed);
  Status take(const ProducerIdsMetadataRecord& block);
  Status take(const FeatureLevelMetadataRecord& level);
  Status take(const AccessControlEntryMetadataRecord& entry);
  Status take(const RemoveAccessControlEntryMetadataRecord& removed);
  Status take(const ScramMetadataRecord& credential);
  Status take(const RemoveScramMetadataRecord& removed);
  Status take(const ClientQuotaMetadataRecord& quota);
  void take_cluster_config(const ConfigMetadataRecord& config);
  // What is of no concern here.
  Status take(const OtherMetadataRecord& /*other*/) { return {}; }
  void set_topic_default(const std::string& setting, const std::optional<std::string>& value);
  Result<TopicImage*> topic_of(const Uuid& id, PartitionId partition);

  std::map<std::string, TopicImage> topics_;
  std::unordered_map<Uuid, std::string> names_;
  std::unordered_map<Uuid, std::vector<PartitionImage>> partitions_;
  std::map<std::string, TopicConfig> early_configs_;  // settings that came before their topic
  std::set<Uuid> removed_;
  std::map<std::string, Uuid> removed_names_;
  std::map<NodeId, BrokerImage> brokers_;
  std::map<std::string, std::int16_t, std::less<>> feature_levels_;
  std::int16_t weir_level_ = 0;  // these two are parsed from other_configs_
  std::int64_t features_epoch_ = 0;
  bool is_standalone_ = false;
  std::map<std::string, GroupOverrides> group_configs_;
  ClientQuotas quotas_;
  ScramCredentials scram_credentials_;
  // Of brokers and the cluster, by type, resource and name.
  std::map<std::tuple<std::int8_t, std::string, std::string>, std::string> other_configs_;
  std::shared_ptr<const TopicConfig> topic_defaults_;  // a part of other_configs_; may be null
  std::optional<ProducerIdsMetadataRecord> producer_ids_;
  ProducerId next_producer_id_{0};
  AclImage acls_;
};

}  // namespace weir::log

#pragma once

#include "log/cluster/net/messenger.h"
#include "log/cluster/replica/replica_view.h"
#include "log/coordinator/api/coordinator_api.h"
#include "log/directory/log_directory_options.h"
#include "log/directory/metadata_cache.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace weir::log {

// What the coordinators of one node share. A shard is the coordinator of one partition of an
// internal topic during one leader epoch. Unless noted, everything in log/cluster/node is confined to
// `queue`, which is stopped before any part is destroyed.
struct ShardContext {
  const TaskQueue queue;
  const Clock& clock;
  Messenger& messenger;
  const MetadataCache& metadata;  // never behind the replicas
  const LogDirectoryOptions& options;
  const std::uint64_t seed;
  const std::function<Result<std::shared_ptr<ReplicaView>>(const TopicPartition&)> view;

  // The lookups are thread-safe.
  struct Leader {
    Uuid topic_id;
    NodeId node = kNoNode;
    LeaderEpoch epoch = kNoLeaderEpoch;
    friend bool operator==(const Leader&, const Leader&) = default;
  };
  // Empty, with a zero topic id, if the partition does not exist.
  Leader leader_of(const TopicPartition& name) const;
  // The partition of an internal topic that holds `key`; nullopt if the topic does not exist.
  std::optional<TopicPartition> partition_for(std::string_view topic, const std::string& key) const;
  // Zero if the topic does not exist.
  Uuid topic_id(const std::string& topic) const;
  // Null unless this node leads the partition.
  std::shared_ptr<ReplicaView> led_view(const TopicPartition& name) const;
};

// Whether the view's leader epoch is over.
bool has_ended(const ReplicaView& view);

}  // namespace weir::log

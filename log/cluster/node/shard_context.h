#pragma once

#include "log/cluster/net/messenger.h"
#include "log/cluster/replica/replica_view.h"
#include "log/coordinator/runtime/shard_host.h"
#include "log/directory/log_directory_options.h"
#include "log/directory/metadata_cache.h"

#include <functional>
#include <memory>
#include <string>

namespace weir::log {

// The ShardHost of a cluster node. Unless noted, everything in log/cluster/node is confined to
// `queue`.
struct ShardContext final : ShardHost {
  // The functions are thread-safe.
  struct Parts {
    TaskQueue queue;
    const Clock& clock;
    Messenger& messenger;
    const MetadataCache& metadata;
    const LogDirectoryOptions& options;
    std::uint64_t seed = 0;
    std::function<Result<std::shared_ptr<ReplicaView>>(const TopicPartition&)> view = {};
    std::function<void(std::string_view topic)> request_topic = {};
    std::function<void(const TopicPartition&, Offset before)> trim = {};
  };
  explicit ShardContext(const Parts& parts)
      : ShardHost(parts.queue, parts.clock, parts.seed),
        messenger(parts.messenger),
        metadata(parts.metadata),
        options(parts.options),
        parts_(parts) {}

  Messenger& messenger;
  const MetadataCache& metadata;
  const LogDirectoryOptions& options;

  // Null unless this node leads the partition. Thread-safe.
  std::shared_ptr<ReplicaView> led_view(const TopicPartition& name) const;

  bool is_replicated() const override { return true; }
  NodeId node_id() const override { return messenger.self().id; }
  void visit_metadata(const std::function<void(const MetadataImage&)>& visit) const override {
    metadata.read(visit);
  }
  std::uint64_t metadata_generation() const override { return metadata.generation(); }
  Status request_topic(std::string_view topic) const override;
  Result<std::shared_ptr<PartitionView>> open_led(const TopicPartition& name) const override;
  bool has_current_high_watermark(const PartitionView& view) const override;
  bool is_cut_off(const PartitionView& view) const override;
  void trim(const TopicPartition& name, Offset before) const override { parts_.trim(name, before); }
  void send_bytes(NodeId to, std::int16_t type, const protocol::WireWriter& body) const override;
  void on_bytes(std::int16_t type, BytesHandler handler) const override;

 private:
  const Parts parts_;
};

}  // namespace weir::log

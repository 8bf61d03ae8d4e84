#pragma once

#include "log/coordinator/runtime/local_executor.h"
#include "log/coordinator/runtime/shard_host.h"
#include "log/directory/checkpointer.h"
#include "log/directory/internal_topics.h"
#include "log/directory/tiering_service.h"

#include <map>

namespace weir::log {

// The ShardHost of a standalone directory.
// Threading: thread-safe. Ownership: the arguments outlive it.
class DirectoryShardHost final : public ShardHost {
 public:
  DirectoryShardHost(LocalExecutor& executor, const DirectoryContext& context,
                     const MetadataCache& cache, InternalTopics& topics, TieringService& tiering)
      : ShardHost(TaskQueue(executor), context.clock, context.options.seed),
        cache_(cache),
        topics_(topics),
        tiering_(tiering) {}

  bool is_replicated() const override { return false; }
  NodeId node_id() const override { return kNodeId; }
  void visit_metadata(const std::function<void(const MetadataImage&)>& visit) const override {
    cache_.read(visit);
  }
  std::uint64_t metadata_generation() const override { return cache_.generation(); }
  Status request_topic(std::string_view topic) const override { return topics_.ensure(topic); }
  Result<std::shared_ptr<PartitionView>> open_led(const TopicPartition& name) const override;
  bool has_current_high_watermark(const PartitionView& /*view*/) const override { return true; }
  bool is_cut_off(const PartitionView& /*view*/) const override { return false; }
  void trim(const TopicPartition& name, Offset before) const override;
  void send_bytes(NodeId to, std::int16_t type, const protocol::WireWriter& body) const override;
  void on_bytes(std::int16_t type, BytesHandler handler) const override;

  // Does what trim() has been asked for. Blocks on the disk.
  void carry_out_trims(Checkpointer& checkpointer);

 private:
  const MetadataCache& cache_;
  InternalTopics& topics_;
  TieringService& tiering_;
  mutable Mutex mutex_;
  mutable std::map<TopicPartition, Offset> trims_ WEIR_GUARDED_BY(mutex_);
  mutable std::map<std::int16_t, BytesHandler> handlers_;  // fixed before the first message
};

}  // namespace weir::log

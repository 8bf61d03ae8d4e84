#include "log/directory/directory_shard_host.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {

Result<std::shared_ptr<PartitionView>> DirectoryShardHost::open_led(
    const TopicPartition& name) const {
  WEIR_TRY_ASSIGN(std::shared_ptr<Partition> partition, topics_.open(name));
  if (is_internal_topic(name.topic)) {
    return std::shared_ptr<PartitionView>(std::move(partition));
  }
  return tiering_.view(std::move(partition));
}

void DirectoryShardHost::trim(const TopicPartition& name, Offset before) const {
  const MutexLock lock(mutex_);
  Offset& wanted = trims_.try_emplace(name, before).first->second;
  wanted = std::max(wanted, before);
}

void DirectoryShardHost::carry_out_trims(Checkpointer& checkpointer) {
  std::map<TopicPartition, Offset> trims;
  {
    const MutexLock lock(mutex_);
    trims.swap(trims_);
  }
  for (const auto& [name, before] : trims) {
    const Result<std::shared_ptr<Partition>> partition = topics_.open(name);
    const Status trimmed =
        partition.ok() ? checkpointer.delete_records(**partition, before) : partition.status();
    if (!trimmed.ok()) {
      WEIR_WARN("cannot delete a coordinator's old records partition={} error=\"{}\"",
                name.to_string(), trimmed.error().to_string());
    }
  }
}

void DirectoryShardHost::send_bytes(NodeId to, std::int16_t type,
                                    const protocol::WireWriter& body) const {
  const auto found = handlers_.find(type);
  if (to != kNodeId || found == handlers_.end()) {
    return;
  }
  queue.post([&handler = found->second, bytes = SharedBytes::copy_of(body.to_string())] {
    handler(kNodeId, {bytes, bytes.view()});
  });
}

void DirectoryShardHost::on_bytes(std::int16_t type, BytesHandler handler) const {
  const bool is_new = handlers_.emplace(type, std::move(handler)).second;
  WEIR_ASSERT(is_new);
}

}  // namespace weir::log

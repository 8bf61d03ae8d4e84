#include "log/client/common/next_blocks.h"

#include <weir/log/lag.h>

#include <algorithm>

namespace weir::log {

Result<std::int64_t> lag_between(Backend& backend, const TopicPartition& partition, Offset position,
                                 Offset end) {
  if (position >= end) {
    return 0;  // without a request
  }
  WEIR_TRY_ASSIGN(const PartitionOffsets at, backend.admin().offsets(partition));
  position = std::max(position, at.log_start);
  if (position >= end) {
    return 0;
  }
  WEIR_TRY_ASSIGN(const auto source,
                  backend.make_source({.poll_bytes_max = 1, .read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, position));
  const auto is_unread = [end](const RecordBlock& block) {
    return !block.status.ok() || (!block.records.empty() && block.records.front().offset < end);
  };
  while (source->position(0) < end) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks,
                    next_blocks(backend, *source, partition));
    // No blocks: an open transaction is next.
    if (blocks.empty() || std::ranges::any_of(blocks, is_unread)) {
      return end.value() - position.value();
    }
  }
  return 0;
}

}  // namespace weir::log

#include "runtime/lane/lane_inbox.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

void LaneInbox::add(ShardMessage message, MonotonicTime now) {
  if (!message.commands.empty()) {
    deliver(SIZE_MAX, now);
    shard_.apply(message.commands, now);
  }
  if (!message.records.empty()) {
    batches_.push_back(std::move(message.records));
  }
}

void LaneInbox::deliver(std::size_t records_max, MonotonicTime now) {
  last_delivery_ = now;
  while (!batches_.empty() && records_max > 0) {
    std::vector<Delivery>& batch = batches_.front();
    const std::size_t count = std::min(batch.size() - delivered_, records_max);
    shard_.deliver(std::span(batch).subspan(delivered_, count), now);
    records_max -= count;
    delivered_ += count;
    if (delivered_ == batch.size()) {
      delivered_ = 0;
      ++shard_.report().batches_received;
      spare_.push_back(std::move(batch));
      batches_.pop_front();
    }
  }
}

}  // namespace weir::internal

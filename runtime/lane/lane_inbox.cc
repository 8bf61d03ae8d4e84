#include "runtime/lane/lane_inbox.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

void LaneInbox::add(ShardMessage message, MonotonicTime now, bool do_workers_keep_up) {
  const auto may_overtake = [&](const ShardCommand& command) {
    return do_workers_keep_up && command.kind == ShardCommand::Kind::kSpillFloods;
  };
  if (!message.commands.empty()) {
    if (!std::ranges::all_of(message.commands, may_overtake)) {
      deliver(SIZE_MAX, now);
    }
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

#include "log/cluster/node/shards.h"

#include <utility>

namespace weir::log {

Shards::Shards(const ShardContext::Parts& parts, ProducerIdPool::Allocate allocate)
    : context_(parts),
      group_shards_(context_, kOffsetsTopic,
                    [this](std::shared_ptr<PartitionView> view) {
                      return std::make_shared<GroupShard>(context_, std::move(view),
                                                          context_.options.groups, nullptr);
                    }),
      groups_(group_shards_),
      transactions_(context_, std::move(allocate), groups_,
                    [this] { context_.request_topic(kOffsetsTopic).ignore("it only asks"); }),
      share_(context_) {}

void Shards::start() {
  context_.queue.every(std::chrono::milliseconds(100), [this] {
    group_shards_.tick();
    transactions_.tick();
    share_.tick();
  });
}

void Shards::apply(const MetadataDelta& delta) {
  transactions_.apply(delta);
  group_shards_.apply(delta);
  share_.apply(delta);
  if (!delta.removed.empty()) {
    group_shards_.for_each([&delta](GroupShard& shard) { shard.on_topics_removed(delta.removed); });
  }
}

}  // namespace weir::log

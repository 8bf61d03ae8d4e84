#pragma once

#include "log/cluster/node/shard_context.h"

#include <deque>

namespace weir::log {

// Hands out producer ids from blocks that the controller allocates.
class ProducerIdPool {
 public:
  // Asks for a block, and calls back once on any thread: with its first id and its size, which is
  // zero after a failure.
  using Allocate = std::function<void(std::function<void(ProducerId, std::int32_t)>)>;
  ProducerIdPool(const ShardContext& context, Allocate allocate)
      : context_(context), allocate_(std::move(allocate)) {}

  // COORDINATOR_LOAD_IN_PROGRESS, as in Kafka, if the controller gives no block.
  void take(Done<ProducerId> done);

 private:
  void serve();
  void on_block(ProducerId first, std::int32_t count);

  const ShardContext& context_;
  const Allocate allocate_;
  ProducerId next_ = kNoProducerId;
  std::int32_t left_ = 0;
  bool is_allocating_ = false;
  std::deque<Done<ProducerId>> waiting_;
};

}  // namespace weir::log

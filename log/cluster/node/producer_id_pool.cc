#include "log/cluster/node/producer_id_pool.h"

#include <utility>

namespace weir::log {

void ProducerIdPool::take(Done<ProducerId> done) {
  constexpr std::size_t kWaitingMax = 10'000;
  if (waiting_.size() >= kWaitingMax) {
    done(protocol::error::kCoordinatorLoadInProgress, kNoProducerId);
    return;
  }
  waiting_.push_back(std::move(done));
  serve();
}

void ProducerIdPool::serve() {
  while (left_ > 0 && !waiting_.empty()) {
    const Done<ProducerId> done = std::move(waiting_.front());
    waiting_.pop_front();
    --left_;
    done(protocol::error::kNone, std::exchange(next_, next_.next()));
  }
  if (!waiting_.empty() && !std::exchange(is_allocating_, true)) {
    allocate_([this](ProducerId first, std::int32_t count) {
      context_.queue.post([this, first, count] { on_block(first, count); });
    });
  }
}

void ProducerIdPool::on_block(ProducerId first, std::int32_t count) {
  is_allocating_ = false;
  next_ = first;
  left_ = count;
  if (count > 0) {
    serve();
    return;
  }
  for (const Done<ProducerId>& done : std::exchange(waiting_, {})) {
    done(protocol::error::kCoordinatorLoadInProgress, kNoProducerId);
  }
}

}  // namespace weir::log

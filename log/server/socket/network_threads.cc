#include "log/server/socket/network_threads.h"

#include <span>
#include <utility>

namespace weir::log {

Result<std::unique_ptr<NetworkThreads>> NetworkThreads::start(std::size_t count) {
  std::unique_ptr<NetworkThreads> threads(new NetworkThreads(count));
  WEIR_TRY_ASSIGN(threads->loops_.front(), EventLoop::start(&threads->turn_));
  return threads;
}

EventLoop& NetworkThreads::next() {
  std::unique_ptr<EventLoop>& loop = loops_[assigned_++ % loops_.size()];
  if (loop == nullptr) {
    Result<std::unique_ptr<EventLoop>> started = EventLoop::start(&turn_);
    if (!started.ok()) {
      return first();
    }
    loop = std::move(started).value();
  }
  return *loop;
}

void NetworkThreads::stop(EventLoop::Task last) {
  first().stop(std::move(last));
  for (const std::unique_ptr<EventLoop>& loop : std::span(loops_).subspan(1)) {
    if (loop != nullptr) {
      loop->stop([] {});
    }
  }
}

}  // namespace weir::log

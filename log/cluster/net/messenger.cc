#include "log/cluster/net/messenger.h"

#include <algorithm>

namespace weir::log {

SharedSlice join_slices(const std::vector<SharedSlice>& slices) {
  std::size_t size = 0;
  for (const SharedSlice& slice : slices) {
    size += slice.bytes.size();
  }
  SharedBytes all = SharedBytes::allocate(size);
  all.resize(size);
  char* out = all.data();
  for (const SharedSlice& slice : slices) {
    out = std::ranges::copy(slice.bytes, out).out;
  }
  const ByteView view = all.view();
  return {std::move(all), view};
}

void Messenger::add_route(std::int16_t type, TaskQueue queue, Decoder decoder) {
  const bool is_new =
      routes_.emplace(type, std::make_unique<Route>(std::move(queue), std::move(decoder))).second;
  WEIR_ASSERT(is_new);
}

void Messenger::send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) {
  if (to == self_.id) {
    enqueue(self_, type, join_slices(body));
  } else {
    transport_.send(to, type, std::move(body));
  }
}

void Messenger::set_address(NodeId node, const std::string& address) {
  std::string target = address;
  {
    const MutexLock lock(mutex_);
    if (const auto found = redirects_.find({node, address}); found != redirects_.end()) {
      target = found->second;
    }
  }
  transport_.set_address(node, target);
}

void Messenger::redirect(NodeId node, const std::string& former, const std::string& current) {
  const MutexLock lock(mutex_);
  redirects_[{node, former}] = current;
}

void Messenger::set_formation(const Uuid& formation) {
  transport_.set_formation(formation);
  const MutexLock lock(mutex_);
  formation_ = formation;
}

void Messenger::dispatch(const Peer& from, std::int16_t type, SharedSlice body) const {
  if (type >= kQuorumTypesEnd) {
    const MutexLock lock(mutex_);
    if (from.formation != formation_) {
      return;
    }
  }
  enqueue(from, type, std::move(body));
}

void Messenger::enqueue(const Peer& from, std::int16_t type, SharedSlice body) const {
  constexpr std::size_t kTaskBytes = 256;
  const auto found = routes_.find(type);
  if (found == routes_.end() || found->second->waiting_bytes > kNodeMessageBytesMax) {
    return;
  }
  Route& route = *found->second;
  const std::size_t bytes = body.bytes.size() + kTaskBytes;
  route.waiting_bytes += bytes;
  route.queue.post([&route, from, bytes, message = std::move(body)] {
    route.waiting_bytes -= bytes;
    route.handle(from, message);
  });
}

}  // namespace weir::log

#include "runtime/lane/tenant_backlogs.h"

#include <iterator>

namespace weir::internal {
namespace {

template <class Map>
auto tenants_of(Map& map, std::uint32_t partition) {
  return std::pair(map.lower_bound({partition, 0}), map.lower_bound({partition + 1, 0}));
}

}  // namespace

void TenantBacklogs::charge(Key key, std::uint64_t bytes) {
  bytes = std::max(bytes, record_bytes_min_);
  held_[key] += bytes;
  bytes_ += bytes;
}

void TenantBacklogs::discharge(Key key, std::uint64_t bytes) {
  bytes = std::max(bytes, record_bytes_min_);
  bytes_ -= bytes;
  std::uint64_t& held = held_.at(key);
  held -= bytes;
  if (held == 0) {
    held_.erase(key);
  }
}

bool TenantBacklogs::has_room(Key key) const {
  const auto held = held_.find(key);
  return held == held_.end() || held->second < assured_bytes() ||
         held->second + bytes_ < shared_bytes_;
}

bool TenantBacklogs::hold_back(Key key, std::uint64_t seq) {
  auto entry = waiting_.find(key);
  if (entry == waiting_.end()) {
    if (has_room(key)) {
      return false;
    }
    if (const auto [first, end] = tenants_of(waiting_, key.first);
        std::cmp_greater_equal(std::distance(first, end), kWaitingTenantsMax)) {
      return false;
    }
    entry = waiting_.try_emplace(key).first;
  }
  entry->second.push_back(seq);
  ++records_;
  return true;
}

std::optional<TenantBacklogs::Key> TenantBacklogs::next_hungry() {
  auto next = waiting_.upper_bound(served_);
  for (std::size_t left = waiting_.size(); left > 0; --left, ++next) {
    next = next == waiting_.end() ? waiting_.begin() : next;
    if (has_room(next->first)) {
      served_ = next->first;
      return served_;
    }
  }
  return std::nullopt;
}

std::uint64_t TenantBacklogs::pop(Key key) {
  std::deque<std::uint64_t>& sequences = waiting_.at(key);
  const std::uint64_t seq = sequences.front();
  sequences.pop_front();
  --records_;
  if (sequences.empty()) {
    waiting_.erase(key);
  }
  return seq;
}

std::size_t TenantBacklogs::records(std::uint32_t partition) const {
  std::size_t count = 0;
  for (auto [tenant, end] = tenants_of(waiting_, partition); tenant != end; ++tenant) {
    count += tenant->second.size();
  }
  return count;
}

std::size_t TenantBacklogs::drop(std::uint32_t partition) {
  const std::size_t count = records(partition);
  const auto [first, end] = tenants_of(waiting_, partition);
  waiting_.erase(first, end);
  records_ -= count;
  return count;
}

}  // namespace weir::internal

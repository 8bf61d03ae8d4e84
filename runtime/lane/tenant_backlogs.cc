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

bool TenantBacklogs::may_begin_to_wait(Key key) const {
  if (has_room(key)) {
    return false;
  }
  const auto [first, end] = tenants_of(waiting_, key.first);
  return std::cmp_less(std::distance(first, end), kWaitingTenantsMax);
}

bool TenantBacklogs::hold_back(Key key, std::uint64_t session, std::uint64_t seq) {
  if (const auto sessions = sessions_.find(key.first); sessions != sessions_.end()) {
    if (const auto known = sessions->second.find(session); known != sessions->second.end()) {
      key.second = known->second.tenant;
    }
  }
  if (!waiting_.contains(key) && !may_begin_to_wait(key)) {
    return false;
  }
  waiting_[key].push_back(seq);
  WaitingSession& entry = sessions_[key.first][session];
  entry = {.tenant = key.second, .records = entry.records + 1};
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

void TenantBacklogs::pop(Key key, std::uint64_t session) {
  std::deque<std::uint64_t>& sequences = waiting_.at(key);
  sequences.pop_front();
  --records_;
  if (sequences.empty()) {
    waiting_.erase(key);
  }
  WaitingSessions& sessions = sessions_.at(key.first);
  if (--sessions.at(session).records == 0) {
    sessions.erase(session);
  }
  if (sessions.empty()) {
    sessions_.erase(key.first);
  }
}

std::uint64_t TenantBacklogs::index_bytes() const {
  constexpr std::uint64_t kSessionBytes = 64;  // its node and buckets
  std::uint64_t bytes = records_ * sizeof(std::uint64_t);
  for (const auto& [partition, sessions] : sessions_) {
    bytes += sessions.size() * kSessionBytes;
  }
  return bytes;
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
  sessions_.erase(partition);
  records_ -= count;
  return count;
}

}  // namespace weir::internal

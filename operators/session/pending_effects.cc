#include "operators/session/pending_effects.h"

#include <numeric>
#include <utility>

namespace weir::internal {

namespace {

// Of an entry of the map beside what it holds.
constexpr std::size_t kEntryBytes = 48;

NullableBytes view_of(const std::optional<std::string>& bytes) {
  return bytes.has_value() ? NullableBytes(*bytes) : NullableBytes();
}

}  // namespace

RecordRef OutputRecord::ref() const {
  return {.key = view_of(key),
          .value = view_of(value),
          .timestamp = timestamp,
          .headers = headers.view()};
}

RecordRef StateWrite::ref() const {
  return {.key = ByteView(key), .value = view_of(value), .timestamp = timestamp, .headers = {}};
}

std::size_t RecordEffects::bytes() const {
  const std::size_t sent = std::accumulate(
      outputs.begin(), outputs.end(), std::size_t{0}, [](std::size_t sum, const auto& output) {
        return sum + sizeof(output) + view_of(output.key).size() + view_of(output.value).size() +
               output.headers.view().encoded().size();
      });
  return std::accumulate(state.begin(), state.end(), sent + sizeof(*this) + kEntryBytes,
                         [](std::size_t sum, const auto& write) {
                           return sum + sizeof(write) + write.key.size() +
                                  view_of(write.value).size();
                         });
}

void PendingEffects::add(Offset offset, RecordEffects effects) {
  if (effects.outputs.empty() && effects.state.empty()) {
    return;
  }
  bytes_.fetch_add(effects.bytes(), std::memory_order_relaxed);
  const MutexLock lock(mutex_);
  const auto [kept, is_new] = records_.try_emplace(offset);
  if (!is_new) {
    bytes_.fetch_sub(kept->second.bytes(), std::memory_order_relaxed);
  }
  kept->second = std::move(effects);
}

PendingEffects::Records PendingEffects::take(const CommitReach& reach) {
  Records taken;
  const MutexLock lock(mutex_);
  for (auto at = records_.begin(); at != records_.end();) {
    const bool is_below = at->first < reach.end;
    if (!is_below && (!reach.ahead.has_value() || at->first > reach.ahead->last())) {
      break;
    }
    const auto next = std::next(at);
    if (is_below || reach.ahead->contains(at->first, at->second.lane_hash)) {
      taken.insert(taken.end(), records_.extract(at));
    }
    at = next;
  }
  return taken;
}

void PendingEffects::put_back(Records records) {
  const MutexLock lock(mutex_);
  records_.merge(records);
}

void PendingEffects::settle(const Records& records) {
  std::size_t bytes = 0;
  for (const auto& [offset, effects] : records) {
    bytes += effects.bytes();
  }
  bytes_.fetch_sub(bytes, std::memory_order_relaxed);
}

void PendingEffects::begin(Offset offset) {
  const MutexLock lock(mutex_);
  running_.emplace(offset, false);
}

bool PendingEffects::skip(Offset offset) {
  const MutexLock lock(mutex_);
  if (const auto found = running_.find(offset); found != running_.end()) {
    found->second = true;
    return true;
  }
  return !records_.contains(offset);
}

bool PendingEffects::end(Offset offset) {
  const MutexLock lock(mutex_);
  const auto found = running_.extract(offset);
  return found.empty() || !found.mapped();
}

}  // namespace weir::internal

#include "operators/session/pending_effects.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <unordered_set>
#include <utility>

namespace weir::internal {

namespace {

// Of an entry of the map beside what it holds.
constexpr std::size_t kEntryBytes = 48;
constexpr std::size_t kSkippedMax = 65'536;
constexpr std::int64_t kFirstStepKey = INT64_MIN / 2;

NullableBytes view_of(const std::optional<std::string>& bytes) {
  return bytes.has_value() ? NullableBytes(*bytes) : NullableBytes();
}

// Takes the records from offset 0 to `end` without visiting them, by moving the others instead.
// Takes nothing if the others may be more.
PendingEffects::Records take_majority(PendingEffects::Records& records, Offset end) {
  PendingEffects::Records taken;
  const auto first = records.lower_bound(Offset(0));
  if (first == records.end() ||
      records.rbegin()->first.value() - end.value() >= end.value() - first->first.value()) {
    return taken;
  }
  taken.swap(records);
  while (taken.begin() != first) {
    records.insert(records.end(), taken.extract(taken.begin()));
  }
  for (auto at = taken.lower_bound(end); at != taken.end();) {
    records.insert(records.end(), taken.extract(at++));
  }
  return taken;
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

std::size_t OutputRecord::bytes() const {
  return sizeof(*this) + view_of(key).size() + view_of(value).size() +
         headers.view().encoded().size();
}

std::size_t StateWrite::bytes() const {
  return sizeof(*this) + kEntryBytes + key.size() + view_of(value).size();
}

std::size_t RecordEffects::bytes() const {
  std::size_t sum = sizeof(*this) + kEntryBytes;
  for (const OutputRecord& output : outputs) {
    sum += output.bytes();
  }
  for (const StateWrite& write : state) {
    sum += write.bytes();
  }
  return sum;
}

void PendingEffects::insert(Offset offset, RecordEffects effects) {
  RecordEffects& kept = records_.try_emplace(records_.end(), offset)->second;
  if (kept.sequence != 0) {
    forget(kept);
  }
  kept = std::move(effects);
  kept.sequence = ++sequence_;
  std::size_t total = state_bytes();
  for (StateWrite& write : kept.state) {
    write.is_latest = true;
    total += write.bytes();
    if (const auto [at, is_new] = latest_.try_emplace(write.key, &write); !is_new) {
      auto node = latest_.extract(at);
      node.mapped()->is_latest = false;
      total -= node.mapped()->bytes();
      node.key() = write.key;
      node.mapped() = &write;
      latest_.insert(std::move(node));
    }
  }
  state_bytes_.store(total, std::memory_order_relaxed);
  set_bytes(bytes() + kept.bytes());
}

void PendingEffects::forget(RecordEffects& effects) {
  for (StateWrite& write : effects.state) {
    if (std::exchange(write.is_latest, false)) {
      latest_.erase(write.key);
      state_bytes_.store(state_bytes() - write.bytes(), std::memory_order_relaxed);
    }
  }
  set_bytes(bytes() - effects.bytes());
}

// The charge moves in steps, because the workers of all partitions share its counter.
void PendingEffects::set_bytes(std::size_t bytes) {
  constexpr std::size_t kStepBytes = 16U << 10U;
  bytes_.store(bytes, std::memory_order_relaxed);
  charge_.set(bytes / kStepBytes * kStepBytes);
}

bool PendingEffects::is_full(std::size_t bytes_max) const {
  constexpr std::size_t kAlwaysAllowedBytes = 256U << 10U;
  return bytes() >= bytes_max ||
         (bytes() >= kAlwaysAllowedBytes && MemoryBudget::process().is_full(MemoryUse::kSessions));
}

bool PendingEffects::add(Offset offset, RecordEffects effects) {
  const MutexLock lock(mutex_);
  if (skipped_.erase(offset) > 0) {
    return false;
  }
  insert(offset, std::move(effects));
  return true;
}

bool PendingEffects::add_skipped(Offset offset, RecordEffects effects) {
  const MutexLock lock(mutex_);
  if (records_.contains(offset) || taken_.contains(offset, effects)) {
    return false;
  }
  if (skipped_.size() == kSkippedMax) {
    skipped_.erase(skipped_.begin());
  }
  skipped_.insert(offset);
  insert(offset, std::move(effects));
  return true;
}

bool PendingEffects::add_step(Offset offset, RecordEffects effects) {
  const MutexLock lock(mutex_);
  if (skipped_.erase(offset) > 0) {
    return false;
  }
  effects.step_of = offset;
  insert(Offset(kFirstStepKey + static_cast<std::int64_t>(sequence_)), std::move(effects));
  return true;
}

void PendingEffects::seal(std::uint64_t sequence) {
  const MutexLock lock(mutex_);
  sealed_ = sequence;
}

std::uint64_t PendingEffects::sequence() const {
  const MutexLock lock(mutex_);
  return sequence_;
}

void PendingEffects::take_steps(const CommitReach& reach, Records& taken) {
  const auto first_record = records_.lower_bound(Offset(0));
  if (first_record == records_.begin()) {
    return;
  }
  std::unordered_map<std::uint64_t, Offset> first_left;  // by lane hash
  for (auto at = first_record; at != records_.end(); ++at) {
    first_left.try_emplace(at->second.lane_hash, at->first);
  }
  for (auto at = records_.begin(); at != first_record;) {
    const auto next = std::next(at);
    const RecordEffects& step = at->second;
    const auto left = first_left.find(step.lane_hash);
    const bool is_first = left == first_left.end() || left->second >= step.step_of;
    if (reach.contains(step.step_of, step) || (is_first && step.sequence <= sealed_)) {
      taken.insert(records_.extract(at));
    }
    at = next;
  }
}

bool PendingEffects::read(StateWrite& entry) const {
  const MutexLock lock(mutex_);
  const auto found = latest_.find(entry.key);
  if (found == latest_.end()) {
    return false;
  }
  entry.value = found->second->value;
  entry.timestamp = found->second->timestamp;
  return true;
}

bool PendingEffects::splits_batch(const CommitReach& reach) const {
  const MutexLock lock(mutex_);
  return std::ranges::any_of(records_, [&](const auto& entry) {
    const auto& [first, effects] = entry;
    return effects.batch_last != kNoOffset &&
           reach.contains(first, effects) != reach.contains(effects.batch_last, effects);
  });
}

PendingEffects::Records PendingEffects::take(CommitReach reach) {
  const Offset last =
      reach.ahead.has_value() ? std::max(reach.end, reach.ahead->last()) : reach.end;
  const MutexLock lock(mutex_);
  Records taken = take_majority(records_, reach.end);
  for (auto at = records_.lower_bound(Offset(0)); at != records_.end() && at->first <= last;) {
    const auto next = std::next(at);
    if (reach.contains(at->first, at->second)) {
      taken.insert(taken.end(), records_.extract(at));
    }
    at = next;
  }
  take_steps(reach, taken);
  taken_ = std::move(reach);
  return taken;
}

void PendingEffects::put_back(Records records) {
  const MutexLock lock(mutex_);
  records_.merge(records);
  for (auto& [offset, replaced] : records) {
    forget(replaced);
  }
}

void PendingEffects::settle(Records records) {
  const MutexLock lock(mutex_);
  for (auto& [offset, effects] : records) {
    forget(effects);
  }
}

std::vector<RecordRef> last_writes(const PendingEffects::Records& records) {
  // Unordered null sessions share their state, so the order of offsets is not enough.
  std::vector<std::pair<std::uint64_t, std::span<const StateWrite>>> ordered;
  ordered.reserve(records.size());
  for (const auto& [offset, effects] : records) {
    if (!effects.state.empty()) {
      ordered.emplace_back(effects.sequence, effects.state);
    }
  }
  const auto sequence = [](const auto& writes) { return writes.first; };
  if (!std::ranges::is_sorted(ordered, {}, sequence)) {
    std::ranges::sort(ordered, {}, sequence);
  }
  std::unordered_set<ByteView> known;
  std::vector<RecordRef> changes;
  for (std::size_t i = ordered.size(); i-- > 0;) {
    constexpr std::size_t kAhead = 8;  // other threads wrote them, so they are not in this cache
    __builtin_prefetch(ordered[i - std::min(i, kAhead)].second.data());
    for (const StateWrite& write : std::views::reverse(ordered[i].second)) {
      if (known.insert(write.key).second) {
        changes.push_back(write.ref());
      }
    }
  }
  // On a log without transactions, the mark of skips_applied must follow the values it covers.
  std::ranges::reverse(changes);
  return changes;
}

}  // namespace weir::internal

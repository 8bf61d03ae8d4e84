#include "operators/session/pending_effects.h"

#include <algorithm>
#include <ranges>
#include <unordered_set>
#include <utility>

namespace weir::internal {

namespace {

// Of a record or a write beside what it holds, with the overhead of allocations.
constexpr std::size_t kEntryBytes = 48;
constexpr std::size_t kSkippedMax = 65'536;
constexpr std::int64_t kFirstStepKey = INT64_MIN / 2;

NullableBytes view_of(const std::optional<std::string>& bytes) {
  return bytes.has_value() ? NullableBytes(*bytes) : NullableBytes();
}

bool is_step(const PendingEffects::Record& record) {
  return record.offset < Offset(0);
}

std::uint64_t bit_of(Offset offset) {
  return std::uint64_t{1} << (static_cast<std::uint64_t>(offset.value()) % 64);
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

bool PendingEffects::Offsets::insert(Offset offset) {
  std::uint64_t& word = words_[offset.value() / 64];
  return (std::exchange(word, word | bit_of(offset)) & bit_of(offset)) == 0;
}

bool PendingEffects::Offsets::contains(Offset offset) const {
  const auto found = words_.find(offset.value() / 64);
  return found != words_.end() && (found->second & bit_of(offset)) != 0;
}

void PendingEffects::insert(Offset offset, RecordEffects effects) {
  if (offset >= Offset(0) && !offsets_.insert(offset)) {
    const auto replaced = std::ranges::find(records_, offset, &Record::offset);
    forget(replaced->effects);
    records_.erase(replaced);
  }
  RecordEffects& kept = records_.emplace_back(Record{offset, std::move(effects)}).effects;
  kept.sequence = ++sequence_;
  std::size_t total = state_bytes();
  for (StateWrite& write : kept.state) {
    write.is_latest = true;
    total += write.bytes();
    if (const auto [at, is_new] = latest_.try_emplace(write.key, &write); !is_new) {
      StateWrite* const earlier = std::exchange(at->second, &write);
      earlier->is_latest = false;
      total -= earlier->bytes();
    }
  }
  state_bytes_.store(total, std::memory_order_relaxed);
  set_bytes(bytes() + kept.bytes());
}

void PendingEffects::keep(Record record) {
  if (!is_step(record)) {
    offsets_.insert(record.offset);
  }
  records_.push_back(std::move(record));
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
  if (offsets_.contains(offset) || taken_.contains(offset, effects)) {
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

std::vector<bool> PendingEffects::reached_by(const CommitReach& reach) const {
  std::vector<bool> reached;
  reached.reserve(records_.size());
  bool has_steps = false;
  for (const Record& record : records_) {
    has_steps = has_steps || is_step(record);
    reached.push_back(!is_step(record) && reach.contains(record.offset, record.effects));
  }
  if (!has_steps) {
    return reached;
  }
  std::unordered_map<std::uint64_t, Offset> first_left;  // by lane hash
  for (std::size_t i = 0; i < records_.size(); ++i) {
    if (const Record& record = records_[i]; !reached[i] && !is_step(record)) {
      Offset& first = first_left.try_emplace(record.effects.lane_hash, record.offset).first->second;
      first = std::min(first, record.offset);
    }
  }
  for (std::size_t i = 0; i < records_.size(); ++i) {
    if (is_step(records_[i])) {
      const RecordEffects& step = records_[i].effects;
      const auto left = first_left.find(step.lane_hash);
      const bool is_first = left == first_left.end() || left->second >= step.step_of;
      reached[i] = reach.contains(step.step_of, step) || (is_first && step.sequence <= sealed_);
    }
  }
  return reached;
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
  const MutexLock lock(mutex_);
  const std::vector<bool> reached = reached_by(reach);
  Records taken;
  if (std::ranges::find(reached, true) != reached.end()) {
    // The records before the first one that is left, usually almost all, stay where they are.
    taken.swap(records_);
    offsets_.clear();
    auto i = static_cast<std::size_t>(std::ranges::find(reached, false) - reached.begin());
    std::size_t count = i;
    for (; i < reached.size(); ++i) {
      if (reached[i]) {
        taken[count++] = std::move(taken[i]);
      } else {
        keep(std::move(taken[i]));
      }
    }
    taken.resize(count);
  }
  taken_ = std::move(reach);
  return taken;
}

void PendingEffects::put_back(Records records) {
  const MutexLock lock(mutex_);
  for (Record& record : records) {
    if (!is_step(record) && offsets_.contains(record.offset)) {
      forget(record.effects);
    } else {
      keep(std::move(record));
    }
  }
  std::ranges::sort(records_, {}, [](const Record& record) { return record.effects.sequence; });
}

void PendingEffects::settle(Records records) {
  const MutexLock lock(mutex_);
  for (auto& [offset, effects] : records) {
    forget(effects);
  }
}

std::vector<const OutputRecord*> ordered_outputs(const PendingEffects::Records& records) {
  std::vector<std::pair<Offset, const OutputRecord*>> ordered;
  for (const auto& [offset, effects] : records) {
    for (const OutputRecord& output : effects.outputs) {
      ordered.emplace_back(offset, &output);
    }
  }
  std::ranges::sort(ordered);  // the outputs of one record are in one array
  const auto outputs = std::views::values(ordered);
  return {outputs.begin(), outputs.end()};
}

// Unordered null sessions share their state, so the order of offsets would not be enough.
std::vector<RecordRef> last_writes(const PendingEffects::Records& records) {
  std::unordered_set<ByteView> known;
  std::vector<RecordRef> changes;
  for (std::size_t i = records.size(); i-- > 0;) {
    constexpr std::size_t kAhead = 8;  // other threads wrote them, so they are not in this cache
    __builtin_prefetch(records[i - std::min(i, kAhead)].effects.state.data());
    for (const StateWrite& write : std::views::reverse(records[i].effects.state)) {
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

#include "state/store/checkpoint_job.h"

#include "state/store/entries.h"

#include <weir/runtime/endian.h>

#include <tbb/parallel_sort.h>

#include <algorithm>
#include <exception>
#include <iterator>
#include <thread>
#include <utility>

namespace weir::state {
namespace {

// How far the keys are looked ahead when they are written in their order.
constexpr std::size_t kKeysAhead = 8;
constexpr std::size_t kSortedPrefixBytesMax = 128;

ByteView key_of(const KeyValueStore::Entry& entry) {
  return KeyValueStore::key(entry);
}

}  // namespace

CheckpointJob::CheckpointJob(CheckpointStore& store, std::vector<Entry*> entries,
                             std::uint8_t generation, const StorePosition& position,
                             bool flush_only)
    : store_(store),
      entries_(std::move(entries)),
      generation_(generation),
      position_(position),
      flush_only_(flush_only) {}

void CheckpointJob::run_if_waiting() {
  Stage expected = Stage::kWaiting;
  if (!stage_.compare_exchange_strong(expected, Stage::kRunning)) {
    return;
  }
  try {
    result_ = build();
  } catch (const std::exception& problem) {
    result_ = Error(Errc::kInternal, std::string("building a checkpoint: ") + problem.what());
  }
  const MutexLock lock(mutex_);
  stage_.store(Stage::kDone, std::memory_order_release);
  finished_.notify_all();
}

bool CheckpointJob::cancel() {
  Stage expected = Stage::kWaiting;
  return stage_.compare_exchange_strong(expected, Stage::kCancelled);
}

void CheckpointJob::wait() {
  const MutexLock lock(mutex_);
  while (!done()) {
    finished_.wait(mutex_);
  }
}

void CheckpointJob::Copies::add(const Entry& entry) {
  Frozen copy{.prefix = key_prefix(key_of(entry)), .entry = &entry};
  const NullableBytes value = KeyValueStore::committed_value(entry);
  if (!value.is_null()) {
    copy.size = sizeof(Timestamp) + value.size();
    char* const stored = static_cast<char*>(values.allocate(copy.size, 1));
    store_be(stored, KeyValueStore::committed_timestamp(entry));
    value.view().copy(stored + sizeof(Timestamp), value.size());
    copy.value = stored;
  } else {
    has_deletes = true;
  }
  frozen.push_back(copy);
}

void CheckpointJob::preserve(Entry& entry) {
  std::uint8_t expected = generation_;
  if (entry.dirty.compare_exchange_strong(expected, Entry::kBusy, std::memory_order_acquire)) {
    preserved_.add(entry);
    entry.dirty.store(Entry::kClean, std::memory_order_release);
    return;
  }
  while (expected == Entry::kBusy) {
    std::this_thread::yield();
    expected = entry.dirty.load(std::memory_order_acquire);
  }
}

void CheckpointJob::copy_frozen() {
  built_.frozen.reserve(entries_.size());
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    prefetch_behind(entries_, i);
    Entry* entry = entries_[i];
    std::uint8_t expected = generation_;
    if (entry->dirty.compare_exchange_strong(expected, Entry::kBusy, std::memory_order_acquire)) {
      built_.add(*entry);
      entry->dirty.store(Entry::kClean, std::memory_order_release);
      continue;
    }
    // The acquiring reads here are what makes preserved_ readable below.
    while (expected == Entry::kBusy) {
      std::this_thread::yield();
      expected = entry->dirty.load(std::memory_order_acquire);
    }
  }
}

// Requires: the keys are equal before `key_offset`, and the prefixes start there. Keys with equal
// prefixes are sorted by their next bytes, so that a key is read once per round instead of once per
// comparison.
// The recursion has at most kSortedPrefixBytesMax / sizeof(KeyPrefix) levels.
void CheckpointJob::sort(std::span<Frozen> copies, std::size_t key_offset) {
  tbb::parallel_sort(copies.begin(), copies.end(),
                     [](const Frozen& a, const Frozen& b) { return a.prefix < b.prefix; });
  const std::size_t next_offset = key_offset + sizeof(KeyPrefix);
  for (auto first = copies.begin(); first != copies.end();) {
    const auto last = std::find_if(
        first, copies.end(), [&](const Frozen& copy) { return copy.prefix != first->prefix; });
    const std::span<Frozen> ties(std::exchange(first, last), last);
    if (ties.size() <= 2 || next_offset >= kSortedPrefixBytesMax) {
      std::ranges::sort(ties, {}, [](const Frozen& copy) { return key_of(*copy.entry); });
      continue;
    }
    for (Frozen& copy : ties) {
      const ByteView key = key_of(*copy.entry);
      copy.prefix = key_prefix(key.substr(std::min(next_offset, key.size())));
    }
    sort(ties, next_offset);
  }
}

Status CheckpointJob::build() {
  if (flush_only_) {
    return store_.flush();
  }
  copy_frozen();
  std::vector<Frozen>& frozen = built_.frozen;
  frozen.insert(frozen.end(), preserved_.frozen.begin(), preserved_.frozen.end());
  sort(frozen, 0);

  std::size_t at = 0;
  const auto next = [&](StoreChange& change) {
    if (at == frozen.size()) {
      return false;
    }
    if (at + (2 * kKeysAhead) < frozen.size()) {
      __builtin_prefetch(frozen[at + (2 * kKeysAhead)].entry);
      const Frozen& ahead = frozen[at + kKeysAhead];
      __builtin_prefetch(key_of(*ahead.entry).data());
      __builtin_prefetch(ahead.value);
    }
    const Frozen& copy = frozen[at++];
    change.key = key_of(*copy.entry);
    change.value =
        copy.value == nullptr ? NullableBytes() : NullableBytes(ByteView(copy.value, copy.size));
    return true;
  };
  Status ingested = store_.ingest(next, position_);
  has_deletes_ = built_.has_deletes || preserved_.has_deletes;
  built_.frozen = std::vector<Frozen>();
  built_.values.release();
  return ingested;
}

}  // namespace weir::state

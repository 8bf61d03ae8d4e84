#include "state/spill/spilled_checkpoint.h"
#include "state/store/checkpoint_job.h"
#include "state/store/cold_rows.h"
#include "state/store/ordered_index.h"
#include "state/store/store_memory.h"

#include <weir/state/key_value_store.h>
#include <weir/state/row_key.h>

#include <fmt/core.h>

#include <algorithm>

// Keeps a store within its limits: evicts rows, asks for commits and forces checkpoints.

namespace weir::state {
namespace {

// The lists of changed, pending, dirty and free entries.
constexpr std::size_t kListBytesPerEntry = 24;
// An item of the OrderedIndex, with room for merging its runs.
constexpr std::size_t kOrderBytesPerEntry = 40;
constexpr std::size_t kCompactedBytesMin = 128U << 10U;

}  // namespace

std::size_t KeyValueStore::resident_bytes() const {
  const std::size_t per_entry = kListBytesPerEntry + (index_->active() ? kOrderBytesPerEntry : 0);
  return bytes_used() + (live_entries_ * per_entry) + cold_->bytes();
}

bool KeyValueStore::is_above(std::size_t eighths, std::size_t more) const {
  const auto part = [&](std::size_t limit) { return limit - (limit / 8 * (8 - eighths)); };
  return bytes_used() + more > part(options_.hot_bytes_max) ||
         resident_bytes() + more > part(allowance_);
}

std::size_t KeyValueStore::refuse_above() const {
  constexpr std::size_t kSlack = 1U << 20U;
  return options_.mode == StoreMode::kMemory
             ? options_.hot_bytes_max
             : (2 * std::min(options_.hot_bytes_max, SIZE_MAX / 4)) + kSlack;
}

Error KeyValueStore::no_space() const {
  const std::string_view advice =
      options_.mode == StoreMode::kMemory
          ? "raise weir.store.hot.max.bytes or use weir.store.mode=hot"
          : "commit more often, see why checkpoints fail, or raise weir.store.hot.max.bytes";
  return Error(Errc::kNoSpace,
               fmt::format("store {} holds {} bytes in memory, its bound is {}; {}", options_.name,
                           bytes_used(), options_.hot_bytes_max, advice));
}

void KeyValueStore::renew_lease() {
  spill_bytes_ = spilled_checkpoints_ == nullptr ? 0 : spilled_checkpoints_->bytes();
  const std::size_t unused = free_.size() * sizeof(Entry);
  const MemoryLease::Grant grant =
      lease_->renew(resident_bytes() + unused, uses_ + queries_.load(std::memory_order_relaxed));
  allowance_ = grant.allowance;
  renew_at_ = grant.renew_at;
}

// Starts copying rows to the spill file, whose index holds more rows for its memory than the table.
// With their tolerances, that index and the filters leave the table a quarter of the limit.
void KeyValueStore::limit_spill() {
  if (spilled_checkpoints_ != nullptr) {
    spilled_checkpoints_->set_bytes_max(
        (memory_limit() - std::min(memory_limit(), cold_->bytes())) / 8 * 5);
    spill_bytes_ = spilled_checkpoints_->bytes();
  }
}

Status KeyValueStore::room_for(std::size_t bytes) {
  if (bytes_used() + bytes <= options_.hot_bytes_max && resident_bytes() + bytes <= renew_at_)
      [[likely]] {
    return {};
  }
  // Once per scope: what is not evictable now stays so until the next promote().
  if (!early_commit_) {
    renew_lease();
    if (options_.mode != StoreMode::kDirect && is_above(8, bytes)) {
      finish_checkpoint();
      evict();
      renew_lease();
    }
  }
  if (!is_above(8, bytes)) {
    return {};
  }
  early_commit_ = true;
  return bytes_used() + bytes > refuse_above() ? no_space() : Status();
}

bool KeyValueStore::evictable(const Entry& entry) const {
  if ((entry.flags & (kLive | kPending)) != kLive || entry.open_size != kNone ||
      entry.touched == scope_epoch_ || entry.dirty.load(std::memory_order_acquire) != kClean) {
    return false;
  }
  // Without a checkpoint behind it only the memory of an absent key can go.
  return options_.mode == StoreMode::kHot || entry.committed_size == kNull;
}

// CLOCK: what was used since the hand last came by gets a second chance. Not while a checkpoint
// runs: what it has copied is clean but not in the checkpoint yet.
void KeyValueStore::evict(std::size_t eighths) {
  if (job_ != nullptr) {
    return;
  }
  const internal::FairMutex::Lock latch(latch_);
  const std::size_t filter_bytes_max = memory_limit() / 8;
  if (retention_ != nullptr) {
    cold_->forget_before(time_before(observed_time_, options_.schema.retention_ms));
  }
  cold_->shrink_to(std::max(filter_bytes_max / 2 * 3, ColdRows::kBytesMin));
  limit_spill();
  std::size_t evicted = 0;
  for (std::uint64_t steps = 0; steps < 2ULL * next_index_ && is_above(eighths); ++steps) {
    const std::uint32_t index = clock_hand_;
    clock_hand_ = clock_hand_ + 1 == next_index_ ? 0 : clock_hand_ + 1;
    if (constexpr std::uint32_t kAhead = 8; index + kAhead < next_index_) {
      __builtin_prefetch(&slots_[entry_at(index + kAhead)->tag & slot_mask_], 1);
    }
    Entry& entry = *entry_at(index);
    if (!evictable(entry)) {
      continue;
    }
    if ((entry.flags & kReferenced) != 0) {
      entry.flags &= static_cast<std::uint8_t>(~kReferenced);
      continue;
    }
    if (entry.committed_size != kNull) {
      complete_ = false;
      const ColdKey cold = cold_key(key(entry));
      cold_->add(cold.hash, cold.time, filter_bytes_max);
    }
    release(index);
    ++evicted;
  }
  if (evicted > 0) {
    metrics_.evictions.add(evicted);
    ++checkpoint_version_;
    index_->purge();
  }
}

// Evicts first, then makes entries evictable by a checkpoint, for which it waits only above the
// limit. Requires: the commit scope has used no key.
void KeyValueStore::relieve() {
  renew_lease();
  const std::size_t before = resident_bytes();
  if (options_.mode == StoreMode::kHot && is_above(8)) {
    finish_checkpoint();
    evict();
    if (is_above(8) && !dirty_.empty()) {
      remember(start_checkpoint());
      finish_checkpoint();
      renew_lease();
      evict();
    }
  } else if (options_.mode == StoreMode::kHot && job_ == nullptr &&
             dirty_bytes_ > (memory_limit() - std::min(memory_limit(), spill_bytes_)) / 2) {
    limit_spill();
    remember(start_checkpoint());
  }
  if (job_ == nullptr &&
      free_.size() * sizeof(Entry) > std::max(kCompactedBytesMin, memory_limit() / 8)) {
    compact();
  }
  if (resident_bytes() != before) {
    renew_lease();
  }
  publish_metrics();
}

void KeyValueStore::yield_memory() {
  if (uses_ == uses_before_scope_ && scope_.empty() && pending_.empty() &&
      !has_failed_checkpoint_ && lease_->is_recalled()) {
    relieve();
  }
}

}  // namespace weir::state

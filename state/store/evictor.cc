#include "state/store/evictor.h"

#include "state/spill/spilled_checkpoint.h"
#include "state/store/checkpointer.h"
#include "state/store/cold_rows.h"
#include "state/store/ordered_index.h"

#include <weir/state/row_key.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::state {
namespace {

// The lists of changed, pending, dirty and free entries.
constexpr std::size_t kListBytesPerEntry = 24;
// An item of the OrderedIndex, with room for merging its runs.
constexpr std::size_t kOrderBytesPerEntry = 40;
constexpr std::size_t kCompactedBytesMin = 128U << 10U;

}  // namespace

Evictor::Evictor(KeyValueStore& store)
    : store_(store),
      options_(store.options()),
      lease_(StoreMemory::process(),
             options_.yields_memory && options_.mode != StoreMode::kMemory) {}

std::size_t Evictor::resident_bytes() const {
  const std::size_t per_entry =
      kListBytesPerEntry + (store_.index_->active() ? kOrderBytesPerEntry : 0);
  return store_.bytes_used() + (store_.table_.size() * per_entry) + store_.cold_->bytes();
}

bool Evictor::is_above(std::size_t eighths, std::size_t more) const {
  const auto part = [&](std::size_t limit) { return limit - (limit / 8 * (8 - eighths)); };
  return store_.bytes_used() + more > part(options_.hot_bytes_max) ||
         resident_bytes() + more > part(allowance_);
}

std::size_t Evictor::refuse_above() const {
  constexpr std::size_t kSlack = 1U << 20U;
  return options_.mode == StoreMode::kMemory
             ? options_.hot_bytes_max
             : (2 * std::min(options_.hot_bytes_max, SIZE_MAX / 4)) + kSlack;
}

Error Evictor::no_space() const {
  const std::string_view advice =
      options_.mode == StoreMode::kMemory
          ? "raise weir.store.hot.max.bytes or use weir.store.mode=hot"
          : "commit more often, see why checkpoints fail, or raise weir.store.hot.max.bytes";
  return Error(Errc::kNoSpace,
               fmt::format("store {} holds {} bytes in memory, its bound is {}; {}", options_.name,
                           store_.bytes_used(), options_.hot_bytes_max, advice));
}

void Evictor::renew_lease() {
  spill_bytes_ =
      store_.checkpointer_->spill() == nullptr ? 0 : store_.checkpointer_->spill()->bytes();

  const MemoryLease::Grant grant =
      lease_.renew(resident_bytes() + store_.table_.free_bytes(),
                   store_.uses_ + store_.queries_.load(std::memory_order_relaxed));
  allowance_ = grant.allowance;
  renew_at_ = grant.renew_at;
}

// Starts copying rows to the spill file, whose index holds more rows for its memory than the table.
// With their tolerances, that index and the filters leave the table a quarter of the limit.
void Evictor::limit_spill() {
  if (store_.checkpointer_->spill() != nullptr) {
    store_.checkpointer_->spill()->set_bytes_max(
        (store_.memory_limit() - std::min(store_.memory_limit(), store_.cold_->bytes())) / 8 * 5);
    spill_bytes_ = store_.checkpointer_->spill()->bytes();
  }
}

Status Evictor::room_for(std::size_t bytes) {
  if (store_.bytes_used() + bytes <= options_.hot_bytes_max &&
      resident_bytes() + bytes <= renew_at_) [[likely]] {
    return {};
  }
  // Once per scope: what is not evictable now stays so until the next promote().
  if (!store_.early_commit_) {
    renew_lease();
    if (options_.mode != StoreMode::kDirect && is_above(8, bytes)) {
      store_.checkpointer_->finish();
      evict();
      renew_lease();
    }
  }
  if (!is_above(8, bytes)) {
    return {};
  }
  store_.early_commit_ = true;
  return store_.bytes_used() + bytes > refuse_above() ? no_space() : Status();
}

bool Evictor::is_evictable(const Entry& entry) const {
  if ((entry.flags & (Entry::kLive | Entry::kPending)) != Entry::kLive ||
      entry.open_size != Entry::kNone || entry.touched == store_.scope_epoch_ ||
      entry.dirty.load(std::memory_order_acquire) != Entry::kClean) {
    return false;
  }
  // Without a checkpoint behind it only the memory of an absent key can go.
  return options_.mode == StoreMode::kHot || entry.committed_size == Entry::kNull;
}

// CLOCK: what was used since the hand last came by gets a second chance. Not while a checkpoint
// runs: what it has copied is clean but not in the checkpoint yet.
void Evictor::evict(std::size_t eighths) {
  if (store_.checkpointer_->is_running()) {
    return;
  }
  const internal::FairMutex::Lock latch(store_.latch_);
  const std::size_t filter_bytes_max = store_.memory_limit() / 8;
  if (store_.retention_ != nullptr) {
    store_.cold_->forget_before(time_before(store_.observed_time_, options_.schema.retention_ms));
  }
  store_.cold_->shrink_to(std::max(filter_bytes_max / 2 * 3, ColdRows::kBytesMin));
  limit_spill();
  std::size_t evicted = 0;
  for (std::uint64_t steps = 0; steps < 2ULL * store_.table_.end_index() && is_above(eighths);
       ++steps) {
    const std::uint32_t index = clock_hand_;
    clock_hand_ = clock_hand_ + 1 == store_.table_.end_index() ? 0 : clock_hand_ + 1;
    if (constexpr std::uint32_t kAhead = 8; index + kAhead < store_.table_.end_index()) {
      store_.table_.prefetch_slot(*store_.table_.at(index + kAhead));
    }
    Entry& entry = *store_.table_.at(index);
    if (!is_evictable(entry)) {
      continue;
    }
    if ((entry.flags & Entry::kReferenced) != 0) {
      entry.clear_flag(Entry::kReferenced);
      continue;
    }
    if (entry.committed_size != Entry::kNull) {
      store_.complete_ = false;
      const auto cold = store_.cold_key(entry.key_view());
      store_.cold_->add(cold.hash, cold.time, filter_bytes_max);
    }
    store_.release(index);
    ++evicted;
  }
  if (evicted > 0) {
    store_.metrics_.evictions.add(evicted);
    ++store_.checkpoint_version_;
    store_.index_->purge();
  }
}

// Evicts first, then makes entries evictable by a checkpoint, for which it waits only above the
// limit. Requires: the commit scope has used no key.
void Evictor::relieve() {
  renew_lease();
  const std::size_t before = resident_bytes();
  if (options_.mode == StoreMode::kHot && is_above(8)) {
    store_.checkpointer_->finish();
    evict();
    if (is_above(8) && store_.checkpointer_->has_dirty()) {
      store_.checkpointer_->remember(store_.checkpointer_->start(store_.changelog_begun_));
      store_.checkpointer_->finish();
      renew_lease();
      evict();
    }
  } else if (options_.mode == StoreMode::kHot && !store_.checkpointer_->is_running() &&
             store_.checkpointer_->dirty_bytes() >
                 (store_.memory_limit() - std::min(store_.memory_limit(), spill_bytes_)) / 2) {
    limit_spill();
    store_.checkpointer_->remember(store_.checkpointer_->start(store_.changelog_begun_));
  }
  if (!store_.checkpointer_->is_running() &&
      store_.table_.free_bytes() > std::max(kCompactedBytesMin, store_.memory_limit() / 8)) {
    store_.compact();
  }
  if (resident_bytes() != before) {
    renew_lease();
  }
  store_.publish_metrics();
}

void Evictor::on_scope_closed() {
  uses_before_scope_ = store_.uses_;
  relieve();
}

void Evictor::yield_memory() {
  if (store_.uses_ == uses_before_scope_ && store_.scope_.empty() && store_.pending_.empty() &&
      !store_.checkpointer_->has_failed() && lease_.is_recalled()) {
    relieve();
  }
}

}  // namespace weir::state

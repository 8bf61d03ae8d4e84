#include "state/store/checkpoint_job.h"
#include "state/store/entries.h"
#include "state/store/large_values.h"
#include "state/store/ordered_index.h"
#include "state/store/radix_sort.h"
#include "state/store/row_codec.h"
#include "state/timed/key_index.h"
#include "state/timed/retention.h"

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

// The commit scope: plain reads and writes, emission, changelog, promote and drop.

namespace weir::state {
namespace {

constexpr std::size_t kChangelogBatch = 512;
constexpr std::size_t kPromoteSlice = 1024;

}  // namespace

Status KeyValueStore::put(ByteView key, NullableBytes value, Timestamp timestamp) {
  WEIR_TRY_ASSIGN(Entry * entry, find_or_load(key, hash(key)));
  return put(entry, value, timestamp);
}

Result<NullableValue> KeyValueStore::get(ByteView key) {
  WEIR_TRY_ASSIGN(const Entry* entry, find_or_load(key, hash(key)));
  return read(*entry, ReadView::kOpenScope);
}

Result<NullableValue> KeyValueStore::peek(ByteView key) {
  if (const Entry* entry = find(key, hash(key)); entry != nullptr) {
    return read(*entry, ReadView::kOpenScope);
  }
  return may_be_checkpointed() && may_be_cold(cold_key(key))
             ? get(key)
             : Result<NullableValue>(NullableValue());
}

void KeyValueStore::set_changelog_headers(const Entry* entry, HeadersView headers) {
  codec_->set_headers(entry, headers);
  early_commit_ = early_commit_ || codec_->header_bytes() > memory_limit() / 4;
}

NullableValue KeyValueStore::read(const Entry& entry, ReadView view) const {
  const bool through_scope = view == ReadView::kOpenScope || promoting_;
  const NullableBytes bytes = through_scope ? value(entry) : committed_value(entry);
  if (bytes.is_null()) {
    return std::nullopt;
  }
  return ValueView{bytes.view(), through_scope ? timestamp(entry) : committed_timestamp(entry)};
}

Result<std::optional<OwnedValue>> KeyValueStore::get_committed(ByteView key) {
  const internal::FairMutex::Lock latch(latch_);
  queries_.fetch_add(1, std::memory_order_relaxed);
  if (const Entry* entry = lookup(key, hash(key)); entry != nullptr) {
    const NullableValue found = read(*entry, ReadView::kCommitted);
    if (!found.has_value()) {
      return std::optional<OwnedValue>();
    }
    return std::optional<OwnedValue>(OwnedValue{std::string(found->value), found->timestamp});
  }
  if (!may_be_checkpointed() || !may_be_cold(cold_key(key))) {
    return std::optional<OwnedValue>();
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> stored, checkpoints_->get(key));
  if (!stored.has_value()) {
    return std::optional<OwnedValue>();
  }
  if (stored->size() < sizeof(Timestamp)) {
    return short_value(stored->size());
  }
  return std::optional<OwnedValue>(
      OwnedValue{stored->substr(sizeof(Timestamp)), load_be<Timestamp>(stored->data())});
}

std::vector<KeyValueStore::Entry*> KeyValueStore::take_pending() {
  // Sorted beside the entries, which are all over memory.
  std::vector<std::pair<std::uint32_t, Entry*>> order;
  order.reserve(pending_.size());
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    prefetch_behind(pending_, i);
    Entry* entry = pending_[i];
    entry->flags &= static_cast<std::uint8_t>(~kPending);
    order.emplace_back(entry->last_change, entry);
  }
  radix_sort(order, [](const auto& item) { return item.first; });
  std::vector<Entry*> entries(order.size());
  std::transform(order.begin(), order.end(), entries.begin(),
                 [](const auto& item) { return item.second; });
  pending_.clear();
  pending_bytes_ = 0;
  change_sequence_ = 0;
  return entries;
}

void KeyValueStore::renumber_pending() {
  std::sort(pending_.begin(), pending_.end(),
            [](const Entry* a, const Entry* b) { return a->last_change < b->last_change; });
  change_sequence_ = 0;
  for (Entry* entry : pending_) {
    entry->last_change = ++change_sequence_;
  }
}

void KeyValueStore::forget_pending() {
  for (Entry* entry : pending_) {
    entry->flags &= static_cast<std::uint8_t>(~kPending);
  }
  pending_.clear();
  pending_bytes_ = 0;
  change_sequence_ = 0;
}

void KeyValueStore::order_changelog(const std::function<bool(ByteView key)>& is_last) {
  std::stable_partition(scope_.begin(), scope_.end(),
                        [&](const Entry* entry) { return !is_last(key(*entry)); });
}

Status KeyValueStore::write_changelog(RecordSink& sink, SinkTopic topic, PartitionId partition) {
  if (retention_ != nullptr && options_.deletes_expired_rows && !changelog_begun_ &&
      !scope_.empty()) {
    WEIR_TRY(retention_->before_changelog());
  }
  const bool has_headers = codec_->header_bytes() > 0;
  std::array<RecordRef, kChangelogBatch> batch;
  std::size_t filled = 0;
  for (std::size_t i = 0; i < scope_.size(); ++i) {
    prefetch_behind(scope_, i);
    const Entry& entry = *scope_[i];
    batch[filled++] = {.key = key(entry),
                       .value = view(entry.open, entry.open_size),
                       .timestamp = entry.open.timestamp,
                       .headers = has_headers ? codec_->headers(&entry) : HeadersView()};
    changelog_bytes_ += batch[filled - 1].key.size() + batch[filled - 1].value.size();
    if (filled == batch.size() || i + 1 == scope_.size()) {
      // Before the call: a send that fails may have taken a part.
      changelog_begun_ = true;
      const std::span<const RecordRef> records =
          codec_->to_changelog(std::span(batch).first(filled));
      if (Status sent = records.empty() ? Status() : sink.send(topic, partition, records);
          !sent.ok()) {
        return explain_changelog_error(options_, std::move(sent).error(),
                                       std::span(scope_).subspan(i + 1 - filled, filled));
      }
      metrics_.changelog_records.add(records.size());
      filled = 0;
    }
  }
  changelog_current_ = true;
  return {};
}

Status KeyValueStore::promote(const StorePosition& after) {
  if (!pending_.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} has {} results that wait for emission; take_pending() comes "
                             "before promote()",
                             options_.name, pending_.size()));
  }
  if (changelog_begun_ && !changelog_current_) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} changed after write_changelog(); write it again before "
                             "promote()",
                             options_.name));
  }
  if (options_.mode == StoreMode::kDirect) {
    return promote_direct(after);
  }
  promote_entries();
  position_ = after;
  promoted_at_ = clock_.now();
  caught_up_ = true;
  metrics_.promotes.add(1);
  close_scope();
  return {};
}

// Queries see the whole commit from the first slice on, and wait for one slice at most.
void KeyValueStore::promote_entries() {
  if (retention_ != nullptr) {
    retention_->on_promote();
  }
  bool has_dead = false;
  for (std::size_t i = 0; i < scope_.size();) {
    const internal::FairMutex::Lock latch(latch_);
    for (const std::size_t end = std::min(scope_.size(), i + kPromoteSlice); i < end; ++i) {
      prefetch_behind(scope_, i);
      promote_entry(*scope_[i]);
      has_dead = has_dead || scope_[i]->committed_size == kNull;
    }
    promoting_ = i < scope_.size();
  }
  if (has_dead && options_.mode == StoreMode::kMemory) {
    release_deleted(scope_);
  }
}

void KeyValueStore::promote_entry(Entry& entry) {
  preserve_frozen(entry);
  const bool is_dirty = entry.dirty.load(std::memory_order_acquire) != kClean;
  if (is_dirty) {
    dirty_bytes_ -= footprint(entry);
  }
  free_value(entry.committed, entry.committed_size);
  entry.committed = entry.open;
  entry.committed_size = entry.open_size;
  entry.open_size = kNone;
  if (entry.committed_size == kNull) {
    ++deletes_;
    if (key_index_ != nullptr) {
      key_index_->update(entry);
    }
  }
  if (is_dirty) {
    dirty_bytes_ += footprint(entry);
  } else {
    mark_dirty(entry);
  }
}

Status KeyValueStore::promote_direct(const StorePosition& after) {
  std::vector<StoreChange> changes;
  changes.reserve(scope_.size());
  std::vector<std::string> stored(scope_.size());
  for (std::size_t i = 0; i < scope_.size(); ++i) {
    const Entry& entry = *scope_[i];
    const NullableBytes bytes = view(entry.open, entry.open_size);
    StoreChange change{.key = key(entry), .value = {}};
    if (!bytes.is_null()) {
      stored[i].resize(sizeof(Timestamp));
      store_be(stored[i].data(), entry.open.timestamp);
      stored[i] += bytes.view();
      change.value = ByteView(stored[i]);
    }
    changes.push_back(change);
  }
  std::sort(changes.begin(), changes.end(),
            [](const StoreChange& a, const StoreChange& b) { return a.key < b.key; });
  StorePosition position = after;
  position.time = clock_.now();
  if (Status written = checkpoints_->write(changes, position); !written.ok()) {
    return std::move(written).error().with_context("commit store " + options_.name);
  }
  if (retention_ != nullptr) {
    retention_->on_promote();
  }
  position_ = after;
  promoted_at_ = clock_.now();
  caught_up_ = true;
  metrics_.promotes.add(1);
  close_scope();
  return {};
}

Status KeyValueStore::drop() {
  if (changelog_begun_) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {}: its changelog may hold this scope already; commit again or "
                             "abort the transaction and call roll_back()",
                             options_.name));
  }
  roll_back();
  return {};
}

void KeyValueStore::roll_back() {
  if (changelog_begun_ && caught_up_) {
    checkpoint_time_ = promoted_at_;  // the changelog may now extend past position_
    caught_up_ = false;
  }
  if (retention_ != nullptr) {
    retention_->on_roll_back();
  }
  forget_pending();
  for (Entry* entry : scope_) {
    free_value(entry->open, entry->open_size);
    entry->open_size = kNone;
  }
  close_scope();
}

// After promote() or roll_back(): nothing points to entries any more.
void KeyValueStore::close_scope() {
  scope_.clear();
  scope_bytes_ = 0;
  codec_->clear_headers();
  changelog_begun_ = false;
  changelog_current_ = false;
  early_commit_ = false;
  ++scope_epoch_;
  uses_before_scope_ = uses_;
  if (options_.mode == StoreMode::kDirect) {
    const internal::FairMutex::Lock latch(latch_);
    release_all();
    ++checkpoint_version_;
  }
  reclaim_deleted();
  relieve();
}

AttemptScope KeyValueStore::open_attempt() {
  return AttemptScope(this);
}

}  // namespace weir::state

#include "state/store/checkpointer.h"
#include "state/store/entries.h"
#include "state/store/evictor.h"
#include "state/store/key_index.h"
#include "state/store/large_values.h"
#include "state/store/ordered_index.h"
#include "state/store/retention.h"
#include "state/store/row_codec.h"

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

// The commit scope: plain reads and writes, changelog, promote, drop and checkpoint.

namespace weir::state {
namespace {

constexpr std::size_t kChangelogBatch = 512;
constexpr std::size_t kPromoteSlice = 1024;

}  // namespace

Status KeyValueStore::put(ByteView key, NullableBytes value, Timestamp timestamp) {
  WEIR_TRY_ASSIGN(Entry * entry, find_or_load(key, hash(key)));
  return put(entry, value, timestamp);
}

void KeyValueStore::join_scope(Entry* entry) {
  scope_.push_back(entry);
  scope_bytes_ += sizeof(Entry) + entry->key_footprint();
  entry->open_size = Entry::kNull;
}

Status KeyValueStore::put_slow(Entry* entry, NullableBytes value, Timestamp timestamp) {
  if (value.size() > UINT32_MAX / 2) {
    return Error(Errc::kRecordTooLarge, fmt::format("store {} cannot hold a value of {} bytes",
                                                    options_.name, value.size()));
  }
  if (value.size() > Entry::kInlineValue) {
    WEIR_TRY(evictor_->room_for(value.size()));
  }
  write_open(entry, value, timestamp);
  return {};
}

void KeyValueStore::write_open(Entry* entry, NullableBytes value, Timestamp timestamp) {
  if (value.size() >= kLargeValueBytes) [[unlikely]] {
    note_large_write(options_, *entry, value.size(), large_appends_);
  }
  if (entry->open_size == Entry::kNone) {
    join_scope(entry);
  }
  changelog_current_ = false;
  const std::size_t before = Entry::heap_footprint(entry->open, entry->open_size);
  table_.set_value(entry->open, entry->open_size, value, timestamp);
  scope_bytes_ += Entry::heap_footprint(entry->open, entry->open_size);
  scope_bytes_ -= before;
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
  if (const Entry* entry = table_.lookup(key, hash(key)); entry != nullptr) {
    const NullableValue found = read(*entry, ReadView::kCommitted);
    if (!found.has_value()) {
      return std::optional<OwnedValue>();
    }
    return std::optional<OwnedValue>(OwnedValue{std::string(found->value), found->timestamp});
  }
  if (!may_be_checkpointed() || !may_be_cold(cold_key(key))) {
    return std::optional<OwnedValue>();
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> stored, checkpointer_->stored()->get(key));
  if (!stored.has_value()) {
    return std::optional<OwnedValue>();
  }
  if (stored->size() < sizeof(Timestamp)) {
    return short_value(stored->size());
  }
  return std::optional<OwnedValue>(
      OwnedValue{stored->substr(sizeof(Timestamp)), load_be<Timestamp>(stored->data())});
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
                       .value = Entry::view(entry.open, entry.open_size),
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
    WEIR_TRY(promote_direct(after));
  } else {
    promote_entries();
  }
  checkpointer_->catch_up(after);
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
    if (i == 0 && key_index_ != nullptr) {
      key_index_->drop_deleted_segments();
    }
    for (const std::size_t end = std::min(scope_.size(), i + kPromoteSlice); i < end; ++i) {
      prefetch_behind(scope_, i);
      if (key_index_ != nullptr) {
        key_index_->prefetch_deletion_behind(scope_, i);
      }
      promote_entry(*scope_[i]);
      has_dead = has_dead || scope_[i]->committed_size == Entry::kNull;
    }
    promoting_ = i < scope_.size();
  }
  if (has_dead && options_.mode == StoreMode::kMemory) {
    release_deleted(scope_);
  }
}

void KeyValueStore::promote_entry(Entry& entry) {
  checkpointer_->change(entry, [&] {
    table_.free_value(entry.committed, entry.committed_size);
    entry.committed = entry.open;
    entry.committed_size = entry.open_size;
    entry.open_size = Entry::kNone;
  });
  if (entry.committed_size == Entry::kNull) {
    ++deletes_;
    if (key_index_ != nullptr) {
      key_index_->update(entry);
    }
  }
}

Status KeyValueStore::promote_direct(const StorePosition& after) {
  std::vector<StoreChange> changes;
  changes.reserve(scope_.size());
  std::vector<std::string> stored(scope_.size());
  for (std::size_t i = 0; i < scope_.size(); ++i) {
    const Entry& entry = *scope_[i];
    const NullableBytes bytes = Entry::view(entry.open, entry.open_size);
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
  if (Status written = checkpointer_->write(changes, after, Checkpointer::Progress::kCaughtUp);
      !written.ok()) {
    return std::move(written).error().with_context("commit store " + options_.name);
  }
  if (retention_ != nullptr) {
    retention_->on_promote();
  }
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
  if (changelog_begun_) {
    checkpointer_->fall_behind();
  }
  if (retention_ != nullptr) {
    retention_->on_roll_back();
  }
  pending_.forget();
  for (Entry* entry : scope_) {
    table_.free_value(entry->open, entry->open_size);
    entry->open_size = Entry::kNone;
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
  if (options_.mode == StoreMode::kDirect) {
    const internal::FairMutex::Lock latch(latch_);
    release_all();
    ++checkpoint_version_;
  }
  reclaim_deleted();
  evictor_->on_scope_closed();
}

std::size_t KeyValueStore::dirty_bytes() const {
  return checkpointer_->dirty_bytes() + checkpointer_->frozen_bytes() + scope_bytes_;
}

const std::optional<StorePosition>& KeyValueStore::position() const {
  return checkpointer_->position();
}

Result<std::optional<StorePosition>> KeyValueStore::checkpoint_position() {
  CheckpointStore* const stored = checkpointer_->stored();
  return stored == nullptr ? std::optional<StorePosition>() : stored->position();
}

bool KeyValueStore::checkpoint_running() const {
  return checkpointer_->is_running();
}

Status KeyValueStore::begin_checkpoint() {
  WEIR_TRY(poll_checkpoint());
  return checkpointer_->start(changelog_begun_);
}

Status KeyValueStore::poll_checkpoint() {
  checkpointer_->poll();
  yield_memory();
  return checkpointer_->take_failure();
}

Status KeyValueStore::wait_checkpoint() {
  checkpointer_->finish();
  return checkpointer_->take_failure();
}

void KeyValueStore::on_checkpoint(const CheckpointJob& job) {
  {
    const internal::FairMutex::Lock latch(latch_);
    ++checkpoint_version_;
  }
  if (job.has_deletes()) {
    release_deleted(job.entries());
  }
  publish_metrics();
}

AttemptScope KeyValueStore::open_attempt() {
  return AttemptScope(this);
}

}  // namespace weir::state

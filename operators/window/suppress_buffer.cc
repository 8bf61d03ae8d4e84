#include "operators/window/suppress_buffer.h"

#include <weir/state/timed_store.h>

namespace weir::internal {

using state::KeyValueStore;

namespace {

// The bytes sort as the updates do.
std::string suppress_cursor(Timestamp buffer_time, ByteView key) {
  std::string cursor(sizeof(Timestamp), '\0');
  state::TimedStore::store_time(cursor.data(), buffer_time);
  return cursor.append(key);
}

}  // namespace

SuppressBuffer::SuppressBuffer(KeyValueStore& store, Release& release, std::size_t initial_bytes)
    : store_(store), release_(release), initial_bytes_(initial_bytes) {
  changelog_headers_.add("v", ByteView("\3"));  // the version of the layout
}

Status SuppressBuffer::load(Timestamp released_through) {
  WEIR_TRY_ASSIGN(const auto rows, store_.scan({}, std::nullopt));
  for (; rows->valid(); rows->next()) {
    WEIR_TRY_ASSIGN(const BufferedUpdate update, BufferedUpdate::decode(rows->value(), headers_));
    if (update.buffer_time <= released_through &&
        (!release_.is_paused() ||
         suppress_cursor(update.buffer_time, rows->key()) < release_.cursor())) {
      taken_.emplace(rows->key());
    } else {
      order_.emplace(update.buffer_time, rows->key());
      bytes_ += rows->key().size() + size_of(update);
    }
  }
  return rows->status();
}

Status SuppressBuffer::put(ByteView key, BufferedUpdate update) {
  WEIR_TRY_ASSIGN(KeyValueStore::Entry* const entry,
                  store_.find_or_load(key, KeyValueStore::hash(key)));
  NullableBytes stored = KeyValueStore::value(*entry);
  if (const auto taken = taken_.find(key); taken != taken_.end()) {
    taken_.erase(taken);
    stored = {};
  }
  if (stored.is_null()) {
    order_.emplace(update.buffer_time, key);
    bytes_ += key.size();
  } else {
    WEIR_TRY_ASSIGN(const BufferedUpdate earlier, BufferedUpdate::decode(stored.view(), headers_));
    update.buffer_time = earlier.buffer_time;
    update.forwarded_value = earlier.forwarded_value;
    bytes_ -= size_of(earlier);
  }
  bytes_ += size_of(update);
  row_.clear();
  update.encode(row_);
  WEIR_TRY(store_.put(entry, ByteView(row_), update.context.timestamp));
  store_.set_changelog_headers(entry, changelog_headers_.view());
  return {};
}

// Does not load the row into the store's memory.
Status SuppressBuffer::read_row(ByteView key) {
  if (const KeyValueStore::Entry* entry = store_.find(key, KeyValueStore::hash(key))) {
    row_.assign(KeyValueStore::value(*entry).view_or_empty());
    return {};
  }
  WEIR_TRY_ASSIGN(std::optional<state::OwnedValue> row, store_.get_committed(key));
  row_ = row.has_value() ? std::move(row->value) : std::string();
  return {};
}

Result<bool> SuppressBuffer::is_due(ByteView key, Timestamp released_through) {
  WEIR_TRY(read_row(key));
  if (row_.empty()) {
    return false;
  }
  WEIR_TRY_ASSIGN(const BufferedUpdate update, BufferedUpdate::decode(row_, headers_));
  return update.buffer_time <= released_through;
}

// Each update has its own context, so only the stream time is kept.
bool SuppressBuffer::pause(const Flow& cause) {
  Flow kept;
  kept.record.stream_time = cause.record.stream_time;
  return release_.pause(kept, suppress_cursor(first_time(), order_.begin()->second));
}

Result<SuppressBuffer::Taken> SuppressBuffer::take_first(Timestamp released_through) {
  std::string key = std::move(order_.extract(order_.begin()).value().second);
  WEIR_TRY(read_row(key));
  WEIR_TRY_ASSIGN(const BufferedUpdate update, BufferedUpdate::decode(row_, headers_));
  bytes_ -= key.size() + size_of(update);
  if (update.buffer_time <= released_through && store_.needs_early_commit()) {
    taken_.insert(key);
  } else {
    WEIR_TRY(store_.put(key, NullableBytes(), kNoTimestamp));
  }
  return Taken{std::move(key), update};
}

Status SuppressBuffer::delete_taken() {
  while (!taken_.empty() && !store_.needs_early_commit()) {
    WEIR_TRY(store_.put(*taken_.begin(), NullableBytes(), kNoTimestamp));
    taken_.erase(taken_.begin());
  }
  return {};
}

}  // namespace weir::internal

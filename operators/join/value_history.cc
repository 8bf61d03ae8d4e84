#include "operators/join/value_history.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/endian.h>
#include <weir/state/serde.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kExactTimeBytes = sizeof(Timestamp) + sizeof(std::int32_t);

void write_history_key(ByteView key, ExactTime time, std::string& out) {
  std::array<char, kExactTimeBytes> bytes{};
  store_be(bytes.data(), std::max<Timestamp>(time.timestamp, 0));
  store_be(bytes.data() + sizeof(Timestamp), time.nanos);
  out.clear();
  append_element(key, out);
  append_element(ByteView(bytes.data(), bytes.size()), out);
}

// What the rows of one record key share.
ByteView history_prefix(ByteView row_key) {
  return row_key.substr(0, row_key.size() - std::min(row_key.size(), kExactTimeBytes));
}

Timestamp history_time(ByteView row_key) {
  return row_key.size() < kExactTimeBytes
             ? 0
             : load_be<Timestamp>(row_key.substr(row_key.size() - kExactTimeBytes).data());
}

// A value can be empty too, but then the row has the timestamp of its key.
bool is_history_deletion(const state::StoreIterator& row) {
  return row.value().empty() && row.timestamp() > history_time(row.key());
}

}  // namespace

Status ValueHistory::put(ByteView key, ExactTime time, NullableBytes value, Timestamp horizon) {
  write_history_key(key, time, row_key_);
  bounds_.make_room();
  if (time.timestamp < horizon) {  // its effect must not depend on when a deletion is removed
    WEIR_TRY(sweep_key(history_prefix(row_key_), horizon));
  }
  WEIR_TRY(value.is_null() ? put_deletion(key, time) : store_.put(row_key_, value, time.timestamp));
  return puts_++ % kPutsPerSweep == 0 ? sweep(horizon) : Status();
}

// A tombstone has no value from which to extract a fraction, so it follows the values that have
// arrived for its millisecond.
Status ValueHistory::put_deletion(ByteView key, ExactTime time) {
  std::string last;
  write_history_key(key, {time.timestamp, ExactTime::kNanosMax}, last);
  WEIR_TRY_ASSIGN(const auto rows,
                  store_.scan_range({row_key_, state::KeyRange::after(last), true}));
  WEIR_TRY(rows->status());
  if (rows->valid()) {
    row_key_ = rows->key();
  }
  const Timestamp deleted_at = history_time(row_key_);
  queue_deletion(deleted_at, row_key_);
  return store_.put(row_key_, ByteView(""), deleted_at + 1);
}

void ValueHistory::queue_deletion(Timestamp time, ByteView row_key) {
  if (time >= queued_before_) {
    return;
  }
  deletions_.emplace(time, std::string(history_prefix(row_key)));
  if (deletions_.size() > kQueuedDeletionsMax) {
    queued_before_ = std::min(queued_before_, deletions_.rbegin()->first);
    deletions_.erase(std::prev(deletions_.end()));
  }
}

// Continues the pass over the store.
Status ValueHistory::load_deletions(const std::string& from) {
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(from, std::nullopt));
  for (std::size_t i = 0; i < kRowsPerLoad && rows->valid(); ++i, rows->next()) {
    if (is_history_deletion(*rows)) {
      queue_deletion(history_time(rows->key()), rows->key());
    }
  }
  load_from_ = rows->valid() ? std::optional(std::string(rows->key())) : std::nullopt;
  return rows->status();
}

Status ValueHistory::expire(Timestamp horizon) {
  WEIR_ASSERT(deletions_.size() <= kQueuedDeletionsMax);
  WEIR_ASSERT(deletions_.empty() || deletions_.rbegin()->first <= queued_before_);
  if (!load_from_.has_value() && deletions_.empty() && queued_before_ < horizon) {
    queued_before_ = INT64_MAX;
    load_from_.emplace();
  }
  if (load_from_.has_value()) {
    WEIR_TRY(load_deletions(*std::exchange(load_from_, std::nullopt)));
  }
  while (!deletions_.empty() && deletions_.begin()->first < horizon &&
         !store_.needs_early_commit()) {
    WEIR_TRY(sweep_key(deletions_.begin()->second, horizon));
    deletions_.erase(deletions_.begin());
  }
  if (std::exchange(expired_before_, horizon) >= horizon) {
    return {};
  }
  WEIR_TRY(sweep(horizon));
  return sweep(horizon);  // the first may have begun in the middle of a small store
}

Result<NullableBytes> ValueHistory::find(ByteView key, ExactTime time) {
  write_history_key(key, time, row_key_);
  WEIR_TRY_ASSIGN(const auto rows, store_.scan_range({std::string(history_prefix(row_key_)),
                                                      state::KeyRange::after(row_key_), true}));
  if (!rows->valid() || is_history_deletion(*rows)) {
    WEIR_TRY(rows->status());
    return NullableBytes();
  }
  found_ = rows->value();
  return NullableBytes(found_);
}

// The first sweep starts at a key that is in use, so that frequent restarts do not keep it at the
// lowest keys.
Status ValueHistory::sweep(Timestamp horizon) {
  const std::string from = swept_to_.value_or(std::string(history_prefix(row_key_)));
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(from, std::nullopt));
  std::string last;
  WEIR_TRY(sweep_rows(*rows, kRowsPerSweep, horizon, last));
  swept_to_ = rows->valid() ? std::move(last) : std::string();
  return {};
}

// Only this removes a deletion, because it has seen all earlier rows of the key.
Status ValueHistory::sweep_key(ByteView prefix, Timestamp horizon) {
  std::array<char, sizeof(Timestamp)> time{};
  store_be(time.data(), std::max<Timestamp>(horizon, 0));
  const std::string end = std::string(prefix).append(time.data(), time.size());
  std::string last;
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(prefix, ByteView(end)));
  WEIR_TRY(sweep_rows(*rows, SIZE_MAX, horizon, last));
  if (last.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const auto left, store_.scan(last, ByteView(end)));
  if (!left->valid() || !is_history_deletion(*left)) {
    return left->status();
  }
  bounds_.make_room();
  return store_.put(last, {}, left->timestamp());
}

// A row is outdated if the next one of its key is before the horizon.
Status ValueHistory::sweep_rows(state::StoreIterator& rows, std::size_t rows_max, Timestamp horizon,
                                std::string& last) {
  for (std::size_t i = 0; i < rows_max && rows.valid(); ++i, rows.next()) {
    if (history_time(rows.key()) < horizon && history_prefix(last) == history_prefix(rows.key())) {
      bounds_.make_room();
      WEIR_TRY(store_.put(last, {}, rows.timestamp()));
    }
    last = rows.key();
  }
  return rows.status();
}

}  // namespace weir::internal

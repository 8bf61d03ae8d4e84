#include "state/store/retention.h"

#include "state/store/checkpointer.h"
#include "state/store/evictor.h"
#include "state/store/key_index.h"
#include "state/store/version_flags.h"

#include <weir/state/row_key.h>
#include <weir/state/timed_store.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::state {
namespace {

// A commit scope of this size asks for a commit once about half of its rows are obsolete.
constexpr std::size_t kLargeScopeRows = 1U << 16U;
constexpr std::size_t kVersionsPerPassMin = 4096;
// A pass deletes this many rows however little memory the budget leaves.
constexpr std::size_t kExpiredRowsMin = 512;

Timestamp row_time(const KeyValueStore::Entry* entry) {
  return TimedStore::load_time(KeyValueStore::key(*entry).data());
}

}  // namespace

Status Retention::on_open() {
  if (schema_.retention_ms < 0 || schema_.extra_retention_ms < 0) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("store {} has a negative retention; use 0 ms or more", store_.options().name));
  }
  if (!store_.checkpointer_->has_checkpoint()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const auto rows, store_.checkpointer_->stored()->scan_reverse({}, std::nullopt));
  // A checkpoint of another kind of store is cleared before the restore.
  if (rows->valid() && rows->key().size() >= row_prefix_size(schema_.kind)) {
    on_restored_row(rows->key());
  }
  return rows->status();
}

void Retention::on_write(const Entry& entry) {
  if (!ignores(KeyValueStore::value(entry))) {
    store_.observed_time_ = std::max(store_.observed_time_, row_time(&entry));
  }
  if (entry.open_size == Entry::kNull && entry.committed_size == Entry::kNull) {
    ++scope_deletes_;
  }
  const std::vector<Entry*>& scope = store_.scope_;
  if (scope.size() >= kLargeScopeRows &&
      (scope_deletes_ > scope.size() / 2 ||
       row_time(scope.front()) < time_before(horizon(), schema_.retention_ms))) {
    store_.early_commit_ = true;
  }
}

void Retention::on_out_of_order_version(ByteView key) {
  out_of_order_keys_.emplace(key);
}

void Retention::on_promote() {
  committed_time_.store(store_.observed_time_, std::memory_order_relaxed);
  scope_deletes_ = 0;
  out_of_order_keys_.clear();
}

void Retention::on_roll_back() {
  if (!store_.scope_empty()) {
    expired_before_ = kEarliestTime;
    resume_at_.clear();
  }
  store_.observed_time_ = committed_time();
  on_promote();
}

void Retention::on_restored_row(ByteView row_key) {
  const TimedRow row = parse_row_key(schema_.kind, row_key);
  store_.observed_time_ = std::max(store_.observed_time_, row.time);
  committed_time_.store(store_.observed_time_, std::memory_order_relaxed);
  sequence_ = {std::max(sequence_.last, row.sequence), store_.observed_time_};
}

// The changelog of a versioned store has no tombstones for expired versions.
Status Retention::after_restore(std::size_t records) {
  if (schema_.kind != StoreKind::kVersioned || !store_.options().deletes_expired_rows) {
    return {};
  }
  Status expired = expire_versions(records);
  store_.promote_entries();
  return expired;
}

void Retention::on_clear() {
  store_.observed_time_ = kEarliestTime;
  on_promote();
  sequence_ = {};
  is_behind_ = false;
  expired_before_ = kEarliestTime;
  resume_at_.clear();
}

Timestamp Retention::horizon() const {
  const Timestamp expired = time_before(store_.observed_time_, schema_.retention_ms);
  return std::clamp(retained_from_, kEarliestTime,
                    time_before(expired, schema_.extra_retention_ms));
}

Status Retention::before_changelog() {
  if (schema_.kind == StoreKind::kVersioned) {
    WEIR_TRY(expire_versions(store_.scope_.size()));
    return log_latest_versions_last();
  }
  const Timestamp before = horizon();
  writes_since_pass_ += store_.scope_.size();
  prune_scope(before);
  const std::optional<Timestamp> pass = due_pass(before);
  if (!pass.has_value()) {
    return {};
  }
  expire_resident(*pass);
  return expire_stored(*pass);
}

bool Retention::expires_segments() const {
  return store_.key_index_ != nullptr && store_.key_index_->expires_segments();
}

std::optional<Timestamp> Retention::due_pass(Timestamp before) const {
  if (expires_segments()) {
    const Timestamp start = store_.key_index_->segment_start(before);
    return is_behind_ || start > expired_before_ ? std::optional(start) : std::nullopt;
  }
  // A pass reads the whole table, so it waits until enough time or enough writes have passed.
  const bool is_due =
      is_behind_ || time_before(before, schema_.retention_ms / 4) > expired_before_ ||
      (before > expired_before_ && writes_since_pass_ >= store_.table_.end_index() / 4);
  return is_due ? std::optional(before) : std::nullopt;
}

bool Retention::is_out_of_memory(std::size_t rows_visited) {
  const auto is_overdrawn = [&] {
    return store_.evictor_->resident_bytes() >
           store_.evictor_->allowance() + (store_.evictor_->allowance() / 8);
  };
  if (store_.evictor_->resident_bytes() > store_.evictor_->renew_at() &&
      rows_visited % kExpiredRowsMin == 0) {
    store_.evictor_->renew_lease();
  }
  is_behind_ = rows_visited >= kExpiredRowsMin && is_overdrawn();
  return is_behind_;
}

void Retention::erase(Entry& entry) {
  store_.write_open(&entry, {}, std::max<Timestamp>(KeyValueStore::timestamp(entry), 0));
}

// A row that was created and deleted in one commit scope is not logged, unless it carries the
// store's time.
void Retention::prune_scope(Timestamp before) {
  store_.deletes_ += std::erase_if(store_.scope_, [&](Entry* entry) {
    const Timestamp time = row_time(entry);
    if (time < before) {
      erase(*entry);
    }
    if (entry->open_size != Entry::kNull || entry->committed_size != Entry::kNull ||
        time == store_.observed_time_) {
      return false;
    }
    entry->open_size = Entry::kNone;
    return true;
  });
}

void Retention::expire_resident(Timestamp before) {
  std::size_t absent = 0;
  const auto expire = [&](Entry& entry) {
    if (KeyValueStore::value(entry).is_null()) {
      ++absent;
    } else {
      erase(entry);
    }
  };
  if (expires_segments()) {
    store_.key_index_->visit_segments_before(before, expire);
  } else {
    for (std::uint32_t index = 0; index < store_.table_.end_index(); ++index) {
      Entry& entry = *store_.table_.at(index);
      if ((entry.flags & Entry::kLive) != 0 && row_time(&entry) < before) {
        expire(entry);
      }
    }
  }
  store_.deletes_ = std::max(store_.deletes_, absent);
}

Status Retention::expire_stored(Timestamp before) {
  const std::string end = row_keys_in({.from = before}).from;
  if (std::exchange(is_behind_, false) && store_.options().mode == StoreMode::kHot) {
    store_.checkpointer_->finish();
    store_.evictor_->evict(4);
  }
  if (store_.may_be_checkpointed()) {
    WEIR_TRY_ASSIGN(const auto rows, store_.checkpointer_->stored()->scan(resume_at_, end));
    for (std::size_t visited = 0; rows->valid(); rows->next(), ++visited) {
      if (is_out_of_memory(visited) || store_.bytes_used() > store_.evictor_->refuse_above()) {
        resume_at_ = rows->key();
        return {};
      }
      const std::uint64_t hash = KeyValueStore::hash(rows->key());
      if (store_.table_.lookup(rows->key(), hash) == nullptr) {
        WEIR_TRY_ASSIGN(Entry * entry, store_.insert_stored(rows->key(), hash, rows->value()));
        erase(*entry);
      }
    }
    WEIR_TRY(rows->status());
  }
  resume_at_ = end;
  expired_before_ = before;
  writes_since_pass_ = 0;
  return {};
}

// A version from before the history makes the earlier versions of its key obsolete, and itself if
// it is a deletion. Going by the committed time spares the versions that are not logged yet.
Status Retention::expire_versions(std::size_t writes) {
  const std::string end =
      row_keys_in({.from = time_before(committed_time(), schema_.retention_ms)}).from;
  is_behind_ = false;
  if (end <= resume_at_) {
    return {};
  }
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(resume_at_, end));
  const std::size_t visited_max = std::max(kVersionsPerPassMin, 4 * writes);
  for (std::size_t visited = 0;
       rows->valid() && visited < visited_max && !is_out_of_memory(visited);
       rows->next(), ++visited) {
    const TimedRow row = parse_row_key(schema_.kind, rows->key());
    const Timestamp until =
        has_version_flag(rows->value(), kPresentVersion) ? row.time - 1 : row.time;
    Status erased = has_version_flag(rows->value(), kRetractedVersion)
                        ? store_.put(rows->key(), {}, row.time)
                        : erase_versions(row.key, until);
    if (!erased.ok() && erased.error().code() == Errc::kNoSpace) {
      break;
    }
    WEIR_TRY(std::move(erased));
  }
  WEIR_TRY(rows->status());
  resume_at_ = rows->valid() ? rows->key() : ByteView(end);
  return {};
}

Status Retention::erase_versions(ByteView key, Timestamp until) {
  Status erased;
  WEIR_TRY(TimedStore(store_).fetch(key, {.to = until, .includes_expired = true},
                                    [&](const TimedRow& row) {
                                      std::string row_key;
                                      append_row_key(schema_.kind, row, row_key);
                                      erased = store_.put(row_key, {}, row.timestamp);
                                      return erased.ok();
                                    }));
  return erased;
}

// Compaction keeps the last record of a key, which must therefore be its latest version.
Status Retention::log_latest_versions_last() {
  if (out_of_order_keys_.empty()) {
    return {};
  }
  TimedStore versions(store_);
  std::set<std::string, std::less<>> before_retraction;
  for (const std::string& key : out_of_order_keys_) {
    Status written;
    bool has_retraction = false;
    const auto rewrite = [&](const TimedRow& row) {
      if (has_version_flag(row.value, kRetractedVersion)) {
        has_retraction = true;
        return true;
      }
      std::string row_key;
      append_row_key(schema_.kind, row, row_key);
      written = store_.put(row_key, row.value, row.timestamp);
      if (has_retraction) {
        before_retraction.insert(row_key);
      }
      return false;
    };
    WEIR_TRY(versions.fetch(key, {.reverse = true, .includes_expired = true}, rewrite));
    WEIR_TRY(std::move(written));
  }
  std::ranges::sort(store_.scope_, {},
                    [](const Entry* entry) { return KeyValueStore::key(*entry); });
  store_.order_changelog([&](ByteView row_key) { return before_retraction.contains(row_key); });
  return {};
}

}  // namespace weir::state

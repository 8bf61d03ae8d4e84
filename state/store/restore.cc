#include "state/spill/spilled_checkpoint.h"
#include "state/store/checkpointer.h"
#include "state/store/cold_rows.h"
#include "state/store/evictor.h"
#include "state/store/key_index.h"
#include "state/store/ordered_index.h"
#include "state/store/retention.h"
#include "state/store/row_codec.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>
#include <weir/state/key_value_store.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>

// Bringing a store back: warm from the checkpoint, apply the changelog's tail, or give the
// changelog back what it lost.

namespace weir::state {
namespace {

constexpr std::size_t kPrefetchAhead = 16;
constexpr std::size_t kRewriteBatch = 256;
constexpr std::size_t kPreloadedRowsPerCheck = 1024;

bool has_preloaded(const SpilledCheckpoint* spill) {
  return spill != nullptr && spill->has_preloaded();
}

// Returns whether there is room for more rows.
bool preload(SpilledCheckpoint* spill, const CheckpointIterator& row) {
  return spill != nullptr && spill->preload(row.key(), row.value());
}

}  // namespace

Error KeyValueStore::missing_key(const RecordView& record) const {
  return Error(Errc::kInvalidArgument,
               fmt::format("changelog of store {} has a record without key at offset {}; is the "
                           "topic written by something else?",
                           options_.name, record.offset.value()));
}

Error KeyValueStore::short_value(std::size_t size) const {
  return Error(Errc::kCorrupt,
               fmt::format("checkpoint of store {} has a value of {} bytes, shorter than its "
                           "timestamp; remove the store's state directory to rebuild it from the "
                           "changelog",
                           options_.name, size));
}

Status KeyValueStore::warm() {
  return warm_some(SIZE_MAX);
}

// The checkpoint has the committed value of every key that is not resident. Each slice opens a new
// scan, because rows that were read ahead would be stale after the next commit. The rows
// that do not fit go to the spill file.
Status KeyValueStore::warm_some(std::size_t keys_max) {
  if (!is_warming()) {
    return {};
  }
  SpilledCheckpoint* const spill = checkpointer_->spill();
  bool fits = metrics_.evictions.value() == 0 && !has_preloaded(spill);
  const auto has_room = [&] {
    if (evictor_->resident_bytes() >
        std::min(evictor_->renew_at(), evictor_->allowance() / 8 * 7)) {
      evictor_->renew_lease();
    }
    return !evictor_->is_above(7);
  };
  WEIR_TRY_ASSIGN(const std::unique_ptr<CheckpointIterator> rows,
                  checkpointer_->stored()->scan(*warm_from_, std::nullopt));
  std::optional<std::string> resume_at;
  for (std::size_t count = 0; rows->valid(); rows->next(), ++count) {
    if (count == keys_max) {
      resume_at = rows->key();
      break;
    }
    if (fits && !has_room()) {
      WEIR_INFO("store does not fit in memory store={} bytes={} bound={}", options_.name,
                bytes_used(), memory_limit());
      fits = false;
      evictor_->limit_spill();
    }
    if (!fits && count % kPreloadedRowsPerCheck == 0 && !has_room()) {
      evictor_->evict(6);  // the spill file's index grows
    }
    const std::uint64_t key_hash = hash(rows->key());
    if (table_.lookup(rows->key(), key_hash) != nullptr) {
      continue;
    }
    if (fits) {
      WEIR_TRY_ASSIGN(Entry * entry, insert_stored(rows->key(), key_hash, rows->value()));
      --entry->touched;  // the open scope does not use it
      --uses_;
    } else if (!preload(spill, *rows)) {
      break;
    }
  }
  WEIR_TRY(rows->status());
  warm_from_ = std::move(resume_at);
  publish_metrics();
  if (fits && !rows->valid()) {
    const internal::FairMutex::Lock latch(latch_);
    complete_ = true;
    cold_->clear();
  }
  return {};
}

Status KeyValueStore::restore(std::span<const RecordView> records, const StorePosition& after) {
  if (!scope_.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} is restored while its commit scope is open", options_.name));
  }
  checkpointer_->fall_behind();
  Result<std::span<const RecordView>> rows = codec_->from_changelog(records);
  if (!rows.ok()) {
    return std::move(rows).error().with_context("restore store " + options_.name);
  }
  if (retention_ != nullptr) {
    for (const RecordView& row : *rows) {
      if (!retention_->ignores(row.value)) {
        retention_->on_restored_row(row.key.view());
      }
    }
  }
  return options_.mode == StoreMode::kDirect ? restore_direct(*rows, after)
                                             : restore_rows(*rows, after);
}

Status KeyValueStore::restore_rows(std::span<const RecordView> records,
                                   const StorePosition& after) {
  std::vector<Entry*> deleted;
  std::array<std::uint64_t, kPrefetchAhead> hashes{};
  const std::size_t count = records.size();
  for (std::size_t i = 0; i < count + kPrefetchAhead; ++i) {
    if (i >= kPrefetchAhead) {
      WEIR_TRY_ASSIGN(Entry * entry,
                      apply_restored(records[i - kPrefetchAhead], hashes[i % kPrefetchAhead]));
      if (entry->committed_size == Entry::kNull) {
        deleted.push_back(entry);
      }
    }
    if (i < count) {
      hashes[i % kPrefetchAhead] = hash(records[i].key.view_or_empty());
      prefetch(hashes[i % kPrefetchAhead]);
    }
    if (i >= kPrefetchAhead / 2 && i < count + kPrefetchAhead / 2) {
      prefetch_entry(hashes[(i - kPrefetchAhead / 2) % kPrefetchAhead]);
    }
  }
  if (options_.mode == StoreMode::kMemory) {
    release_deleted(deleted);
  } else {
    deletes_ += deleted.size();
  }
  checkpointer_->restore_to(after);
  if (retention_ != nullptr) {
    checkpointer_->remember(retention_->after_restore(count));
  }
  close_scope();
  if (options_.mode == StoreMode::kMemory && bytes_used() > options_.hot_bytes_max) {
    return evictor_->no_space();
  }
  return checkpointer_->take_failure();
}

Result<KeyValueStore::Entry*> KeyValueStore::apply_restored(const RecordView& record,
                                                            std::uint64_t key_hash) {
  if (record.key.is_null()) {
    return missing_key(record);
  }
  Entry* entry = find(record.key.view(), key_hash);
  if (entry == nullptr) {
    WEIR_TRY_ASSIGN(entry, insert(record.key.view(), key_hash));
  }
  checkpointer_->change(*entry, [&] {
    table_.set_value(entry->committed, entry->committed_size, record.value, record.timestamp);
  });
  if (key_index_ != nullptr) {
    key_index_->update(*entry);
  }
  return entry;
}

Status KeyValueStore::restore_direct(std::span<const RecordView> records,
                                     const StorePosition& after) {
  // The last value of a key wins; sorted, as RocksDB likes it.
  std::map<ByteView, const RecordView*> last;
  for (const RecordView& record : records) {
    if (record.key.is_null()) {
      return missing_key(record);
    }
    last[record.key.view()] = &record;
  }
  std::vector<StoreChange> changes;
  std::vector<std::string> stored(last.size());
  for (const auto& [key, record] : last) {
    StoreChange change{.key = key, .value = {}};
    if (!record->value.is_null()) {
      std::string& bytes = stored[changes.size()];
      bytes.resize(sizeof(Timestamp));
      store_be(bytes.data(), record->timestamp);
      bytes += record->value.view();
      change.value = ByteView(bytes);
    }
    changes.push_back(change);
  }
  WEIR_TRY(checkpointer_->write(changes, after, Checkpointer::Progress::kRestoring));
  checkpointer_->restore_to(after);
  close_scope();
  return {};
}

Status KeyValueStore::finish_restore(const StorePosition& at) {
  if (options_.mode == StoreMode::kDirect) {
    WEIR_TRY(checkpointer_->write({}, at, Checkpointer::Progress::kCaughtUp));
  }
  checkpointer_->catch_up(at);
  return {};
}

Status KeyValueStore::rewrite_changelog(RecordSink& sink, SinkTopic topic, PartitionId partition) {
  WEIR_TRY_ASSIGN(std::unique_ptr<StoreIterator> all,
                  scan(ByteView(), std::nullopt, ReadView::kCommitted));
  std::vector<std::pair<std::string, std::string>> owned;
  std::vector<RecordRef> batch;
  std::vector<Timestamp> timestamps;
  while (all->valid()) {
    owned.clear();
    timestamps.clear();
    for (; all->valid() && owned.size() < kRewriteBatch; all->next()) {
      owned.emplace_back(all->key(), all->value());
      timestamps.push_back(all->timestamp());
    }
    batch.clear();
    for (std::size_t i = 0; i < owned.size(); ++i) {
      batch.push_back({.key = ByteView(owned[i].first),
                       .value = ByteView(owned[i].second),
                       .timestamp = timestamps[i],
                       .headers = {}});
    }
    WEIR_TRY(sink.send(topic, partition, codec_->to_changelog(batch)));
    metrics_.changelog_records.add(batch.size());
  }
  return all->status();
}

Status KeyValueStore::clear() {
  checkpointer_->finish();
  // First, because what is in memory would otherwise hide what is still there.
  WEIR_TRY(checkpointer_->clear());
  pending_.forget();
  scope_.clear();
  release_all();
  if (retention_ != nullptr) {
    retention_->on_clear();
  }
  warm_from_.reset();
  complete_ = true;
  cold_->clear();
  close_scope();
  ++checkpoint_version_;
  return {};
}

}  // namespace weir::state

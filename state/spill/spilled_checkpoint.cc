#include "state/spill/spilled_checkpoint.h"

#include <weir/state/key_value_store.h>

namespace weir::state {

void SpilledCheckpoint::set_bytes_max(std::size_t bytes) {
  const MutexLock lock(mutex_);
  spill_.set_bytes_max(bytes);
  is_active_.store(true, std::memory_order_relaxed);
  bytes_.store(spill_.bytes(), std::memory_order_relaxed);
}

void SpilledCheckpoint::copy(ByteView key, NullableBytes value) {
  if (is_active()) {
    const MutexLock lock(mutex_);
    spill_.put(key, KeyValueStore::hash(key), value);
    bytes_.store(spill_.bytes(), std::memory_order_relaxed);
  }
}

bool SpilledCheckpoint::preload(ByteView key, ByteView value) {
  has_preloaded_ = true;
  copy(key, value);
  const MutexLock lock(mutex_);
  return !spill_.is_full();
}

void SpilledCheckpoint::forget() {
  const MutexLock lock(mutex_);
  spill_.clear();
  bytes_.store(0, std::memory_order_relaxed);
}

Result<std::optional<std::string>> SpilledCheckpoint::get(ByteView key) {
  if (is_active()) {
    const MutexLock lock(mutex_);
    if (const NullableBytes value = spill_.get(key, KeyValueStore::hash(key)); !value.is_null()) {
      return value.to_owned();
    }
  }
  WEIR_TRY_ASSIGN(std::optional<std::string> value, rows_.get(key));
  if (value.has_value()) {
    copy(key, ByteView(*value));
  }
  return value;
}

Result<std::vector<std::optional<std::string>>> SpilledCheckpoint::get_many(
    const std::vector<ByteView>& keys) {
  if (!is_active()) {
    return rows_.get_many(keys);
  }
  std::vector<std::optional<std::string>> values(keys.size());
  std::vector<ByteView> misses;
  {
    std::vector<std::uint64_t> hashes;
    hashes.reserve(keys.size());
    const MutexLock lock(mutex_);
    for (const ByteView key : keys) {
      spill_.prefetch(hashes.emplace_back(KeyValueStore::hash(key)));
    }
    for (std::size_t i = 0; i < keys.size(); ++i) {
      values[i] = spill_.get(keys[i], hashes[i]).to_owned();
      if (!values[i].has_value()) {
        misses.push_back(keys[i]);
      }
    }
  }
  if (misses.empty()) {
    return values;
  }
  WEIR_TRY_ASSIGN(std::vector<std::optional<std::string>> stored, rows_.get_many(misses));
  auto next = stored.begin();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (std::optional<std::string>& value = values[i]; !value.has_value()) {
      value = std::move(*next++);
      if (value.has_value()) {
        copy(keys[i], ByteView(*value));
      }
    }
  }
  return values;
}

Status SpilledCheckpoint::ingest(const std::function<bool(StoreChange&)>& next,
                                 const StorePosition& position) {
  const auto next_and_copy = [&](StoreChange& change) {
    const bool has_next = next(change);
    if (has_next) {
      copy(change.key, change.value);
    }
    return has_next;
  };
  Status ingested = rows_.ingest(next_and_copy, position);
  if (!ingested.ok()) {
    forget();
  }
  return ingested;
}

Status SpilledCheckpoint::write(const std::vector<StoreChange>& changes,
                                const StorePosition& position) {
  for (const StoreChange& change : changes) {
    copy(change.key, {});
  }
  return rows_.write(changes, position);
}

Status SpilledCheckpoint::clear() {
  forget();
  return rows_.clear();
}

}  // namespace weir::state

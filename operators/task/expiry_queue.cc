#include "operators/task/expiry_queue.h"

namespace weir::internal {
namespace {

constexpr std::size_t kQueuedKeyOverhead = 128;
// Under a small budget, a smaller queue would make the cost of the scans quadratic.
constexpr std::size_t kScannedRowsPerKeyMax = 64;

}  // namespace

void ExpiryQueue::written(ByteView key, Timestamp timestamp) {
  if (timestamp >= complete_before_) {
    return;
  }
  if (const auto found = queued_.find(key); found != queued_.end()) {
    if (found->second <= timestamp) {
      return;
    }
    remove({found->second, found->first});
  }
  order_.emplace_hint(order_.end(), timestamp, queued_.emplace(key, timestamp).first->first);
  bytes_ += key.size() + kQueuedKeyOverhead;
  while (!share_.allows(bytes_) && order_.size() > 1) {
    complete_before_ = order_.rbegin()->first;
    remove(*order_.rbegin());
  }
}

std::string ExpiryQueue::remove(Item item) {
  order_.erase(item);
  bytes_ -= item.second.size() + kQueuedKeyOverhead;
  return std::move(queued_.extract(queued_.find(item.second)).key());
}

Timestamp ExpiryQueue::oldest() const {
  return order_.empty() ? complete_before_ : order_.begin()->first;
}

Status ExpiryQueue::scan() {
  WEIR_TRY_ASSIGN(const auto rows, store_.scan({}, std::nullopt));
  complete_before_ = INT64_MAX;
  std::size_t all_bytes = 0;
  for (; rows->valid(); rows->next()) {
    all_bytes += rows->key().size() + kQueuedKeyOverhead;
    written(rows->key(), rows->timestamp());
  }
  share_.reserve(all_bytes / kScannedRowsPerKeyMax);
  return rows->status();
}

// One pop() may read any number of rows, and a loaded row stays in memory until the next commit.
Result<std::optional<Timestamp>> ExpiryQueue::timestamp_of(ByteView key) {
  const auto time_of = [](const auto& row) {
    return row.has_value() ? std::optional(row->timestamp) : std::nullopt;
  };
  if (store_.needs_early_commit() && store_.find(key, state::KeyValueStore::hash(key)) == nullptr) {
    WEIR_TRY_ASSIGN(const std::optional<state::OwnedValue> stored, store_.get_committed(key));
    return time_of(stored);
  }
  WEIR_TRY_ASSIGN(const state::NullableValue row, store_.peek(key));
  return time_of(row);
}

Result<ExpiryQueue::Entry*> ExpiryQueue::pop(Timestamp limit) {
  while (oldest() <= limit) {
    if (order_.empty()) {
      WEIR_TRY(scan());
      continue;
    }
    const Timestamp queued_at = oldest();
    const std::string key = remove(*order_.begin());
    WEIR_TRY_ASSIGN(const std::optional<Timestamp> timestamp, timestamp_of(key));
    if (!timestamp.has_value()) {
      continue;
    }
    if (*timestamp <= queued_at) {
      return store_.find_or_load(key, state::KeyValueStore::hash(key));
    }
    written(key, *timestamp);
  }
  return static_cast<Entry*>(nullptr);
}

}  // namespace weir::internal

#include <weir/state/key_value_store.h>

#include <algorithm>
#include <vector>

namespace weir::state {

// Nothing is read from the checkpoint, because each change replaces the whole value.
Status KeyValueStore::apply_committed(std::span<const RecordRef> changes,
                                      const StorePosition& after) {
  constexpr std::size_t kChangesPerLatch = 512;
  WEIR_ASSERT(scope_.empty() && options_.mode != StoreMode::kDirect);
  std::vector<Entry*> deleted;
  while (!changes.empty()) {
    const auto slice = changes.first(std::min(changes.size(), kChangesPerLatch));
    changes = changes.subspan(slice.size());
    const internal::FairMutex::Lock latch(latch_);
    for (const RecordRef& change : slice) {
      RecordView record;
      record.key = change.key;
      record.value = change.value;
      record.timestamp = change.timestamp;
      WEIR_TRY_ASSIGN(Entry * entry, apply_restored(record, hash(change.key.view())));
      if (change.value.is_null()) {
        deleted.push_back(entry);
      }
      changelog_bytes_ += change.key.size() + change.value.size();
    }
    metrics_.changelog_records.add(slice.size());
  }
  if (options_.mode == StoreMode::kMemory) {
    release_deleted(deleted);
  } else {
    deletes_ += deleted.size();
  }
  return promote(after);
}

}  // namespace weir::state

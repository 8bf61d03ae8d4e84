#include <weir/operators/app.h>
#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/failed_rows.h>

#include <algorithm>

namespace weir::internal {
namespace {

// A table has no tasks while an input topic does not exist.
bool has_tasks_for(App& app, const StoreDescription& store) {
  return store.partitions > 0 ||
         std::ranges::any_of(app.snapshot().stores, [&](const StoreSnapshot& planned) {
           return planned.name == store.name && planned.partitions > 0;
         });
}

}  // namespace

Status check_failed_rows(App& app) {
  constexpr Duration kRestoreWaitMax = std::chrono::seconds(30);
  Status found;
  const auto take_first = [&](ReadOnlyByteStore::Row& row) {
    found = Error(Errc::kInvalidRecord, std::move(row.value));
    return false;
  };
  for (const StoreDescription& store : app.stores()) {
    if (found.ok() && store.name.ends_with(kFailedRowsSuffix) && has_tasks_for(app, store)) {
      WEIR_TRY(app.store_bytes(store.name, kRestoreWaitMax).scan_bytes({}, take_first));
    }
  }
  return found;
}

}  // namespace weir::internal

#include "state/store/evictor.h"
#include "state/store/version_flags.h"

#include <weir/state/internal/row_watch.h>

namespace weir::state {

void RowWatch::poll(const Visitor& visit) {
  for (const auto scope = Evictor::pinned(store_); seen_ < scope.size(); ++seen_) {
    if (const KeyValueStore::Entry* entry = scope[seen_]; selects_(KeyValueStore::key(*entry))) {
      rows_.push_back({entry, KeyValueStore::committed_value(*entry).to_owned()});
    }
  }
  for (Row& row : rows_) {
    const NullableBytes before =
        row.value.has_value() ? NullableBytes(*row.value) : NullableBytes();
    const NullableBytes after = KeyValueStore::value(*row.entry);
    if (before.is_null() != after.is_null() || before.view_or_empty() != after.view_or_empty()) {
      visit(KeyValueStore::key(*row.entry), before, after);
      row.value = after.to_owned();
    }
  }
}

void RowWatch::committed() {
  rows_.clear();
  seen_ = 0;
}

NullableBytes value_of_version(NullableBytes row) {
  return has_version_flag(row.view_or_empty(), kPresentVersion)
             ? NullableBytes(row.view().substr(1))
             : NullableBytes();
}

}  // namespace weir::state

#include "operators/task/orphaned_values.h"

#include <weir/state/serde.h>

namespace weir::internal {

// The marker goes last: a new row looks for the values of an earlier one only if it finds that.
Status OrphanedValues::delete_of(ByteView row_key, Timestamp timestamp) {
  std::string marker;
  append_element(row_key, marker);
  WEIR_TRY_ASSIGN(const auto found, values_.scan_prefix(marker));
  for (; found->valid(); found->next()) {
    if (found->key().size() > marker.size()) {
      bounds_.make_room();
      WEIR_TRY(values_.put(found->key(), NullableBytes(), timestamp));
    }
  }
  WEIR_TRY(found->status());
  bounds_.make_room();
  return values_.put(ByteView(marker), NullableBytes(), timestamp);
}

Status OrphanedValues::sweep() {
  if (!sweep_from_.has_value()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const auto found, values_.scan(*sweep_from_, std::nullopt));
  std::size_t rows = 0;
  for (std::optional<std::string> checked; found->valid(); found->next(), ++rows) {
    ByteView rest = found->key();
    WEIR_TRY_ASSIGN(const NullableBytes key, take_element(rest));
    if (checked.has_value() && ByteView(*checked) == key.view_or_empty()) {
      continue;
    }
    if (rows > kRowsPerSweep || values_.needs_early_commit()) {
      sweep_from_ = std::string(found->key());
      return {};
    }
    checked = std::string(key.view_or_empty());
    WEIR_TRY_ASSIGN(const bool is_used, has_row(*checked));
    WEIR_TRY(is_used ? Status() : delete_of(*checked, found->timestamp()));
  }
  sweep_from_.reset();
  return found->status();
}

// Does not load the row into the store's memory.
Result<bool> OrphanedValues::has_row(ByteView key) {
  if (const auto* const entry = rows_.find(key, state::KeyValueStore::hash(key))) {
    return !state::KeyValueStore::value(*entry).is_null();
  }
  WEIR_TRY_ASSIGN(const std::optional<state::OwnedValue> stored, rows_.get_committed(key));
  return stored.has_value();
}

}  // namespace weir::internal

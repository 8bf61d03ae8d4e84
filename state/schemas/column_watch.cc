#include "state/schemas/column_watch.h"

#include "state/avro/logical_text.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::state {
namespace {

// Empty if the older rows stay right.
std::string column_change(const ConnectType& older, const ConnectType& newer) {
  for (const ConnectType::Member& column : older.members) {
    if (newer.member(column.name) == nullptr) {
      return fmt::format("column {} was dropped or renamed", json_string(column.name));
    }
  }
  for (const std::string& name : newer.members_with_default) {
    if (older.member(name) == nullptr) {
      return fmt::format("column {} was added with a default", json_string(name));
    }
  }
  return {};
}

}  // namespace

// The events of different partitions arrive in any order, so their times tell which type is older.
void ColumnWatch::observe(const ConnectType* row, const avro::detail::JsonTree& event) {
  if (row == nullptr || row == last_ || has_warned_) {
    return;
  }
  const auto* const source = event.find("source");
  const auto* const field = source != nullptr ? source->find("ts_ms") : nullptr;
  const auto time = field != nullptr ? avro::detail::parse_integer(field->text) : std::nullopt;
  if (!time) {
    return;  // an import copies the rows again by itself
  }
  const ConnectType* const other = std::exchange(last_, row);
  const bool is_newer = *time >= std::exchange(last_time_, *time);
  if (other == nullptr) {
    return;
  }
  const std::string change = is_newer ? column_change(*other, *row) : column_change(*row, *other);
  if (!change.empty()) {
    has_warned_ = true;
    WEIR_WARN(
        "{} in the source table, and Debezium sends no events for the older rows, which therefore "
        "differ from the source; take a new snapshot",
        change);
  }
}

}  // namespace weir::state

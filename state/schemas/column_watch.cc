#include "state/schemas/column_watch.h"

#include "state/avro/logical_text.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::state {
namespace {

// Empty if the older rows stay right.
std::string column_change(const std::vector<std::string>& older,
                          const std::vector<std::string>& newer,
                          const std::vector<std::string>& newer_defaults) {
  for (const std::string& name : older) {
    if (std::ranges::count(newer, name) == 0) {
      return fmt::format("column {} was dropped or renamed", json_string(name));
    }
  }
  for (const std::string& name : newer_defaults) {
    if (std::ranges::count(older, name) == 0) {
      return fmt::format("column {} was added with a default", json_string(name));
    }
  }
  return {};
}

}  // namespace

// The events of different partitions arrive in any order, so their times tell which type is older.
void ColumnWatch::observe(const ConnectType* row, const avro::detail::JsonTree& event) {
  if (row == nullptr || row == last_) {
    return;
  }
  const auto* const source = event.find("source");
  const auto* const field = source != nullptr ? source->find("ts_ms") : nullptr;
  const auto time = field != nullptr ? avro::detail::parse_integer(field->text) : std::nullopt;
  if (!time) {
    return;  // an import copies the rows again by itself
  }
  last_ = row;
  std::vector<std::string> names(row->members.size());
  std::ranges::transform(row->members, names.begin(), &ConnectType::Member::name);
  std::string change;
  if (*time < newest_.time) {
    change = column_change(names, newest_.names, newest_defaults_);
  } else {
    if (!newest_.names.empty()) {
      change = column_change(newest_.names, names, row->members_with_default);
    }
    newest_.names = std::move(names);
    newest_.time = *time;
    newest_defaults_ = row->members_with_default;
  }
  if (!change.empty() && std::exchange(last_change_, change) != change) {
    WEIR_WARN(
        "{} in the source table, and Debezium sends no events for the older rows, which therefore "
        "differ from the source; take a new snapshot",
        change);
  }
}

void ColumnWatch::continue_with(const weir::internal::SourceColumns& columns) {
  if (columns.time > newest_.time) {
    newest_ = columns;
    newest_defaults_.clear();
    last_ = nullptr;
  }
}

}  // namespace weir::state

#pragma once

#include <weir/operators/internal/column_list.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

struct RecordedState;

// A column as a recorded plan describes it. Each distinct count is one.
struct RecordedColumn {
  std::string kind;                    // such as "mean" or "distinct string"
  std::optional<ColumnMember> member;  // nullopt if it was not recorded
  std::size_t distinct_call = 0;       // the number of its count_distinct() call

  bool has_state() const;
  bool is_sum() const { return kind == "sum"; }
  bool is_distinct() const { return kind.starts_with("distinct "); }
  // For messages.
  std::string label() const;
};

// For each new position, the old one; nullopt for a column that starts empty.
using ColumnSources = std::vector<std::optional<std::size_t>>;

// How the columns of a store continue in a changed program (docs/adr/0061).
struct ColumnChange {
  std::vector<RecordedColumn> before;
  std::vector<RecordedColumn> after;
  ColumnSources sources = {};
  std::string conflict = {};  // a cause and its remedy
  bool keeps_states = false;  // both programs have a store of column states

  // Among the columns that have a state followed by the sums, and among the distinct counts.
  ColumnSources state_sources() const;
  ColumnSources distinct_sources() const;
  // The columns of `after` that continue.
  std::vector<std::size_t> kept() const;
  // The labels of the others.
  std::vector<std::string> added() const;

  bool changes_rows() const;
  bool changes_states() const;
  bool changes_distinct_values() const;
  bool changes_data() const {
    return changes_rows() || changes_states() || changes_distinct_values();
  }
  // Identifies the change.
  std::string text() const;
};

// What the program says about columns whose members have changed.
struct ColumnConsent {
  bool keeps_order = false;    // each continues the column that it replaces
  bool converts_rows = false;  // an upgrade function moves the values to their new members
};

// nullopt unless both hold the rows of Columns. Pure.
std::optional<ColumnChange> compare_columns(const RecordedState& before, const RecordedState& after,
                                            ColumnConsent consent);

// A warning if `before` has no members, and two of its columns could have changed places unnoticed.
// Empty otherwise. Pure.
std::string unchecked_order_warning(const RecordedState& before, const RecordedState& after);

// The parameters of a store's schema with the columns of another's.
std::string with_columns_of(const std::string& parameters, const std::string& other);

// Where RecordedPlan::conversions has the text of a change that has begun.
inline std::string column_conversion_key(const std::string& changelog) {
  return changelog + "#columns";
}

}  // namespace weir::internal

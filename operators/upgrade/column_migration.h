#pragma once

#include "operators/upgrade/plan_comparison.h"

#include <weir/runtime/backend.h>

#include <string>
#include <vector>

namespace weir::internal {

// Applies a ColumnChange to the changelogs of a store and of its two companions
// (docs/internals/formats/top.md). Like a ChangelogEditor's, each step can be repeated.
struct ColumnMigration {
  RecordedState before;
  RecordedState after;
  ColumnChange change;
  // Null if an upgrade function of the program writes the rows.
  const ColumnSummary* columns = nullptr;

  // Says which columns are deleted.
  std::string warning() const;
  // Converts the rows without writing them.
  Status check(Backend& log) const;
  // Rewrites the changelogs of `before`.
  Status convert(Backend& log) const;
  // The changelogs of the companions that only `after` has.
  std::vector<std::string> new_changelogs() const;
  // Gives one of them an empty entry for each row of `after`.
  Status fill(Backend& log, const std::string& changelog) const;
};

}  // namespace weir::internal

#include "apps/lib/import/postgres/repair_plan.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <numeric>

namespace weir::importing {
namespace {

// The stream checks that its labels exist. That does not show whether two new ones were swapped.
bool keeps_types(const TableDigest& before, const TableFacts& now) {
  if (!before.type_definitions.is_start_of(now.type_definitions) ||
      (before.details && !before.details->type_versions.is_start_of(now.type_versions))) {
    return false;
  }
  const auto risks = std::span(now.type_risks).subspan(before.type_definitions.count);
  return std::reduce(risks.begin(), risks.end()) < 2;
}

// Why all rows must be copied again; empty if the stream has all changes.
std::string_view silent_change(const TablePosition& position, const PublishedTable& table,
                               const KeepsRows& keeps_rows) {
  const TableDigest& before = position.digest;
  const TableFacts& now = table.facts;
  if (!before.is_of(table)) {
    return "it was replaced, or its publication has changed";
  }
  if (!(before.details ? before.details->forms.is_start_of(now.forms)
                       : before.columns.is_start_of(now.columns))) {
    return "its columns have changed";
  }
  if (now.last_filled > before.columns.count) {
    return "a new column has a default, or was dropped again";
  }
  if (may_confuse_columns(before, table)) {
    return "a column was dropped, and its events could be taken for those of a granted one";
  }
  if (!keeps_types(before, now)) {
    return "the type of a column has changed";
  }
  if (now.money_scale != (before.details ? before.details->money_scale : 2)) {
    return "its money has another number of fractional digits";
  }
  if (before.details && before.details->key_constraint != table.key.constraint) {
    return "its key was dropped and added again";
  }
  if (!std::ranges::includes(table.marks, position.unknown_marks)) {
    return "rows were written while it had other columns, labels or another replica identity";
  }
  // Otherwise a new file comes from VACUUM FULL or CLUSTER, or from a TRUNCATE that the stream has.
  const bool may_be_altered = before.column_versions != FactsDigest::of(now.column_versions) ||
                              before.membership != membership_digest(table, now.storage);
  return before.storage != now.storage && may_be_altered && !keeps_rows(table.oid)
             ? "it was truncated or rewritten"
             : "";
}

struct PartitionChanges {
  std::set<std::uint32_t> to_copy;
  bool has_lost_rows = false;
};

PartitionChanges compare_partitions(std::span<const TablePartition> before,
                                    const PublishedTable& table, const KeepsRows& keeps_rows) {
  PartitionChanges changes;
  std::size_t kept = 0;
  for (const TablePartition& now : table.partitions) {
    const auto earlier = std::ranges::lower_bound(before, now.oid, {}, &TablePartition::oid);
    if (earlier != before.end() && earlier->oid == now.oid && earlier->version == now.version &&
        (earlier->storage == now.storage || keeps_rows(now.oid))) {
      ++kept;
      continue;
    }
    changes.to_copy.insert(now.oid);
    // A new partition can have had events, and then have been truncated or detached for a while.
    changes.has_lost_rows |=
        (now.storage != 0 && now.storage != now.oid) || table.attached.contains(now.oid);
  }
  changes.has_lost_rows |= kept < before.size();
  return changes;
}

// The partitions at the last comparison; nullopt if the digest does not tell.
std::optional<std::span<const TablePartition>> earlier_partitions(const TableDigest& before,
                                                                  const PublishedTable& table) {
  if (before.details && before.details->partitions.size() == before.partitions.count) {
    return before.details->partitions;
  }
  const auto first =
      std::span(table.partitions).first(std::min(table.partitions.size(), before.partitions.count));
  return partitions_digest(first) == before.partitions ? std::optional(first) : std::nullopt;
}

}  // namespace

void plan_new_copy(const PublishedTable& table, TablePosition& position, std::string_view cause) {
  if (!position.is_before_copy()) {
    WEIR_WARN("table {} is copied again, because {}", table.text(), cause);
  }
  position.copy_again();
}

// A place passes to another column only if one is dropped, or the publication changes.
bool may_confuse_columns(const TableDigest& before, const PublishedTable& table) {
  if (!table.is_restricted) {
    return false;
  }
  const std::span columns(table.facts.columns);
  const auto is_dropped = [](const std::string& column) {
    return column.starts_with("........pg.dropped.");
  };
  const std::size_t unchanged = before.columns.is_start_of(columns) ? before.columns.count : 0;
  return !before.is_of(table) || std::ranges::any_of(columns.subspan(unchanged), is_dropped);
}

bool keeps_inserts(const PublishedTable& table, const TablePosition& position,
                   const KeepsRows& keeps_rows, const KeepsRows& has_only_inserts) {
  const auto is_intact = [&](std::uint32_t oid) {
    return keeps_rows(oid) || has_only_inserts(oid);
  };
  const auto before = earlier_partitions(position.digest, table);
  return before && silent_change(position, table, is_intact).empty() &&
         std::ranges::all_of(compare_partitions(*before, table, keeps_rows).to_copy,
                             has_only_inserts);
}

bool plan_repair(const PublishedTable& table, TablePosition& position,
                 const KeepsRows& keeps_rows) {
  const std::string_view cause = silent_change(position, table, keeps_rows);
  const auto before = earlier_partitions(position.digest, table);
  if (!cause.empty() || !before) {
    plan_new_copy(table, position, cause.empty() ? "its partitions have changed" : cause);
    return true;
  }
  PartitionChanges changes = compare_partitions(*before, table, keeps_rows);
  const auto is_gone = [&table](std::uint32_t oid) { return !table.has_partition(oid); };
  changes.has_lost_rows |= std::ranges::any_of(position.unknown_partitions, is_gone);
  if (changes.has_lost_rows && table.key.record.empty()) {
    plan_new_copy(table, position, "its partitions have changed");
    return true;
  }
  if (changes.has_lost_rows) {
    position.prune_part = 0;
  } else if (changes.to_copy.empty()) {
    return false;
  }
  if (position.copies_all()) {
    position.copy = changes.to_copy.empty() ? position.copy : TableCopy();
    return true;
  }
  if (position.copy) {
    changes.to_copy.merge(position.copy->partitions);
    std::erase_if(changes.to_copy, is_gone);
  }
  position.copy =
      changes.to_copy.empty() ? std::nullopt : std::optional(TableCopy{changes.to_copy, {}});
  return true;
}

}  // namespace weir::importing

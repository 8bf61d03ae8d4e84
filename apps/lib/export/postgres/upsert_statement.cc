#include "apps/lib/export/postgres/upsert_statement.h"

#include <fmt/core.h>

#include <algorithm>

namespace weir::exporting {
namespace {

bool is_among(const std::vector<std::size_t>& columns, std::size_t column) {
  return std::ranges::find(columns, column) != columns.end();
}

// A column that the record lacks returns to its default, unless that is computed, as for a serial
// number or a time of creation.
std::string assignments(const RowMapper& mapper, const std::vector<std::size_t>& columns) {
  std::string sql;
  for (std::size_t i = 0; i < mapper.layout().columns.size(); ++i) {
    const Column& column = mapper.layout().columns[i];
    if (!column.is_generated && !is_among(mapper.key_columns(), i) &&
        (is_among(columns, i) || column.has_constant_default)) {
      sql += fmt::format("{0}{1} = excluded.{1}", sql.empty() ? "" : ", ",
                         quote_identifier(column.name));
    }
  }
  return sql;
}

}  // namespace

std::string column_list(const TableLayout& layout, const std::vector<std::size_t>& columns) {
  std::string sql;
  for (const std::size_t column : columns) {
    sql += (sql.empty() ? "" : ", ") + quote_identifier(layout.columns[column].name);
  }
  return sql;
}

std::string stage_statement(const TableName& table, const TableLayout& layout) {
  std::string columns;
  for (const Column& column : layout.columns) {
    // The cast removes a domain, whose constraints a tombstone's nulls could violate.
    columns += fmt::format("{0}::{1} AS {0}, ", quote_identifier(column.name), column.type);
  }
  return fmt::format(
      "DROP TABLE IF EXISTS {0}; CREATE TEMP TABLE {0} ON COMMIT DELETE ROWS AS "
      "SELECT {1}0 AS {2}, false AS {3} FROM {4} WITH NO DATA",
      kStageTable, columns, quote_identifier(kRowNumberColumn), quote_identifier(kTombstoneColumn),
      table.sql());
}

// Within a partition, the offset orders a key's records. A key is in several partitions after the
// topic has grown, and then the timestamp decides.
std::string upsert_statement(const TableName& table, const RowMapper& mapper,
                             const std::vector<std::size_t>& columns) {
  const TableLayout& layout = mapper.layout();
  const std::string key = column_list(layout, mapper.key_columns());
  const std::string number = quote_identifier(kRowNumberColumn);
  std::string latest =
      fmt::format("SELECT DISTINCT ON ({0}) * FROM batch ORDER BY {0}, {1} DESC", key, number);
  std::string is_newer = "true";
  const auto partition = mapper.column_of(RowMapper::kPartition);
  const auto timestamp = mapper.column_of(RowMapper::kTimestamp);
  if (partition && timestamp && is_among(columns, *partition) && is_among(columns, *timestamp)) {
    const std::string where = column_list(layout, {*partition});
    const std::string when = column_list(layout, {*timestamp});
    latest = fmt::format(
        "SELECT DISTINCT ON ({0}) * FROM (SELECT DISTINCT ON ({0}, {1}) * FROM batch "
        "ORDER BY {0}, {1}, {3} DESC) last ORDER BY {0}, {2} DESC NULLS LAST, {3} DESC",
        key, where, when, number);
    is_newer = fmt::format("(target.{0} = excluded.{0} OR target.{1} <= excluded.{1}) IS NOT FALSE",
                           where, when);
  }
  std::string has_same_key;
  for (const std::size_t column : mapper.key_columns()) {
    has_same_key += fmt::format("target.{0} = excluded.{0} AND ", column_list(layout, {column}));
  }
  const std::string updates = assignments(mapper, columns);
  return fmt::format(
      "WITH batch AS (DELETE FROM {0} RETURNING *), latest AS ({1}), "
      "deleted AS (DELETE FROM {2} AS target USING latest AS excluded "
      "WHERE excluded.{3} AND {4}{5}) "
      "INSERT INTO {2} AS target ({6}) OVERRIDING SYSTEM VALUE SELECT {6} FROM latest "
      "WHERE NOT {3} ON CONFLICT ({7}) DO {8}",
      kStageTable, latest, table.sql(), quote_identifier(kTombstoneColumn), has_same_key, is_newer,
      column_list(layout, columns), key,
      updates.empty() ? "NOTHING" : fmt::format("UPDATE SET {} WHERE {}", updates, is_newer));
}

}  // namespace weir::exporting

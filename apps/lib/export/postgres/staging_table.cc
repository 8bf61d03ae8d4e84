#include "apps/lib/export/postgres/staging_table.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::exporting {
namespace {

bool is_among(const std::vector<std::size_t>& columns, std::size_t column) {
  return std::ranges::find(columns, column) != columns.end();
}

// In its statements, "target" is a row of the table and "excluded" a staged one.
//
// Within a partition, the offset orders a key's records. After an ordered growth, a record replaces
// those of its partition's ancestors, which an earlier COPY has sent. Between other partitions, the
// timestamp decides.
class Upsert {
 public:
  Upsert(Connection& connection, const TableName& table, const RowMapper& mapper,
         const CopiedRows& rows)
      : connection_(connection),
        table_(table),
        mapper_(mapper),
        layout_(mapper.layout()),
        rows_(rows),
        key_(column_list(layout_, mapper.key_columns())) {
    for (const std::size_t column : mapper.key_columns()) {
      has_same_key_ += fmt::format("{0}target.{1} = excluded.{1}",
                                   has_same_key_.empty() ? "" : " AND ", name_of(column));
    }
    choose_order();
  }

  // Every tombstone deletes, so that a later record of its key gets a new row.
  Result<std::int64_t> delete_rows() {
    if (rows_.tombstones == 0) {
      return 0;
    }
    // The limit tells the planner how few they are; it would otherwise scan the whole table.
    const std::string tombstones = fmt::format("(SELECT * FROM {} WHERE {} LIMIT {}) AS excluded",
                                               kStagingTable, tombstone_, rows_.tombstones);
    WEIR_TRY(connection_.execute(fmt::format("DELETE FROM {} AS target USING {} WHERE {} AND {}",
                                             table_.sql(), tombstones, has_same_key_, is_newer_)));
    return can_discard() ? count(tombstones, has_target(is_newer_)) : Result<std::int64_t>(0);
  }

  Result<std::int64_t> write_rows() {
    if (rows_.tombstones == rows_.count) {
      return 0;
    }
    const std::string updates = assignments();
    std::int64_t expected = 0;
    if (can_discard()) {
      WEIR_TRY_ASSIGN(
          expected,
          count(latest_, "NOT " + has_target(updates.empty() ? "true" : "NOT " + is_newer_)));
    }
    WEIR_TRY_ASSIGN(
        const Rows written,
        connection_.query(fmt::format(
            "INSERT INTO {0} AS target ({1}) OVERRIDING SYSTEM VALUE SELECT {1} FROM {2} "
            "ON CONFLICT ({3}) DO {4}",
            table_.sql(), column_list(layout_, rows_.columns), latest_, key_,
            updates.empty() ? "NOTHING"
                            : fmt::format("UPDATE SET {} WHERE {}", updates, is_newer_))));
    WEIR_TRY(check_identities());
    return std::max<std::int64_t>(expected - written.affected(), 0);
  }

 private:
  std::string name_of(std::size_t column) const {
    return quote_identifier(layout_.columns[column].name);
  }
  bool can_discard() const { return layout_.has_before_trigger || layout_.has_row_security; }

  void choose_order() {
    const std::string number = quote_identifier(kRowNumberColumn);
    std::string last = fmt::format("SELECT DISTINCT ON ({0}) * FROM {1} ORDER BY {0}, {2} DESC",
                                   key_, kStagingTable, number);
    const auto partition = mapper_.column_of(RowMapper::kPartition);
    const auto timestamp = mapper_.column_of(RowMapper::kTimestamp);
    if (partition && timestamp && is_among(rows_.columns, *partition) &&
        is_among(rows_.columns, *timestamp)) {
      const std::string where = name_of(*partition);
      const std::string when = name_of(*timestamp);
      std::string is_ancestor;
      for (const std::int32_t count : rows_.earlier_partition_counts) {
        is_ancestor += fmt::format(" OR target.{0}::int = excluded.{0}::int % {1}", where, count);
      }
      is_newer_ =
          fmt::format("((target.{0} = excluded.{0} OR target.{1} <= excluded.{1}{2}) IS NOT FALSE)",
                      where, when, is_ancestor);
      if (rows_.has_several_partitions) {
        last = fmt::format(
            "SELECT DISTINCT ON ({0}) * FROM (SELECT DISTINCT ON ({0}, {1}) * FROM {4} "
            "ORDER BY {0}, {1}, {3} DESC) last ORDER BY {0}, {2} DESC NULLS LAST, {3} DESC",
            key_, where, when, number, kStagingTable);
      }
    }
    latest_ = fmt::format("(SELECT * FROM ({}) latest WHERE NOT {}) AS excluded", last, tombstone_);
  }

  // A column that the record lacks returns to its default, unless that is computed, as for a serial
  // number or a time of creation.
  std::string assignments() const {
    std::string sql;
    for (std::size_t i = 0; i < layout_.columns.size(); ++i) {
      const Column& column = layout_.columns[i];
      if (!column.is_generated && !column.is_fixed_identity &&
          !is_among(mapper_.key_columns(), i) &&
          (is_among(rows_.columns, i) || !column.has_computed_default)) {
        sql += fmt::format("{0}{1} = excluded.{1}", sql.empty() ? "" : ", ", name_of(i));
      }
    }
    return sql;
  }

  Status check_identities() {
    for (const std::size_t column : rows_.columns) {
      if (!layout_.columns[column].is_fixed_identity || is_among(mapper_.key_columns(), column)) {
        continue;
      }
      WEIR_TRY_ASSIGN(const std::int64_t changed,
                      count(latest_, has_target(fmt::format("{0} AND target.{1} <> excluded.{1}",
                                                            is_newer_, name_of(column)))));
      if (changed > 0) {
        return Error(Errc::kInvalidConfig,
                     fmt::format("a record changes the identity column {0} of table {1}; to allow "
                                 "that, run: ALTER TABLE {2} ALTER {0} SET GENERATED BY DEFAULT",
                                 name_of(column), table_.text(), table_.sql()));
      }
    }
    return {};
  }

  std::string has_target(const std::string& condition) const {
    return fmt::format("EXISTS (SELECT FROM {} AS target WHERE {} AND {})", table_.sql(),
                       has_same_key_, condition);
  }

  Result<std::int64_t> count(const std::string& staged, const std::string& condition) {
    WEIR_TRY_ASSIGN(const Rows rows, connection_.query(fmt::format(
                                         "SELECT count(*) FROM {} WHERE {}", staged, condition)));
    return rows.integer(0, 0);
  }

  Connection& connection_;
  const TableName& table_;
  const RowMapper& mapper_;
  const TableLayout& layout_;
  const CopiedRows& rows_;
  const std::string key_;
  const std::string tombstone_ = quote_identifier(kTombstoneColumn);
  std::string has_same_key_;
  std::string is_newer_ = "true";
  std::string latest_;  // the last record of each key, unless it is a tombstone
};

}  // namespace

Status create_staging_table(Connection& connection, const TableName& table,
                            const TableLayout& layout) {
  std::string columns;
  for (const Column& column : layout.columns) {
    // The cast removes a domain, whose constraints a tombstone's nulls could violate.
    columns += fmt::format("{0}::{1} AS {0}, ", quote_identifier(column.name), column.type);
  }
  return connection.execute(
      fmt::format("DROP TABLE IF EXISTS {0}; CREATE TEMP TABLE {0} ON COMMIT DROP AS "
                  "SELECT {1}0 AS {2}, false AS {3} FROM {4} WITH NO DATA",
                  kStagingTable, columns, quote_identifier(kRowNumberColumn),
                  quote_identifier(kTombstoneColumn), table.sql()));
}

Result<std::int64_t> append_staged(Connection& connection, const TableName& table,
                                   const TableLayout& layout, const CopiedRows& rows) {
  WEIR_TRY_ASSIGN(
      const Rows written,
      connection.query(fmt::format(
          "INSERT INTO {0} ({1}) OVERRIDING SYSTEM VALUE SELECT {1} FROM {2} ORDER BY {3}",
          table.sql(), column_list(layout, rows.columns), kStagingTable,
          quote_identifier(kRowNumberColumn))));
  return static_cast<std::int64_t>(rows.count) - written.affected();
}

Result<std::int64_t> upsert_staged(Connection& connection, const TableName& table,
                                   const RowMapper& mapper, const CopiedRows& rows) {
  Upsert upsert(connection, table, mapper, rows);
  WEIR_TRY_ASSIGN(const std::int64_t undeleted, upsert.delete_rows());
  WEIR_TRY_ASSIGN(const std::int64_t unwritten, upsert.write_rows());
  return undeleted + unwritten;
}

}  // namespace weir::exporting

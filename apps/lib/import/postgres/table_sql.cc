#include "apps/lib/import/postgres/table_sql.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::importing {
namespace {

std::string quoted_list(const std::vector<std::string>& items,
                        std::string (*quote)(std::string_view)) {
  std::string list;
  for (const std::string& item : items) {
    list += (list.empty() ? "" : ", ") + quote(item);
  }
  return list;
}

}  // namespace

std::string key_literal(const std::vector<std::string>& values) {
  return fmt::format("({})", quoted_list(values, quote_literal));
}

std::string TableSql::from() const {
  return (table_.is_partitioned ? "" : "ONLY ") + table_.sql();
}

std::string TableSql::key_list() const {
  return quoted_list(table_.key.names, exporting::quote_identifier);
}

// The root is read, because the user may have no privilege on a partition.
Result<std::string> TableSql::condition_of(const std::set<std::uint32_t>& partitions) {
  WEIR_TRY_ASSIGN(
      const Rows row,
      sql_.query(
          "SELECT coalesce(string_agg(coalesce(pg_get_partition_constraintdef(oid), 'true'), "
          "' OR '), 'true') FROM unnest($1::oid[]) oid",
          {fmt::format("{{{}}}", fmt::join(partitions, ","))}));
  return fmt::format("({})", row.text(0, 0));
}

Result<bool> TableSql::has_row(std::uint32_t oid, const std::string& test) {
  WEIR_TRY_ASSIGN(const std::string condition, condition_of({oid}));
  WEIR_TRY_ASSIGN(
      const Rows found,
      sql_.query(fmt::format(
          "SELECT FROM (SELECT xmin, cmin FROM {} WHERE {} AND tableoid = {} LIMIT 100000) sample "
          "WHERE {} LIMIT 1",
          from(), condition, oid, test)));
  return found.size() == 1;
}

bool TableSql::keeps_rows_from(Xid horizon, std::uint32_t oid) {
  const Result<bool> found =
      horizon != 0 ? has_row(oid, fmt::format("age(xmin) > age('{}'::xid)", horizon)) : false;
  return found.ok() && *found;
}

// A subtransaction can fill a table before ATTACH with a newer transaction id, but not with a later
// command id. ATTACH shows in that it has updated all columns but the system's.
bool TableSql::may_have_rows_from_ddl(std::uint32_t oid) {
  constexpr const char* kCondition = R"sql(EXISTS (
    SELECT FROM pg_class c JOIN pg_attribute s ON (s.attrelid, s.attnum) = (c.oid, -1)
    LEFT JOIN pg_inherits h ON inhrelid = c.oid AND relfilenode = c.oid
    WHERE c.oid = {0} AND (age(sample.xmin) >= age(coalesce(h.xmin, c.xmin))
      OR sample.cmin::text::int8 < h.cmin::text::int8
      AND (s.xmin <> h.xmin OR sample.cmin::text::int8 > s.cmin::text::int8)
      AND NOT EXISTS (SELECT FROM pg_attribute a WHERE attrelid = {0} AND attnum > 0
                      AND a.xmin = s.xmin AND a.cmin = s.cmin))))sql";
  const Result<bool> found = has_row(oid, fmt::format(kCondition, oid));
  return !found.ok() || *found;
}

bool TableSql::may_have_rows(std::uint32_t oid) {
  const Result<bool> found = has_row(oid, "true");
  return !found.ok() || *found;
}

// LOCK would need a privilege on the whole table. A query takes its snapshot before its lock, and
// would find a table empty that was rewritten in between.
Result<bool> TableSql::begin(Catalog& catalog) {
  std::vector<std::uint32_t> oids = {table_.oid};
  for (const TablePartition& partition : table_.partitions) {
    oids.push_back(partition.oid);
  }
  WEIR_TRY_ASSIGN(const Rows locked,
                  sql_.query(fmt::format(
                      "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM {} LIMIT 0; "
                      "SELECT {}::regclass::oid, bool_or(relfilenode <> pg_relation_filenode(oid)) "
                      "FROM pg_class WHERE oid = ANY ('{{{}}}')",
                      from(), quote_literal(table_.sql()), fmt::join(oids, ","))));
  WEIR_TRY_ASSIGN(const std::vector<PublishedTable> now, catalog.tables(table_.oid));
  if (locked.integer(0, 0) != table_.oid || locked.is_true(0, 1) || now.empty() ||
      now.front() != table_) {
    return false;
  }
  // Without an extension's schema in the path, > could compare otherwise than ORDER BY.
  if (!table_.key.schemas.empty()) {
    WEIR_TRY(sql_.execute(
        "SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), "
        "''), $1::text), true)",
        {table_.key.schemas}));
  }
  if (table_.row_filter != 0) {
    WEIR_TRY_ASSIGN(
        const Rows filter,
        sql_.query("SELECT pg_get_expr(prqual, prrelid) FROM pg_publication_rel WHERE oid = $1",
                   {std::to_string(table_.row_filter)}));
    row_filter_ = filter.text(0, 0);
  }
  return true;
}

Status TableSql::copy_where(const std::string& rest) {
  std::vector<std::string> names;
  names.reserve(table_.columns.size());
  for (const SourceColumn& column : table_.columns) {
    names.push_back(column.is_hidden ? "NULL" : exporting::quote_identifier(column.name));
  }
  return sql_.execute(fmt::format("COPY (SELECT {} FROM {} WHERE ({}) AND {}) TO STDOUT",
                                  fmt::join(names, ", "), from(), row_filter_, rest));
}

// The connection still limits the wait for each row.
Status TableSql::copy_all() {
  WEIR_TRY(sql_.execute("SET LOCAL statement_timeout = 0"));
  return copy_where("true");
}

Status TableSql::copy_next(const TableCopy& copy, std::size_t rows_max) {
  WEIR_TRY_ASSIGN(std::string condition, condition_of(copy.partitions));
  if (!copy.cursor.empty()) {
    condition += fmt::format(" AND ({}) > {}", key_list(), key_literal(copy.cursor));
  }
  return copy_where(fmt::format("{} ORDER BY {} LIMIT {}", condition, key_list(), rows_max));
}

Status TableSql::copy_keys(const std::set<std::string>& keys) {
  return copy_where(fmt::format("({}) IN ({})", key_list(), fmt::join(keys, ", ")));
}

// OFFSET keeps the planner from reading the whole table for each batch.
Result<std::vector<std::string>> TableSql::absent_keys(std::span<const std::string> keys) {
  const auto of_record = [](std::string_view name) {
    return "k." + exporting::quote_identifier(name);
  };
  WEIR_TRY_ASSIGN(
      const Rows rows,
      sql_.query(
          fmt::format(
              "SELECT e.value FROM json_array_elements($1) e, json_to_record(e.value) k ({}) "
              "WHERE NOT EXISTS (SELECT FROM {} t WHERE ({}) AND ({}) = ({}) OFFSET 0)",
              table_.key.record, from(), row_filter_, key_list(),
              quoted_list(table_.key.names, of_record)),
          {fmt::format("[{}]", fmt::join(keys, ","))}));
  std::vector<std::string> absent;
  absent.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    absent.push_back(rows.text(i, 0));
  }
  return absent;
}

}  // namespace weir::importing

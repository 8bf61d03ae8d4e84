#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <set>
#include <string>
#include <vector>

namespace weir::importing {

// The statements that read the rows of a published table.
//
// Threading: confined to the import's thread. It borrows its arguments.
class TableSql {
 public:
  TableSql(Connection& sql, const PublishedTable& table) : sql_(sql), table_(table) {}

  // Whether the table, or this partition of it, has a row from before the horizon. VACUUM FULL and
  // CLUSTER keep the transaction ids of rows. TRUNCATE, ALTER TYPE and SET LOGGED leave none.
  // False if that cannot be found out.
  bool keeps_rows_from(Xid horizon, std::uint32_t oid);
  // Whether it may have rows that came with a rewrite or with ATTACH PARTITION.
  bool may_have_rows_from_ddl(std::uint32_t oid);
  bool may_have_rows(std::uint32_t oid);

  // Begins a transaction that locks the table. Returns false if the catalog has changed.
  Result<bool> begin(Catalog& catalog);
  // The following require that transaction. These start a COPY of the columns that are not hidden.
  Status copy_all();
  Status copy_next(const TableCopy& copy, std::size_t rows_max);
  Status copy_keys(const std::set<std::string>& keys);
  // Returns those of the topic's keys that no published row has. Requires: TableKey::record.
  Result<std::vector<std::string>> absent_keys(std::span<const std::string> keys);

 private:
  std::string from() const;
  std::string key_list() const;
  Result<std::string> condition_of(const std::set<std::uint32_t>& partitions);
  Result<bool> has_row(std::uint32_t oid, const std::string& test);
  Status copy_where(const std::string& rest);

  Connection& sql_;
  const PublishedTable& table_;
  std::string row_filter_ = "true";
};

// The values of a key as a row of SQL.
std::string key_literal(const std::vector<std::string>& values);

}  // namespace weir::importing

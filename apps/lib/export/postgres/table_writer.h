#pragma once

#include "apps/lib/export/postgres/row_mapper.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::exporting {

// Writes records to a table with COPY, inside the caller's transaction. It borrows the connection
// and the options.
//
// The server rejects a COPY as a whole. So each runs under a savepoint, and a rejected one is
// repeated with half as many records until the offending record is alone.
class TableWriter {
 public:
  TableWriter(Connection& connection, TableName table, const PostgresDestinationOptions& options)
      : connection_(connection), table_(std::move(table)), options_(options) {}

  // Must precede the first write() of each transaction. Errors: kInvalidConfig if the table cannot
  // be exported to.
  Status refresh_layout();
  // Takes at least one record. Errors: kInvalidRecord if the first one does not fit. After any
  // other error, the transaction is unusable.
  Result<std::size_t> write(std::span<const ExportRecord> records);

 private:
  bool is_upsert() const { return options_.mode == PostgresDestinationOptions::Mode::kUpsert; }
  Status load(std::span<const ExportRecord> records);
  Status extend_table(const ExportRecord& record);
  void choose_columns();
  bool has_same_columns(const ExportRecord& record) const;
  Status start_copy();
  Status append_row(const ExportRecord& record);
  // Appends the row only if it can join the present COPY.
  bool try_append(const ExportRecord& record);

  Connection& connection_;
  const TableName table_;
  const PostgresDestinationOptions& options_;
  std::optional<RowMapper> mapper_;
  bool has_stage_ = false;
  bool has_changed_tables_ = false;  // under the present savepoint
  std::size_t records_max_ = SIZE_MAX;

  // Of the present COPY.
  std::vector<std::size_t> columns_;
  std::vector<std::pair<std::size_t, bool>> defaults_;  // whether each such column is copied
  std::size_t rows_ = 0;
  std::string buffer_;
};

}  // namespace weir::exporting

#pragma once

#include "apps/lib/export/postgres/key_schema.h"
#include "apps/lib/export/postgres/row_mapper.h"
#include "apps/lib/export/postgres/staging_table.h"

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
  TableWriter(Connection& connection, TableName table, const PostgresDestinationOptions& options,
              KeySchema key_schema)
      : connection_(connection),
        table_(std::move(table)),
        options_(options),
        key_schema_(std::move(key_schema)) {}

  // Must precede the first write() of each transaction. Errors: kInvalidConfig if the table cannot
  // be exported to.
  Status begin();
  // Takes at least one record. Errors: kInvalidRecord if the first one does not fit. After any
  // other error, the transaction is unusable.
  Result<std::size_t> write(std::span<const ExportRecord> records,
                            std::span<const std::int32_t> earlier_partition_counts);
  // Whether the last write() did.
  bool has_added_columns() const { return has_added_columns_; }
  const std::string& key_schema() const { return key_schema_.text(); }

 private:
  bool is_upsert() const { return options_.mode == PostgresDestinationOptions::Mode::kUpsert; }
  // COPY refuses a table with row-level security.
  bool is_staged() const { return is_upsert() || mapper_->layout().has_row_security; }
  Status refresh_layout();
  Status check_upsert_key() const;
  Status check_defaults(const Error& rejection);
  Result<bool> bind(const ExportRecord& record);
  Status load(std::span<const ExportRecord> records);
  Status extend_table(const ExportRecord& record);
  void choose_columns();
  bool has_same_columns(const ExportRecord& record) const;
  Status start_copy();
  Status finish_copy();
  Status clear_stage();
  Status append_row(const ExportRecord& record);
  // Appends the row only if it can join the present COPY.
  bool try_append(const ExportRecord& record);

  Connection& connection_;
  const TableName table_;
  const PostgresDestinationOptions& options_;
  KeySchema key_schema_;
  std::optional<RowMapper> mapper_;
  bool has_stage_ = false;
  bool has_changed_tables_ = false;  // under the present savepoint
  bool has_added_columns_ = false;
  std::size_t dead_staged_rows_ = 0;
  std::size_t records_max_ = SIZE_MAX;

  // Of the present COPY.
  CopiedRows rows_;
  std::vector<std::pair<std::size_t, bool>> defaults_;  // whether each such column is copied
  std::string buffer_;
};

}  // namespace weir::exporting

#pragma once

#include "apps/lib/export/core/column_index.h"
#include "apps/lib/export/postgres/copy_cell.h"
#include "apps/lib/export/postgres/table.h"

#include <weir/export/postgres_destination.h>

#include <array>
#include <optional>
#include <string>
#include <vector>

namespace weir::exporting {

// Assigns a record's metadata and members to the columns of one table layout. It borrows the
// options.
class RowMapper {
 public:
  enum Metadata : std::uint8_t { kKey, kPartition, kOffset, kTimestamp };

  RowMapper(const PostgresDestinationOptions& options, TableLayout layout);

  const TableLayout& layout() const { return layout_; }
  std::optional<std::size_t> column_of(Metadata which) const { return metadata_[which]; }
  // The columns that hold the record's key: the metadata column or, in an upsert, the primary key.
  const std::vector<std::size_t>& key_columns() const { return key_columns_; }

  // The columns that the table needs for the record and its schema, or all of a new table's.
  // Errors: kInvalidRecord.
  Result<std::vector<NewColumn>> missing_columns(const ExportRecord& record) const;
  // Fills cells(), which borrow from the arguments; `key` stands for the record's. False if the
  // table lacks a column. Errors: kInvalidRecord.
  Result<bool> bind(const ExportRecord& record, const ExportField& key);
  const std::vector<Cell>& cells() const { return cells_; }

 private:
  bool is_upsert() const { return options_.mode == PostgresDestinationOptions::Mode::kUpsert; }
  std::string metadata_name(std::size_t which) const;
  std::optional<std::size_t> find_exact(std::string_view name) const;
  // Errors: kInvalidRecord if the member cannot have a column.
  Result<std::optional<std::size_t>> find_column(std::string_view member) const;
  std::vector<NewColumn> metadata_columns(const ExportRecord& record) const;
  // `member` is an element of `field.members`.
  Cell cell_of(std::size_t column, const ExportField& field, const ExportMember& member);
  void bind_metadata(const ExportRecord& record);
  Result<bool> bind_members(const ExportField& value);
  Result<Cell> key_cell(std::size_t column, const ExportField& key);
  Status bind_key(const ExportField& key);
  void warn_of_mixed_units(std::size_t column, std::string_view time);
  Status check_key_members(const ExportField& key) const;

  const PostgresDestinationOptions& options_;
  TableLayout layout_;
  std::array<std::optional<std::size_t>, 4> metadata_;
  std::vector<std::size_t> key_columns_;
  ColumnIndex index_;
  std::size_t indexed_ = 0;
  std::vector<Cell> cells_;
  std::array<std::string, 4> metadata_texts_;
  std::array<ExportValue, 4> metadata_values_;
  std::vector<bool> has_warned_of_unit_ = std::vector<bool>(layout_.columns.size());
  std::vector<std::size_t> time_units_ = std::vector<std::size_t>(layout_.columns.size());
};

}  // namespace weir::exporting

#pragma once

#include "apps/lib/export/core/column_index.h"

#include <weir/export/destination.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// The columns of a file with a table: those of kMetadataColumns, and one for each member so far.
//
// Bounds: 1,000 columns with names of 1,024 bytes; a record that needs more does not fit.
class MemberColumns {
 public:
  // `format` names the kind of file in messages.
  MemberColumns(std::string_view format, const std::string& metadata_prefix,
                const std::vector<std::string>& members);

  // Gives each member of the first record a column. New columns are added for the other records too,
  // which saves a new CSV file for each. Errors: kInvalidRecord.
  Status bind(std::span<const ExportRecord> records);
  const std::vector<std::string>& names() const { return names_; }
  // The member of the bound record in each column, or null.
  const std::vector<const ExportMember*>& cells() const { return cells_; }

 private:
  bool try_bind(const ExportRecord& record);
  Status add_columns(const ExportRecord& record);
  void add_column(std::string_view name);

  std::string_view format_;
  std::vector<std::string> names_;
  ColumnIndex index_;
  std::vector<const ExportMember*> cells_;
};

}  // namespace weir::exporting

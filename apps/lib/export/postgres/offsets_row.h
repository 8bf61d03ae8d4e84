#pragma once

#include "apps/lib/export/postgres/table.h"

#include <weir/export/destination.h>

#include <optional>
#include <string>

namespace weir::exporting {

// The row of weir_export_offsets for one table and topic (docs/internals/formats/export.md). Each transaction
// locks it and checks its owner, so a new owner both fences the old one and sees its last commit.
// All calls run inside the caller's transaction. It borrows the connection.
class OffsetsRow {
 public:
  OffsetsRow(Connection& connection, TableName table, std::string topic, std::string owner,
             std::string mode);

  // Creates the row and its table if necessary, and becomes the owner.
  Status take_over();
  // Returns the stored position. Errors: kFenced; kInvalidConfig if the exported table was dropped
  // or replaced, or was written in another mode.
  Result<std::optional<ExportPosition>> lock();
  // Warns if the table was truncated since the last commit. Requires: the table is locked.
  Status warn_if_truncated();
  Status store(const ExportPosition& position);

 private:
  Status create_table_if_missing();

  Connection& connection_;
  TableName table_;
  TableName offsets_;
  std::string topic_;
  std::string owner_;
  std::string mode_;         // "append" or "upsert"
  bool has_warned_ = false;  // since the last store()
};

}  // namespace weir::exporting

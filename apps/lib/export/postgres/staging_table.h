#pragma once

#include "apps/lib/export/postgres/row_mapper.h"

#include <span>
#include <string>
#include <vector>

namespace weir::exporting {

// Rows that COPY cannot put into their table go through this one. It lasts for one transaction,
// because a pooler may run the next in another session.
inline constexpr std::string_view kStagingTable = "pg_temp.weir_export_batch";

// Creates or replaces the staging table.
Status create_staging_table(Connection& connection, const TableName& table,
                            const TableLayout& layout);

// What one COPY has sent.
struct CopiedRows {
  std::vector<std::size_t> columns;
  std::size_t count = 0;
  std::size_t tombstones = 0;
  bool has_several_partitions = false;
  // See ExportDestination::set_earlier_partition_counts().
  std::span<const std::int32_t> earlier_partition_counts;
};

// Both copy the staged rows to the table, and return how many changes a trigger or a policy
// discarded.
Result<std::int64_t> append_staged(Connection& connection, const TableName& table,
                                   const TableLayout& layout, const CopiedRows& rows);
// The result is that of applying the records one by one.
Result<std::int64_t> upsert_staged(Connection& connection, const TableName& table,
                                   const RowMapper& mapper, const CopiedRows& rows);

}  // namespace weir::exporting

#pragma once

#include "apps/lib/export/postgres/row_mapper.h"

#include <string>
#include <vector>

namespace weir::exporting {

// An upsert copies records into this temporary table, and merges them from there.
inline constexpr std::string_view kStageTable = "pg_temp.weir_export_stage";

// The quoted names of these columns, separated by commas.
std::string column_list(const TableLayout& layout, const std::vector<std::size_t>& columns);

// Replaces the temporary table with one for this layout.
std::string stage_statement(const TableName& table, const TableLayout& layout);

// Empties the temporary table, and applies the last record of each key. `columns` were copied.
std::string upsert_statement(const TableName& table, const RowMapper& mapper,
                             const std::vector<std::size_t>& columns);

}  // namespace weir::exporting

#pragma once

#include "apps/lib/export/postgres/connection.h"

#include <weir/export/destination.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// The types whose input must be checked or converted.
enum class ColumnKind : std::uint8_t {
  kOther,
  kText,
  kBoundedText,
  kBoolean,
  kInteger,
  kNumeric,
  kReal,
  kDouble,
  kJson,
  kBytes,
  kArray,
  kDate,  // from here on, the types of time
  kInterval,
  kLocalTime,
  kTime,
  kLocalTimestamp,
  kTimestamp,
};

struct Column {
  std::string name;
  ColumnKind kind = ColumnKind::kOther;
  ColumnKind element_kind = ColumnKind::kOther;  // of an array; `limit` is that of its elements
  std::string type = {};                         // for messages
  std::string table_sql = {};                    // for messages
  // The characters or the fractional digits that the column keeps.
  std::optional<int> limit = {};
  std::string default_sql = {};  // the column's or its domain's; empty for an identity
  bool has_default = false;
  bool has_computed_default = false;  // one that can differ between rows, such as now()
  bool is_generated = false;
  bool is_fixed_identity = false;  // GENERATED ALWAYS AS IDENTITY, which no UPDATE can set
  bool is_in_primary_key = false;
  friend bool operator==(const Column&, const Column&) = default;
};

struct TableName {
  std::string schema;
  std::string table;

  // Resolves [SCHEMA.]TABLE as the server would. Errors: kInvalidConfig.
  static Result<TableName> resolve(Connection& connection, const std::string& text);
  std::string sql() const { return quote_identifier(schema) + "." + quote_identifier(table); }
  std::string text() const { return schema + "." + table; }
};

struct TableLayout {
  bool exists = false;
  bool was_created_by_export = false;
  bool has_row_security = false;  // for this user
  bool has_before_trigger = false;
  std::vector<Column> columns;
  friend bool operator==(const TableLayout&, const TableLayout&) = default;
};

// The quoted names of these columns, separated by commas.
std::string column_list(const TableLayout& layout, const std::vector<std::size_t>& columns);

// Also locks the table against changes of its layout until the transaction ends.
Result<TableLayout> read_layout(Connection& connection, const TableName& name);

struct NewColumn {
  std::string name;
  std::string_view type;
  std::string_view constraint = {};
};
Status create_table(Connection& connection, const TableName& name,
                    const std::vector<NewColumn>& columns);
Status add_columns(Connection& connection, const TableName& name,
                   const std::vector<NewColumn>& columns);
// Waits until no other export is creating this table, and keeps them out until the transaction ends.
Status lock_table_creation(Connection& connection, const TableName& name);

// The SQL type of a new column.
std::string_view type_for(const SchemaField& field);
std::string_view type_for(ExportValue::Kind kind);

// The column for a member: its own name, unless that is too long or reserved. Errors:
// kInvalidRecord for an empty name or one with a NUL.
Result<std::string> column_name_for(std::string_view member);

// The columns that the staging table has in addition.
inline constexpr std::string_view kRowNumberColumn = "weir row number";
inline constexpr std::string_view kTombstoneColumn = "weir tombstone";

}  // namespace weir::exporting

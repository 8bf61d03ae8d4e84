#pragma once

#include "apps/lib/import/postgres/row_encoder.h"

#include <cstdint>
#include <string>
#include <vector>

namespace weir::importing {

// A table of the publication as it is now. Its lists of facts are only compared with earlier ones.
struct PublishedTable {
  std::uint32_t oid = 0;
  std::string schema;
  std::string name;
  bool is_partitioned = false;
  std::string row_filter;  // SQL; empty if there is none
  std::vector<std::string> key;
  std::string key_types;    // changes if the same key can get other JSON
  std::string key_schemas;  // for the search path: those of the key's operators
  std::string generated;    // names of the columns that the stream omits
  std::string membership;   // changes if the stream may have skipped the table
  std::uint32_t storage = 0;
  std::vector<std::string> columns;
  std::vector<std::string> column_versions;  // they change with any ALTER of the column
  std::size_t last_filled = 0;  // the last column whose default older rows read; counted from 1
  std::vector<std::string> type_definitions;
  std::vector<std::string> partitions;  // each starts with its oid; in that order
  std::size_t last_rewritten =
      0;  // the last partition that may have been truncated; counted from 1

  std::string text() const { return schema + "." + name; }
  std::string sql() const;
  bool has_partition(std::uint32_t partition) const;
  friend bool operator==(const PublishedTable&, const PublishedTable&) = default;
};

// Errors: kInvalidConfig with the SQL for everything that the database lacks; the connection's.
Result<std::vector<PublishedTable>> read_publication(Connection& sql,
                                                     const std::string& publication);

// That error for an import that is running: a new table may be prepared a moment later.
Error as_outage(const Error& unprepared);

// The columns that the stream has for a table.
Result<std::vector<SourceColumn>> read_columns(Connection& sql, std::uint32_t table);

// `text` as a string literal of SQL or of the replication protocol.
std::string quote_literal(std::string_view text);

}  // namespace weir::importing

#pragma once

#include "apps/lib/import/postgres/row_encoder.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace weir::importing {

struct TablePartition {
  std::uint32_t oid = 0;
  std::uint32_t storage = 0;  // its file node; 0 if it is partitioned itself
  std::uint32_t version = 0;  // the transaction that attached it
  friend bool operator==(const TablePartition&, const TablePartition&) = default;
};

// The primary key, or else the index of the replica identity.
struct TableKey {
  std::vector<std::string> names;  // empty if the table has no key that is published
  std::string types;               // changes if the same key can get other JSON
  std::string schemas;             // for the search path: those of its operators
  std::string record;         // SQL that defines its columns; empty if SQL cannot read its JSON
  bool is_loose = false;      // equal numbers can have different text
  bool is_ambiguous = false;  // so can other values, which have no canonical text
  std::uint32_t constraint = 0;
  friend bool operator==(const TableKey&, const TableKey&) = default;
};

// What is only compared with earlier values, because its changes have no events.
struct TableFacts {
  std::string membership;  // changes if the stream may have skipped the table; @ is the file node
  std::uint32_t storage = 0;
  std::uint32_t money_scale = 2;
  std::vector<std::string> columns;
  std::vector<std::string> forms;            // of the columns; only what events depend on
  std::vector<std::string> column_versions;  // they change with any ALTER of the column
  // The last column that is dropped, or whose default older rows read; counted from 1.
  std::size_t last_filled = 0;
  // These three have an entry for each enum label and composite type, from old to new.
  std::vector<std::string> type_definitions;
  std::vector<std::string> type_versions;
  // 0 if it is as its type was created; 1 for another label that the stream checks; otherwise 2.
  std::vector<int> type_risks;
  friend bool operator==(const TableFacts&, const TableFacts&) = default;
};

// A table of the publication as it is now.
struct PublishedTable {
  std::uint32_t oid = 0;
  std::string schema;
  std::string name;
  bool is_partitioned = false;
  bool is_restricted = false;          // the role has privileges only on columns
  bool refuses_full_identity = false;  // the server would then reject its updates
  std::string policies;                // changes with any policy of row security
  std::uint32_t row_filter = 0;        // its row of pg_publication_rel; 0 if there is none
  TableKey key;
  std::vector<SourceColumn> columns;  // those of the stream
  std::string omitted;  // names of columns that events lack, although no column list says so
  std::set<std::uint32_t> marks;           // column_mark() and label_mark() of all that it has
  std::vector<TablePartition> partitions;  // by oid
  std::set<std::uint32_t> attached;        // partitions that once were tables of their own
  TableFacts facts;
  std::vector<std::string> needs;        // SQL without which it cannot be imported
  std::vector<std::string> child_needs;  // SQL that publishes the first of its missing children

  bool has_key() const { return !key.names.empty(); }
  // Its name for messages, and for statements.
  std::string text() const;
  std::string sql() const;
  bool has_partition(std::uint32_t partition) const;
  friend bool operator==(const PublishedTable&, const PublishedTable&) = default;
};

// Checksums by which the stream is compared with the catalog.
std::uint32_t column_mark(std::size_t index, const SourceColumn& column);
std::uint32_t label_mark(std::uint32_t type, std::string_view label);

// Reads the tables of a publication. It locks none of them, so maintenance does not block it.
//
// Threading: confined to the import's thread. It borrows the connection, which has only one.
class Catalog {
 public:
  Catalog(Connection& sql, std::string publication)
      : sql_(sql), publication_(std::move(publication)) {}

  // All of them, or the one with this oid.
  Result<std::vector<PublishedTable>> tables(std::uint32_t only = 0);
  // Errors: kInvalidConfig with the SQL for everything that the server and the publication lack.
  Status check_server();
  // The same, and for what the tables lack.
  Status check_all();

 private:
  Result<std::vector<std::string>> server_needs();

  Connection& sql_;
  const std::string publication_;
  bool is_prepared_ = false;
};

// That error for an import that is running: the server may be prepared a moment later.
Error as_outage(const Error& unprepared);

// `text` as a string literal of SQL or of the replication protocol.
std::string quote_literal(std::string_view text);

}  // namespace weir::importing

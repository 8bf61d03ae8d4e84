#pragma once

#include "apps/lib/export/postgres/connection.h"
#include "apps/lib/import/postgres/value_text.h"

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::importing {

using exporting::Connection;
using exporting::Rows;

struct SourceColumn {
  std::string name;
  std::uint32_t type = 0;
};

// PostgreSQL's text of each column; nullopt is NULL.
using SourceRow = std::vector<std::optional<std::string_view>>;

// Looks through domains and arrays. A type that was dropped meanwhile is text.
class ValueTypes {
 public:
  // It borrows the connection.
  explicit ValueTypes(Connection& sql) : sql_(sql) {}
  Result<ValueType> of(std::uint32_t oid);

 private:
  Connection& sql_;
  std::map<std::uint32_t, ValueType> known_;
};

// Turns the rows of one table into keys and change events (docs/reference/import.md).
class RowEncoder {
 public:
  // nullopt if a column of the key is missing.
  static Result<std::optional<RowEncoder>> make(std::span<const SourceColumn> columns,
                                                std::span<const std::string> key,
                                                ValueTypes& types);

  std::size_t column_count() const { return columns_.size(); }
  const std::vector<std::size_t>& key_columns() const { return key_; }
  // These require a row of column_count() columns. False if a column of the key is NULL.
  bool append_key(const SourceRow& row, std::string& out) const;
  void append_event(char operation, const SourceRow& row, std::string& out) const;

 private:
  struct Column {
    std::string label;  // its name in JSON, and a colon
    ValueType type;
  };
  void append_member(std::size_t column, const SourceRow& row, std::string& out) const;

  std::vector<Column> columns_;
  std::vector<std::size_t> key_;
  std::string key_start_;  // empty unless readers need the key's schema
  std::string event_start_;
};

}  // namespace weir::importing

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
  bool is_hidden = false;  // the role may not read it, so events omit it
  friend bool operator==(const SourceColumn&, const SourceColumn&) = default;
};

// Whether keys have ValueType::canonical() text. Readers convert keys, and would take the tombstone
// of 1 for that of 1.00.
enum class KeyText : std::uint8_t { kVerbatim, kCanonical };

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
                                                std::span<const std::string> key, KeyText key_text,
                                                ValueTypes& types);

  std::size_t column_count() const { return columns_.size(); }
  const std::vector<std::size_t>& key_columns() const { return key_; }
  const std::vector<std::size_t>& enum_columns() const { return enums_; }
  // These require a row of column_count() columns. False if a column of the key is NULL. A
  // table without a key has an empty one.
  bool append_key(const SourceRow& row, std::string& out) const;
  void append_event(char operation, const SourceRow& row, std::string& out) const;

 private:
  struct Column {
    std::string label;  // its name in JSON, and a colon; empty if it is hidden
    ValueType type;
  };
  void append_member(std::size_t column, std::optional<std::string_view> text,
                     std::string& out) const;

  std::vector<Column> columns_;
  std::vector<std::size_t> key_;
  std::vector<std::size_t> enums_;
  KeyText key_text_ = KeyText::kVerbatim;
  std::string key_start_;  // empty unless readers need the key's schema
  std::string event_start_;
};

}  // namespace weir::importing

#pragma once

#include "apps/lib/export/files/declared_type.h"

#include <weir/runtime/file_system.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace weir::exporting {

// The columns of Parquet files. It encodes rows, which its owner keeps in a file until write() turns
// them into Parquet. A column has the first of its candidate types that holds all its values, and
// keeps the one with which it was first written.
//
// Threading: confined to its owner.
class ParquetTable {
 public:
  // Takes the next piece of a file, and its position.
  using Sink = std::function<Status(std::uint64_t position, ByteView bytes)>;

  std::size_t size() const { return columns_.size(); }
  void add_column(std::string name) { columns_.push_back({std::move(name)}); }
  // Takes an element of describe(). Errors: kCorrupt.
  Status restore_column(std::size_t index, std::string_view description);
  // "TYPE NAME" for each column.
  std::vector<std::string> describe() const;

  // Forgets the cells of a row that was not ended.
  void begin_row();
  // Errors: kInvalidRecord if the column's type would change the value.
  Status set(std::size_t index, const ExportValue& value, const DeclaredType& declared);
  // Appends the row. Errors: kInvalidRecord if it is too long.
  Status end_row(std::string& rows);

  // Calls `sink` only after it has read all `rows`.
  // Errors: those of ConverterProcess, `rows` and `sink`; kIo.
  Status write(File& rows, const Sink& sink);

 private:
  struct Column {
    std::string name;
    std::vector<parquet::ColumnType> candidates = {};  // none before a declaration or a value
    // Of the current row.
    std::string cell = {};
    std::vector<parquet::ColumnType> fitting = {};

    parquet::ColumnType type() const {
      return candidates.empty() ? parquet::ColumnType() : candidates[0];
    }
  };

  std::vector<Column> columns_;
  std::string row_;
  std::string value_;
  std::string stored_;
};

}  // namespace weir::exporting

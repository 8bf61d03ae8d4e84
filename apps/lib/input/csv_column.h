#pragma once

#include "apps/lib/input/reader_memory.h"
#include "apps/lib/input/time_column.h"

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>
#include <weir/state/schemas/parsed_schema.h>

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace weir::cli {

// How one file spells numbers and dates.
struct CsvSpelling {
  char separator = ',';
  std::optional<char> decimal_mark;  // from the option
  std::optional<char> usual_mark;    // that of all columns which show one
  TimeSpelling times;
};

// Converts the cells of one column to JSON. Their type is declared by a schema, or inferred by
// learn().
class CsvColumn {
 public:
  using Value = CellValue;
  using Cells = std::span<const std::string* const>;  // none is empty

  explicit CsvColumn(std::optional<SchemaField::Type> declared) : declared_(declared) {}
  // For a member of a struct, which refuses a cell that is no number or time. `unit` is that of a time.
  static CsvColumn of_member(SchemaField::Type type, std::optional<TimeUnit> unit);

  bool takes_text() const { return !declared_ || declared_ == SchemaField::Type::kString; }
  // The decimal mark that these cells prove, if they are this column's numbers.
  std::optional<char> find_decimal_mark(Cells cells, char separator) const;
  // Returns a cell that makes the column text although most cells are numbers, or null.
  const std::string* learn(Cells cells, const CsvSpelling& spelling);
  // Instead of learn(): each cell is read on its own, so that a row always gets the same key.
  void use_as_key(const CsvSpelling& spelling);
  // A cell that does not fit the type becomes a string, which a schema then refuses.
  // Errors: kInvalidArgument if the cell has two readings; the message names the deciding option.
  // kInvalidRecord if it has lost digits.
  Result<Value> convert(const std::string& cell);
  // What convert() makes of plain numbers, texts and times, which are also valid UTF-8. The text is
  // part of the cell, or is valid until the next call. Requires: the cell is not empty.
  CellText convert_usual(std::string_view cell);
  // The next cell is that of the first row again.
  void rewind() {
    if (times_) {
      times_->rewind();
    }
  }
  void exchange(ReaderMemory& memory) {
    if (times_) {
      memory.swap(times_->memory());
    }
  }

 private:
  bool is_inferred_number(std::string_view cell) const;
  bool has_decimal_point() const;
  std::string_view trimmed_number(std::string_view number) const;
  bool is_usual_number(std::string_view cell) const;
  bool is_usual_text(std::string_view cell) const;
  bool is_local_number(const std::string& cell) const;
  void set_spelling(const CsvSpelling& spelling);
  Result<Value> convert_number(const std::string& cell) const;
  Result<Value> refuse_number(const std::string& cell) const;
  Result<Value> convert_untyped_key(const std::string& cell) const;

  std::optional<SchemaField::Type> declared_;
  SchemaField::Type type_ = SchemaField::Type::kString;
  CsvSpelling spelling_;
  std::optional<char> mark_;
  std::optional<TimeUnit> unit_;
  std::optional<TimeColumn> times_;  // if the type is a date or a timestamp
  bool is_member_ = false;
  bool is_key_ = false;
};

// "12.0" as "12". Other JSON numbers are unchanged.
std::string_view without_zero_fraction(std::string_view number);

}  // namespace weir::cli

#pragma once

#include "apps/lib/cli/output.h"

#include <string>
#include <vector>

namespace weir::cli {

// Rows under a heading, each column as wide as its widest cell, two blanks between columns; an
// empty cell is "-". Control characters are escaped.
// Bounds: add() keeps every row. For unlimited rows, measure() them all and then print each line().
class Columns {
 public:
  using Row = std::vector<std::string>;

  explicit Columns(Row heading) { add(std::move(heading)); }
  void add(Row row);
  // Nothing when there are no rows.
  void print(Output& out) const;

  void measure(const Row& row);
  std::string heading() const { return line(rows_.front()); }
  std::string line(const Row& row) const;

 private:
  std::vector<std::size_t> widths_;
  std::vector<Row> rows_;
};

// Writes lines whose cells are escaped and separated by tabs. A terminal gets them as Columns under a
// heading, and any other stdout as they are.
// Bounds: 1,000 lines are measured before they are printed. Later ones may widen a column.
class LineTable {
 public:
  // Borrows `out`.
  LineTable(Output& out, Columns::Row heading) : out_(out), columns_(std::move(heading)) {}
  ~LineTable() { flush(); }
  LineTable(const LineTable&) = delete;
  LineTable& operator=(const LineTable&) = delete;

  // `line` ends with its line feed.
  void add(std::string_view line) { is_aligned_ ? add_row(line) : out_.write(line); }
  // Hands the lines so far to the Output.
  void flush();

 private:
  void add_row(std::string_view line);

  Output& out_;
  const bool is_aligned_ = stdout_is_terminal();
  Columns columns_;
  std::vector<Columns::Row> rows_;
  bool has_begun_ = false;
};

}  // namespace weir::cli

#pragma once

#include "apps/lib/cli/output.h"

#include <string>
#include <vector>

namespace weir::cli {

// Rows under a heading, each column as wide as its widest cell, two blanks between columns; an
// empty cell is "-". Control characters are escaped. A row has as many cells as the heading.
// Bounds: add() keeps every row. For unlimited rows, measure() them all and then print each line().
class Columns {
 public:
  using Row = std::vector<std::string>;

  explicit Columns(Row heading) : widths_(heading.size()) { add(std::move(heading)); }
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

}  // namespace weir::cli

#include "apps/lib/cli/columns.h"

#include "apps/lib/input/text/escape.h"

#include <algorithm>

namespace weir::cli {
namespace {

std::size_t code_points(std::string_view text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xc0U) != 0x80U; }));
}

std::string column_cell(const std::string& text) {
  return text.empty() ? "-" : escaped(text);
}

}  // namespace

void Columns::add(Row row) {
  measure(row);
  rows_.push_back(std::move(row));
}

void Columns::measure(const Row& row) {
  for (std::size_t i = 0; i < widths_.size(); ++i) {
    widths_[i] = std::max(widths_[i], code_points(column_cell(row[i])));
  }
}

std::string Columns::line(const Row& row) const {
  std::string text;
  for (std::size_t i = 0; i < widths_.size(); ++i) {
    const std::string cell = column_cell(row[i]);
    text += cell;
    if (i + 1 < widths_.size()) {
      text.append(widths_[i] - std::min(widths_[i], code_points(cell)) + 2, ' ');
    }
  }
  return text;
}

void Columns::print(Output& out) const {
  if (rows_.size() == 1) {
    return;
  }
  for (const Row& row : rows_) {
    out.line(line(row));
  }
}

}  // namespace weir::cli

#include "apps/lib/cli/columns.h"

#include "apps/lib/input/text/escape.h"

#include <algorithm>
#include <utility>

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
  widths_.resize(std::max(widths_.size(), row.size()));
  for (std::size_t i = 0; i < row.size(); ++i) {
    widths_[i] = std::max(widths_[i], code_points(column_cell(row[i])));
  }
}

std::string Columns::line(const Row& row) const {
  std::string text;
  for (std::size_t i = 0; i < std::min(row.size(), widths_.size()); ++i) {
    const std::string cell = column_cell(row[i]);
    text += cell;
    if (i + 1 < row.size()) {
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

void LineTable::add_row(std::string_view line) {
  constexpr std::size_t kMeasuredRowsMax = 1000;
  line.remove_suffix(1);
  Columns::Row& row = rows_.emplace_back();
  for (std::size_t tab = 0; tab != std::string_view::npos; line.remove_prefix(tab + 1)) {
    tab = line.find('\t');
    row.emplace_back(line.substr(0, tab));
  }
  columns_.measure(row);
  if (rows_.size() == kMeasuredRowsMax) {
    flush();
  }
}

void LineTable::flush() {
  if (!rows_.empty() && !std::exchange(has_begun_, true)) {
    out_.line(columns_.heading());
  }
  for (const Columns::Row& row : std::exchange(rows_, {})) {
    out_.line(columns_.line(row));
  }
}

}  // namespace weir::cli

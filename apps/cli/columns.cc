#include "apps/cli/columns.h"

#include "apps/cli/escape.h"

#include <algorithm>

namespace weir::cli {
namespace {

std::size_t code_points(std::string_view text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xc0U) != 0x80U; }));
}

}  // namespace

void Columns::add(std::vector<std::string> row) {
  std::ranges::transform(row, row.begin(), escaped);
  rows_.push_back(std::move(row));
}

void Columns::print(Output& out) const {
  if (rows_.size() == 1) {
    return;
  }
  const auto cell = [](const std::string& text) {
    return text.empty() ? std::string_view("-") : std::string_view(text);
  };
  std::vector<std::size_t> widths(rows_.front().size());
  for (const auto& row : rows_) {
    for (std::size_t i = 0; i < widths.size(); ++i) {
      widths[i] = std::max(widths[i], code_points(cell(row[i])));
    }
  }
  for (const auto& row : rows_) {
    std::string line;
    for (std::size_t i = 0; i < widths.size(); ++i) {
      line += cell(row[i]);
      if (i + 1 < widths.size()) {
        line.append(widths[i] - code_points(cell(row[i])) + 2, ' ');
      }
    }
    out.line(line);
  }
}

}  // namespace weir::cli

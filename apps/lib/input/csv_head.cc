#include "apps/lib/input/csv_head.h"

#include "apps/lib/input/date_text.h"
#include "apps/lib/input/price_text.h"
#include "apps/lib/input/text/text_decoder.h"

#include <algorithm>
#include <map>

namespace weir::cli {
namespace {

// How far the header can be from the top, and how many rows decide the separator.
constexpr std::size_t kLeadingRowsMax = 50;

std::vector<CsvRecord> read_csv_rows(std::string_view text, TextEnd end, char separator,
                                     std::size_t record_bytes_max, std::size_t rows_max) {
  CsvReader reader(separator, record_bytes_max);
  reader.append(text, end);
  std::vector<CsvRecord> rows;
  for (auto row = reader.next(); row && rows.size() < rows_max; row = reader.next()) {
    if (!is_code_fence(*row)) {
      rows.push_back(std::move(*row));
    }
  }
  return rows;
}

// The most common number of fields, if it is more than one, and how many rows have it.
struct CommonWidth {
  std::size_t rows = 0;
  std::size_t fields = 1;
  friend auto operator<=>(const CommonWidth&, const CommonWidth&) = default;
};

CommonWidth common_width(std::span<const CsvRecord> rows) {
  std::map<std::size_t, std::size_t> counts;
  CommonWidth best;
  for (const CsvRecord& row : rows.first(std::min(rows.size(), kLeadingRowsMax))) {
    if (const std::size_t fields = row.fields.size(); row.error.empty() && fields > 1) {
      best = std::max(best, {++counts[fields], fields});
    }
  }
  return best;
}

std::size_t filled_cells(const CsvRecord& row) {
  return row.fields.size() - static_cast<std::size_t>(std::ranges::count(row.fields, ""));
}

// The header is the first row, unless the rows above another one look like titles or notes.
std::size_t find_csv_header(std::span<const CsvRecord> rows, const CsvHeadOptions& options) {
  rows = rows.first(std::min(rows.size(), kLeadingRowsMax));
  const std::size_t width = common_width(rows).fields;
  std::size_t header = 0;
  std::ptrdiff_t known_max = 0;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const std::ptrdiff_t known = std::ranges::count_if(rows[i].fields, options.is_known_name);
    if (known > known_max) {
      header = i;
      known_max = known;
    }
  }
  for (std::size_t i = 1; i < rows.size() && known_max == 0; ++i) {
    const std::size_t filled = filled_cells(rows[i]);
    if (std::ranges::any_of(rows[i].fields, looks_like_value)) {
      if (filled > 2 || filled >= width) {
        break;  // data, as opposed to a note such as "Exported,2026-03-01"
      }
    } else if (rows[i].error.empty() && rows[i].fields.size() == width &&
               filled > filled_cells(rows[header]) &&
               (rows[header].fields.size() < width || 2 * filled_cells(rows[header]) <= filled)) {
      header = i;
    }
  }
  return header;
}

char find_csv_separator(std::string_view text, TextEnd end, const CsvHeadOptions& options) {
  text.remove_prefix(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
  if (text.starts_with("sep=") && text.find_first_of("\r\n") == 5) {  // Excel's hint
    return text[4];
  }
  char best = ',';
  CommonWidth best_width;
  for (const char separator : {'\t', ';', ',', '|'}) {
    const std::vector<CsvRecord> rows =
        read_csv_rows(text, end, separator, options.record_bytes_max, kLeadingRowsMax);
    const CommonWidth width = common_width(rows);
    // A character that the header lacks is part of the values.
    if (width > best_width && rows[find_csv_header(rows, options)].fields.size() > 1) {
      best = separator;
      best_width = width;
    }
  }
  if (best_width.rows > 0) {
    return best;
  }
  // One column: split it at a character that it lacks.
  return text.find(',') == std::string_view::npos ? ',' : '\x1f';
}

}  // namespace

bool looks_like_value(const std::string& cell) {
  return read_price(cell).is_valid() || read_date(cell, "", 0).is_valid();
}

CsvHead read_csv_head(std::string_view text, TextEnd end, const CsvHeadOptions& options) {
  CsvHead head;
  head.separator = options.separator ? *options.separator : find_csv_separator(text, end, options);
  head.rows = read_csv_rows(text, end, head.separator, options.record_bytes_max, SIZE_MAX);
  if (!head.rows.empty() && head.rows.front().fields.front().starts_with("sep=")) {
    head.rows.erase(head.rows.begin());
  }
  if (!head.rows.empty()) {
    const auto header =
        head.rows.begin() + static_cast<std::ptrdiff_t>(find_csv_header(head.rows, options));
    head.skipped.assign(head.rows.begin(), header);
    head.header = *header;
    head.rows.erase(head.rows.begin(), header + 1);
  }
  return head;
}

}  // namespace weir::cli

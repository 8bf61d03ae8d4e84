#include "apps/lib/input/csv_head.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/date_text.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/price_text.h"
#include "apps/lib/input/text/text_decoder.h"

#include <algorithm>
#include <map>
#include <set>

namespace weir::cli {
namespace {

// How far the header can be from the top, and how many rows decide the separator.
constexpr std::size_t kLeadingRowsMax = 50;
// A row takes much more memory than its text.
constexpr std::size_t kHeadRowsMax = 1U << 17U;

CsvDialect dialect_of(char separator, const FileFormat& format) {
  using Quoting = CsvDialect::Quoting;
  const Quoting named = format.quote == "none" ? Quoting::kNone : Quoting::kRfc4180;
  return {separator, format.quote.empty() ? Quoting::kUsual : named, format.comment};
}

std::vector<CsvRecord> read_csv_rows(std::string_view text, TextEnd end, char separator,
                                     const CsvHeadOptions& options, std::size_t rows_max) {
  CsvReader reader(dialect_of(separator, options.format), options.record_bytes_max);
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

// Spaces also occur within the values of one column, so only names can show that they separate.
bool is_separated_by_spaces(std::string_view text, TextEnd end, const CsvHeadOptions& options,
                            char other) {
  const auto known_names = [&](char separator) {
    std::ptrdiff_t most = 0;
    for (const CsvRecord& row : read_csv_rows(text, end, separator, options, kLeadingRowsMax)) {
      most = std::max(
          most, row.error.empty() ? std::ranges::count_if(row.fields, options.is_known_name) : 0);
    }
    return most;
  };
  return known_names(other) == 0 && known_names(' ') > 1;
}

// The separator that gives most rows the fields of --columns. Spaces can fit by chance, as that
// before a time of day would, so they count only if no other separator divides as many rows.
char separator_of_columns(std::string_view text, TextEnd end, const CsvHeadOptions& options) {
  char best = ',';
  std::pair<std::size_t, bool> best_fit;
  for (const char separator : {'\t', ';', ',', '|', ' '}) {
    const CommonWidth width =
        common_width(read_csv_rows(text, end, separator, options, kLeadingRowsMax));
    const bool has_columns = width.fields == options.format.columns.size();
    if (const std::pair fit(width.rows, has_columns && separator != ' ');
        fit > best_fit && (has_columns || separator != ' ')) {
      best = separator;
      best_fit = fit;
    }
  }
  return best;
}

bool is_digits(std::string_view cell) {
  return !cell.empty() && std::ranges::all_of(cell, is_digit);
}

// An unquoted decimal comma, or the space before a time of day, also gives a row one more field.
bool may_start_with_name(const CsvRecord& row, char separator) {
  if (row.starts_quoted || separator == '\t') {
    return true;
  }
  const auto is_split_value = [separator](const std::string& left, const std::string& right) {
    return !left.empty() && is_digit(left.back()) &&
           is_digits(separator == ' ' ? right.substr(0, right.find(':')) : right) &&
           (separator == ' ' ? !is_digits(right)
                             : separator == ',' && left.find('.') == std::string::npos);
  };
  return is_digits(row.fields.front()) &&
         std::ranges::adjacent_find(row.fields, is_split_value) == row.fields.end();
}

bool has_row_names(const CsvHead& head) {
  std::set<std::string_view> names;
  bool fills_last = false;  // otherwise, the rows end with a separator
  bool has_sign = false;
  for (const CsvRecord& row : head.rows) {
    if (!row.error.empty()) {
      continue;
    }
    if (row.fields.size() != head.header.fields.size() + 1 ||
        !names.insert(row.fields.front()).second) {
      return false;
    }
    fills_last = fills_last || !row.fields.back().empty();
    has_sign = has_sign || may_start_with_name(row, head.dialect.separator);
  }
  return fills_last && has_sign;
}

// Some files of a folder may have the header that the others lack.
void name_columns(const std::vector<std::string>& names, CsvHead& head) {
  const auto is_alike = [](const std::string& cell, const std::string& name) {
    return match_names(cell, name) != NameMatch::kNone;
  };
  const CsvRecord& first = head.rows.front();
  const bool is_header = std::ranges::equal(first.fields, names, is_alike);
  head.header = {first.line, is_header ? first.last_line : first.line - 1, names, {}};
}

char find_csv_separator(std::string_view text, TextEnd end, const CsvHeadOptions& options) {
  text.remove_prefix(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
  if (text.starts_with("sep=") && text.find_first_of("\r\n") == 5) {  // Excel's hint
    return text[4];
  }
  if (options.format.columns.size() > 1) {
    return separator_of_columns(text, end, options);
  }
  char best = ',';
  CommonWidth best_width;
  for (const char separator : {'\t', ';', ',', '|'}) {
    const std::vector<CsvRecord> rows =
        read_csv_rows(text, end, separator, options, kLeadingRowsMax);
    const CommonWidth width = common_width(rows);
    // A character that the header lacks is part of the values.
    if (width > best_width && rows[find_csv_header(rows, options)].fields.size() > 1) {
      best = separator;
      best_width = width;
    }
  }
  if (best_width.rows == 0) {  // one column: split it at a character that it lacks
    best = text.find(',') == std::string_view::npos ? ',' : '\x1f';
  }
  return options.format.columns.empty() && is_separated_by_spaces(text, end, options, best) ? ' '
                                                                                            : best;
}

}  // namespace

bool looks_like_value(const std::string& cell) {
  return read_price(cell).is_valid() || read_date(cell, "", 0).is_valid();
}

CsvHead read_csv_head(std::string_view text, TextEnd end, const CsvHeadOptions& options) {
  CsvHead head;
  const FileFormat& format = options.format;
  const char separator =
      format.delimiter.empty() ? find_csv_separator(text, end, options) : format.delimiter.front();
  head.dialect = dialect_of(separator, format);
  head.rows = read_csv_rows(text, end, separator, options, kHeadRowsMax);
  if (!head.rows.empty() && head.rows.front().fields.front().starts_with("sep=")) {
    head.rows.erase(head.rows.begin());
  }
  if (!head.rows.empty() && !format.columns.empty()) {
    name_columns(format.columns, head);
  } else if (!head.rows.empty()) {
    const auto header =
        head.rows.begin() + static_cast<std::ptrdiff_t>(find_csv_header(head.rows, options));
    head.skipped.assign(head.rows.begin(), header);
    head.header = *header;
    head.rows.erase(head.rows.begin(), header + 1);
    head.has_row_names = has_row_names(head);
  }
  return head;
}

}  // namespace weir::cli

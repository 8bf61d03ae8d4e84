#include "apps/lib/input/column_sums.h"

#include "apps/lib/input/ascii.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {
namespace {

// A number with any grouping, currency or unit.
struct LooseNumber {
  double digits = 0;
  std::array<double, 2> divisors = {1, 1};  // if a point is the decimal mark, and if a comma is
  bool is_negative = false;

  void add_digit(char digit, const std::array<bool, 2>& follows_mark) {
    digits = (digits * 10) + (digit - '0');
    divisors[0] *= follows_mark[0] ? 10 : 1;
    divisors[1] *= follows_mark[1] ? 10 : 1;
  }
  double magnitude(std::size_t mark) const { return digits / divisors[mark]; }
};

std::optional<LooseNumber> read_loose_number(std::string_view cell) {
  constexpr std::size_t kNumberBytesMax = 40;
  const auto* const first = std::ranges::find_if(cell.substr(0, kNumberBytesMax), is_digit);
  if (cell.size() > kNumberBytesMax || first == cell.end()) {
    return std::nullopt;
  }
  LooseNumber number;
  std::array<bool, 2> has_mark{};
  bool has_ended = false;
  for (const char& byte : cell) {
    if (is_digit(byte)) {
      if (has_ended) {
        return std::nullopt;  // such as a date
      }
      number.add_digit(byte, has_mark);
    } else if (byte == '.' || byte == ',') {
      has_mark[byte == '.' ? 0 : 1] = true;
    } else {
      number.is_negative = number.is_negative || byte == '-' || byte == '(';
      has_ended =
          has_ended || (&byte > first && byte != '\'' && static_cast<signed char>(byte) > ' ');
    }
  }
  return number;
}

bool is_totals_label(std::string_view cell, TotalsEvidence evidence) {
  constexpr auto kWords = std::to_array<std::string_view>(
      {"total",  "totals",    "grandtotal",  "subtotal",       "sum",    "overall",
       "totale", "totales",   "totaux",      "totaal",         "totalt", "summe",
       "gesamt", "insgesamt", "gesamtsumme", "gesamtergebnis", "somme",  "suma",
       "summa",  "razem",     "Итого",       "合计",           "合計"});
  const std::string text = lower_case(cell);
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find_first_of(" :()*=_-", begin), text.size());
    const std::string_view word = std::string_view(text).substr(begin, end - begin);
    if (std::ranges::contains(kWords, word) ||
        (word == "all" && evidence == TotalsEvidence::kExactSum)) {
      return true;
    }
    begin = end + 1;
  }
  return false;
}

}  // namespace

bool has_totals_label(const CsvRecordView& row, TotalsEvidence evidence) {
  constexpr std::size_t kLabelBytesMax = 40;
  return row.fields.size() > 1 && std::ranges::any_of(row.fields, [=](std::string_view cell) {
           return cell.size() <= kLabelBytesMax && is_totals_label(cell, evidence);
         });
}

void ColumnSums::add(const CsvRecordView& row) {
  if (is_full()) {
    return;
  }
  --rows_left_;
  columns_.resize(std::max(columns_.size(), row.fields.size()));
  for (std::size_t i = 0; i < row.fields.size(); ++i) {
    const std::optional<LooseNumber> number = read_loose_number(row.fields[i]);
    for (std::size_t mark = 0; number && mark < 2; ++mark) {
      Sum& sum = columns_[i][mark];
      (number->is_negative ? sum.losses : sum.gains) += number->magnitude(mark);
    }
  }
}

bool ColumnSums::has_sum(const CsvRecordView& row) const {
  const auto fits = [this](const LooseNumber& total, std::size_t mark, const Sum& sum) {
    const double all = sum.gains + sum.losses;
    if (is_full()) {
      return all > 0 && ((sum.gains > 0 && sum.losses > 0) || total.magnitude(mark) >= all);
    }
    // The total is rounded, and so may be its parts if it has decimal places.
    const double divisor = total.divisors[mark];
    const double tolerance = (divisor > 1 ? 2 / divisor : 0.5) + (all * 1e-12);
    const double stated = total.is_negative ? -total.magnitude(mark) : total.magnitude(mark);
    return all > tolerance && std::abs(stated - (sum.gains - sum.losses)) <= tolerance;
  };
  for (std::size_t i = 0; i < std::min(columns_.size(), row.fields.size()); ++i) {
    const std::optional<LooseNumber> total = read_loose_number(row.fields[i]);
    if (total && (fits(*total, 0, columns_[i][0]) || fits(*total, 1, columns_[i][1]))) {
      return true;
    }
  }
  return false;
}

}  // namespace weir::cli

#pragma once

#include "apps/lib/input/csv_reader.h"

#include <array>
#include <cstdint>
#include <vector>

namespace weir::cli {

enum class TotalsEvidence : std::uint8_t { kNone, kExactSum };

// Whether a cell has a word such as "Total" or "Summe". "All" is too common to count without a sum.
bool has_totals_label(const CsvRecordView& row, TotalsEvidence evidence = TotalsEvidence::kNone);

// The sums of the numbers in each column of CSV, by which a row of totals is recognized. They are
// kept for both decimal marks, so they need no types.
class ColumnSums {
 public:
  // Later rows are not added.
  void limit_rows(std::uint64_t rows_max) { rows_left_ = rows_max; }
  bool is_full() const { return rows_left_ == 0; }
  void add(const CsvRecordView& row);
  // Whether a cell is the sum of its column. Once it is full: whether one can be.
  bool has_sum(const CsvRecordView& row) const;

 private:
  struct Sum {
    double gains = 0;
    double losses = 0;  // the magnitudes of negative numbers
  };

  std::uint64_t rows_left_ = UINT64_MAX;
  std::vector<std::array<Sum, 2>> columns_;  // with a decimal point, and with a decimal comma
};

}  // namespace weir::cli

#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// What a column must remember besides its result. The states of a row are those of its columns,
// one after the other, and then the rests of its sums (docs/internals/formats/top.md). No bytes stand for no records.

namespace weir::internal {

enum class Statistic : std::uint8_t {
  kMean,
  kStddev,
  kQuantile,
  kEarliest,
  kLatest,
  kExactQuantile
};

struct StateColumn {
  Statistic statistic = Statistic::kMean;
  double fraction = 0;     // of a quantile
  std::string name = {};   // for errors
  std::size_t number = 0;  // among all columns
};

// Records with equal times are ordered by the task that pre-aggregated them, then by arrival.
struct RecordOrder {
  ExactTime time;
  std::int32_t task = 0;
};

struct ColumnSample {
  double value = 0;
  double weight = 1;
};

struct MergedState {
  std::optional<double> result = {};  // of a mean, a standard deviation or a quantile
  bool takes_other = false;           // the other row has the earliest or the latest value
};

// Adds the floating-point sums of two rows together with their rests, which are what rounding has
// left out of them. A rest names its sum and that sum's value, and is ignored if either has changed.
class SumRests {
 public:
  // Borrows the states of both rows, which begin with those of so many `columns`.
  void begin(ByteView states, ByteView others, std::size_t columns);
  // Column n has the sums 2n and 2n + 1. Throws on an overflow. T is double or float.
  template <class T>
  T add(std::size_t sum, T total, T other, const std::string& column);
  // The rests of the results since begin().
  ByteView merged() const { return merged_; }

 private:
  void read(ByteView rests, std::size_t sum, double total);
  void write(std::size_t sum, double total);

  ByteView own_;
  ByteView others_;
  std::vector<double> parts_;
  std::string merged_;
};

// Appends the state of one record. Throws if a number is not finite.
void append_state(const StateColumn& column, const std::optional<ColumnSample>& sample,
                  RecordOrder order, std::string& out);

// Removes the column's state from the front of both inputs, and appends their union. `others` are
// of records that arrived later. Throws on an overflow and for invalid bytes.
MergedState merge_state(const StateColumn& column, ByteView& states, ByteView& others,
                        SumRests& rests, std::string& out);

}  // namespace weir::internal

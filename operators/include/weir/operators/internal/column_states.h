#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

// What a column must remember besides its result. The states of a row are those of its columns,
// one after the other (docs/internals/formats/top.md). No bytes stand for no records.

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
  double fraction = 0;    // of a quantile; of an exponential average, its half-life in nanoseconds
  std::string name = {};  // for errors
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

// Appends the state of one record. Throws if a number is not finite.
void append_state(const StateColumn& column, const std::optional<ColumnSample>& sample,
                  RecordOrder order, std::string& out);

// Removes the column's state from the front of both inputs, and appends their union. `others` are
// of records that arrived later. Throws on an overflow and for invalid bytes.
MergedState merge_state(const StateColumn& column, ByteView& states, ByteView& others,
                        std::string& out);

inline constexpr std::size_t kEwmaBytes = 28;
// Adds a value, if there is one, to the state of an exponential average, and returns the average.
// Throws if a number is not finite. Requires: `time` is not before that of an earlier value.
std::optional<double> advance_ewma(const StateColumn& column, char* state,
                                   std::optional<double> value, ExactTime time);

}  // namespace weir::internal

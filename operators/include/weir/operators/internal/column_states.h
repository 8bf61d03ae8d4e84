#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

// What a column must remember besides its result. The states of a row are those of its columns,
// one after the other (docs/internals/formats/top.md). No bytes stand for no records.

namespace weir::internal {

class RowStates;

enum class Statistic : std::uint8_t {
  kMean,
  kStddev,
  kQuantile,
  kApproximateQuantile,
  kEarliest,
  kLatest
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
// of records that arrived later. `values` has those that a quantile has moved to rows of their own.
// Throws on an overflow and for invalid bytes.
MergedState merge_state(const StateColumn& column, ByteView& states, ByteView& others,
                        std::string& out, RowStates* values = nullptr);

// The states of two floating-point sums. A sum without one has exactly the value of its member.
struct SumStates {
  const std::string& column;
  ByteView state;
  ByteView other;
  std::string& out;  // gets that of both
};
// Sets `total` to the number nearest to the exact sum of all values of both. Throws like merge_state.
template <std::floating_point T>
void add_to_sum(T& total, T other, const SumStates& states);
template <class Rep, class Period>
void add_to_sum(std::chrono::duration<Rep, Period>& total, std::chrono::duration<Rep, Period> other,
                const SumStates& states) {
  Rep ticks = total.count();
  add_to_sum(ticks, other.count(), states);
  total = std::chrono::duration<Rep, Period>(ticks);
}

// Removes the state of a sum from the front of both inputs.
SumStates begin_sum_state(const std::string& column, ByteView& states, ByteView& others,
                          std::string& out);
// Sets the size of the state that was begun when `out` had `begin` bytes. False if it is empty.
bool end_sum_state(std::size_t begin, std::string& out);

inline constexpr std::size_t kEwmaBytes = 28;
// Adds a value, if there is one, to the state of an exponential average, and returns the average.
// Throws if a number is not finite. Requires: `time` is not before that of an earlier value.
std::optional<double> advance_ewma(const StateColumn& column, char* state,
                                   std::optional<double> value, ExactTime time);

}  // namespace weir::internal

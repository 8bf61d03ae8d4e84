#include "operators/aggregate/column_sum.h"
#include "operators/aggregate/column_value_tree.h"
#include "operators/aggregate/quantile_sketch.h"

#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/column_values.h>
#include <weir/runtime/logger.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <bit>
#include <cmath>
#include <memory>

namespace weir::internal {
namespace {

constexpr std::size_t kStateSizeBytes = sizeof(std::uint32_t);
constexpr std::size_t kOrderStateBytes = sizeof(Timestamp) + sizeof(std::int32_t);

[[noreturn]] void refuse_column(const std::string& message) {
  throw_returned(Error(Errc::kInvalidRecord, message));
}

[[noreturn]] void throw_invalid_state(const std::string& column) {
  refuse_column(fmt::format("the state of {} is damaged, or is of another program", column));
}

ByteView take_state(const std::string& column, ByteView& states) {
  if (states.empty()) {
    return {};
  }
  if (states.size() < kStateSizeBytes ||
      load_be<std::uint32_t>(states.data()) > states.size() - kStateSizeBytes) {
    throw_invalid_state(column);
  }
  const ByteView state = states.substr(kStateSizeBytes, load_be<std::uint32_t>(states.data()));
  states.remove_prefix(kStateSizeBytes + state.size());
  return state;
}

// Returns where the state begins.
std::size_t begin_state(std::string& out) {
  out.append(kStateSizeBytes, '\0');
  return out.size();
}

void end_state(std::size_t begin, std::string& out) {
  store_be(out.data() + begin - kStateSizeBytes, static_cast<std::uint32_t>(out.size() - begin));
}

template <std::size_t N>
std::array<double, N> read_moments(const StateColumn& column, ByteView state) {
  std::array<double, N> numbers{};
  if (!state.empty() && state.size() != sizeof(numbers)) {
    throw_invalid_state(column.name);
  }
  for (std::size_t i = 0; i < state.size() / sizeof(double); ++i) {
    numbers[i] = std::bit_cast<double>(load_be<std::uint64_t>(state.data() + (i * sizeof(double))));
  }
  return numbers;
}

void append_moments(const StateColumn& column, std::initializer_list<double> numbers,
                    std::string& out) {
  for (const double number : numbers) {
    if (!std::isfinite(number)) {
      throw_column_overflow(column.name);
    }
    Serde<double>::write(number, out);
  }
}

struct MeanSums {
  ColumnSum values;  // each times its weight
  ColumnSum weights;

  void add(const StateColumn& column, ByteView state) {
    if (state.size() == 2 * sizeof(double)) {
      const auto [value, weight] = read_moments<2>(column, state);
      values.add(value);
      weights.add(weight);
    } else if (!state.empty() && !(values.add_stored(state) && weights.add_stored(state))) {
      throw_invalid_state(column.name);
    }
  }
  void write(const StateColumn& column, std::string& out) {
    const auto sum = values.rounded<double>();
    const auto weight = weights.rounded<double>();
    if (!std::isfinite(sum) || !std::isfinite(weight)) {
      throw_column_overflow(column.name);
    }
    if (values.is_whole<double>() && weights.is_whole<double>()) {
      append_moments(column, {sum, weight}, out);
    } else {
      values.write(out);
      weights.write(out);
    }
  }
};

void append_mean(const StateColumn& column, const ColumnSample& sample, std::string& out) {
  if (sample.weight == 1) {
    append_moments(column, {sample.value, 1}, out);
    return;
  }
  MeanSums sums;
  sums.values.add_product(sample.value, sample.weight);
  sums.weights.add(sample.weight);
  sums.write(column, out);
}

MergedState merge_means(const StateColumn& column, ByteView state, ByteView other,
                        std::string& out) {
  MeanSums sums;
  sums.add(column, state);
  sums.add(column, other);
  sums.write(column, out);
  const std::optional<double> mean = sums.values.divided_by(sums.weights);
  if (!std::isfinite(mean.value_or(0))) {
    throw_column_overflow(column.name);
  }
  return {mean};
}

// A state begins with the result. If an upgrade function has changed the member, that counts.
template <class T>
void add_member_or_state(T member, const std::string& column, ByteView state, ColumnSum& sum) {
  if (state.size() < sizeof(double) ||
      std::bit_cast<double>(load_be<std::uint64_t>(state.data())) != static_cast<double>(member)) {
    sum.add(member);
    return;
  }
  state.remove_prefix(sizeof(double));
  if (!sum.add_stored(state)) {
    throw_invalid_state(column);
  }
}

// The update of Chan, Golub and LeVeque. A sum of squares would cancel for values far from zero.
MergedState merge_deviations(const StateColumn& column, ByteView state, ByteView other,
                             std::string& out) {
  const auto [count, mean, squares] = read_moments<3>(column, state);
  const auto [other_count, other_mean, other_squares] = read_moments<3>(column, other);
  const double total = count + other_count;
  const double step = (other_mean - mean) * (other_count / total);
  const double sum = squares + other_squares + (count * step * (other_mean - mean));
  append_moments(column, {total, mean + step, sum}, out);
  return total < 2 ? MergedState() : MergedState{std::sqrt(sum / (total - 1))};
}

MergedState merge_sketches(const StateColumn& column, ByteView state, ByteView other,
                           std::string& out, RowStates* values) {
  constexpr std::size_t kBucketsMax = 9000;
  const auto [root, recent] = QuantileState::parse(state);
  QuantileState::append_root(root, out);
  std::string converted;
  std::string other_converted;
  state = QuantileSketch::in_present_format(recent, converted);
  other = QuantileSketch::in_present_format(other, other_converted);
  if ((!state.empty() && !QuantileSketch::is_valid(state)) ||
      (!other.empty() && !QuantileSketch::is_valid(other)) ||
      (!root.empty() && values == nullptr)) {
    throw_invalid_state(column.name);
  }
  const std::size_t begin = out.size();
  if (state.empty() || other.empty()) {
    out.append(state).append(other);
  } else {
    QuantileSketch(state).merge(QuantileSketch(other), out);
  }
  const auto merged = [&] { return QuantileSketch(ByteView(out).substr(begin)); };
  // A sketch that has lost digits stays approximate.
  if (out.size() > begin &&
      (column.statistic == Statistic::kApproximateQuantile || !merged().is_exact())) {
    QuantileSketch::coarsen(begin, out);
    if (merged().buckets() > kBucketsMax) {
      refuse_column(fmt::format(
          "the values of {} cover more than 38 powers of ten; round or limit them", column.name));
    }
  }
  return {root.empty()
              ? merged().quantile(column.fraction)
              : ValueTree(*values, root).quantile(column.fraction, ByteView(out).substr(begin))};
}

MergedState merge_orders(const StateColumn& column, ByteView state, ByteView other,
                         std::string& out) {
  const auto order_of = [&](ByteView bytes) {
    if (bytes.size() != kOrderStateBytes) {
      throw_invalid_state(column.name);
    }
    return std::pair(load_be<Timestamp>(bytes.data()),
                     load_be<std::int32_t>(bytes.data() + sizeof(Timestamp)));
  };
  const bool takes_other =
      state.empty() || (!other.empty() && (order_of(other) < order_of(state)) ==
                                              (column.statistic == Statistic::kEarliest));
  out.append(takes_other ? other : state);
  return {.takes_other = takes_other};
}

MergedState merge_present(const StateColumn& column, ByteView state, ByteView other,
                          std::string& out, RowStates* values) {
  switch (column.statistic) {
    case Statistic::kMean:
      return merge_means(column, state, other, out);
    case Statistic::kStddev:
      return merge_deviations(column, state, other, out);
    case Statistic::kQuantile:
    case Statistic::kApproximateQuantile:
      return merge_sketches(column, state, other, out, values);
    case Statistic::kEarliest:
    case Statistic::kLatest:
      break;
  }
  return merge_orders(column, state, other, out);
}

std::int32_t order_within_millisecond(RecordOrder order) {
  constexpr std::int32_t kTasks = 2048;  // what an int32 leaves beside the fraction
  return (order.time.nanos * kTasks) + std::min(order.task, kTasks - 1);
}

void append_present(const StateColumn& column, const ColumnSample& sample, RecordOrder order,
                    std::string& out) {
  if (!std::isfinite(sample.value) || !std::isfinite(sample.weight)) {
    throw_column_not_finite(column.name,
                            std::isfinite(sample.value) ? sample.weight : sample.value);
  }
  switch (column.statistic) {
    case Statistic::kMean:
      append_mean(column, sample, out);
      break;
    case Statistic::kStddev:
      append_moments(column, {1, sample.value, 0}, out);
      break;
    case Statistic::kQuantile:
    case Statistic::kApproximateQuantile:
      QuantileSketch::append(sample.value, out);
      break;
    case Statistic::kEarliest:
    case Statistic::kLatest:
      Serde<Timestamp>::write(order.time.timestamp, out);
      Serde<std::int32_t>::write(order_within_millisecond(order), out);
  }
}

}  // namespace

void append_state(const StateColumn& column, const std::optional<ColumnSample>& sample,
                  RecordOrder order, std::string& out) {
  const std::size_t begin = begin_state(out);
  if (sample.has_value()) {
    append_present(column, *sample, order, out);
  }
  end_state(begin, out);
}

MergedState merge_state(const StateColumn& column, ByteView& states, ByteView& others,
                        std::string& out, RowStates* values) {
  const ByteView state = take_state(column.name, states);
  const ByteView other = take_state(column.name, others);
  const std::size_t begin = begin_state(out);
  const MergedState merged = state.empty() && other.empty()
                                 ? MergedState()
                                 : merge_present(column, state, other, out, values);
  end_state(begin, out);
  return merged;
}

template <std::floating_point T>
void add_to_sum(T& total, T other, const SumStates& states) {
  ColumnSum sum;
  add_member_or_state(total, states.column, states.state, sum);
  add_member_or_state(other, states.column, states.other, sum);
  total = sum.rounded<T>();
  if (!std::isfinite(total)) {
    throw_column_overflow(states.column);
  }
  if (!sum.is_whole<T>()) {
    Serde<double>::write(static_cast<double>(total), states.out);
    sum.write(states.out);
  }
}

template void add_to_sum(float&, float, const SumStates&);
template void add_to_sum(double&, double, const SumStates&);
template void add_to_sum(long double&, long double, const SumStates&);

SumStates begin_sum_state(const std::string& column, ByteView& states, ByteView& others,
                          std::string& out) {
  begin_state(out);
  return {column, take_state(column, states), take_state(column, others), out};
}

bool end_sum_state(std::size_t begin, std::string& out) {
  end_state(begin + kStateSizeBytes, out);
  return out.size() > begin + kStateSizeBytes;
}

// The state has the sum and the weight as of the last value. Both decay alike, so their quotient
// does not change between values.
std::optional<double> advance_ewma(const StateColumn& column, char* state,
                                   std::optional<double> value, ExactTime time) {
  constexpr std::size_t kTimeAt = 2 * sizeof(double);
  auto [sum, weight] = read_moments<2>(column, {state, kTimeAt});
  if (value.has_value()) {
    require_finite(*value, column.name);
    const double age =
        (static_cast<double>(time.timestamp - load_be<Timestamp>(state + kTimeAt)) * 1e6) +
        (time.nanos - load_be<std::int32_t>(state + kTimeAt + sizeof(Timestamp)));
    const double decay = weight == 0 ? 0 : std::exp2(-age / column.fraction);
    sum = (sum * decay) + *value;
    weight = (weight * decay) + 1;
    if (!std::isfinite(sum)) {
      throw_column_overflow(column.name);
    }
    store_be(state, std::bit_cast<std::uint64_t>(sum));
    store_be(state + sizeof(double), std::bit_cast<std::uint64_t>(weight));
    store_be(state + kTimeAt, time.timestamp);
    store_be(state + kTimeAt + sizeof(Timestamp), time.nanos);
  }
  return weight == 0 ? std::nullopt : std::optional(sum / weight);
}

void throw_column_overflow(const std::string& column) {
  refuse_column(column + " overflows; give it a wider type or a larger unit");
}

void throw_column_not_finite(const std::string& column, double value) {
  refuse_column(fmt::format("{} got {}; return std::nullopt for a value that is no finite number",
                            column, std::isnan(value) ? std::abs(value) : value));
}

std::function<void(const std::string& column)> nan_warning() {
  return [has_warned = std::make_shared<std::atomic<bool>>()](const std::string& column) {
    if (!has_warned->exchange(true)) {
      WEIR_WARN(
          "{} got nan, which is its result for a key without other values; make its member a "
          "std::optional",
          column);
    }
  };
}

void throw_column_narrowing(const std::string& column, long double value) {
  refuse_column(fmt::format(
      "the member of {} cannot hold the value {}; give it the type of the values", column, value));
}

void ColumnSummary::rethrow_for(ByteView key) const {
  rethrow_in_context(fmt::format("store '{}', key {}", store, state::key_excerpt(key_layout, key)));
}

std::string ColumnSummary::add(std::string_view column) {
  text.append(text.empty() ? "" : ", ").append(column);
  return fmt::format("column {} ({})", ++size, column);
}

std::string ColumnSummary::add_quantile(std::string_view column, double fraction) {
  const bool is_valid = fraction >= 0 && fraction <= 1;  // false for NaN
  has_invalid_quantile = has_invalid_quantile || !is_valid;
  return add(fmt::format("{} {}", column, fraction));
}

std::string ColumnSummary::add_ewma(std::chrono::nanoseconds half_life) {
  has_invalid_half_life = has_invalid_half_life || half_life.count() <= 0;
  return add(fmt::format("ewma {} ns", half_life.count()));
}

}  // namespace weir::internal

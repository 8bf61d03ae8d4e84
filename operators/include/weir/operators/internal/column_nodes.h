#pragma once

#include <weir/operators/columns.h>
#include <weir/operators/internal/aggregate.h>
#include <weir/operators/internal/columns_fold.h>
#include <weir/operators/internal/window_plan.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

// The aggregations of Columns. Their input, In, is a record's value or a PartialRow.

namespace weir::internal {

// The values that the distinct counts of each row include. They are in the node's second store.
class DistinctValues {
 public:
  virtual ~DistinctValues() = default;
  // Adds the values of a PartialRow, and returns how many are new to each distinct count. The result
  // is valid until the next call. On an error of the store, it fails the task and throws.
  virtual std::span<const std::int64_t> add(const AggregatedRow& row, ByteView values) = 0;
  // The same result, but the values are not added.
  virtual std::span<const std::int64_t> count_new(const AggregatedRow& row, ByteView values) = 0;
  // Call before the first add() to a row that is not stored. Forgets the values of an earlier one.
  virtual void begin_row(const AggregatedRow& row) = 0;
};

// Null if there are no distinct counts.
std::unique_ptr<DistinctValues> make_distinct_values(const NodeSlot& slot, Wiring& wiring,
                                                     std::size_t counts);

Merging merging_of(const ColumnSummary& columns);
// Whether the results are the same however the records are divided among tasks.
bool hides_pre_aggregation(const ColumnSummary& columns);

template <class V, class Row>
class ColumnsAggregator {
 public:
  ColumnsAggregator(const NodeSlot& slot, Wiring& wiring, const ColumnList<V, Row>& columns)
      : columns_(columns),
        values_(make_distinct_values(slot, wiring, columns.summary.distinct_counts)),
        quantile_values_(make_value_rows(slot, wiring)),
        survives_errors_(wiring.task().response(ErrorStage::kProcessing) ==
                         ErrorResponse::kContinue) {
    columns_.quantile_values = quantile_values_.get();
  }

  // `states` are those of `row`. The new ones are valid until the next call.
  template <class In>
  void add(const AggregatedRow& where, const In& input, [[maybe_unused]] ExactTime time,
           std::optional<Row>& row, ByteView& states) {
    try {
      if constexpr (std::is_same_v<In, V>) {
        add_partial(where, columns_.evaluate(input, {time}), row, states);
      } else {
        add_partial(where, input, row, states);
      }
    } catch (...) {
      columns_.summary.rethrow_for(where.key);
    }
  }
  // Requires: there are no distinct counts.
  void merge(ByteView key, Row& row, ByteView& states, const Row& later, ByteView later_states) {
    try {
      columns_.merge(row, later);
      states = columns_.merge_states(row, states, later, later_states);
    } catch (...) {
      columns_.summary.rethrow_for(key);
    }
  }

 private:
  void add_partial(const AggregatedRow& where, const PartialRow<Row>& partial,
                   std::optional<Row>& row, ByteView& states) {
    const bool is_first = !row.has_value();
    if (is_first) {
      row = partial.row;
      states = columns_.first_states(*row, partial);
    } else {
      columns_.merge(*row, partial.row);
      states = columns_.merge_states(*row, states, partial.row, partial.states);
    }
    if (values_ == nullptr) {
      return;
    }
    if (is_first) {
      values_->begin_row(where);
    }
    const ByteView values = partial.values;
    if (!survives_errors_) {
      columns_.add_distinct_counts(*row, values_->add(where, values), is_first);
      return;
    }
    const std::span<const std::int64_t> new_values = values_->count_new(where, values);
    columns_.add_distinct_counts(*row, new_values, is_first);
    if (std::ranges::any_of(new_values, [](std::int64_t count) { return count > 0; })) {
      trial_.clear();
      append_bytes(*row, trial_);  // if this throws, the values must not count as seen
      values_->add(where, values);
    }
  }

  ColumnList<V, Row> columns_;
  std::unique_ptr<DistinctValues> values_;
  std::unique_ptr<RowStates> quantile_values_;
  bool survives_errors_;
  std::string trial_;
};

template <class K, class In, class V, class Row>
class ColumnsNode final : public CombineNode<K, In, Row> {
 public:
  ColumnsNode(const NodeSlot& slot, Wiring& wiring, const ColumnList<V, Row>& columns)
      : CombineNode<K, In, Row>(NodeSite{wiring.task(), slot.name},
                                wiring.store(slot.stores.front()), slot.sends_old_values),
        aggregator_(slot, wiring, columns) {
    this->traits.can_grow |= columns.summary.has_quantiles;
    this->connect(slot, wiring, *this);
  }

 protected:
  void add_record(std::optional<Row>& row, ByteView& states) override {
    const Flow& flow = *this->flow_;
    aggregator_.add({.key = this->input_->key, .timestamp = flow.record.timestamp},
                    this->current_value(), flow.exact_time(), row, states);
  }

 private:
  ColumnsAggregator<V, Row> aggregator_;
};

template <class K, class In, class V, class Row>
class ColumnsFactory final : public NodeFactory {
 public:
  explicit ColumnsFactory(ColumnList<V, Row> columns) : columns_(std::move(columns)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, In>(slot, wiring, make_node<ColumnsNode<K, In, V, Row>>(slot, wiring, columns_));
  }

 private:
  ColumnList<V, Row> columns_;
};

template <class K, class In, class V, class Row, class ResultKey>
class WindowColumnsFactory final : public WindowFactoryBase {
  using Key = PlainOf<K>;

 public:
  WindowColumnsFactory(WindowOptions options, ColumnList<V, Row> columns)
      : WindowFactoryBase(std::move(options)), columns_(std::move(columns)) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    // Shared by the two functions below.
    const auto shared = std::make_shared<ColumnsAggregator<V, Row>>(slot, wiring, columns_);
    const auto add = [shared](const AggregatedRow& where, const In& value, ExactTime time,
                              std::optional<Row>& row, ByteView& states) {
      shared->add(where, plain_of(value), time, row, states);
    };
    const auto merge_later = [shared](ByteView key, std::optional<Row>& row, ByteView& states,
                                      const Row& later, ByteView later_states) {
      shared->merge(key, *row, states, later, later_states);
    };
    auto node = make_node<WindowNode<K, In, Row, ResultKey>>(
        slot, wiring, options(),
        AggregateFunctions<Key, Row>{.merge_later = merge_later,
                                     .merging = merging_of(columns_.summary),
                                     .has_growing_states = columns_.summary.has_quantiles},
        Adder<Key, In, Row>{.takes_null_values = false, .add_to_columns = add});
    return wire<K, In>(slot, wiring, std::move(node));
  }

 private:
  ColumnList<V, Row> columns_;
};

// `windows` is null without windows.
Handle plan_columns(const GroupInput& input, StoreDeclaration store, const ColumnSummary& columns,
                    const WindowOptions* windows, FactoryPtr factory);

template <class K, class In, class V, class Row>
Handle add_columns(const GroupInput& input, KvStore<PlainOf<K>, Row> store,
                   const Columns<V, Row>& columns) {
  const auto list = columns.template list_for<K>(store.name);
  return plan_columns(input, declare_store<K, Row>(store.name), list.summary, nullptr,
                      make_factory<ColumnsFactory<K, In, V, Row>>(list));
}

template <class K, class In, class ResultKey, class Store, class V, class Row>
Handle add_window_columns(const GroupInput& input, const WindowOptions& options, const Store& store,
                          const Columns<V, Row>& columns) {
  const auto list = columns.template list_for<K>(store.name);
  Handle added =
      plan_columns(input, declare_window_store(*input.plan, options, store), list.summary, &options,
                   make_factory<WindowColumnsFactory<K, In, V, Row, ResultKey>>(options, list));
  using Key = PlainOf<K>;
  if constexpr (std::is_same_v<PlainOf<In>, V> && std::is_same_v<ResultKey, Windowed<Key>> &&
                is_lossless<V>() && is_lossless<Row>()) {
    if (hides_pre_aggregation(input, options) && hides_pre_aggregation(list.summary)) {
      using Partial = PartialRow<Row>;
      const PreAggregation how = window_pre_aggregation(input, options, " " + list.summary.text);
      offer_pre_aggregation(
          *input.plan, added.node,
          {combining_ends<K, In, Partial>(how, ColumnsFold<V, Row>(list)),
           make_factory<WindowColumnsFactory<Key, Partial, V, Row, ResultKey>>(options, list)});
    }
  }
  return added;
}

}  // namespace weir::internal

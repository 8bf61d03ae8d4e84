#pragma once

#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/pre_aggregation.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Keeps each value once in the values of a PartialRow.
//
// Bounds: a partial row is full at kPartialBytesMax, and all of them together at kBytesMax or
//         at their part of the memory budget.
class PartialValues {
 public:
  static constexpr std::size_t kPartialBytesMax = 128U << 10U;
  static constexpr std::size_t kBytesMax = 4U << 20U;

  // Adds `values` to those of the partial row with this number.
  FoldSpace add(ByteView values, std::size_t number, std::string& partial);
  // Column states have changed their size. They count toward the bound of all partial rows.
  void count_states(std::size_t before, std::size_t after) { bytes_ = bytes_ + after - before; }
  void clear();

 private:
  // Searching a small row costs less than the cache misses of a lookup.
  static constexpr std::size_t kSearchedBytesMax = 256;

  // Both return where the value's bits are in `partial`, or its size if the value is new.
  static std::size_t search(ByteView value, ByteView partial);
  std::size_t find_or_index(ByteView value, std::size_t number, std::size_t end);

  KeyNumbers values_;                   // of larger rows, tagged with the number of their row
  std::vector<std::uint32_t> offsets_;  // of their bits in it
  std::size_t bytes_ = 0;               // of all values, their bits and the states
  BufferShare share_{SIZE_MAX};
};

// The Fold (pre_aggregation.h) of Columns.
template <class V, class Row>
class ColumnsFold {
 public:
  explicit ColumnsFold(ColumnList<V, Row> columns) : columns_(std::move(columns)) {}

  PartialRow<Row> first(ByteView key, const V& value, ExactTime time) {
    try {
      return columns_.evaluate(value, {time});
    } catch (...) {
      columns_.summary.rethrow_for(key);
    }
  }
  FoldSpace add_in_place(const FoldedRecord& record, const V& value,
                         std::vector<PartialRow<Row>>& partials) {
    try {
      const PartialRow<Row>& single = columns_.evaluate(value, {record.time, record.task});
      if (record.number == partials.size()) {
        partials.push_back({single.row, {}, single.states});
        values_.count_states(0, single.states.size());
      } else {
        merge(single, partials[record.number]);
      }
      PartialRow<Row>& partial = partials[record.number];
      const FoldSpace space = values_.add(single.values, record.number, partial.values);
      return space == FoldSpace::kLeft && partial.states.size() >= kStatesBytesMax
                 ? FoldSpace::kPartialFull
                 : space;
    } catch (...) {
      columns_.summary.rethrow_for(record.key);
    }
  }
  void clear() { values_.clear(); }

 private:
  static constexpr std::size_t kStatesBytesMax = 32U << 10U;  // each record copies them

  void merge(const PartialRow<Row>& single, PartialRow<Row>& partial) {
    columns_.merge(partial.row, single.row);
    const ByteView states =
        columns_.merge_states(partial.row, partial.states, single.row, single.states);
    values_.count_states(partial.states.size(), states.size());
    partial.states = states;
  }

  ColumnList<V, Row> columns_;
  PartialValues values_;
};

}  // namespace weir::internal

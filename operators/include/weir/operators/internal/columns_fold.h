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
  void clear();

 private:
  // Searching a small row costs less than the cache misses of a lookup.
  static constexpr std::size_t kSearchedBytesMax = 256;

  // Both return where the value's bits are in `partial`, or its size if the value is new.
  static std::size_t search(ByteView value, ByteView partial);
  std::size_t find_or_index(ByteView value, std::size_t number, std::size_t end);

  KeyNumbers values_;                   // of larger rows, tagged with the number of their row
  std::vector<std::uint32_t> offsets_;  // of their bits in it
  std::size_t bytes_ = 0;               // of all values and their bits
  BufferShare share_{SIZE_MAX};
};

// The Fold (pre_aggregation.h) of Columns.
template <class V, class Row>
class ColumnsFold {
 public:
  explicit ColumnsFold(ColumnList<V, Row> columns) : columns_(std::move(columns)) {}

  PartialRow<Row> first(const auto& /*key*/, const V& value) { return columns_.evaluate(value); }
  FoldSpace add_in_place(const V& value, std::size_t number,
                         std::vector<PartialRow<Row>>& partials) {
    const PartialRow<Row>& single = columns_.evaluate(value);
    if (number == partials.size()) {
      partials.emplace_back(single.first, Bytes());
    } else {
      columns_.merge(partials[number].first, single.first);
    }
    return values_.add(single.second.data, number, partials[number].second.data);
  }
  void clear() { values_.clear(); }

 private:
  ColumnList<V, Row> columns_;
  PartialValues values_;
};

}  // namespace weir::internal

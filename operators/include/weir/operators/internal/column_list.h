#pragma once

#include <weir/state/serde.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace weir::internal {

// A row without its distinct counts, and the values that they are computed from. Each value is a
// uint64 with a bit for each distinct count that includes it, then an element that has the number
// of its column and its bytes.
template <class Row>
using PartialRow = std::pair<Row, Bytes>;

// What the planner needs to know of the columns.
struct ColumnSummary {
  static constexpr std::size_t kDistinctCountsMax = 64;

  std::string text;  // recorded for the upgrade check
  std::size_t distinct_counts = 0;
  bool repeats_member = false;
  bool depends_on_order = false;

  void add(std::string_view column) { text.append(text.empty() ? "" : ", ").append(column); }
};

template <class Row>
struct CountMemberOf {
  using Type = std::int64_t Row::*;
};
template <>
struct CountMemberOf<std::int64_t> {
  using Type = std::nullptr_t;  // the row is the count
};

// The functions of Columns. Each task has a copy.
template <class V, class Row>
struct ColumnList {
  using CountMember = typename CountMemberOf<Row>::Type;
  struct Count {
    CountMember member = {};
    std::function<bool(const V&)> filter = {};
  };
  struct Distinct {
    std::function<bool(const V&, std::string&)> append;  // false: there is no value
    std::size_t end = 0;                                 // of its part of distinct_counts
  };
  struct Fold {
    std::function<void(const V&, Row&)> set;
    std::function<void(Row&, const Row&)> merge;
  };

  void add_count(Count count) {
    check_unused(count);
    counts.push_back(std::move(count));
    summary.add("count");
  }
  void add_distinct(std::function<bool(const V&, std::string&)> append, const std::string& layout,
                    const std::vector<Count>& added) {
    for (const Count& count : added) {
      check_unused(count);
      distinct_counts.push_back(count);
    }
    if (!added.empty()) {
      distincts.push_back({std::move(append), distinct_counts.size()});
      summary.distinct_counts = distinct_counts.size();
      summary.add(std::to_string(added.size()) + " distinct " + layout);
    }
  }

  // The partial row of one record, valid until the next call. Only this calls the user's functions.
  const PartialRow<Row>& evaluate(const V& value) {
    for (const Count& count : counts) {
      count_in(single.first, count) = passes(count, value) ? 1 : 0;
    }
    for (const Fold& fold : folds) {
      fold.set(value, single.first);
    }
    single.second.data.clear();
    std::size_t bit = 0;
    for (std::size_t column = 0; column < distincts.size(); ++column) {
      std::uint64_t bits = 0;
      for (; bit < distincts[column].end; ++bit) {
        bits |= std::uint64_t{passes(distinct_counts[bit], value)} << bit;
      }
      scratch.assign(1, static_cast<char>(column));
      if (bits != 0 && distincts[column].append(value, scratch)) {
        FixedSerde<std::uint64_t, std::uint64_t>::write(bits, single.second.data);
        append_element(ByteView(scratch), single.second.data);
      }
    }
    return single;
  }
  // Merges all columns except the distinct counts.
  void merge(Row& row, const Row& other) const {
    for (const Count& count : counts) {
      count_in(row, count) += count_in(other, count);
    }
    for (const Fold& fold : folds) {
      fold.merge(row, other);
    }
  }
  void add_distinct_counts(Row& row, std::span<const std::int64_t> new_values,
                           bool is_first) const {
    for (std::size_t i = 0; i < new_values.size(); ++i) {
      std::int64_t& count = count_in(row, distinct_counts[i]);
      count = (is_first ? 0 : count) + new_values[i];
    }
  }

  template <class MaybeConstRow>
  static auto& count_in(MaybeConstRow& row, [[maybe_unused]] const Count& count) {
    if constexpr (std::is_class_v<Row>) {
      return row.*count.member;
    } else {
      return row;
    }
  }
  static bool passes(const Count& count, const V& value) {
    return !count.filter || count.filter(value);
  }
  void check_unused(const Count& count) {
    const auto is_same = [&](const Count& other) { return other.member == count.member; };
    summary.repeats_member = summary.repeats_member || std::ranges::any_of(counts, is_same) ||
                             std::ranges::any_of(distinct_counts, is_same);
  }

  ColumnSummary summary;
  std::vector<Count> counts;
  std::vector<Distinct> distincts;
  std::vector<Count> distinct_counts;
  std::vector<Fold> folds;
  PartialRow<Row> single = {};
  std::string scratch;
};

}  // namespace weir::internal

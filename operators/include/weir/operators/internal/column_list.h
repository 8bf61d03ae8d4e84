#pragma once

#include <weir/operators/internal/column_states.h>
#include <weir/state/serde.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace weir::internal {

struct NodeSlot;
class Wiring;

// The aggregate of some records.
template <class Row>
struct PartialRow {
  Row row = {};  // without its distinct counts
  // Each value is a uint64 with a bit for each distinct count that includes it, then an element
  // that has the number of its column and its bytes.
  std::string values = {};
  std::string states = {};
};

template <Serdeable Row>
struct PartialRowSerde {
  static constexpr std::string_view kName = "pair";
  static std::string type_layout() { return layout_of<std::pair<Row, Bytes>>(); }
  static void write(const PartialRow<Row>& partial, std::string& out) {
    std::string scratch;
    append_element_of(partial.row, out, scratch);
    append_element(ByteView(partial.values), out);
    out.append(partial.states);
  }
  static Result<PartialRow<Row>> read(ByteView bytes) {
    WEIR_TRY_ASSIGN(Row row, read_element<Row>(bytes));
    WEIR_TRY_ASSIGN(std::string values, read_element<std::string>(bytes));
    return PartialRow<Row>{std::move(row), std::move(values), std::string(bytes)};
  }
};

// The member of the row that a column sets, which identifies the column when the program changes.
struct ColumnMember {
  std::string name = {};  // empty unless the row's serde names its members
  std::size_t offset = 0;
  friend bool operator==(const ColumnMember&, const ColumnMember&) = default;
};

// What the planner and error messages need to know of the columns.
struct ColumnSummary {
  static constexpr std::size_t kDistinctCountsMax = 64;

  std::string text;                   // recorded for the upgrade check
  std::vector<ColumnMember> members;  // by column; each distinct count is one
  // The columns that cannot join a stored row, because they would take its default for a value.
  std::vector<std::size_t> need_values;
  // Returns a stored row in which only the given columns keep their values.
  std::function<Result<std::string>(ByteView row, std::span<const std::size_t> kept)> keep_only;
  std::size_t size = 0;
  std::size_t distinct_counts = 0;
  bool repeats_member = false;
  bool depends_on_order = false;
  bool is_associative = true;      // nothing is rounded, so records can be merged in groups
  bool is_commutative = true;      // and the groups in any order
  bool has_narrow_sum = false;     // of fewer than 64 bits
  bool may_refuse_record = false;  // by a function of the program, or by a conversion
  bool has_quantiles = false;
  bool compares_times = false;
  bool has_states = false;      // which each row needs
  bool has_float_sums = false;  // whose states may be missing
  bool has_invalid_quantile = false;
  bool has_invalid_half_life = false;
  bool has_running = false;  // previous() or ewma()
  // Set for quantiles. It is a pointer so that programs without columns do not link their code.
  std::unique_ptr<RowStates> (*wrap_states)(std::unique_ptr<RowStates>, const NodeSlot&,
                                            Wiring&) = nullptr;
  std::string store;
  std::string key_layout;

  // These return the name of the column in errors.
  std::string add(std::string_view column);
  std::string add_quantile(std::string_view column, double fraction);
  std::string add_ewma(std::chrono::nanoseconds half_life);
  // Rethrows the exception that is being handled. An error of a column gains the store and the key.
  [[noreturn]] void rethrow_for(ByteView key) const;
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
    std::function<void(Row&, const Row&)> merge;  // empty if a Sum does that
  };

  struct Stateful {
    StateColumn column;
    std::function<std::optional<ColumnSample>(const V&, Row&)> sample;
    std::function<void(Row&, const Row& other, const MergedState&)> set;
  };

  struct Sum {
    std::string column;
    // Empty unless it has floating-point numbers.
    std::function<void(Row&, const Row& other, const SumStates&)> merge = {};
  };

  // What a column that follows all records of a key gets for each.
  struct RunningStep {
    ExactTime time;
    char* bytes = nullptr;        // running_bytes, of all such columns; initially zero
    std::optional<Row>& carried;  // their values for the next record
    Row& result;
  };

  template <class Member>
  void add_member([[maybe_unused]] Member member) {
    std::size_t offset = 0;
    if constexpr (std::is_class_v<Row>) {
      const Row row{};
      offset = static_cast<std::size_t>(bytes_of(row.*member) - bytes_of(row));
      copies.push_back([member](Row& to, const Row& from) { to.*member = from.*member; });
    } else {
      copies.push_back([](Row& to, const Row& from) { to = from; });
    }
    summary.members.push_back({{}, offset});
  }
  // Adds what depends on the row's serde. Call it after the last column.
  void complete_summary() {
    if constexpr (requires(Row& row) { Serde<Row>::member_name(row, nullptr); }) {
      Row row{};
      for (ColumnMember& member : summary.members) {
        member.name = Serde<Row>::member_name(row, bytes_of(row) + member.offset);
      }
    }
    summary.keep_only = [all = std::exchange(copies, {})](
                            ByteView bytes,
                            std::span<const std::size_t> kept) -> Result<std::string> {
      WEIR_TRY_ASSIGN(const Row stored, Serde<Row>::read(bytes));
      Row row{};
      for (const std::size_t column : kept) {
        all[column](row, stored);
      }
      std::string out;
      Serde<Row>::write(row, out);
      return out;
    };
  }

  void add_count(Count count) {
    check_unused(count);
    add_member(count.member);
    counts.push_back(std::move(count));
    summary.add("count");
  }
  void add_distinct(std::function<bool(const V&, std::string&)> append, const std::string& layout,
                    const std::vector<Count>& added) {
    for (const Count& count : added) {
      check_unused(count);
      add_member(count.member);
      distinct_counts.push_back(count);
    }
    if (!added.empty()) {
      distincts.push_back({std::move(append), distinct_counts.size()});
      summary.distinct_counts = distinct_counts.size();
      summary.add(std::to_string(added.size()) + " distinct " + layout);
    }
  }

  void add_stateful(Stateful added) {
    summary.has_states = true;
    const Statistic statistic = added.column.statistic;
    const bool is_quantile =
        statistic == Statistic::kQuantile || statistic == Statistic::kApproximateQuantile;
    summary.has_quantiles |= is_quantile;
    // The others depend on it through rounding, or through equal timestamps.
    summary.depends_on_order |= !is_quantile;
    summary.is_associative &= statistic != Statistic::kMean && statistic != Statistic::kStddev;
    stateful.push_back(std::move(added));
  }

  // Returns where the bytes of a new running column begin.
  std::size_t reserve_running(std::size_t bytes) {
    summary.has_running = true;
    return std::exchange(running_bytes, running_bytes + bytes);
  }

  // The partial row of one record, valid until the next call. Only this calls the user's functions.
  const PartialRow<Row>& evaluate(const V& value, RecordOrder order) {
    for (const Count& count : counts) {
      count_in(single.row, count) = passes(count, value) ? 1 : 0;
    }
    for (const Fold& fold : folds) {
      fold.set(value, single.row);
    }
    single.states.clear();
    for (const Stateful& one : stateful) {
      append_state(one.column, one.sample(value, single.row), order, single.states);
    }
    single.values.clear();
    std::size_t bit = 0;
    for (std::size_t column = 0; column < distincts.size(); ++column) {
      std::uint64_t bits = 0;
      for (; bit < distincts[column].end; ++bit) {
        bits |= std::uint64_t{passes(distinct_counts[bit], value)} << bit;
      }
      scratch.assign(1, static_cast<char>(column));
      if (bits != 0 && distincts[column].append(value, scratch)) {
        FixedSerde<std::uint64_t, std::uint64_t>::write(bits, single.values);
        append_element(ByteView(scratch), single.values);
      }
    }
    return single;
  }
  // Merges the columns that have no state, are no floating-point sums, and are no distinct counts.
  void merge(Row& row, const Row& other) const {
    for (const Count& count : counts) {
      count_in(row, count) += count_in(other, count);
    }
    for (const Fold& fold : folds) {
      if (fold.merge) {
        fold.merge(row, other);
      }
    }
  }
  // These set the columns that have a state: of a copy of a partial row, or of two merged rows. They
  // return the states, which are valid until the next call and may be passed to it.
  ByteView first_states(Row& row, const PartialRow<Row>& partial) {
    ByteView none;
    ByteView others = partial.states;
    merge_stateful(row, none, partial.row, others);
    merged_states.swap(scratch.append(others));
    return merged_states;
  }
  ByteView merge_states(Row& row, ByteView states, const Row& other, ByteView others) {
    if (stateful.empty() && !summary.has_float_sums) {
      return {};
    }
    merge_stateful(row, states, other, others);
    std::size_t used = scratch.size();
    for (std::size_t i = 0; summary.has_float_sums && i < sums.size(); ++i) {
      const std::size_t begin = scratch.size();
      const SumStates both = begin_sum_state(sums[i].column, states, others, scratch);
      if (sums[i].merge) {
        sums[i].merge(row, other, both);
      }
      used = end_sum_state(begin, scratch) ? scratch.size() : used;
    }
    scratch.resize(used);
    merged_states.swap(scratch);
    return merged_states;
  }
  void merge_stateful(Row& row, ByteView& states, const Row& other, ByteView& others) {
    scratch.clear();
    for (const Stateful& one : stateful) {
      one.set(row, other, merge_state(one.column, states, others, scratch, quantile_values));
    }
  }
  void add_distinct_counts(Row& row, std::span<const std::int64_t> new_values,
                           bool is_first) const {
    for (std::size_t i = 0; i < new_values.size(); ++i) {
      std::int64_t& count = count_in(row, distinct_counts[i]);
      count = (is_first ? 0 : count) + new_values[i];
    }
  }

  template <class T>
  static const char* bytes_of(const T& object) {
    return reinterpret_cast<const char*>(std::addressof(object));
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
  std::vector<Stateful> stateful;
  std::vector<Sum> sums;
  RowStates* quantile_values = nullptr;  // borrowed; null where none have moved
  std::vector<std::function<void(const V&, const RunningStep&)>> running;
  std::size_t running_bytes = 0;
  std::vector<std::function<void(Row& to, const Row& from)>> copies;  // by column
  PartialRow<Row> single = {};
  std::string scratch;
  std::string merged_states;
};

}  // namespace weir::internal

/// @cond INTERNAL
template <class Row>
struct weir::Serde<weir::internal::PartialRow<Row>> : weir::internal::PartialRowSerde<Row> {};
/// @endcond

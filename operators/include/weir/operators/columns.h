#pragma once

#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/column_values.h>
#include <weir/operators/internal/projection.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/last.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

/// @file
/// Several aggregates that are computed in one row.

namespace weir {

/// The columns of an aggregation, like those of an SQL `SELECT` (`docs/reference/aggregations.md`).
///
/// Each column sets one member of `Row`, which needs a serde and a default constructor. Counts are
/// `std::int64_t` members. A `value_of` or a filter is a function of the record's value, or a
/// pointer to one of its members.
///
/// A `value_of` may return a `std::optional`, and its column skips `std::nullopt`. A column that can
/// be left without a value needs a `std::optional` member. An overflow, a value that the member
/// cannot hold, and a NaN or an infinity in a sum or a statistic are errors of the record that name
/// the key. A minimum or maximum skips a NaN, with a warning unless its member is optional.
///
/// @code
/// Columns<Bid, Stats>().count(&Stats::bids).max(&Stats::price, &Bid::price)
/// @endcode
///
/// Threading: It is an immutable value; each function returns a copy with one more column.
template <class V, class Row>
class Columns {
  using List = internal::ColumnList<V, Row>;

 public:
  /// A member of `Row` with an optional filter, such as `{&Row::large, is_large}`.
  using Count = typename List::Count;
  /// A pointer to the member of `Row` that holds a count.
  using CountMember = typename List::CountMember;
  /// Selects the records of a column.
  using Filter = std::function<bool(const V&)>;

  /// Adds the number of records that pass the filter.
  [[nodiscard]] Columns count(CountMember member, Filter filter = {}) const {
    Columns added = *this;
    added.list_.summary.may_refuse_record |= filter != nullptr;
    added.list_.add_count({member, std::move(filter)});
    return added;
  }

  /// Adds the exact number of distinct results of `value_of`. `std::nullopt` is not counted.
  template <internal::Projection<V> F>
  [[nodiscard]] Columns count_distinct(CountMember member, F value_of, Filter filter = {}) const {
    return count_distinct(std::move(value_of),
                          std::vector<Count>{Count{member, std::move(filter)}});
  }
  /// Adds several distinct counts with different filters, which share one stored row per value.
  template <internal::Projection<V> F>
  [[nodiscard]] Columns count_distinct(F value_of, const std::vector<Count>& counts) const {
    using Value = internal::Projected<F, V>;
    static_assert(internal::kRequireSerdes<Value>);
    Columns added = *this;
    added.list_.add_distinct(
        [value_of = std::move(value_of)](const V& value, std::string& out) mutable {
          if constexpr (std::is_same_v<Value, std::string>) {
            out.append(internal::project(value_of, value));
            return true;
          } else {
            return internal::append_bytes(internal::project(value_of, value), out);
          }
        },
        internal::layout_of<Value>(), counts);
    return added;
  }

  ///@{
  /// Adds the sum, the minimum or the maximum of the results of `value_of`. The sum of no values is
  /// zero, unless its member is optional. An integer member must be as wide as the values.
  /// Floating-point numbers are added exactly, and only the result is rounded.
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns sum(Member member, F value_of) const {
    return add_sum(member, std::move(value_of));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns min(Member member, F value_of) const {
    return add_extreme("min", member, std::move(value_of), std::less<>());
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns max(Member member, F value_of) const {
    return add_extreme("max", member, std::move(value_of), kIsGreater);
  }
  ///@}

  ///@{
  /// Adds the value of the record with the lowest or the highest event time. Of records with equal
  /// times, the one that arrives first is the earlier.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns earliest(T Owner::* member, F value_of) const {
    return add_by_time("earliest", Statistic::kEarliest, member, std::move(value_of));
  }
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns latest(T Owner::* member, F value_of) const {
    return add_by_time("latest", Statistic::kLatest, member, std::move(value_of));
  }
  ///@}

  /// Adds the arithmetic mean. The member is a `double`.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns mean(T Owner::* member, F value_of) const {
    static_assert(require_optional<T, F>());
    Columns added = *this;
    added.add_statistic({Statistic::kMean, 0, added.list_.summary.add("mean")}, member,
                        std::move(value_of), kUnitWeight);
    return added;
  }
  /// Adds the mean in which each value counts `weight_of` times. The member is a
  /// `std::optional<double>`, which is empty while the weights add up to zero. A `weight_of` that
  /// returns `bool` is a filter.
  template <class T, class Owner, internal::Projection<V> F, internal::Projection<V> W>
  [[nodiscard]] Columns mean(T Owner::* member, F value_of, W weight_of) const {
    static_assert(internal::kIsOptional<T>,
                  "the weights can add up to zero: make the member a std::optional<double>");
    Columns added = *this;
    const internal::StateColumn column{Statistic::kMean, 0,
                                       added.list_.summary.add("weighted mean")};
    if constexpr (std::is_same_v<internal::Projected<W, V>, bool>) {
      added.add_statistic(column, member, only_if(std::move(value_of), std::move(weight_of)),
                          kUnitWeight);
    } else {
      added.add_statistic(column, member, std::move(value_of), std::move(weight_of));
    }
    return added;
  }
  /// Adds the sample standard deviation. The member is a `std::optional<double>`, which is empty
  /// until there are two values.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns stddev(T Owner::* member, F value_of) const {
    static_assert(internal::kIsOptional<T>,
                  "one value has no standard deviation: make the member a std::optional<double>");
    Columns added = *this;
    added.add_statistic({Statistic::kStddev, 0, added.list_.summary.add("stddev")}, member,
                        std::move(value_of), kUnitWeight);
    return added;
  }
  /// Adds the least value that is not below `fraction` of all values, such as 0.95. The member is a
  /// `double`. It is exact, so the row's different values are stored.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns quantile(T Owner::* member, F value_of, double fraction) const {
    return add_quantile("quantile", Statistic::kQuantile, member, std::move(value_of), fraction);
  }
  /// Like `quantile()`, but with a small state. It is exact up to 1,000 different values. With more,
  /// its error is under 1% of both that value and the range of all values. A stored column continues
  /// when a program changes from one of the two to the other.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns approximate_quantile(T Owner::* member, F value_of, double fraction) const {
    return add_quantile("quantile", Statistic::kApproximateQuantile, member, std::move(value_of),
                        fraction);
  }
  /// Computes the same as `quantile()`, but is another column when a program changes.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns exact_quantile(T Owner::* member, F value_of, double fraction) const {
    return add_quantile("exact quantile", Statistic::kQuantile, member, std::move(value_of),
                        fraction);
  }

  /// Adds the value of the key's previous record that had one, whatever the frame. The member is a
  /// `std::optional`, which is empty at first. Only `GroupedStream::rolling()` accepts it.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns previous(T Owner::* member, F value_of) const {
    static_assert(internal::kIsOptional<T>,
                  "the first record has no previous value: make the member a std::optional");
    static_assert(require_same_values<T, F>());
    Columns added = *this;
    added.list_.add_member(member);
    added.list_.running.push_back(
        [member, value_of = std::move(value_of), column = added.list_.summary.add("previous"),
         at = added.list_.reserve_running(1)](const V& value, const RunningStep& step) mutable {
          Row& carried = step.carried.has_value() ? *step.carried : step.carried.emplace();
          step.result.*member = step.bytes[at] != 0 ? carried.*member : T();
          if (const auto& x = internal::project(value_of, value); !internal::is_missing(x)) {
            internal::set_column(carried.*member, x, column);
            step.bytes[at] = 1;
          }
        });
    return added;
  }
  /// Adds the mean of all values of the key so far, whatever the frame, in which the weight of a
  /// value halves with each `half_life` of its age. The member is a `double`. Only
  /// `GroupedStream::rolling()` accepts it.
  template <class T, class Owner, internal::Projection<V> F>
  [[nodiscard]] Columns ewma(T Owner::* member, F value_of, HalfLife half_life) const {
    static_assert(require_optional<T, F>() && require_numbers<T, F>());
    Columns added = *this;
    added.list_.add_member(member);
    const internal::StateColumn column{.fraction = static_cast<double>(half_life.period.count()),
                                       .name = added.list_.summary.add_ewma(half_life.period)};
    added.list_.running.push_back([member, column, value_of = std::move(value_of),
                                   at = added.list_.reserve_running(internal::kEwmaBytes)](
                                      const V& value, const RunningStep& step) mutable {
      const auto& x = internal::project(value_of, value);
      const std::optional<double> sample =
          internal::is_missing(x) ? std::nullopt
                                  : std::optional(static_cast<double>(internal::present(x)));
      internal::set_column(step.result.*member,
                           internal::advance_ewma(column, step.bytes + at, sample, step.time),
                           column.name);
    });
    return added;
  }

  ///@{
  /// Adds the same column for the records that pass the filter; `value_of` is not called for the
  /// others. The member must be a `std::optional`, except that of a sum.
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns sum(Member member, F value_of, Filter filter) const {
    return sum(member, only_if(std::move(value_of), std::move(filter)));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns min(Member member, F value_of, Filter filter) const {
    return min(member, only_if(std::move(value_of), std::move(filter)));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns max(Member member, F value_of, Filter filter) const {
    return max(member, only_if(std::move(value_of), std::move(filter)));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns earliest(Member member, F value_of, Filter filter) const {
    return earliest(member, only_if(std::move(value_of), std::move(filter)));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns latest(Member member, F value_of, Filter filter) const {
    return latest(member, only_if(std::move(value_of), std::move(filter)));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns stddev(Member member, F value_of, Filter filter) const {
    return stddev(member, only_if(std::move(value_of), std::move(filter)));
  }
  template <class Member, internal::Projection<V> F, internal::Projection<V> W>
  [[nodiscard]] Columns mean(Member member, F value_of, W weight_of, Filter filter) const {
    return mean(member, only_if(std::move(value_of), std::move(filter)), std::move(weight_of));
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns quantile(Member member, F value_of, double fraction, Filter filter) const {
    return quantile(member, only_if(std::move(value_of), std::move(filter)), fraction);
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns approximate_quantile(Member member, F value_of, double fraction,
                                             Filter filter) const {
    return approximate_quantile(member, only_if(std::move(value_of), std::move(filter)), fraction);
  }
  template <class Member, internal::Projection<V> F>
  [[nodiscard]] Columns exact_quantile(Member member, F value_of, double fraction,
                                       Filter filter) const {
    return exact_quantile(member, only_if(std::move(value_of), std::move(filter)), fraction);
  }
  ///@}

  /// @cond INTERNAL
  WEIR_USAGE(
      count,
      "count(&Row::member[, filter]): the member of the result comes first, and is a std::int64_t");
  WEIR_USAGE(count_distinct, "count_distinct(&Row::int64_member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(sum, "sum(&Row::member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(min, "min(&Row::member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(max, "max(&Row::member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(earliest, "earliest(&Row::member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(latest, "latest(&Row::member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(previous, "previous(&Row::member, f): " WEIR_COLUMN);
  WEIR_USAGE(ewma, "ewma(&Row::member, f, HalfLife{period}): " WEIR_COLUMN);
  WEIR_USAGE(mean, "mean(&Row::member, f[, weight][, filter]): " WEIR_COLUMN);
  WEIR_USAGE(stddev, "stddev(&Row::member, f[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(quantile, "quantile(&Row::member, f, fraction[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(approximate_quantile,
             "approximate_quantile(&Row::member, f, fraction[, filter]): " WEIR_COLUMN);
  WEIR_USAGE(exact_quantile, "exact_quantile(&Row::member, f, fraction[, filter]): " WEIR_COLUMN);

  template <class Key>
  List list_for(std::string_view store) const {
    List list = list_;
    list.summary.store = store;
    list.summary.key_layout = internal::layout_of<Key>();
    list.complete_summary();
    return list;
  }
  /// @endcond

 private:
  using Statistic = internal::Statistic;
  using RunningStep = typename List::RunningStep;
  using Sample = std::optional<internal::ColumnSample>;
  template <class Member>
  using TypeOf = typename internal::MemberOf<Member>::Type;

  static constexpr auto kUnitWeight = [](const V& /*value*/) { return 1.0; };
  static constexpr auto kIsGreater = [](const auto& a, const auto& b) { return b < a; };

  template <class T, class F>
  static constexpr bool require_optional() {
    static_assert(internal::kIsOptional<T> || !internal::kIsOptional<internal::Projected<F, V>>,
                  "all values of a row can be missing: make the member a std::optional too");
    return true;
  }

  template <class T, class F>
  static constexpr bool require_same_values() {
    using Value = internal::PlainOf<internal::Projected<F, V>>;
    static_assert(!internal::Narrows<internal::PlainOf<T>, Value> &&
                      !internal::Rounds<internal::PlainOf<T>, Value>,
                  "the member cannot hold every value: give it the type of the values");
    return true;
  }
  template <class T, class... Functions>
  static constexpr bool require_numbers() {
    static_assert(std::is_floating_point_v<internal::PlainOf<T>>,
                  "the result can have a fraction: make the member a double");
    static_assert(
        (std::is_constructible_v<double, internal::PlainOf<internal::Projected<Functions, V>>> &&
         ...),
        "this column needs numbers; for a duration, return its count()");
    return true;
  }

  template <class F>
  static auto only_if(F value_of, Filter filter) {
    using Value = std::optional<internal::PlainOf<internal::Projected<F, V>>>;
    return [value_of = std::move(value_of), filter = std::move(filter)](const V& value) mutable {
      return !filter || filter(value) ? Value(internal::project(value_of, value)) : Value();
    };
  }

  template <class T, class Owner, class F>
  Columns add_quantile(std::string_view name, Statistic statistic, T Owner::* member, F value_of,
                       double fraction) const {
    static_assert(require_optional<T, F>());
    Columns added = *this;
    added.add_statistic({statistic, fraction, added.list_.summary.add_quantile(name, fraction)},
                        member, std::move(value_of), kUnitWeight);
    return added;
  }

  template <class Member, class F>
  Columns add_sum(Member member, F value_of) const {
    const auto check = [](const auto& x, const std::string& column) {
      internal::require_finite(internal::present(x), column);
    };
    Columns added = fold("sum", member, std::move(value_of), check,
                         []<class T>([[maybe_unused]] T& total, [[maybe_unused]] const T& x,
                                     [[maybe_unused]] const std::string& column) {
                           if constexpr (!internal::FloatNumber<T>) {
                             internal::add_to_column(total, x, column);
                           }
                         });
    added.list_.sums.push_back({internal::ColumnSummary(list_.summary).add("sum")});
    if constexpr (internal::FloatNumber<internal::PlainOf<TypeOf<Member>>>) {
      added.list_.summary.has_float_sums = true;
      added.list_.folds.back().merge = nullptr;
      added.list_.sums.back().merge = [member](Row& row, const Row& other,
                                               const internal::SumStates& states) {
        if (internal::is_missing(other.*member)) {
          states.out.append(states.state);
        } else if (internal::is_missing(row.*member)) {
          row.*member = other.*member;
          states.out.append(states.other);
        } else {
          internal::add_to_sum(internal::present(row.*member), internal::present(other.*member),
                               states);
        }
      };
    }
    if (!std::is_integral_v<internal::PlainOf<TypeOf<Member>>>) {
      added.list_.summary.depends_on_order = true;  // a part of the sum can overflow or be rounded
    }
    added.list_.summary.has_narrow_sum |=
        sizeof(internal::PlainOf<TypeOf<Member>>) < sizeof(std::int64_t);
    added.list_.summary.is_associative &= internal::ExactNumber<internal::PlainOf<TypeOf<Member>>>;
    return added;
  }
  template <class Member, class F, class IsBetter>
  Columns add_extreme(std::string_view name, Member member, F value_of, IsBetter is_better) const {
    static_assert(require_optional<TypeOf<Member>, F>());
    const auto check = [warn = internal::nan_warning()]<class T>(
                           T& x, [[maybe_unused]] const std::string& column) {
      if (internal::is_nan(internal::present(x))) [[unlikely]] {
        if constexpr (internal::kIsOptional<T>) {
          x.reset();
        } else {
          warn(column);
        }
      }
    };
    Columns added = fold(name, member, std::move(value_of), check,
                         [is_better](auto& best, const auto& x, const std::string& /*column*/) {
                           if (internal::replaces_extreme(x, best, is_better)) {
                             best = x;
                           }
                         });
    added.list_.summary.is_commutative &= internal::HasNoTies<internal::PlainOf<TypeOf<Member>>>;
    if (!internal::kIsOptional<TypeOf<Member>>) {
      added.list_.summary.need_values.push_back(list_.summary.members.size());
    }
    return added;
  }
  template <class Member, class F, class Check, class Merge>
  Columns fold(std::string_view name, Member member, F value_of, Check check, Merge merge) const {
    static_assert(std::is_member_object_pointer_v<Member>, "name the column as &Row::member");
    static_assert(!internal::NarrowingColumn<Member, F, V>,
                  "the member cannot hold every value: give it the type of the values");
    Columns added = *this;
    const std::string column = added.list_.summary.add(name);
    added.list_.add_member(member);
    added.list_.summary.may_refuse_record |=
        !std::is_member_object_pointer_v<F> ||
        !std::is_same_v<internal::PlainOf<TypeOf<Member>>,
                        internal::PlainOf<internal::Projected<F, V>>>;
    added.list_.folds.push_back(
        {[member, column, check, value_of = std::move(value_of)](const V& value, Row& row) mutable {
           internal::set_column(row.*member, internal::project(value_of, value), column);
           if (!internal::is_missing(row.*member)) {
             check(row.*member, column);
           }
         },
         [member, column, merge](Row& row, const Row& other) {
           if (internal::is_missing(row.*member)) {
             row.*member = other.*member;
           } else if (!internal::is_missing(other.*member)) {
             merge(internal::present(row.*member), internal::present(other.*member), column);
           }
         }});
    return added;
  }

  template <class T, class Owner, class F>
  Columns add_by_time(std::string_view name, Statistic statistic, T Owner::* member,
                      F value_of) const {
    static_assert(require_optional<T, F>());
    static_assert(require_same_values<T, F>());
    Columns added = *this;
    const std::string column = added.list_.summary.add(name);
    added.list_.add_member(member);
    added.list_.summary.compares_times = true;
    added.list_.add_stateful(
        {{statistic, 0, column},
         [member, column, value_of = std::move(value_of)](const V& value, Row& row) mutable {
           internal::set_column(row.*member, internal::project(value_of, value), column);
           return internal::is_missing(row.*member) ? Sample() : internal::ColumnSample();
         },
         [member](Row& row, const Row& other, const internal::MergedState& merged) {
           if (merged.takes_other) {
             row.*member = other.*member;
           }
         }});
    return added;
  }

  template <class T, class Owner, class F, class W>
  void add_statistic(internal::StateColumn column, T Owner::* member, F value_of, W weight_of) {
    static_assert(require_numbers<T, F, W>());
    list_.add_member(member);
    list_.add_stateful(
        {std::move(column),
         [value_of = std::move(value_of), weight_of = std::move(weight_of)](const V& value,
                                                                            Row& /*row*/) mutable {
           const auto& x = internal::project(value_of, value);
           const auto& weight = internal::project(weight_of, value);
           return internal::is_missing(x) || internal::is_missing(weight)
                      ? Sample()
                      : internal::ColumnSample{static_cast<double>(internal::present(x)),
                                               static_cast<double>(internal::present(weight))};
         },
         [member](Row& row, const Row& /*other*/, const internal::MergedState& merged) {
           internal::set_column(row.*member, merged.result, {});
         }});
  }

  List list_;
};

namespace internal {

template <class V, class F>
Columns<V, std::int64_t> one_distinct_count(F value_of) {
  return Columns<V, std::int64_t>().count_distinct(nullptr, std::move(value_of));
}

}  // namespace internal
}  // namespace weir

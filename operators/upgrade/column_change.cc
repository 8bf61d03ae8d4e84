#include "operators/upgrade/column_change.h"

#include "operators/upgrade/plan_comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <string_view>

namespace weir::internal {
namespace {

using RecordedColumns = std::vector<RecordedColumn>;
using ColumnTest = bool (RecordedColumn::*)() const;

constexpr std::string_view kColumnsPrefix = "the columns (";

// The list in "the columns (count, 2 distinct string) in tumbling windows of 1000 ms".
std::string_view column_list_in(std::string_view parameters) {
  return parameters.starts_with(kColumnsPrefix)
             ? parameters.substr(kColumnsPrefix.size(),
                                 parameters.find(')') - kColumnsPrefix.size())
             : std::string_view();
}

RecordedColumns recorded_columns(const RecordedState& state) {
  RecordedColumns columns;
  std::size_t calls = 0;
  for (std::string_view rest = column_list_in(state.schema.parameters); !rest.empty();) {
    const std::string_view entry = rest.substr(0, rest.find(", "));
    rest.remove_prefix(std::min(rest.size(), entry.size() + 2));
    std::size_t counts = 0;
    std::from_chars(entry.data(), entry.data() + entry.size(), counts);
    if (counts == 0 || counts > ColumnSummary::kDistinctCountsMax) {
      columns.push_back({std::string(entry), {}});
    } else {
      columns.insert(columns.end(), counts,
                     {std::string(entry.substr(entry.find(' ') + 1)), {}, calls++});
    }
  }
  if (state.column_members.size() == columns.size()) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      columns[i].member = state.column_members[i];
    }
  }
  return columns;
}

std::vector<std::size_t> positions_where(const RecordedColumns& columns, ColumnTest test) {
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if ((columns[i].*test)()) {
      positions.push_back(i);
    }
  }
  return positions;
}

ColumnSources sources_among(const ColumnChange& change, ColumnTest test) {
  const std::vector<std::size_t> old = positions_where(change.before, test);
  ColumnSources sources;
  for (const std::size_t column : positions_where(change.after, test)) {
    const auto found = std::ranges::find(old, change.sources[column].value_or(SIZE_MAX));
    sources.push_back(found == old.end()
                          ? std::nullopt
                          : std::optional(static_cast<std::size_t>(found - old.begin())));
  }
  return sources;
}

bool changes_positions(const ColumnChange& change, ColumnTest test) {
  ColumnSources same;
  for (std::size_t i = 0; i < positions_where(change.before, test).size(); ++i) {
    same.emplace_back(i);
  }
  return sources_among(change, test) != same;
}

// Finds the old column of each new one.
class ColumnMatcher {
 public:
  ColumnMatcher(ColumnChange& change, const RecordedState& before, const RecordedState& after)
      : change_(change),
        store_(before.name),
        // A plain struct is stored member by member, so its offsets mean as much as names.
        has_same_offsets_(before.layout.value == after.layout.value &&
                          before.layout.value.starts_with("aggregate<")) {}

  void run(ColumnConsent consent) {
    change_.sources.resize(change_.after.size());
    std::map<std::string, Unmatched> by_kind;
    for (std::size_t old = 0; old < change_.before.size(); ++old) {
      if (!match_by_member(old)) {
        by_kind[change_.before[old].kind].before.push_back(old);
      }
    }
    for (std::size_t now = 0; now < change_.after.size(); ++now) {
      if (!change_.sources[now].has_value()) {
        by_kind[change_.after[now].kind].after.push_back(now);
      }
    }
    for (const auto& [kind, columns] : by_kind) {
      if (!columns.before.empty() && !columns.after.empty()) {
        match_by_order(columns, consent);
      }
    }
    check_distinct_calls();
  }

 private:
  struct Unmatched {
    std::vector<std::size_t> before;
    std::vector<std::size_t> after;
  };

  bool is_identified(const RecordedColumn& column) const {
    return column.member.has_value() && (has_same_offsets_ || !column.member->name.empty());
  }

  bool is_same(const RecordedColumn& old, const RecordedColumn& now) const {
    if (old.kind != now.kind || !is_identified(old) || !is_identified(now)) {
      return false;
    }
    return has_same_offsets_ ? old.member == now.member
                             : old.member.value_or(ColumnMember()).name ==
                                   now.member.value_or(ColumnMember()).name;
  }

  bool match_by_member(std::size_t old) {
    for (std::size_t now = 0; now < change_.after.size(); ++now) {
      if (!change_.sources[now].has_value() && is_same(change_.before[old], change_.after[now])) {
        change_.sources[now] = old;
        return true;
      }
    }
    return false;
  }

  // Whether their members, as far as they are known, lie in the same order in both rows.
  bool have_same_order(const Unmatched& columns) const {
    const auto precedes = [](const RecordedColumn& a, const RecordedColumn& b) {
      return a.member.value_or(ColumnMember()).offset < b.member.value_or(ColumnMember()).offset;
    };
    for (std::size_t i = 0; change_.before.front().member && i < columns.before.size(); ++i) {
      for (std::size_t j = 0; j < i; ++j) {
        if (precedes(change_.before[columns.before[i]], change_.before[columns.before[j]]) !=
            precedes(change_.after[columns.after[i]], change_.after[columns.after[j]])) {
          return false;
        }
      }
    }
    return true;
  }

  // Columns of one kind have gone and come. Either their members were renamed, or they are others.
  void match_by_order(const Unmatched& columns, ColumnConsent consent) {
    const RecordedColumn& old = change_.before[columns.before.front()];
    const RecordedColumn& now = change_.after[columns.after.front()];
    const bool are_identified = is_identified(old) && is_identified(now);
    if (columns.before.size() == columns.after.size() &&
        (are_identified ? consent.keeps_order && consent.converts_rows
                        : consent.keeps_order || have_same_order(columns))) {
      for (std::size_t i = 0; i < columns.after.size(); ++i) {
        change_.sources[columns.after[i]] = columns.before[i];
      }
    } else if (are_identified) {
      change_.conflict = fmt::format(
          "column {} is gone and {} is new. If its member was renamed, declare an upgrade "
          "function that moves the value, and set weir.upgrade.accept=keep:{}. Otherwise start the "
          "program once with "
          "neither of them",
          old.label(), now.label(), store_);
    } else {
      change_.conflict = fmt::format(
          "its {} columns have changed, and their members cannot be identified. Start this version "
          "once with the previous columns, on a row that is declared with WEIR_JSON or that keeps "
          "its type. If the same columns are declared in the same order, confirm that with "
          "weir.upgrade.accept=keep:{}",
          old.kind, store_);
    }
  }

  // The values of two calls are separate entries of the store.
  void check_distinct_calls() {
    std::map<std::size_t, std::size_t> old_calls;
    for (const std::size_t now : positions_where(change_.after, &RecordedColumn::is_distinct)) {
      const std::optional<std::size_t> old = change_.sources[now];
      if (!old.has_value()) {
        continue;
      }
      const std::size_t call = change_.before[*old].distinct_call;
      if (old_calls.emplace(change_.after[now].distinct_call, call).first->second != call) {
        change_.conflict = fmt::format(
            "column {} has moved to the count_distinct() call of other columns. Give it its own "
            "call again",
            change_.after[now].label());
      }
    }
  }

  ColumnChange& change_;
  const std::string& store_;
  const bool has_same_offsets_;
};

}  // namespace

bool RecordedColumn::has_state() const {
  return !is_distinct() && kind != "count" && kind != "sum" && kind != "min" && kind != "max";
}

std::string RecordedColumn::label() const {
  if (!member.has_value()) {
    return kind;
  }
  return member->name.empty() ? fmt::format("{}(the member at byte {})", kind, member->offset)
                              : fmt::format("{}({})", kind, member->name);
}

ColumnSources ColumnChange::state_sources() const {
  ColumnSources states = sources_among(*this, &RecordedColumn::has_state);
  const std::size_t first_sum = positions_where(before, &RecordedColumn::has_state).size();
  for (const std::optional<std::size_t> sum : sources_among(*this, &RecordedColumn::is_sum)) {
    states.push_back(sum.has_value() ? std::optional(first_sum + *sum) : std::nullopt);
  }
  return states;
}

ColumnSources ColumnChange::distinct_sources() const {
  return sources_among(*this, &RecordedColumn::is_distinct);
}

std::vector<std::size_t> ColumnChange::kept() const {
  std::vector<std::size_t> columns;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (sources[i].has_value()) {
      columns.push_back(i);
    }
  }
  return columns;
}

std::vector<std::string> ColumnChange::added() const {
  std::vector<std::string> labels;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (!sources[i].has_value()) {
      labels.push_back(after[i].label());
    }
  }
  return labels;
}

bool ColumnChange::changes_rows() const {
  return kept().size() != std::max(before.size(), after.size());
}

bool ColumnChange::changes_states() const {
  return changes_positions(*this, &RecordedColumn::has_state) ||
         (keeps_states && changes_positions(*this, &RecordedColumn::is_sum));
}

bool ColumnChange::changes_distinct_values() const {
  return changes_positions(*this, &RecordedColumn::is_distinct) ||
         std::ranges::any_of(kept(), [this](std::size_t now) {
           return after[now].distinct_call != before[sources[now].value_or(0)].distinct_call;
         });
}

std::string ColumnChange::text() const {
  std::string text;
  for (std::size_t i = 0; i < after.size(); ++i) {
    const std::optional<std::size_t> old = sources[i];
    text += fmt::format("{} in call {} from {} of {};", after[i].label(), after[i].distinct_call,
                        old.has_value() ? *old + 1 : 0, before.size());
  }
  return text;
}

std::optional<ColumnChange> compare_columns(const RecordedState& before, const RecordedState& after,
                                            ColumnConsent consent) {
  ColumnChange change{recorded_columns(before), recorded_columns(after)};
  if (change.before.empty() || after.column_members.empty()) {
    return std::nullopt;
  }
  ColumnMatcher(change, before, after).run(consent);
  return change;
}

std::string unchecked_order_warning(const RecordedState& before, const RecordedState& after) {
  if (!before.column_members.empty() || after.column_members.empty()) {
    return {};
  }
  const RecordedColumns columns = recorded_columns(before);
  for (const RecordedColumn& column : columns) {
    // The other kinds keep everything in their members.
    if ((column.has_state() || column.is_distinct()) &&
        std::ranges::count(columns, column.kind, &RecordedColumn::kind) > 1) {
      return fmt::format(
          "the previous version of Weir did not record the members of the {} columns of store {}; "
          "if this deployment changes their order, reset the application, or their values are "
          "mixed",
          column.kind, before.name);
    }
  }
  return {};
}

std::string with_columns_of(const std::string& parameters, const std::string& other) {
  const std::string_view old = column_list_in(parameters);
  return old.empty() ? parameters
                     : std::string(parameters)
                           .replace(kColumnsPrefix.size(), old.size(), column_list_in(other));
}

}  // namespace weir::internal

#include "tests/event_time/graphs/program_builder.h"

namespace weir::test::graphs {
namespace {

struct Regroup {
  Text Row::* key;
  std::pair<Text, Row> operator()(const Row& row) const { return {row.*key, row}; }
};

}  // namespace

Rows ProgramBuilder::changes() {
  const RowTable updates = use("Table::every_update", table().every_update());
  const auto stream = node().op == Op::kToStream
                          ? use("Table::to_stream", updates.to_stream(kUpdatesAsEvents))
                          : use("Table::emit_on_change", updates.emit_on_change(kUpdatesAsEvents));
  const bool shows_tombstones = graph_.nodes[node().inputs.front()].shows_tombstones();
  return stream.flat_map_values([shows_tombstones](const MaybeRow& row) {
    return std::vector<Row>(row.has_value() || shows_tombstones ? 1 : 0,
                            row.value_or(deleted_row()));
  });
}

RowTable ProgramBuilder::derived_table() {
  const Number salt = node().salt;
  const auto test = [salt](const Row& row) { return passes(row, salt); };
  const auto change = [salt](const Row& row) { return mapped(row, salt); };
  const KvStore<Text, Row> store{name()};
  const bool has_store = node().is_variant;
  switch (node().op) {
    case Op::kTableFilter:
      return use("Table::filter", has_store ? table().filter(test, store) : table().filter(test));
    case Op::kTableFilterNot:
      return use("Table::filter_not",
                 has_store ? table().filter_not(test, store) : table().filter_not(test));
    case Op::kTableMap:
      return use("Table::map_values",
                 has_store ? table().map_values(change, store) : table().map_values(change));
    default:
      return use("Table::suppress",
                 table().suppress(Suppressed::until_time_limit(size()).named(name())));
  }
}

// Whether an empty group has a row depends on the cache, so none has one.
RowTable ProgramBuilder::regrouped() {
  const auto named = [this](const auto& group) {
    return style_.names_operators ? use("GroupedTable::named", group.named(name("-group"))) : group;
  };
  const auto unless_zero = [](Number total) { return total == 0 ? MaybeRow() : row_of(total); };
  if (node().fold == Fold::kReduce) {
    const auto weigh = [key = member()](const Row& row) { return std::pair(row.*key, row.n + 1); };
    const auto sums = named(table().group_by(weigh)).reduce(name(), std::plus<>(), std::minus<>());
    return use("GroupedTable::reduce", sums).map_values(unless_zero);
  }
  const auto group = named(use("Table::group_by", table().group_by(Regroup{member()})));
  if (node().fold == Fold::kCount) {
    return use("GroupedTable::count", group.count(name())).map_values(unless_zero);
  }
  return use("GroupedTable::aggregate",
             group.aggregate(name(), EmptyRow(), Adder{node().order}, subtracted));
}

void ProgramBuilder::add_table_top() {
  const Top ranks = Top::highest(static_cast<std::size_t>(node().size));
  if (node().op == Op::kTableTop) {
    use("Table::top", table().top(name(), ranks, &Row::n))
        .map_values([](const std::pair<Text, Row>& row) { return row_of(row.second.n); })
        .to(output());
  } else {
    use("GroupedTable::top", table().group_by(Regroup{member()}).top(name(), ranks, &Row::n))
        .map_values([](const Row& row) { return row_of(row.n); })
        .to(output());
  }
}

}  // namespace weir::test::graphs

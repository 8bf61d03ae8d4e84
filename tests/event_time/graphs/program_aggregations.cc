#include "tests/event_time/graphs/program_builder.h"

namespace weir::test::graphs {

RowTable ProgramBuilder::to_table() {
  if (!node().is_variant) {
    return expiring(with_tombstones(use("Stream::to_table", stream().to_table(name()))));
  }
  const auto deletes = [salt = node().salt](const Row& row) {
    return mapped_or_deleted(row, salt);
  };
  return expiring(use("Stream::to_table", stream().map_values(deletes).to_table(name())));
}

RowTable ProgramBuilder::aggregation() {
  const Order order = node().order;
  GroupedRows input = grouped();
  if (node().op == Op::kCogroup) {
    const auto first = use("GroupedStream::cogroup", input.cogroup(Adder{order}));
    const auto both =
        use("CogroupedStream::cogroup", first.cogroup(grouped(1), Adder{order, node().salt}));
    return expiring(use("CogroupedStream::aggregate", both.aggregate(name(), EmptyRow())));
  }
  if (style_.has_new_types && can_change_type(node())) {
    return aggregation_as_text(input);
  }
  if (node().op == Op::kMaxKeys) {
    input = use("GroupedStream::max_keys", input.max_keys(static_cast<std::size_t>(node().size)));
  }
  switch (node().fold) {
    case Fold::kCount:
      return expiring_counts(use("GroupedStream::count", input.count(name())));
    case Fold::kCountDistinct:
      return expiring_counts(
          use("GroupedStream::count_distinct", input.count_distinct(name(), &Row::user)));
    case Fold::kReduce:
      return expiring(
          with_tombstones(use("GroupedStream::reduce", input.reduce(name(), Reducer{order}))));
    default:
      return expiring(with_tombstones(
          use("GroupedStream::aggregate", input.aggregate(name(), EmptyRow(), Adder{order}))));
  }
}

RowTable ProgramBuilder::aggregation_as_text(const GroupedRows& input) {
  const auto parse = [](const Text& text) {
    return text.empty() ? Row() : Serde<Row>::read(text).value();
  };
  const auto add = [parse, fold = node().fold, order = node().order](const Row& row,
                                                                     const Text& text) {
    if (fold == Fold::kAggregate) {
      return bytes_of(added(row, parse(text), order));
    }
    return bytes_of(text.empty() ? row : reduced(parse(text), row, order));
  };
  const KvStore<Text, Text> store{name()};
  builder_.upgrade<Row>(store, [](const Row& old) { return bytes_of(old); });
  return with_tombstones(input.aggregate(store, [] { return Text(); }, add).map_values(parse));
}

RowTable ProgramBuilder::pre_aggregation() {
  const Order order = node().order;
  const auto input = use("GroupedStream::pre_aggregate", grouped().pre_aggregate());
  switch (node().fold) {
    case Fold::kCount:
      return expiring_counts(use("PreAggregatedStream::count", input.count(name())));
    case Fold::kCountDistinct:
      return expiring_counts(
          use("PreAggregatedStream::count_distinct", input.count_distinct(name(), &Row::user)));
    case Fold::kReduce:
      return expiring(with_tombstones(
          use("PreAggregatedStream::reduce", input.reduce(name(), Reducer{order}))));
    default:
      return expiring(
          with_tombstones(use("PreAggregatedStream::aggregate",
                              input.aggregate(name(), EmptyRow(), Adder{order}, Combiner()))));
  }
}

// Each result replaces the previous one of its key and rank.
RowTable ProgramBuilder::top_records() {
  const Top ranks = Top::highest(static_cast<std::size_t>(node().size));
  const auto results =
      node().pre_aggregates
          ? use("PreAggregatedStream::top", grouped().pre_aggregate().top(name(), ranks, &Row::n))
          : use("GroupedStream::top", grouped().top(name(), ranks, &Row::n));
  const auto by_rank = [](const Text& key, const Ranked<Row>& ranked) {
    return std::pair(key + "#" + std::to_string(ranked.rank), row_of(ranked.value.n));
  };
  return with_tombstones(results.map(by_rank).to_table(name("-ranks")));
}

RowTable ProgramBuilder::expiring(const RowTable& table) {
  const std::chrono::milliseconds ttl(node().ttl);
  return node().ttl > 0 ? use("Table::expire_after", table.expire_after(ttl)) : table;
}

RowTable ProgramBuilder::expiring_counts(const Table<Text, Number>& counts) {
  const std::chrono::milliseconds ttl(node().ttl);
  return node().ttl > 0 ? counts.expire_after(ttl).map_values(CountAsRow())
                        : with_tombstones(counts.map_values(CountAsRow()));
}

}  // namespace weir::test::graphs

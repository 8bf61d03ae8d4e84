#include "tests/event_time/graphs/program_builder.h"

namespace weir::test::graphs {

Rows ProgramBuilder::stream_join() {
  const InnerJoiner inner{node().salt};
  const LeftJoiner left{node().salt};
  if (node().op == Op::kAsofJoin) {
    const std::chrono::milliseconds history(node().salt % 2);
    const GroupedRows first = grouped();
    return node().join == Join::kInner
               ? use("GroupedStream::join_asof",
                     first.join_asof(name(), grouped(1), history, inner, grace()))
               : use("GroupedStream::left_join_asof",
                     first.left_join_asof(name(), grouped(1), history, left, grace()));
  }
  if (node().op == Op::kVersionedJoin) {
    const VersionedStore<Text, Row> history{name("-history"), std::chrono::days(200)};
    const auto wait = node().grace > 0 ? std::optional(grace().period) : std::nullopt;
    return stream().left_join(name(), stream(1).to_table(history), left, wait);
  }
  if (node().op == Op::kJoinForever) {
    return stream().join(name(), stream(1), kJoinForever, inner);
  }
  if (node().op == Op::kJoinUntil) {
    const auto until = [after = node().advance](const Text& /*key*/, const Row& /*row*/,
                                                const RecordContext& record) {
      return record.timestamp + after;
    };
    return stream().join(name(), stream(1), JoinUntil{until, grace()}, inner);
  }
  const JoinWindows windows(size(), std::chrono::milliseconds(node().advance), grace());
  switch (node().join) {
    case Join::kInner:
      return use("Stream::join", stream().join(name(), stream(1), windows, inner));
    case Join::kLeft:
      return use("Stream::left_join", stream().left_join(name(), stream(1), windows, left));
    default:
      return use("Stream::outer_join",
                 stream().outer_join(name(), stream(1), windows, OuterJoiner{node().salt}));
  }
}

Rows ProgramBuilder::lookup() {
  const InnerJoiner inner{node().salt};
  const LeftJoiner left{node().salt};
  if (node().op == Op::kLookup) {
    return node().join == Join::kInner ? stream().join(name(), table(1), inner)
                                       : stream().left_join(name(), table(1), left);
  }
  if (!global_table_.has_value()) {
    global_table_ = builder_.global_table_from(RowTopic{kGlobalTopic}, KvStore<Text, Row>{"shops"});
    if (style_.names_operators) {
      global_table_ = use("GlobalTable::named", global_table_->named("global-operator"));
    }
  }
  return node().join == Join::kInner ? stream().join(*global_table_, &Row::shop, inner)
                                     : stream().left_join(*global_table_, &Row::shop, left);
}

// A result needs a store to be joined or regrouped in turn.
RowTable ProgramBuilder::table_join() {
  const InnerJoiner inner{node().salt};
  const LeftJoiner left{node().salt};
  const KvStore<Text, Row> store{name()};
  if (node().op == Op::kForeignJoin) {
    return node().join == Join::kInner
               ? use("Table::join_on",
                     table().join_on(table(1), member(), inner, name("-on"), store))
               : use("Table::left_join_on",
                     table().left_join_on(table(1), member(), left, name("-on"), store));
  }
  switch (node().join) {
    case Join::kInner:
      return use("Table::join", table().join(table(1), inner, store));
    case Join::kLeft:
      return use("Table::left_join", table().left_join(table(1), left, store));
    default:
      return use("Table::outer_join",
                 table().outer_join(table(1), OuterJoiner{node().salt}, store));
  }
}

}  // namespace weir::test::graphs

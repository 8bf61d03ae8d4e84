#pragma once

#include "tests/event_time/graphs/program.h"
#include "tests/event_time/graphs/row_json.h"

#include <weir/operators/stream_builder.h>
#include <weir/operators/suppressed.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace weir::test::graphs {

using Text = std::string;
using Rows = Stream<Text, Row>;
using RowTable = Table<Text, MaybeRow>;
using GroupedRows = GroupedStream<Text, Row>;
using RowTopic = Topic<Text, Row>;

// The functions of operators are types of their own, so that each operator is compiled once.
struct Reducer {
  Order order;
  Row operator()(const Row& earlier, const Row& later) const {
    return reduced(earlier, later, order);
  }
};
struct EmptyRow {
  Row operator()() const { return {}; }
};
struct Adder {
  Order order;
  std::optional<Number> salt = {};  // of the second input of a cogroup
  Row operator()(const Row& row, Row aggregate) const {
    return added(salt.has_value() ? mapped(row, *salt) : row, std::move(aggregate), order);
  }
};
struct Combiner {
  Row operator()(const Row& earlier, const Row& later) const { return combined(earlier, later); }
};
struct CountAsRow {
  Row operator()(Number count) const { return row_of(count); }
};
struct InnerJoiner {
  Number salt;
  Row operator()(const Row& left, const Row& right) const { return paired(&left, &right, salt); }
};
struct LeftJoiner {
  Number salt;
  Row operator()(const Row& left, const Row* right) const { return paired(&left, right, salt); }
};
struct OuterJoiner {
  Number salt;
  Row operator()(const Row* left, const Row* right) const { return paired(left, right, salt); }
};

// Declares that a table may have tombstones. It adds no operator.
template <class K, class V>
Table<K, MaybeRow> with_tombstones(const Table<K, V>& table) {
  return Table<K, MaybeRow>(internal::Access::handle(table));
}

// Adds the nodes of a graph to a StreamBuilder, one after another.
class ProgramBuilder {
 public:
  ProgramBuilder(const Graph& graph, const Style& style) : graph_(graph), style_(style) {}

  Program build() &&;

 private:
  using WindowedRows = Table<Windowed<Text>, MaybeRow>;
  using SessionRows = Table<SessionWindowed<Text>, MaybeRow>;

  // program.cc
  void add_node();
  void add_source();
  Rows from_streams();
  RowTable table_from_streams();
  void keep(Rows stream);
  void keep(RowTable table);
  Rows stateless();
  Rows branch();
  Rows by_partition();
  GroupedRows grouped(std::size_t side = 0);

  // program_functions.cc
  Rows processor();
  Rows lanes();
  Rows keyed_function();
  Rows keyed_function_with_parts();
  Rows rolling(const GroupedRows& input);

  // program_joins.cc
  Rows stream_join();
  Rows lookup();
  RowTable table_join();

  // program_aggregations.cc
  RowTable to_table();
  RowTable aggregation();
  RowTable aggregation_as_text(const GroupedRows& input);
  RowTable pre_aggregation();
  RowTable top_records();
  RowTable expiring(const RowTable& table);
  RowTable expiring_counts(const Table<Text, Number>& counts);

  // program_tables.cc
  Rows changes();
  RowTable derived_table();
  RowTable regrouped();
  void add_table_top();

  // program_windows.cc
  void add_windows();
  TimeWindows time_windows() const;
  template <class Windows>
  Windows emitting(const Windows& windows) const;
  template <class Windows>
  WindowedRows fold_windows(const Windows& windows);
  WindowedRows cogroup_windows();
  SessionRows sessions();
  Rows ranked_windows();
  template <class Key>
  void keep_windows(Table<Key, MaybeRow> table);

  const Node& node() const { return graph_.nodes[index_]; }
  const Rows& stream(std::size_t side = 0) const { return streams_.at(node().inputs[side]); }
  const RowTable& table(std::size_t side = 0) const { return tables_.at(node().inputs[side]); }
  std::string_view name(const char* suffix = "") const;
  std::string_view output() const;
  bool pre_aggregates() const {
    return node().pre_aggregates &&
           !(style_.omits_pre_aggregation && can_add_pre_aggregation(node()));
  }
  Text Row::* member() const { return node().by == By::kUser ? &Row::user : &Row::shop; }
  std::chrono::milliseconds size() const { return std::chrono::milliseconds(node().size); }
  Grace grace() const { return {std::chrono::milliseconds(node().grace)}; }
  // Notes the call of a public operator, and returns its result.
  template <class T>
  T use(const char* public_operator, T result) {
    operators_.insert(public_operator);
    return result;
  }

  const Graph& graph_;
  const Style& style_;
  StreamBuilder builder_;
  std::size_t index_ = 0;  // of the node that is being added
  std::map<std::size_t, Rows> streams_;
  std::map<std::size_t, RowTable> tables_;
  std::map<std::size_t, std::vector<Rows>> branches_;  // by the node that is split
  std::optional<GlobalTable<Text, Row>> global_table_;
  std::set<std::string> operators_;
};

}  // namespace weir::test::graphs

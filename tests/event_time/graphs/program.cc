#include "tests/event_time/graphs/program_builder.h"

#include <fmt/format.h>

namespace weir::test::graphs {

Program ProgramBuilder::build() && {
  for (; index_ < graph_.nodes.size(); ++index_) {
    add_node();
  }
  return {std::move(builder_).build(), std::move(operators_)};
}

void ProgramBuilder::add_node() {
  const Op op = node().op;
  if (op == Op::kSource) {
    keep(builder_.from(RowTopic::named(input_topic(index_)), &Row::at));
  } else if (op == Op::kTableSource) {
    keep(expiring(builder_.table_from(RowTopic::named(input_topic(index_)),
                                      KvStore<Text, Row>{name()}, &Row::at)));
  } else if (op <= Op::kLookup) {
    keep(from_streams());
  } else if (node().has_windows()) {
    add_windows();
  } else if (op <= Op::kTop) {
    keep(table_from_streams());
  } else if (op <= Op::kEmitOnChange) {
    keep(changes());
  } else if (op <= Op::kForeignJoin) {
    keep(op <= Op::kSuppress ? derived_table() : table_join());
  } else if (op == Op::kRegroup) {
    keep(regrouped());
  } else {
    add_table_top();
  }
}

Rows ProgramBuilder::from_streams() {
  const Op op = node().op;
  if (op <= Op::kDistinct) {
    return op <= Op::kBranch ? stateless() : by_partition();
  }
  if (op <= Op::kLanes) {
    return op == Op::kLanes ? lanes() : processor();
  }
  if (op <= Op::kInTimeOrder) {
    return keyed_function();
  }
  return op <= Op::kAsofJoin ? stream_join() : lookup();
}

RowTable ProgramBuilder::table_from_streams() {
  if (node().op == Op::kToTable) {
    return to_table();
  }
  if (node().op == Op::kTop) {
    return top_records();
  }
  return node().pre_aggregates ? pre_aggregation() : aggregation();
}

void ProgramBuilder::keep(Rows stream) {
  if (style_.names_operators) {
    stream = use("Stream::named", stream.named(name("-operator")));
  }
  streams_.emplace(index_, stream);
  if (!is_written(graph_, style_, index_)) {
    return;
  }
  operators_.insert("Stream::to");
  const std::string_view topic = RowTopic::named(output_topic(index_)).name;
  if (style_.chooses_topics) {
    const auto is_even = [](const Row& row) { return row.n % 2 == 0; };
    stream.filter(is_even).to([topic](const Row& /*row*/) { return Text(topic); });
    stream = stream.filter_not(is_even);
  }
  stream.to(topic);
}

void ProgramBuilder::keep(RowTable table) {
  if (style_.names_operators) {
    table = use("Table::named", table.named(name("-operator")));
  }
  tables_.emplace(index_, table);
  if (is_written(graph_, style_, index_)) {
    operators_.insert("Table::to");
    table.to(output_topic(index_));
  }
}

Rows ProgramBuilder::stateless() {
  const Number salt = node().salt;
  const auto test = [salt](const Row& row) { return passes(row, salt); };
  const auto with_key = [key = member()](const Row& row) { return std::pair(row.*key, row); };
  const auto ignore = [](const Row& /*row*/) {};
  switch (node().op) {
    case Op::kFilter:
      return use("Stream::filter", stream().filter(test));
    case Op::kFilterNot:
      return use("Stream::filter_not", stream().filter_not(test));
    case Op::kMapValues:
      return use("Stream::map_values",
                 stream().map_values([salt](const Row& row) { return mapped(row, salt); }));
    case Op::kFlatMapValues:
      return use("Stream::flat_map_values",
                 stream().flat_map_values([salt](const Row& row) { return expanded(row, salt); }));
    case Op::kMap:
      return use("Stream::map",
                 stream().map([=](const Row& row) { return with_key(mapped(row, salt)); }));
    case Op::kFlatMap:
      return use("Stream::flat_map", stream().flat_map([=](const Row& row) {
        std::vector<std::pair<Text, Row>> records;
        std::ranges::transform(expanded(row, salt), std::back_inserter(records), with_key);
        return records;
      }));
    case Op::kSelectKey:
      return use("Stream::select_key", stream().select_key(member()));
    case Op::kPeek:
      use("Stream::for_each", stream()).for_each(ignore);
      return use("Stream::peek", stream().peek(ignore));
    case Op::kMerge:
      return use("Stream::merge", stream().merge(stream(1)));
    default:
      return branch();
  }
}

Rows ProgramBuilder::branch() {
  std::vector<Rows>& branches = branches_[node().inputs.front()];
  if (branches.empty()) {
    auto split = use("Stream::split", stream().split(style_.names_operators ? name("-") : ""));
    // The predicates overlap, and the first one that holds wins.
    for (Number last = 0; last < kBranches - 1; ++last) {
      branches.push_back(use("BranchedStream::branch", split.branch([last](const Row& row) {
        return branch_of(row) <= last;
      })));
    }
    branches.push_back(use("BranchedStream::default_branch", split.default_branch()));
  }
  return branches[static_cast<std::size_t>(node().salt % kBranches)];
}

Rows ProgramBuilder::by_partition() {
  if (node().op == Op::kRepartition) {
    // Inputs that are joined need equal numbers of partitions.
    const bool has_count = node().is_variant && !graph_.is_combined(index_);
    return use("Stream::repartition", stream().repartition({name(), has_count ? 3 : 0}));
  }
  if (node().op == Op::kDistinct) {
    return use("Stream::distinct", node().is_variant ? stream().distinct(name(), size(), id_of)
                                                     : stream().distinct(name(), size()));
  }
  const Rows placed =
      internal::Access::key_changed(stream()) ? stream().repartition(name()) : stream();
  return use("Stream::assume_partitioned",
             placed.select_key([](const Text& key, const Row& /*row*/) { return key; })
                 .assume_partitioned());
}

GroupedRows ProgramBuilder::grouped(std::size_t side) {
  const GroupedRows group = node().by == By::kKey
                                ? use("Stream::group_by_key", stream(side).group_by_key())
                                : use("Stream::group_by", stream(side).group_by(member()));
  return style_.names_operators
             ? use("GroupedStream::named", group.named(name(side == 0 ? "-group" : "-group2")))
             : group;
}

std::string_view ProgramBuilder::name(const char* suffix) const {
  return RowTopic::named(fmt::format("n{}{}", index_, suffix)).name;
}

Program build_program(const Graph& graph, const Style& style) {
  return ProgramBuilder(graph, style).build();
}

bool is_written(const Graph& graph, const Style& style, std::size_t node) {
  return graph.nodes[node].op != Op::kSource && (!style.writes_only_leaves || graph.is_leaf(node));
}

std::string key_text(const Node& node, const std::string& bytes) {
  if (node.op == Op::kTableTop) {
    return fmt::format("#{}", Serde<Number>::read(bytes).value());
  }
  if (node.op == Op::kGroupTop) {
    const auto [group, rank] = Serde<std::pair<Text, Number>>::read(bytes).value();
    return fmt::format("{}#{}", group, rank);
  }
  if (!node.has_windows() || !node.is_table()) {
    return bytes;
  }
  if (node.op == Op::kWindowOfAll) {
    return fmt::format("all@{}", Serde<Windowed<NoKey>>::read(bytes).value().start);
  }
  if (node.window == Window::kSession) {
    const auto session = Serde<SessionWindowed<Text>>::read(bytes).value();
    return fmt::format("{}@{}-{}", session.key, session.start, session.end);
  }
  const auto window = Serde<Windowed<Text>>::read(bytes).value();
  return fmt::format("{}@{}", window.key, window.start);
}

}  // namespace weir::test::graphs

#include "tests/event_time/graphs/program_builder.h"

#include <fmt/format.h>

namespace weir::test::graphs {
namespace {

// The other operators derive the names of several stores from their own.
bool has_one_store(const Node& node) {
  if (node.op == Op::kWindow || node.op == Op::kAggregate) {
    return node.fold != Fold::kCountDistinct;
  }
  return node.op == Op::kDistinct || (node.op == Op::kLanes && node.size == 0);
}

}  // namespace

Program ProgramBuilder::build() && {
  for (; index_ < graph_.nodes.size(); ++index_) {
    add_node();
  }
  if (style_.has_extra_store) {
    streams_.at(0).group_by_key().count(kExtraStore);
  }
  return {std::move(builder_).build(), std::move(operators_)};
}

void ProgramBuilder::add_node() {
  const Op op = node().op;
  if (node().is_source()) {
    add_source();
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

void ProgramBuilder::add_source() {
  const RowTopic topic = RowTopic::named(graph_.topic_prefix + input_topic(index_));
  if (node().op == Op::kSource) {
    keep(graph_.has_record_times ? builder_.from(topic) : builder_.from(topic, &Row::at));
    return;
  }
  const KvStore<Text, Row> store{name()};
  keep(expiring(graph_.has_record_times ? builder_.table_from(topic, store)
                                        : builder_.table_from(topic, store, &Row::at)));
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
  return pre_aggregates() ? pre_aggregation() : aggregation();
}

void ProgramBuilder::keep(Rows stream) {
  if (style_.names_operators) {
    stream = use("Stream::named", stream.named(name("-operator")));
  }
  const auto always = [](const Row& /*row*/) { return true; };
  streams_.emplace(index_, style_.has_filters ? stream.filter(always) : stream);
  if (!is_written(graph_, style_, index_)) {
    return;
  }
  operators_.insert("Stream::to");
  const std::string_view topic = output();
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
    table.to(output());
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
  const Style named{.has_new_names = style_.has_new_names && *suffix == '\0'};
  return RowTopic::named(name_of(graph_, named, index_) + suffix).name;
}

std::string_view ProgramBuilder::output() const {
  return RowTopic::named(graph_.topic_prefix + output_topic(index_)).name;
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

bool can_add_pre_aggregation(const Node& node) {
  return node.pre_aggregates && (node.op == Op::kAggregate || node.op == Op::kWindow) &&
         node.fold <= Fold::kReduce;
}

bool can_change_type(const Node& node) {
  return node.op == Op::kAggregate && !node.pre_aggregates && node.ttl == 0 &&
         (node.fold == Fold::kReduce || node.fold == Fold::kAggregate);
}

std::string name_of(const Graph& graph, const Style& style, std::size_t node) {
  const bool is_renamed = style.has_new_names && has_one_store(graph.nodes[node]);
  return fmt::format("{}{}", is_renamed ? "renamed" : "n", node);
}

std::vector<std::string> renames(const Graph& graph) {
  std::vector<std::string> entries;
  for (std::size_t node = 0; node < graph.nodes.size(); ++node) {
    if (has_one_store(graph.nodes[node])) {
      entries.push_back(fmt::format("rename:{}={}", name_of(graph, {}, node),
                                    name_of(graph, {.has_new_names = true}, node)));
    }
  }
  return entries;
}

}  // namespace weir::test::graphs

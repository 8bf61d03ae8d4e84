#include "operators/plan/graph.h"
#include "operators/plan/plan.h"
#include "operators/plan/record_path.h"
#include "operators/plan/table_updates.h"

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/lanes.h>
#include <weir/operators/topic.h>
#include <weir/runtime/assert.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <cxxabi.h>
#include <map>
#include <memory>
#include <set>

namespace weir::internal {

PlanBuilder::PlanBuilder(bool require_names)
    : plan_(std::make_shared<Plan>()), require_names_(require_names) {}

PlanBuilder::~PlanBuilder() = default;

std::string unqualified_type_name(const std::type_info& type) {
  int status = 0;
  const std::unique_ptr<char, void (*)(void*)> demangled(
      abi::__cxa_demangle(type.name(), nullptr, nullptr, &status), std::free);
  std::string_view name = status == 0 ? demangled.get() : type.name();
  if (const std::size_t colon = name.rfind(':'); colon != std::string_view::npos) {
    name.remove_prefix(colon + 1);
  }
  const bool is_plain = name.find_first_of("{}()<>#&* ") == std::string_view::npos;
  return is_plain ? std::string(name) : "function";
}

std::string PlanBuilder::next_name(std::string_view prefix) {
  return fmt::format("{}{:010}", prefix, counter_++);
}

void PlanBuilder::mistake(std::string text) {
  mistakes_.push_back(std::move(text));
}

void PlanBuilder::check_name(std::string_view what, std::string_view name) {
  if (!is_legal_name(name)) {
    mistake(fmt::format(
        "{} name '{}' is not legal: use 1 to 249 of [A-Za-z0-9._-], not '.' or '..'", what, name));
  }
}

NodeId PlanBuilder::add_node(Operator op, std::vector<NodeId> parents, std::string name,
                             FactoryPtr factory) {
  const auto id = static_cast<NodeId>(plan_->nodes.size());
  for (const NodeId parent : parents) {
    plan_->nodes[parent].children.push_back(id);
  }
  PlanNode node(op, std::move(name), std::move(factory));
  node.table.is_versioned = !parents.empty() && plan_->nodes[parents.front()].table.is_versioned;
  node.parents = std::move(parents);
  plan_->nodes.push_back(std::move(node));
  return id;
}

NodeId PlanBuilder::add_source(SourceDeclaration source) {
  WEIR_ASSERT(!built_);
  std::vector<std::string>& topics = source.topics;
  const std::string name = next_name("KSTREAM-SOURCE-");
  if (topics.empty()) {
    mistake("from() needs at least one topic");
  }
  for (const std::string& topic : topics) {
    check_name("topic", topic);
  }
  for (NodeId id = 0; id < plan_->nodes.size(); ++id) {
    PlanNode& node = plan_->nodes[id];
    if (node.kind != NodeKind::kSource || node.topics.empty() ||
        plan_->is_repartition_topic(node.topics.front())) {
      continue;
    }
    const auto shared =
        std::find_first_of(topics.begin(), topics.end(), node.topics.begin(), node.topics.end());
    if (shared == topics.end()) {
      continue;
    }
    if (node.topics != topics) {
      mistake(
          fmt::format("topic '{}' is read by two sources with different lists of topics; read "
                      "the same list twice or each topic alone",
                      *shared));
    } else if (node.key.id != source.key.id || node.value.id != source.value.id) {
      mistake(fmt::format(
          "topic '{}' is read with two different types (<{}, {}> and <{}, {}>; a "
          "table and a stream of std::optional values are the same)",
          *shared, node.key.serde, node.value.serde, source.key.serde, source.value.serde));
    } else if (source.factory->timestamp_extractor() || node.factory->timestamp_extractor()) {
      mistake(
          fmt::format("topic '{}' is read twice and has a timestamp extractor: read it once "
                      "and reuse the stream",
                      *shared));
    } else {
      return id;
    }
  }
  const NodeId id = add_node(Operator::kSource, {}, name, std::move(source.factory));
  PlanNode& node = plan_->nodes[id];
  node.topics = std::move(topics);
  node.key = source.key;
  node.value = source.value;
  node.layout = std::move(source.layout);
  node.input.has_context_keys = source.has_context_keys;
  node.input.probe = std::move(source.probe);
  node.input.row_type = source.row_type;
  node.input.context_serdes = source.context_serdes;
  return id;
}

NodeId PlanBuilder::add_processor(Operator op, std::string_view prefix, std::vector<NodeId> parents,
                                  FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  return add_node(op, std::move(parents), next_name(prefix), std::move(factory));
}

NodeId PlanBuilder::add_sink(std::string_view topic, NodeId parent, FactoryPtr factory,
                             TopicTypes types) {
  WEIR_ASSERT(!built_);
  check_name("topic", topic);
  const NodeId id =
      add_node(Operator::kSink, {parent}, next_name("KSTREAM-SINK-"), std::move(factory));
  while (plan_->nodes[parent].op == Operator::kMapValues) {
    parent = plan_->nodes[parent].parents.front();
  }
  PlanNode& sink = plan_->nodes[id];
  sink.topics.emplace_back(topic);
  sink.key = types.key;
  sink.value = types.value;
  sink.layout = std::move(types.layout);
  sink.output.context_serdes = types.context_serdes;
  sink.output.writes_table = plan_->nodes[parent].op == Operator::kToStream &&
                             !plan_->nodes[parent].table.changes_are_events;
  return id;
}

NodeId PlanBuilder::add_dynamic_sink(std::string chooser, NodeId parent, FactoryPtr factory,
                                     TopicTypes types) {
  WEIR_ASSERT(!built_);
  const NodeId id =
      add_node(Operator::kSink, {parent}, next_name("KSTREAM-SINK-"), std::move(factory));
  plan_->nodes[id].output.chooser = std::move(chooser);
  plan_->nodes[id].layout = std::move(types.layout);
  plan_->nodes[id].output.context_serdes = types.context_serdes;
  return id;
}

NodeId PlanBuilder::add_split(std::string_view name, NodeId parent, FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  std::string generated = next_name("KSTREAM-BRANCH-");
  if (!name.empty()) {
    check_name("split", name);
  }
  return add_node(Operator::kFilter, {parent},
                  name.empty() ? std::move(generated) : std::string(name), std::move(factory));
}

NodeId PlanBuilder::add_branch(NodeId split, std::string_view branch, std::size_t number,
                               FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  ++counter_;  // Kafka takes a number and does not use it
  std::string name = plan_->nodes[split].name;
  name += branch.empty() ? std::to_string(number) : std::string(branch);
  check_name("branch", name);
  return add_node(Operator::kPass, {split}, std::move(name), std::move(factory));
}

NodeId PlanBuilder::add_internal_source(std::string name, const std::string& topic,
                                        FactoryPtr factory) {
  const NodeId id = add_node(Operator::kSource, {}, std::move(name), std::move(factory));
  plan_->nodes[id].topics.push_back(topic);
  plan_->nodes[id].is_internal = true;
  return id;
}

NodeId PlanBuilder::add_internal_sink(std::string name, const std::string& topic, NodeId parent,
                                      const RepartitionFactories& factories) {
  const NodeId id =
      add_node(Operator::kSink, {parent}, std::move(name), factories.make_sink(topic));
  plan_->nodes[id].topics.push_back(topic);
  plan_->nodes[id].is_internal = true;
  return id;
}

void PlanBuilder::declare_repartition(const std::string& topic, bool generated,
                                      std::int32_t partitions, const RepartitionFactories& ends) {
  if (generated && require_names_) {
    mistake(
        fmt::format("repartition topic '{}' has a generated name: name the repartition, the "
                    "group or the store, or build with require_names = false",
                    topic));
  }
  if (plan_->is_repartition_topic(topic)) {
    mistake(fmt::format("two repartition topics are named '{}'", topic));
  }
  plan_->repartition_topics.push_back(
      {.name = topic, .partitions = partitions, .layout = ends.layout, .ends = ends});
}

void PlanBuilder::declare_message_topic(const std::string& topic, const RecordLayout& layout) {
  declare_repartition(topic, false, 0, {.make_sink = {}, .source = {}, .layout = layout});
}

void PlanBuilder::offer_crossing(NodeId stream, const RepartitionFactories& factories) {
  if (factories.source != nullptr && !factories.may_omit_members) {
    plan_->nodes[stream].crossing = std::make_shared<const RepartitionFactories>(factories);
  }
}

NodeId PlanBuilder::add_repartition_nodes(std::string_view name, bool generated,
                                          std::int32_t partitions, NodeId parent,
                                          const RepartitionFactories& factories) {
  // Three numbers, in this order, even when the user's name replaces them.
  std::string sink_name = next_name("KSTREAM-SINK-");
  std::string filter_name = next_name("KSTREAM-FILTER-");
  std::string source_name = next_name("KSTREAM-SOURCE-");
  const std::string topic = fmt::format("{}-repartition", name);
  if (!generated) {
    sink_name = topic + "-sink";
    filter_name = topic + "-filter";
    source_name = topic + "-source";
  }
  declare_repartition(topic, generated, partitions, factories);
  const NodeId filter = add_node(Operator::kPass, {parent}, std::move(filter_name),
                                 std::make_shared<const PassFactory>());
  add_internal_sink(std::move(sink_name), topic, filter, factories);
  return add_internal_source(std::move(source_name), topic, factories.source);
}

NodeId PlanBuilder::add_repartition(std::string_view name, std::int32_t partitions, NodeId parent,
                                    const RepartitionFactories& factories) {
  WEIR_ASSERT(!built_);
  const std::string generated = name.empty() ? next_name("KSTREAM-REPARTITION-") : std::string();
  if (partitions < 0) {
    mistake(fmt::format("repartition '{}' asks for {} partitions", name, partitions));
    partitions = 0;
  }
  if (!name.empty()) {
    check_name("repartition", name);
  }
  return add_repartition_nodes(name.empty() ? generated : name, name.empty(), partitions, parent,
                               factories);
}

NodeId PlanBuilder::add_partition_claim(NodeId parent, FactoryPtr factory) {
  return add_processor(Operator::kPartitionClaim, "KSTREAM-ASSUME-PARTITIONED-", {parent},
                       std::move(factory));
}

// The key of such a row does not tell its partition, so the row cannot move when a topic grows.
void PlanBuilder::pin_claimed_stores() {
  const std::set<std::string> claimed = stores_behind_claims(*plan_);
  for (PlanStore& store : plan_->stores) {
    store.is_keyed_by_record = store.is_keyed_by_record && !claimed.contains(store.name);
  }
}

bool PlanBuilder::has_context_keys(NodeId node) const {
  const PlanNode& last = plan_->nodes[node];
  return last.input.has_context_keys ||
         (last.op != Operator::kPartitionClaim &&
          std::ranges::any_of(last.parents, [this](NodeId id) { return has_context_keys(id); }));
}

NodeId PlanBuilder::add_key_repartition(const std::string& name, NodeId parent,
                                        const RepartitionFactories& factories) {
  std::string unused = name;
  for (int number = 2; plan_->is_repartition_topic(unused + "-repartition"); ++number) {
    unused = fmt::format("{}-{}", name, number);
  }
  const NodeId source = add_repartition_nodes(unused, false, 0, parent, factories);
  plan_->nodes[predecessors(*plan_, source, kAcrossTasks).front()].keeps_null_keys = true;
  return source;
}

GroupId PlanBuilder::add_group(NodeId parent, bool key_changed, bool owns_node) {
  WEIR_ASSERT(!built_);
  groups_.push_back({.parent = parent,
                     .key_changed = key_changed,
                     .owns_node = owns_node,
                     .name = {},
                     .shared_repartition = {}});
  return static_cast<GroupId>(groups_.size() - 1);
}

void PlanBuilder::name_group(GroupId group, std::string_view name) {
  check_name("group", name);
  groups_[group].name = name;
  if (groups_[group].owns_node) {
    rename(groups_[group].parent, name);
  }
}

std::string PlanBuilder::store_name(const StoreDeclaration& store, std::string_view prefix) {
  return store.name.empty() ? next_name(fmt::format("{}STATE-STORE-", prefix))
                            : std::string(store.name);
}

void PlanBuilder::add_store(NodeId node, const std::string& name, const StoreDeclaration& store,
                            bool generated) {
  check_name("store", name);
  if (generated && require_names_) {
    mistake(
        fmt::format("store '{}' has a generated name: pass a KvStore, or build with "
                    "require_names = false",
                    name));
  }
  if (plan_->find_store(name) != nullptr) {
    mistake(fmt::format("store '{}' is used by two operators", name));
  }
  if (store.schema.retention_ms < 0) {
    mistake(fmt::format("store '{}' has a retention of {} ms: use 0 or more", name,
                        store.schema.retention_ms));
  }
  plan_->stores.push_back({name, store.key, store.value, store.layout});
  plan_->stores.back().schema = store.schema;
  plan_->nodes[node].table.is_versioned = store.schema.kind == state::StoreKind::kVersioned;
  plan_->nodes[node].stores.push_back(name);
}

void PlanBuilder::connect_store(NodeId node, const StoreDeclaration& store) {
  WEIR_ASSERT(!built_);
  const std::string name(store.name);
  const PlanStore* present = plan_->find_store(name);
  if (present == nullptr) {
    add_store(node, name, store, false);
    plan_->stores.back().is_keyed_by_record = false;
    return;
  }
  if (present->key.id != store.key.id || present->value.id != store.value.id) {
    mistake(fmt::format("store '{}' is used with two different types (<{}, {}> and <{}, {}>)", name,
                        present->key.serde, present->value.serde, store.key.serde,
                        store.value.serde));
  }
  if (std::ranges::count(plan_->stores, name, &PlanStore::name) == 0) {
    mistake(
        fmt::format("store '{}' belongs to a global table: do not pass it to process(), and "
                    "read it with context.global_store()",
                    name));
  }
  if (present->schema != store.schema) {
    mistake(
        fmt::format("store '{}' is declared with two different kinds or retentions: use one "
                    "handle for it",
                    name));
  }
  plan_->nodes[node].stores.push_back(name);
}

NodeId PlanBuilder::add_aggregation(GroupId group, bool is_reduce, const StoreDeclaration& store,
                                    const RepartitionFactories& repartition, FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  const std::string_view prefix = is_reduce ? "KSTREAM-REDUCE-" : "KSTREAM-AGGREGATE-";
  const bool generated = store.name.empty();
  const std::string name = store_name(store, prefix);
  std::string node_name = next_name(prefix);

  Group& grouped = groups_[group];
  NodeId parent = grouped.parent;
  if (grouped.key_changed && grouped.shared_repartition.has_value()) {
    counter_ += 3;  // as if it had been made again
    parent = *grouped.shared_repartition;
  } else if (grouped.key_changed) {
    const bool named = !grouped.name.empty();
    parent = add_repartition_nodes(named ? grouped.name : name, !named && generated, 0, parent,
                                   repartition);
    if (named) {
      grouped.shared_repartition = parent;
    }
  } else {
    offer_crossing(parent, repartition);
  }
  const Operator op = factory->windows() == nullptr ? Operator::kAggregate : Operator::kWindow;
  const NodeId node = add_node(op, {parent}, std::move(node_name), std::move(factory));
  add_store(node, name, store, generated);
  return node;
}

void PlanBuilder::mark_key_change(NodeId processor) {
  plan_->nodes[processor].follows_key_change = true;
}

// ---- tables ----------------------------------------------------------------------------------

NodeId PlanBuilder::add_table_source(SourceDeclaration source, const StoreDeclaration& store,
                                     FactoryPtr factory, const RepartitionFactories& repartition) {
  WEIR_ASSERT(!built_);
  // The number of the store's name is taken before the source's.
  const std::string name =
      store_name(store, source.topics.empty() ? "" : source.topics.front() + "-");
  NodeId parent = add_source(std::move(source));
  if (has_context_keys(parent)) {
    parent = add_key_repartition(
        store.name.empty() ? plan_->nodes[parent].topics.front() + "-table" : name, parent,
        repartition);
  }
  const NodeId node =
      add_node(Operator::kTable, {parent}, next_name("KTABLE-SOURCE-"), std::move(factory));
  keep_table(node, name, store);
  return node;
}

void PlanBuilder::load_first(NodeId table) {
  // A table with context keys has two sources: its topic, and a repartition topic.
  for (const NodeId id : upstream(*plan_, table, kAcrossTasks)) {
    plan_->nodes[id].input.loads_first = plan_->nodes[id].kind == NodeKind::kSource;
  }
}

void PlanBuilder::load_stream_first(NodeId source) {
  plan_->nodes[source].input.loads_first = true;
}

// A repartition topic loads first if only streams that do are written to it.
void PlanBuilder::spread_loaded_streams() {
  std::vector<bool> is_loaded(plan_->nodes.size());
  std::map<std::string, bool> topics;
  for (NodeId id = 0; id < plan_->nodes.size(); ++id) {
    PlanNode& node = plan_->nodes[id];
    if (node.kind != NodeKind::kSource) {
      is_loaded[id] = std::ranges::all_of(node.parents, [&](NodeId in) { return is_loaded[in]; });
    } else if (node.is_internal) {
      is_loaded[id] = topics[node.topics.front()];
      node.input.loads_first = node.input.loads_first || is_loaded[id];
    } else {
      is_loaded[id] = node.input.loads_first && node.factory->timestamp_extractor();
    }
    if (node.kind == NodeKind::kSink && node.is_internal) {
      topics[node.topics.front()] = is_loaded[id];
    }
  }
}

// A stream has a timestamp function, so add_source() refuses to read its topic twice.
void PlanBuilder::check_loaded_tables() {
  for (const PlanNode& node : plan_->nodes) {
    if (node.input.loads_first && node.children.size() > 1 &&
        !node.factory->timestamp_extractor()) {
      mistake(
          fmt::format("topic '{}' is read with kLoadFirst and a second time, but its records have "
                      "no event time then: read it once and reuse the table",
                      node.topics.front()));
    }
  }
}

NodeId PlanBuilder::add_change_stream(std::string_view prefix, NodeId table, FactoryPtr factory) {
  return add_processor(Operator::kToStream, prefix, {table}, std::move(factory));
}

void PlanBuilder::forward_every_update(NodeId table) {
  bypass_caches_before(*plan_, table);
}

void PlanBuilder::mark_changes_as_events(NodeId node) {
  plan_->nodes[node].table.changes_are_events = true;
}

// Kept in a store if it was given a name, else only if something asks for old values.
void PlanBuilder::keep_table(NodeId node, const std::string& name, const StoreDeclaration& store) {
  if (store.name.empty() && store.schema.is_timed()) {
    add_store(node, name, store, true);
  } else if (store.name.empty()) {
    plan_->nodes[node].table.deferred_store = PlanStore{name, store.key, store.value, store.layout};
    plan_->nodes[node].table.is_versioned = false;
  } else {
    add_store(node, name, store, false);
  }
}

void PlanBuilder::add_deferred_store(NodeId node) {
  const PlanNode& table = plan_->nodes[node];
  if (table.stores.empty() && table.table.deferred_store.has_value()) {
    const PlanStore& store = *table.table.deferred_store;
    if (store.value.serde.empty()) {
      mistake(
          fmt::format("table '{}' must be stored, but its values have no serde: specialize "
                      "weir::Serde for them",
                      table.name));
    }
    add_store(node, store.name, {store.name, store.key, store.value, store.layout}, true);
  }
}

NodeId PlanBuilder::add_to_table(NodeId parent, bool key_changed, const StoreDeclaration& store,
                                 const RepartitionFactories& repartition, FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  constexpr std::string_view kPrefix = "KSTREAM-TOTABLE-";
  std::string node_name = next_name(kPrefix);
  const std::string name = store_name(store, kPrefix);
  if (key_changed) {
    // Kafka generates the topic's name even if the store has one.
    const bool by_store = !store.name.empty() && require_names_;
    parent = add_repartition_nodes(by_store ? name : node_name, !by_store, 0, parent, repartition);
  } else {
    offer_crossing(parent, repartition);
  }
  const NodeId node =
      add_node(Operator::kTable, {parent}, std::move(node_name), std::move(factory));
  keep_table(node, name, store);
  return node;
}

NodeId PlanBuilder::add_table_processor(std::string_view prefix, NodeId parent,
                                        const StoreDeclaration& store, FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  const NodeId node =
      add_node(Operator::kMapTable, {parent}, next_name(prefix), std::move(factory));
  if (!store.name.empty()) {
    add_store(node, std::string(store.name), store, false);
  }
  return node;
}

NodeId PlanBuilder::add_table_filter(NodeId parent, const StoreDeclaration& store,
                                     FactoryPtr factory) {
  const NodeId node = add_table_processor("KTABLE-FILTER-", parent, store, std::move(factory));
  plan_->nodes[node].table.sends_old_values = request_old_values(parent, Materialize::kNever);
  return node;
}

// The store of the nearest table that has one tells the old values; tables in between compute them.
bool PlanBuilder::request_old_values(NodeId node, Materialize materialize) {
  PlanNode& table = plan_->nodes[node];
  if (table.table.sends_old_values) {
    return true;
  }
  if (table.stores.empty() && table.table.deferred_store.has_value()) {
    if (materialize == Materialize::kNever) {
      return false;
    }
    add_deferred_store(node);
  } else if (table.stores.empty()) {
    for (const NodeId parent : table.parents) {
      if (!request_old_values(parent, materialize)) {
        return false;
      }
    }
  }
  plan_->nodes[node].table.sends_old_values = true;
  return true;
}

GroupId PlanBuilder::add_table_group(NodeId parent, FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  const NodeId node =
      add_node(Operator::kRegroup, {parent}, next_name("KTABLE-SELECT-"), std::move(factory));
  request_old_values(parent, Materialize::kIfNeeded);
  return add_group(node, true, true);
}

NodeId PlanBuilder::add_table_aggregation(GroupId group, bool is_reduce,
                                          const StoreDeclaration& store,
                                          const RepartitionFactories& repartition,
                                          FactoryPtr factory) {
  WEIR_ASSERT(!built_);
  const std::string_view prefix = is_reduce ? "KTABLE-REDUCE-" : "KTABLE-AGGREGATE-";
  const bool generated = store.name.empty();
  const std::string name = store_name(store, prefix);
  std::string sink_name = next_name("KSTREAM-SINK-");
  std::string source_name = next_name("KSTREAM-SOURCE-");
  std::string node_name = next_name(prefix);

  Group& grouped = groups_[group];
  NodeId parent = 0;
  if (grouped.shared_repartition.has_value()) {
    parent = *grouped.shared_repartition;
  } else {
    const bool named = !grouped.name.empty();
    const std::string topic = fmt::format("{}-repartition", named ? grouped.name : name);
    declare_repartition(topic, !named && generated, 0, repartition);
    add_internal_sink(std::move(sink_name), topic, grouped.parent, repartition);
    parent = add_internal_source(std::move(source_name), topic, repartition.source);
    if (named) {
      grouped.shared_repartition = parent;
    }
  }
  const NodeId node =
      add_node(Operator::kTableAggregate, {parent}, std::move(node_name), std::move(factory));
  add_store(node, name, store, generated);
  return node;
}

bool PlanBuilder::is_versioned(NodeId table) const {
  return plan_->nodes[table].table.is_versioned;
}

void PlanBuilder::ignore_order(NodeId node) {
  if (!is_versioned(node)) {
    plan_->nodes[node].traits.order = OrderUse::kNone;
  }
}

void PlanBuilder::add_upgrade(StateUpgrade upgrade) {
  WEIR_ASSERT(!built_);
  const bool is_ambiguous = upgrade.from_layout == upgrade.to_layout ||
                            std::ranges::any_of(plan_->upgrades, [&](const StateUpgrade& other) {
                              return other.name == upgrade.name &&
                                     other.is_lanes == upgrade.is_lanes &&
                                     other.from_layout == upgrade.from_layout;
                            });
  if (is_ambiguous) {
    mistake(
        fmt::format("upgrade of '{}': two of its types have the layout {}; declare a higher "
                    "`static constexpr int kSerdeVersion` in the newer type",
                    upgrade.name, upgrade.from_layout));
  }
  plan_->upgrades.push_back(std::move(upgrade));
}

void PlanBuilder::check_upgrades() {
  for (const StateUpgrade& upgrade : plan_->upgrades) {
    const auto is_store = [&](const PlanStore& store) {
      return store.name == upgrade.name && store.layout.value == upgrade.to_layout;
    };
    const auto is_lanes = [&](const PlanNode& node) {
      return node.lanes != nullptr && node.name == upgrade.name &&
             node.lanes->state_layout == upgrade.to_layout;
    };
    if (upgrade.is_lanes ? std::ranges::none_of(plan_->nodes, is_lanes)
                         : std::ranges::none_of(plan_->stores, is_store)) {
      mistake(fmt::format("upgrade of '{}': no operator keeps state with this name and the type {}",
                          upgrade.name, upgrade.to_layout));
    }
  }
}

void PlanBuilder::rename(NodeId node, std::string_view name) {
  WEIR_ASSERT(!built_);
  check_name("operator", name);
  plan_->nodes[node].name = name;
}

std::shared_ptr<const Plan> PlanBuilder::build() {
  WEIR_ASSERT(!built_);
  built_ = true;
  separate_lanes();
  shorten_lanes();
  check_upgrades();
  check_loaded_tables();
  spread_loaded_streams();
  pin_claimed_stores();
  std::map<std::string_view, NodeId> names;
  for (NodeId id = 0; id < plan_->nodes.size(); ++id) {
    if (!names.emplace(plan_->nodes[id].name, id).second) {
      mistake(fmt::format("two operators are named '{}'", plan_->nodes[id].name));
    }
  }
  if (plan_->nodes.empty() && plan_->global_tables.empty()) {
    mistake("the topology reads no topic: call from() or table_from()");
  }
  for (PlanNode& node : plan_->nodes) {
    for (const NodeId child : node.children) {
      node.child_names.push_back(plan_->nodes[child].name);
    }
  }
  for (const PlanNode& node : plan_->nodes) {
    for (const std::string& topic : node.topics) {
      if (!node.is_internal && plan_->is_repartition_topic(topic)) {
        mistake(
            fmt::format("topic '{}' has the name of a repartition topic of this topology", topic));
      }
    }
  }
  plan_->sub_topologies = cut_into_sub_topologies(*plan_);
  if (!mistakes_.empty()) {
    plan_->status =
        Error(Errc::kInvalidArgument, fmt::format("the topology has {} mistake(s): {}",
                                                  mistakes_.size(), fmt::join(mistakes_, "; ")));
  }
  return std::move(plan_);
}

}  // namespace weir::internal

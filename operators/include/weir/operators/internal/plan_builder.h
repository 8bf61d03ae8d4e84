#pragma once

#include <weir/operators/internal/erased.h>
#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/operator_traits.h>
#include <weir/operators/store_handles.h>
#include <weir/runtime/result.h>
#include <weir/state/internal/packed_row.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <typeinfo>
#include <vector>

namespace weir::internal {

struct Plan;
struct LanesStage;

// The type's name without namespaces; "function" for a lambda and the like.
std::string unqualified_type_name(const std::type_info& type);

using LanesPtr = std::shared_ptr<const LanesStage>;
using GroupId = std::uint32_t;

// The fingerprints of a key type and a value type (layout_of).
struct RecordLayout {
  std::string key;
  std::string value;
  friend bool operator==(const RecordLayout&, const RecordLayout&) = default;
};

struct StoreDeclaration {
  std::string_view name;  // empty: generated
  TypeInfo key;
  TypeInfo value;
  RecordLayout layout = {};
  state::StoreSchema schema = {};
};

template <class K, class V>
StoreDeclaration declare_store(std::string_view name, const state::StoreSchema& schema = {}) {
  return {name,
          type_info<PlainOf<K>>(),
          type_info<PlainOf<V>>(),
          {layout_of<K>(), layout_of<V>()},
          schema};
}

// Overloads for versioned stores deduce the handle, so that a braced name still means a KvStore.
template <class Store, class K, class V>
concept VersionedStoreOf = std::same_as<Store, VersionedStore<PlainOf<K>, PlainOf<V>>>;

// A parameter that accepts the stores that can hold a table, the name of a KvStore, or none.
template <class K, class V>
class TableStore {
 public:
  TableStore() = default;
  template <class Store>
    requires std::same_as<Store, KvStore<K, V>> || std::same_as<Store, VersionedStore<K, V>>
  TableStore(Store store)  // NOLINT(google-explicit-constructor)
      : name_(store.name), schema_(store.schema()) {}
  template <PlainName Name>
  TableStore(const Name& name) : name_(intern_name(name)) {}  // NOLINT(google-explicit-constructor)

  StoreDeclaration declaration() const { return declare_store<K, V>(name_, schema_); }

 private:
  std::string_view name_;
  state::StoreSchema schema_;
};

// Whether the node's first parent is a versioned table.
bool has_versioned_input(const NodeSlot& slot);
// Whether a repartition sink must pass null keys on to a left or outer join.
bool keeps_null_keys(const NodeSlot& slot);

// Converts the stored values of a store or of lanes from an earlier type.
struct StateUpgrade {
  std::string name;
  bool is_lanes = false;
  std::string from_serde;
  std::string from_layout;
  std::string to_layout;
  std::function<Result<std::string>(ByteView)> convert;  // may throw
};

template <class Old, class New, class F>
StateUpgrade declare_upgrade(std::string_view name, F function) {
  static_assert(kRequireSerdes<Old>);
  return {.name = std::string(name),
          .from_serde = std::string(type_info<Old>().serde),
          .from_layout = layout_of<Old>(),
          .to_layout = layout_of<New>(),
          .convert = [function = std::move(function)](ByteView bytes) -> Result<std::string> {
            WEIR_TRY_ASSIGN(const Old before, Serde<Old>::read(bytes));
            WEIR_TRY_ASSIGN(const New after, Result<New>(function(before)));
            std::string out;
            Serde<New>::write(after, out);
            return out;
          }};
}

struct ProbedPartition : TopicPartition {
  std::string_view name_in_program = {};  // of a topic that has been renamed
};
// Decodes a record of a source outside a task, and returns the time that the source gives it.
// Without an environment, the key and the value have the bytes that a store would have.
// Requires: the value is not null. Errors: the serdes'; kHandlerThrew from the timestamp function.
// Threading: each copy is confined to its owner.
using RecordProbe = std::function<Result<ExactTime>(const RecordView&, const ProbedPartition&,
                                                    const SerdeEnvironment*)>;

// The serdes whose bytes in a user's topic differ from those in a store, as by a schema id. The
// others are null.
struct ContextSerdes {
  SerdeFactory key = nullptr;
  SerdeFactory value = nullptr;
};

struct SourceDeclaration {
  std::vector<std::string> topics;
  TypeInfo key;
  TypeInfo value;
  FactoryPtr factory;
  // Equal keys may have different bytes, and so be in different partitions.
  bool has_context_keys = false;
  RecordLayout layout = {};
  RecordProbe probe = {};
  RowType row_type = {};
  ContextSerdes context_serdes = {};
};

template <class T>
SerdeFactory context_serde_factory() {
  if constexpr (kHasContextSerde<T>) {
    return serde_factory<PlainOf<T>>();
  } else {
    return nullptr;
  }
}

// The types of a user's topic.
struct TopicTypes {
  TypeInfo key = {};
  TypeInfo value = {};
  RecordLayout layout = {};
  ContextSerdes context_serdes = {};
};

template <class K, class V>
TopicTypes topic_types() {
  return {type_info<K>(),
          type_info<V>(),
          {layout_of<K>(), layout_of<V>()},
          {context_serde_factory<K>(), context_serde_factory<V>()}};
}

// The two ends of a repartition topic.
struct RepartitionFactories {
  // The sink needs the topic's name, which is known later.
  std::function<FactoryPtr(std::string topic)> make_sink;
  FactoryPtr source;
  RecordLayout layout = {};
  FactoryPtr handover = {};        // replaces both ends within one task; null if nothing can
  bool has_optional_field = true;  // a null key or value may be dropped
  bool merges_records = false;     // the sink pre-aggregates
  bool may_omit_members = false;   // the value's serde is not known to write them all
};

// Collects the logical plan while the user's code calls the DSL: names as Kafka Streams generates
// them, repartition topics (2.4), stores. Mistakes are collected, not
// thrown. Threading: confined to the building thread.
class PlanBuilder {
 public:
  // `require_names`: a store or internal topic without a name of the user's is a mistake.
  explicit PlanBuilder(bool require_names);
  ~PlanBuilder();
  PlanBuilder(const PlanBuilder&) = delete;
  PlanBuilder& operator=(const PlanBuilder&) = delete;

  // A topic that is read already: the same node again.
  NodeId add_source(SourceDeclaration source);
  // `prefix`: "KSTREAM-MAP-" and so on.
  NodeId add_processor(Operator op, std::string_view prefix, std::vector<NodeId> parents,
                       FactoryPtr factory);
  NodeId add_sink(std::string_view topic, NodeId parent, FactoryPtr factory, TopicTypes types = {});
  // Topics chosen by record; `chooser` is what describe() calls it.
  NodeId add_dynamic_sink(std::string chooser, NodeId parent, FactoryPtr factory, TopicTypes types);
  // `name` empty: generated. `partitions` 0: follows from the sources. Returns the new source.
  NodeId add_repartition(std::string_view name, std::int32_t partitions, NodeId parent,
                         const RepartitionFactories& factories);
  // Stream::assume_partitioned().
  NodeId add_partition_claim(NodeId parent, FactoryPtr factory);
  // Whether records reach `node` from a source with context keys, without a repartition.
  bool has_context_keys(NodeId node) const;
  // Repartitions such records, also those without a key. The topic is named after `name`.
  NodeId add_key_repartition(const std::string& name, NodeId parent,
                             const RepartitionFactories& factories);
  // `name` empty: generated. Its branches are its children, in order; `branch` empty: `number`.
  NodeId add_split(std::string_view name, NodeId parent, FactoryPtr factory);
  NodeId add_branch(NodeId split, std::string_view branch, std::size_t number, FactoryPtr factory);

  // Lanes and the topic "<name>-repartition" that gives what they forward an order again. They read
  // the topic of `parent` itself if it is a source of one, else "<name>-sessions-repartition".
  // Returns the new source.
  NodeId add_lanes(std::string_view name, NodeId parent, bool key_changed, LanesPtr stage,
                   const RepartitionFactories& before, const RepartitionFactories& behind);

  // Makes the table of add_table_source() precede all other input of its tasks.
  void load_first(NodeId table);
  // The same for a source of add_source() whose timestamps are all 0.
  void load_stream_first(NodeId source);
  // Table::to_stream() and emit_on_change().
  NodeId add_change_stream(std::string_view prefix, NodeId table, FactoryPtr factory);
  // Record what the checks of the plan need to know; see PlanNode.
  void mark_changes_as_events(NodeId node);
  void mark_key_change(NodeId processor);

  // A processor's store; made here unless another operator has it already.
  void connect_store(NodeId node, const StoreDeclaration& store);

  // `owns_node`: the parent is the node of group_by and takes the group's name.
  GroupId add_group(NodeId parent, bool key_changed, bool owns_node);
  void name_group(GroupId group, std::string_view name);
  // Store, repartition (if the group's key was changed) and operator.
  NodeId add_aggregation(GroupId group, bool is_reduce, const StoreDeclaration& store,
                         const RepartitionFactories& repartition, FactoryPtr factory);

  // A source and the table of its records. A table whose store has no name is kept in a store only
  // when something asks for its old values. `repartition` is for a source with context keys.
  NodeId add_table_source(SourceDeclaration source, const StoreDeclaration& store,
                          FactoryPtr factory, const RepartitionFactories& repartition = {});
  // The table of a stream's records, repartitioned if the key was changed.
  NodeId add_to_table(NodeId parent, bool key_changed, const StoreDeclaration& store,
                      const RepartitionFactories& repartition, FactoryPtr factory);
  // A filter of a table is told the old values if that costs nothing: then it sends no tombstones
  // for what it never let through.
  NodeId add_table_filter(NodeId parent, const StoreDeclaration& store, FactoryPtr factory);
  // An operator of a table; results are kept if `store` has a name.
  NodeId add_table_processor(std::string_view prefix, NodeId parent, const StoreDeclaration& store,
                             FactoryPtr factory);
  // group_by of a table: always repartitioned.
  GroupId add_table_group(NodeId parent, FactoryPtr factory);
  NodeId add_table_aggregation(GroupId group, bool is_reduce, const StoreDeclaration& store,
                               const RepartitionFactories& repartition, FactoryPtr factory);

  bool is_versioned(NodeId table) const;
  // The node's function is commutative. A versioned store depends on the order in any case.
  void ignore_order(NodeId node);
  // Table::every_update().
  void forward_every_update(NodeId table);
  // Lets a repartition topic be put behind the stream, if that cuts a branch (with_ordered_stages).
  void offer_crossing(NodeId stream, const RepartitionFactories& factories);

  void add_upgrade(StateUpgrade upgrade);

  void rename(NodeId node, std::string_view name);
  void mistake(std::string text);
  std::shared_ptr<const Plan> build();

  // Building blocks for the planners of windows, joins and other compound operators.
  struct Group {
    NodeId parent = 0;
    bool key_changed = false;
    bool owns_node = false;
    std::string name;
    std::optional<NodeId> shared_repartition;
  };

  Group& group(GroupId id) { return groups_[id]; }
  Plan& plan() { return *plan_; }
  bool requires_names() const { return require_names_; }
  std::string next_name(std::string_view prefix);
  NodeId add_node(Operator op, std::vector<NodeId> parents, std::string name, FactoryPtr factory);
  NodeId add_internal_source(std::string name, const std::string& topic, FactoryPtr factory);
  NodeId add_internal_sink(std::string name, const std::string& topic, NodeId parent,
                           const RepartitionFactories& factories);
  void check_name(std::string_view what, std::string_view name);
  std::string store_name(const StoreDeclaration& store, std::string_view prefix);
  void add_store(NodeId node, const std::string& name, const StoreDeclaration& store,
                 bool generated);
  void keep_table(NodeId node, const std::string& name, const StoreDeclaration& store);
  // Creates the store of a table that has none yet, if keep_table() deferred it.
  void add_deferred_store(NodeId node);
  enum class Materialize { kIfNeeded, kNever };
  // False: they would need a store, which is kNever.
  bool request_old_values(NodeId node, Materialize materialize);
  void declare_repartition(const std::string& topic, bool generated, std::int32_t partitions,
                           const RepartitionFactories& ends);
  // The same for the messages that the parts of one operator send each other.
  void declare_message_topic(const std::string& topic, const RecordLayout& layout);
  // Takes three numbers, as Kafka Streams does.
  NodeId add_repartition_nodes(std::string_view name, bool generated, std::int32_t partitions,
                               NodeId parent, const RepartitionFactories& factories);

 private:
  void check_upgrades();
  void check_loaded_tables();
  void spread_loaded_streams();
  void pin_claimed_stores();
  void separate_lanes();
  void shorten_lanes();
  void keep_nodes(const std::vector<bool>& is_kept);

  std::shared_ptr<Plan> plan_;
  bool require_names_;
  bool built_ = false;
  std::uint32_t counter_ = 0;
  std::vector<Group> groups_;
  std::vector<std::string> mistakes_;
};

// What a handle of the DSL points to. Handles may outlive the builder object.
struct Handle {
  std::shared_ptr<PlanBuilder> plan;
  NodeId node = 0;
};

// Lets operators that are defined in other headers inspect a Stream or a Table.
struct Access {
  template <class T>
  static const Handle& handle(const T& stream_or_table) {
    return stream_or_table.handle_;
  }
  template <class T>
  static bool key_changed(const T& stream) {
    return stream.key_changed_;
  }
};

}  // namespace weir::internal

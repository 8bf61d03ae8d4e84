#pragma once

#include <weir/operators/internal/erased.h>
#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

class RunObserver;
class TaskTraces;
struct ColumnSummary;
struct PreAggregationOffer;
struct WindowShape;

using NodeFactories = std::map<NodeId, FactoryPtr>;

// What describe() calls a node.
enum class NodeKind { kSource, kProcessor, kSink, kLanes };

struct PlanStore {
  std::string name;
  TypeInfo key;
  TypeInfo value;
  RecordLayout layout = {};
  // Entries have the keys of the input records. False if a processor chooses the keys.
  bool is_keyed_by_record = true;
  state::StoreSchema schema = {};
  // Holds records that an operator delays, not the rows of a table.
  bool is_buffer = false;
  // Its keys are pairs whose first element is the key of an input record.
  bool has_paired_keys = false;
  std::shared_ptr<const ColumnSummary> columns = {};  // null unless it has the rows of Columns
  std::int64_t row_lifetime_ms = 0;  // if its node's traits do not tell; see row_lifetime_ms()
  bool is_broadcast = false;         // each task has all its rows
};

// Of a source.
struct InputFields {
  // How the records of a user's topic are read outside a task.
  RecordProbe probe;
  RowType row_type = {};
  ContextSerdes context_serdes = {};
  bool has_packed_rows = false;     // see with_packed_rows()
  bool has_context_keys = false;    // see SourceDeclaration
  bool loads_first = false;         // kLoadFirst
  bool feeds_joined_table = false;  // its records win ties; also set behind the source
  bool follows_left_rows = false;   // its records are sent to their row's partition
};

// Of a sink to users' topics.
struct OutputFields {
  std::string chooser;  // without a topic: what chooses
  ContextSerdes context_serdes = {};
  bool writes_table = false;  // its last record for each key is a table's row
};

// Of a table, or of the stream of its changes.
struct TableFields {
  bool sends_old_values = false;
  // A store that the table gets when something asks for its old values.
  std::optional<PlanStore> deferred_store;
  // Its changes come from a versioned store and may be out of order.
  bool is_versioned = false;
  bool bypasses_cache = false;      // of its store
  bool merges_no_updates = false;   // not even pre_aggregate() does
  bool changes_are_events = false;  // the program has declared that
};

// One node of the logical plan. Topics are named as in describe(): internal ones without the
// application id.
struct PlanNode {
  // `made_by` is never null.
  PlanNode(Operator which, std::string called, FactoryPtr made_by);

  // Keeps the name and the edges.
  void become(Operator which, FactoryPtr made_by);
  bool withholds_results() const { return traits.delay_ms > 0; }
  // Its results for a record depend on nothing but that record.
  bool is_stateless() const {
    return stores.empty() && read_stores.empty() && !traits.changes_times;
  }
  bool depends_on_order() const {
    return traits.order == OrderUse::kIfStateful
               ? !stores.empty() || table.deferred_store.has_value()
               : traits.order == OrderUse::kAlways;
  }
  bool uses_processing_time() const { return op == Operator::kWindow && traits.changes_times; }

  Operator op = Operator::kPass;
  NodeKind kind = NodeKind::kProcessor;
  Traits traits = {};
  std::string name;
  FactoryPtr factory;
  std::vector<NodeId> parents;
  std::vector<NodeId> children;
  std::vector<std::string> child_names;  // filled in by PlanBuilder::build()
  std::vector<std::string> stores;
  std::string warning;              // logged when the application starts
  bool follows_key_change = false;  // a processor with stores whose input was not repartitioned
  bool has_keyed_state = false;  // its first store has one value for each key of a keyed function
  // How its results could cross a repartition topic; null if nothing has offered that.
  std::shared_ptr<const RepartitionFactories> crossing = {};

  NodeChoices choices = {};  // see optimize()

  // Sources and sinks.
  std::vector<std::string> topics;  // a source has one or more; a sink one, none if records choose
  bool is_internal = false;         // an end of a repartition topic
  bool keeps_null_keys = false;     // a repartition sink upstream of a left or outer join
  TypeInfo key;                     // of a user's topic
  TypeInfo value;
  RecordLayout layout = {};
  InputFields input;
  OutputFields output;

  TableFields table;
  LanesPtr lanes;                          // of Operator::kLanes
  const WindowOptions* windows = nullptr;  // of Operator::kWindow; the factory owns them
  // The last step of top_per_window() gives its keys these windows again.
  std::shared_ptr<const WindowShape> ranked_windows = {};

  // Joins.
  std::vector<NodeId> join_inputs;       // the nodes that the operator reads, left first
  std::vector<std::string> read_stores;  // stores of other nodes
};

struct RepartitionTopic {
  std::string name;             // "<x>-repartition"
  std::int32_t partitions = 0;  // 0: derived from the upstream topics
  RecordLayout layout = {};
  bool accepts_any_time = false;   // the changelogs of its reader set the limit instead
  RepartitionFactories ends = {};  // empty if it carries the messages of an operator
  bool is_bypass = false;          // with_ordered_stages() has added it where branches rejoin
};

// Nodes that run in one task; those of lanes in a session processor: a source, the lanes
// and the sink of what they forward, alone.
struct SubTopology {
  std::vector<NodeId> nodes;  // in order of insertion: parents first
  std::vector<std::string> source_topics;
  std::vector<std::string> sink_topics;
  std::vector<std::string> stores;
  std::optional<NodeId> lanes;
  // Source topics that a stream is joined with. On equal timestamps their records go first.
  std::vector<std::string> table_topics;
};

// A topic of which every instance keeps a full copy. It belongs to no sub-topology.
struct PlanGlobalTable {
  std::string topic;
  PlanStore store;
  SerdeFactory key = nullptr;
  SerdeFactory value = nullptr;
  // For describe().
  std::string source_name;
  std::string name;
  std::size_t nodes_before = 0;
};

// What the DSL built. Immutable once a Topology holds it.
struct Plan {
  Status status;
  std::vector<PlanNode> nodes;
  std::vector<PlanStore> stores;
  std::vector<RepartitionTopic> repartition_topics;
  std::vector<SubTopology> sub_topologies;
  std::vector<StateUpgrade> upgrades;
  std::vector<PlanGlobalTable> global_tables;
  // By the name in the program, which factories still have. The members above have the new names.
  std::map<std::string, std::string, std::less<>> renamed_topics;
  // By store, for the windows whose results would be the same with pre_aggregate().
  std::map<std::string, std::shared_ptr<const PreAggregationOffer>> pre_aggregations;
  // Of a run that keeps nothing, and shared by the copies of its plan. Otherwise they are null.
  std::shared_ptr<RunObserver> observer;
  std::shared_ptr<TaskTraces> traces;

  // `stores` and those of the global tables.
  std::vector<PlanStore> all_stores() const;
  bool is_repartition_topic(std::string_view topic) const;
  const PlanStore* find_store(std::string_view name) const;  // null when there is none
  const PlanStore& store(std::string_view name) const;
};

// Cuts the plan: union-find over edges and shared stores, numbered by first member in order of
// insertion.
std::vector<SubTopology> cut_into_sub_topologies(const Plan& plan);

// Topology.describe() of Kafka Streams.
std::string describe_plan(const Plan& plan);

// 1 to 249 of [A-Za-z0-9._-], not "." or "..".
bool is_legal_name(std::string_view name);

// "<application.id>-<name>": internal topics on a log.
std::string internal_topic_name(std::string_view application_id, std::string_view name);
std::string changelog_name(std::string_view store);  // "<store>-changelog", without application id
// "<application.id>-<name>": the group of lanes.
std::string lanes_group(std::string_view application_id, const PlanNode& lanes);
std::string topic_on_log(const Plan& plan, std::string_view application_id, std::string_view topic);

}  // namespace weir::internal

#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/internal/join_plan.h>
#include <weir/operators/internal/window_plan.h>

#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

// Windows and grace periods are limited so that their sum cannot overflow.
inline constexpr std::int64_t kJoinDurationMsMax = INT64_MAX / 4;

// On equal timestamps, the records that lead to the node precede those of other topics.
void win_ties(Plan& plan, NodeId id);

// A store whose keys have a layout of the operator's own. `rows` are the types inside its rows.
void add_private_store(PlanBuilder& plan, NodeId id, const std::string& name,
                       const StoreDeclaration& rows);
// The input's node behind a repartition topic, which is named after `topic` if it is added. Its order
// tells each task the time of all input partitions, also while its own partition is quiet.
NodeId input_with_shared_time(const GroupInput& input, const std::string& topic);

// The steps that the plans of all joins share. Names follow Kafka Streams.
class JoinPlanner {
 public:
  // `name` is the join's name, or empty.
  JoinPlanner(const JoinInput& left, std::string_view name);

  PlanBuilder& builder() const { return *builder_; }
  Plan& plan() const { return builder_->plan(); }
  PlanNode& node(NodeId id) const { return plan().nodes[id]; }
  Handle handle(NodeId id) const { return {builder_, id}; }
  bool is_named() const { return !name_.empty(); }

  void refuse(std::string_view reason) const;
  // Refuses the join unless its other input comes from the same builder.
  bool accepts(const std::shared_ptr<PlanBuilder>& other) const;
  // Refuses an unnamed join if the builder requires names.
  void require_name(std::string_view because) const;

  // The join's name with `suffix`, or a generated name. Always uses up a number.
  std::string next_name(std::string_view prefix, std::string_view suffix) const;
  // A node that exists only in the plan.
  NodeId add_step(std::vector<NodeId> parents, std::string name) const;
  // The stream's node, after a repartition if its key was changed.
  NodeId partition_by_key(const JoinInput& stream, std::string_view suffix) const;
  // Gives `reader` access to the stores of `table`, and creates those that were deferred.
  void connect_table(NodeId reader, NodeId table) const;
  // Refuses to look up a windowed aggregation with records that are partitioned by the whole
  // windowed key, because the aggregation is partitioned by the key without its window.
  void require_partitioning_by_key(NodeId table) const;
  // Lets null keys pass the repartitions upstream of a node (KIP-962).
  void keep_null_keys(NodeId id) const;

 private:
  std::shared_ptr<PlanBuilder> builder_;
  std::string name_;
};

}  // namespace weir::internal

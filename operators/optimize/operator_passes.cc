#include "operators/calendar/window_shape.h"
#include "operators/optimize/run_pass.h"
#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/record_path.h"
#include "operators/plan/wave_plan.h"

#include <weir/operators/internal/window_plan.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace weir::internal {
namespace {

// Whether no other node can see that the node's first store is behind.
bool is_only_user_of_store(const Plan& plan, const PlanNode& node) {
  return std::ranges::count_if(plan.nodes, [&store = node.stores.front()](const PlanNode& other) {
           return std::ranges::count(other.stores, store) > 0 ||
                  std::ranges::count(other.read_stores, store) > 0;
         }) == 1;
}

bool overlap(const WindowShape& windows) {
  return windows.kind == WindowKind::kSliding ||
         (windows.kind == WindowKind::kHopping && windows.advance_ms < windows.size_ms);
}

bool has_deadline(const PlanNode& node) {
  return node.traits.has_deadline;
}

class OperatorPlanner {
 public:
  OperatorPlanner(const Topology& topology, const AppOptions& options)
      : plan_(std::make_shared<Plan>(topology.plan())),
        result_{Topology(plan_)},
        options_(options),
        order_(plan_order(*plan_)),
        is_ordering_(options.repartition_order != "arrival"),
        waves_(plan_waves(*plan_, is_ordering_ ? &order_ : nullptr)) {}

  ExecutionPlan run() {
    for (const RepartitionTopic& topic : plan_->repartition_topics) {
      choose_for_topic(topic.name);
    }
    for (PlanNode& node : plan_->nodes) {
      if (node.choices.is_direct_call) {
        const NodeId reader = node.children.front();
        node.choices = choose_for_reader(node.name, reader, {});
        node.choices.is_direct_call = true;
      } else if (node.op == Operator::kAggregate || node.op == Operator::kLimitedAggregate ||
                 node.op == Operator::kWindow || node.has_keyed_state) {
        choose_for_aggregate(node);
      }
    }
    return std::move(result_);
  }

 private:
  template <class Find>
  bool pass(Pass which, const std::string& subject, const char* reason, Find find_obstacle) {
    return run_pass(result_, options_, {which, subject, true, reason}, find_obstacle);
  }

  // WaveDriver follows the same plan, whenever the thread has all tasks.
  void choose_for_topic(const std::string& topic) {
    const bool is_in_memory =
        pass(Pass::kWaves, topic, "whenever one thread runs all tasks", [&]() -> Obstacle {
          if (const auto stored = waves_.stored.find(topic); stored != waves_.stored.end()) {
            return stored->second;
          }
          return options_.num_stream_threads > 1 ? "several threads share the tasks" : Obstacle();
        });
    const std::vector<NodeId> readers = topic_ends(*plan_, topic, NodeKind::kSource);
    NodeChoices choices;
    // The copy of a user's topic has its bytes, which its reader must check.
    if (readers.size() == 1 && plan_->nodes[readers.front()].is_internal) {
      choices = choose_for_reader(
          topic, readers.front(),
          is_in_memory ? shares_task(readers.front()) : "its records are not passed in memory");
    }
    // A table takes the bytes of its rows, which must then be those of the topic's serde.
    const bool has_table = any_node(*plan_, readers, [&](const PlanNode& reader) {
      return any_node(*plan_, reader.children,
                      [](const PlanNode& child) { return child.op == Operator::kTable; });
    });
    choices.values = has_table ? RepartitionValues::kEncoded
                               : std::max(choices.values, RepartitionValues::kAsRead);
    for (const NodeId sink : topic_ends(*plan_, topic, NodeKind::kSink)) {
      plan_->nodes[sink].choices = plan_->nodes[sink].is_internal ? choices : NodeChoices();
    }
  }

  // What keeps a task from getting partial counts in place of its records.
  Obstacle shares_task(NodeId reader) const {
    const std::size_t index = order_.part_of[reader];
    const SubTopology& part = plan_->sub_topologies[index];
    if (is_ordering_ && order_.parts[index].is_ordered()) {
      return "a later operator needs the order of the records";
    }
    if (part.source_topics.size() > 1 || any_node(*plan_, part.nodes, [](const PlanNode& node) {
          return node.traits.depends_on_task;
        })) {
      return "another operator follows the records of its task";
    }
    return {};
  }

  // A cache forwards its rows in the order of their last changes, which partial counts do not keep.
  bool shows_order(NodeId count) const {
    std::vector<NodeId> later = downstream(*plan_, count, kAcrossTasks);
    std::erase(later, count);
    return any_node(*plan_, later, [](const PlanNode& node) {
      return node.depends_on_order() || node.withholds_results();
    });
  }

  NodeChoices choose_for_reader(const std::string& subject, NodeId id, const Obstacle& of_task) {
    const PlanNode& reader = plan_->nodes[id];
    NodeChoices choices;
    if (!has_only_counts_behind(*plan_, reader)) {
      return choices;
    }
    if (pass(Pass::kOmittedValues, subject, "its reader only counts the records",
             [&]() -> Obstacle {
               if (reader.kind == NodeKind::kSource &&
                   any_node(*plan_, reader.children, has_deadline)) {
                 return "a late record is set aside with its value";
               }
               return options_.repartition_omits_values ? Obstacle()
                                                        : "weir.repartition.omit.values is false";
             })) {
      choices.values = RepartitionValues::kOmitted;
    }
    choices.combines_counts =
        feeds_plain_count(*plan_, reader) &&
        pass(Pass::kCombinedCounts, subject, "equal keys are added up first", [&]() -> Obstacle {
          const PlanNode& count = plan_->nodes[reader.children.front()];
          if (count.table.bypasses_cache || !is_only_user_of_store(*plan_, count)) {
            return "each update of the count is used";
          }
          return shows_order(reader.children.front())
                     ? "a later operator depends on the order of the counts"
                     : of_task;
        });
    return choices;
  }

  void choose_for_aggregate(PlanNode& node) {
    const bool is_count = node.factory->only_counts();
    if (is_count && node.windows == nullptr) {
      return;
    }
    const std::string& store = node.stores.front();
    node.choices.holds_objects = pass(
        Pass::kHeldObjects, store, "if the aggregate has one of Weir's serdes", [&]() -> Obstacle {
          if (!is_only_user_of_store(*plan_, node)) {
            return "another operator uses the store";
          }
          // A function that throws has consumed the aggregate, and only its bytes can bring it back.
          return is_count || error_policies_of(options_).processing == ErrorResponse::kFail
                     ? Obstacle()
                     : "processing.exception.handler is continue";
        });
    if (node.windows == nullptr || !overlap(*node.windows->shape)) {
      return;
    }
    node.choices.shares_panes =
        pass(Pass::kPanes, store, "if merging aggregates is exact", [&]() -> Obstacle {
          if (!node.choices.holds_objects) {
            return "the aggregates are not held as objects";
          }
          return node.windows->emit == Emit::kOnClose ? Obstacle() : "each update is emitted";
        });
  }

  const std::shared_ptr<Plan> plan_;
  ExecutionPlan result_;
  const AppOptions& options_;
  const OrderPlan order_;
  const bool is_ordering_;
  const WavePlan waves_;
};

}  // namespace

ExecutionPlan optimize(const Topology& topology, const AppOptions& options) {
  return topology.status().ok() ? OperatorPlanner(topology, options).run()
                                : ExecutionPlan{topology};
}

}  // namespace weir::internal

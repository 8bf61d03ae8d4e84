#pragma once

#include "operators/plan/tombstone_routes.h"
#include "operators/task/task.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

// Makes the nodes of one sub-topology, parents first.
class Task::Builder final : public Wiring, public TaskWiring {
 public:
  explicit Builder(Task& task) : task_(task), emitters_(task.parts_.plan->nodes.size()) {}

  TaskContext& task() override { return task_.context_; }
  EmitterBase& emitter(NodeId id) override {
    WEIR_ASSERT(emitters_[id] != nullptr);
    return *emitters_[id];
  }
  void set_emitter(NodeId id, EmitterBase& emitter) override { emitters_[id] = &emitter; }
  SinkBuffer& sink(std::string_view topic) override {
    return *task_.sinks_.find(renamed_topic(&*task_.parts_.plan, topic))->second;
  }
  DynamicSinks& dynamic_sinks() override { return *task_.dynamic_sinks_; }
  ProcessorHost& processor_host() override { return task_; }
  StoreBounds& store_bounds() override { return task_.store_bounds_; }
  ReleasePauses& release_pauses() override { return task_.release_pauses_; }
  NodeClock& node_clock() override { return *clock_; }
  Timestamp& operator_time(std::string_view name) override { return task_.times_.declare(name); }
  void add_timer(StreamTimer& timer) override { task_.timers_.push_back(&timer); }
  Node* node(NodeId id) override {
    const auto found = std::ranges::find(task_.steps_, id, &Step::id);
    return found == task_.steps_.end() ? nullptr : found->node.get();
  }
  StoreCache& store(std::string_view name) override {
    const auto found = std::ranges::find_if(
        task_.caches_, [&](const auto& cache) { return cache->store().options().name == name; });
    WEIR_ASSERT(found != task_.caches_.end());
    return **found;
  }
  StoreTypes store_types(std::string_view name) const override {
    const PlanStore& store = task_.parts_.plan->store(name);
    return {store.key, store.value};
  }
  void set_source(NodeId id, SourceEntry& entry) override {
    for (const std::string& topic : task_.parts_.plan->nodes[id].topics) {
      const Plan& plan = *task_.parts_.plan;
      task_.sources_.push_back({topic_on_log(plan, task_.parts_.application_id, topic), &entry,
                                plan.is_repartition_topic(topic), &plan.nodes[id], id, &topic,
                                keyed_store_after(plan.nodes[id])});
    }
  }
  // Timers would interrupt the runs whose rows are prefetched.
  state::KeyValueStore* keyed_store_after(const PlanNode& source) {
    const Plan& plan = *task_.parts_.plan;
    for (const NodeId child : source.children) {
      const PlanNode& node = plan.nodes[child];
      if (node.has_keyed_state && node.stores.size() == 1 &&
          plan.store(node.stores.front()).is_keyed_by_record) {
        return &store(node.stores.front()).store();
      }
    }
    return nullptr;
  }

  // Call after node `id` was made.
  void count(NodeId id, const Node* made) {
    const PlanNode& planned = task_.parts_.plan->nodes[id];
    for (Source& source : task_.sources_) {
      source.emitter = source.id == id ? emitters_[id] : source.emitter;
    }
    const bool has_topic = planned.kind == NodeKind::kSink && !planned.topics.empty();
    task_.counters_.add(id, made, emitters_[id],
                        has_topic ? task_.sinks_.at(planned.topics.front()).get() : nullptr);
  }

  // Call after all nodes were made.
  void route_tombstones() {
    const Plan& plan = *task_.parts_.plan;
    for (const NodeId id : plan.sub_topologies[task_.parts_.id.sub_topology].nodes) {
      for (const NodeId receiver : tombstone_receivers(plan, id)) {
        if (Node* const made = node(receiver)) {
          task_.context_.add_tombstone_route(plan.nodes[id].name, *made);
        }
      }
    }
  }

  // Call before node `id` is made, which borrows the result.
  std::unique_ptr<NodeClock> make_clock(NodeId id) {
    auto clock = task_.order_ == nullptr
                     ? std::make_unique<NodeClock>()
                     : std::make_unique<NodeClock>(task_.parts_.plan->nodes[id],
                                                   task_.parts_.order->nodes[id],
                                                   task_.order_->stamper(), task_.times_);
    clock_ = clock.get();
    return clock;
  }

 private:
  Task& task_;
  NodeClock* clock_ = nullptr;
  std::vector<EmitterBase*> emitters_;
};

}  // namespace weir::internal

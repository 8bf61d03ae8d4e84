#include "operators/app/order_board.h"

#include "operators/app/app_core.h"
#include "operators/plan/time_plan.h"

#include <weir/operators/lanes.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {

OrderBoard::OrderBoard(const Plan& plan, const AppOptions& options, Backend& backend,
                       const InputGrowth& growth)
    : plan_(plan),
      options_(options),
      backend_(backend),
      growth_(growth),
      order_(plan.status.ok() ? plan_order(plan) : OrderPlan()),
      inputs_(order_.parts.size()),
      closing_(order_.parts.size()) {
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    is_ordered_.emplace(internal_topic_name(options.application_id, topic.name),
                        order_.topics.contains(topic.name));
  }
}

bool OrderBoard::is_wanted() const {
  return order_.is_needed() && options_.repartition_order != "arrival";
}

void OrderBoard::warn_unordered() const {
  if (options_.repartition_order == "arrival") {
    return;
  }
  for (const auto& [topic, reason] : order_.unordered) {
    WEIR_WARN(
        "a topic is read in order of arrival, because {}; a replay may give other "
        "results, see docs/reference/time.md application={} topic={}",
        reason, options_.application_id, topic);
  }
}

void OrderBoard::set_tasks(std::span<const TaskSpec> tasks) {
  std::vector<std::vector<TopicPartition>> inputs(order_.parts.size());
  for (const TaskSpec& task : tasks) {
    std::ranges::copy(task.inputs, std::back_inserter(inputs[task.id.sub_topology]));
  }
  for (std::vector<TopicPartition>& partitions : inputs) {
    std::ranges::sort(partitions);
  }
  const MutexLock lock(mutex_);
  inputs_ = std::move(inputs);
}

// The records behind an open transaction are stored, so time waits for them unless their topic is
// read in order of arrival.
bool OrderBoard::is_stable_only(const std::string& topic_on_log) const {
  const auto found = is_ordered_.find(topic_on_log);
  return found != is_ordered_.end() && !found->second;
}

OrderStage OrderBoard::only_ordered(OrderStage stage) const {
  std::erase_if(stage.partitions, [this](const TopicPartition& partition) {
    const auto found = is_ordered_.find(partition.topic);
    return found == is_ordered_.end() || !found->second;
  });
  stage.is_stable_only.assign(stage.partitions.size(), false);
  stage.expected.clear();
  return stage;
}

OrderStage OrderBoard::stage(std::size_t sub_topology) const {
  const std::optional<NodeId> lanes = plan_.sub_topologies[sub_topology].lanes;
  OrderStage stage{.group = lanes.has_value()
                                ? lanes_group(options_.application_id, plan_.nodes[*lanes])
                                : options_.application_id,
                   .holds = order_.parts[sub_topology].holds,
                   .releases = order_.parts[sub_topology].releases,
                   .is_lanes = lanes.has_value()};
  {
    const MutexLock lock(mutex_);
    stage.partitions = inputs_[sub_topology];
  }
  for (const std::string& name : plan_.sub_topologies[sub_topology].source_topics) {
    const std::optional<InputGrowth::Topic> topic =
        stage.partitions.empty() || plan_.is_repartition_topic(name) ? std::nullopt
                                                                     : growth_.find(name);
    for (std::int32_t p = topic ? topic->families : 0; topic && p < topic->partitions; ++p) {
      stage.partitions.push_back({name, PartitionId(p)});
      if (p >= topic->expected_from) {
        stage.expected.insert(stage.partitions.back());
      }
    }
  }
  std::ranges::sort(stage.partitions);
  for (const TopicPartition& partition : stage.partitions) {
    stage.is_stable_only.push_back(is_stable_only(partition.topic));
  }
  return stage;
}

std::vector<OrderStage> OrderBoard::stages(std::span<const std::size_t> sub_topologies) const {
  std::vector<OrderStage> all;
  for (const std::size_t sub_topology : sub_topologies) {
    all.push_back(stage(sub_topology));
  }
  return all;
}

std::size_t OrderBoard::allowance_bytes() const {
  const std::int64_t writers = std::ranges::count(order_.parts, true, &OrderPlan::Part::stamps);
  // Below this, the writers would do little but commit.
  constexpr std::int64_t kThreadBytesMin = 256 << 10;
  const auto share = static_cast<std::int64_t>(MemoryBudget::process().share(MemoryUse::kOrdering));
  const std::int64_t of_thread = std::min(
      options_.repartition_ahead_max_bytes,
      std::max(share / std::max<std::int64_t>(options_.num_stream_threads, 1), kThreadBytesMin));
  return static_cast<std::size_t>(of_thread / std::max<std::int64_t>(writers, 1));
}

Result<std::vector<OrderBoard::Times>> OrderBoard::read_times(
    const std::set<std::string>& topics) const {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets,
                  backend_.admin().group_offsets(options_.application_id));
  std::vector<Times> all(order_.parts.size());
  const MutexLock lock(mutex_);
  for (std::size_t i = 0; i < order_.parts.size(); ++i) {
    const OrderPlan::Part& part = order_.parts[i];
    const bool releases =
        part.releases &&
        std::ranges::any_of(plan_.sub_topologies[i].source_topics,
                            [&](const auto& name) { return topics.contains(name); });
    Times& times = all[part.component];
    for (const auto& [partition, committed] : offsets) {
      if (part.is_ordered() && !plan_.sub_topologies[i].lanes.has_value() &&
          std::ranges::binary_search(inputs_[i], partition.topic, {}, &TopicPartition::topic)) {
        const InputProgress progress = progress_of(committed);
        times.seen = std::max(times.seen, progress.seen);
        times.processed = std::max(times.processed, progress.last.time);
        const Timestamp release =
            progress.has_paused_release ? progress.last.time : progress.release;
        times.release = releases ? std::min(times.release, release) : times.release;
      }
    }
  }
  return all;
}

Status OrderBoard::prepare_closing() {
  if (!is_wanted()) {
    return {};
  }
  WEIR_TRY_ASSIGN(std::vector<Times> times, read_times());
  const MutexLock lock(mutex_);
  closing_ = std::move(times);
  return {};
}

Timestamp OrderBoard::closing_time(std::size_t sub_topology) const {
  const MutexLock lock(mutex_);
  return add_or_max(closing_[order_.parts[sub_topology].component].processed, 1);
}

void OrderBoard::set_waker(std::size_t thread, std::function<void()> wake) {
  const MutexLock lock(mutex_);
  wakers_[thread] = std::move(wake);
}

void OrderBoard::notify() {
  ++news_;
  const MutexLock lock(mutex_);
  for (const auto& [thread, wake] : wakers_) {
    if (wake) {
      wake();
    }
  }
}

}  // namespace weir::internal

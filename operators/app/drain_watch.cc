#include "operators/app/drain_watch.h"

#include "operators/app/task_redrives.h"
#include "operators/commit/guarantee.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

std::vector<std::set<std::string>> drain_stages(const Plan& plan) {
  std::set<std::string> read;
  std::set<std::string> written;
  for (const SubTopology& sub_topology : plan.sub_topologies) {
    read.insert(sub_topology.source_topics.begin(), sub_topology.source_topics.end());
    written.insert(sub_topology.sink_topics.begin(), sub_topology.sink_topics.end());
  }
  std::set<std::string> stage;
  for (const std::string& topic : read) {
    if (!written.contains(topic)) {
      stage.insert(topic);
    }
  }
  if (stage.empty()) {
    stage = read;  // a circle has no first topic
  }
  std::vector<std::set<std::string>> stages;
  std::set<std::string> seen;
  while (!stage.empty()) {
    seen.insert(stage.begin(), stage.end());
    std::set<std::string> next;
    for (const SubTopology& sub_topology : plan.sub_topologies) {
      const bool reads_stage =
          std::any_of(sub_topology.source_topics.begin(), sub_topology.source_topics.end(),
                      [&](const std::string& topic) { return stage.contains(topic); });
      for (const std::string& topic : sub_topology.sink_topics) {
        // Paths of different lengths may lead to a repartition topic, and a foreign-key join may
        // need a second round trip.
        if (reads_stage && read.contains(topic) &&
            (!seen.contains(topic) ||
             (plan.is_repartition_topic(topic) && stages.size() < 2 * read.size()))) {
          next.insert(topic);
        }
      }
    }
    stages.push_back(std::exchange(stage, std::move(next)));
  }
  return stages;
}

StagedDrainWatch::StagedDrainWatch(AppCore& core, OpenTransactions open)
    : core_(core),
      open_(open),
      stages_(drain_stages(core.plan())),
      drain_(core.end_of_input().begin_drain()) {}

Result<std::unique_ptr<StagedDrainWatch>> StagedDrainWatch::make(AppCore& core,
                                                                 OpenTransactions open) {
  std::unique_ptr<StagedDrainWatch> watch(new StagedDrainWatch(core, open));
  WEIR_TRY(watch->capture());
  return watch;
}

Offset StagedDrainWatch::input_end(const TopicPartition& partition,
                                   const PartitionOffsets& offsets) const {
  const bool awaits = open_ == OpenTransactions::kAwait;
  if (offsets.last_stable < offsets.high_watermark) {
    WEIR_WARN(
        "an open transaction hides offsets {} to {} of {}, so {}; it ends when its producer "
        "commits, aborts or times out application={}",
        offsets.last_stable.value(), offsets.high_watermark.value() - 1, partition.to_string(),
        awaits ? "the windows close only after it"
               : "this run waits for it where time order matters, and otherwise leaves them out",
        core_.options().application_id);
  }
  return awaits ? offsets.high_watermark : offsets.last_stable;
}

// Called without the lock: the object is new, or the caller moved on to another stage.
Status StagedDrainWatch::capture() {
  std::set<std::string> topics;
  bool hides_transactions = false;
  {
    const MutexLock lock(mutex_);
    hides_transactions = stage_ == 0 && reads_committed(core_.options());
    ends_.clear();
    if (stage_ < stages_.size()) {
      topics = stages_[stage_];
    }
  }
  Admin& admin = core_.backend().admin();
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : topics) {
    const std::string name = topic_on_log(core_.plan(), core_.options().application_id, topic);
    const Result<TopicDescription> description = admin.describe_topic(name);
    if (!description.ok() && description.error().code() == Errc::kUnknownTopic) {
      continue;  // nothing stands in it
    }
    WEIR_TRY(description.status());
    core_.check_input(name, description->id);
    WEIR_TRY(capture_redrives(topic, description->partitions));
    for (std::int32_t p = 0; p < description->partitions; ++p) {
      partitions.push_back({name, PartitionId(p)});
    }
  }
  std::map<TopicPartition, Offset> ends;
  WEIR_TRY_ASSIGN(const auto offsets, admin.list_partition_offsets(partitions));
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const Offset end =
        hides_transactions ? input_end(partitions[i], offsets[i]) : offsets[i].high_watermark;
    if (end > offsets[i].log_start) {
      ends.emplace(partitions[i], end);
    }
  }
  const MutexLock lock(mutex_);
  ends_ = std::move(ends);
  return {};
}

Status StagedDrainWatch::capture_redrives(const std::string& topic, std::int32_t partitions) {
  const Plan& plan = core_.plan();
  const std::string& application = core_.options().application_id;
  const std::string input = topic_on_log(plan, application, topic);
  for (const SubTopology& reader : plan.sub_topologies) {
    if (std::ranges::count(reader.source_topics, topic) == 0 ||
        (!reader.lanes.has_value() && !TaskRedrives::is_read(core_, input))) {
      continue;
    }
    const std::string group = reader.lanes.has_value()
                                  ? lanes_group(application, plan.nodes[*reader.lanes])
                                  : application;
    WEIR_TRY_ASSIGN(auto ends, unread_redrives(core_.backend().admin(), group, input));
    // Nobody reads those of an input that was recreated with fewer partitions.
    std::erase_if(ends, [&](const auto& end) { return end.first.partition.value() >= partitions; });
    if (!ends.empty()) {
      const MutexLock lock(mutex_);
      redrives_.push_back({group, std::move(ends)});
    }
  }
  return {};
}

Result<bool> StagedDrainWatch::has_redriven() {
  for (; !redrives_.empty(); redrives_.pop_back()) {
    Redrive& redrive = redrives_.back();
    WEIR_TRY_ASSIGN(const auto commits, core_.backend().admin().group_offsets(redrive.group));
    erase_committed(redrive.ends, commits);
    if (!redrive.ends.empty()) {
      return false;
    }
  }
  return true;
}

// Whether the readers of the stage have released what the time of the drained input closes. They
// may have to although they received no record (ReleaseSchedule).
Result<bool> StagedDrainWatch::has_released() {
  const OrderBoard& order = core_.order();
  if (!core_.peers().is_ordering() ||
      std::ranges::none_of(order.plan().parts, &OrderPlan::Part::releases)) {
    return true;
  }
  WEIR_TRY_ASSIGN(const std::vector<OrderBoard::Times> now, order.read_times(stages_[stage_]));
  if (times_.empty()) {
    times_ = now;
  }
  return std::ranges::equal(now, times_, [](const auto& current, const auto& drained) {
    return current.release == INT64_MAX || current.release > drained.seen;
  });
}

Result<bool> StagedDrainWatch::done() {
  while (true) {
    WEIR_TRY(core_.error());
    const std::map<TopicPartition, Offset> committed = core_.committed_offsets();
    {
      const MutexLock lock(mutex_);
      if (stage_ >= stages_.size()) {
        return true;
      }
      for (const auto& [partition, end] : ends_) {
        const auto found = committed.find(partition);
        if (found == committed.end() || found->second < end) {
          return false;
        }
      }
      WEIR_TRY_ASSIGN(const bool is_redriven, has_redriven());
      WEIR_TRY_ASSIGN(const bool is_released, is_redriven ? has_released() : Result<bool>(false));
      if (!is_released) {
        return false;
      }
      if (++stage_ >= stages_.size()) {
        drain_.reset();
        return true;
      }
    }
    WEIR_TRY(capture());
  }
}

}  // namespace weir::internal

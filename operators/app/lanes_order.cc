#include "operators/app/lanes_order.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kLanesReaderInterval = std::chrono::milliseconds(20);

LaneStamps::Options lane_stamp_options(AppCore& core, std::size_t index) {
  const SubTopology& sub_topology = core.plan().sub_topologies[index];
  const OrderPlan& plan = core.order().plan();
  const std::string& topic = sub_topology.source_topics.front();
  LaneStamps::Options options{
      .is_repartitioned = core.plan().is_repartition_topic(topic),
      .group = lanes_group(core.options().application_id, core.plan().nodes[*sub_topology.lanes]),
      .topic_rank = plan.ranks.at(topic)};
  if (core.peers().is_ordering() && plan.parts[index].stamps) {
    options.mode = plan.parts[index].holds ? LaneStamps::Mode::kCopy : LaneStamps::Mode::kAssign;
  }
  return options;
}

}  // namespace

LanesOrder::LanesOrder(AppCore& core, std::size_t sub_topology)
    : LanesOrder(core, sub_topology, lane_stamp_options(core, sub_topology)) {}

LanesOrder::LanesOrder(AppCore& core, std::size_t sub_topology, const LaneStamps::Options& options)
    : core_(core),
      sub_topology_(sub_topology),
      mode_(options.mode),
      is_needed_(options.is_repartitioned || options.mode != LaneStamps::Mode::kRemove),
      stamps_(core.backend().admin(), options),
      backlog_(core.order().allowance_bytes()),
      readers_(core.order(), sub_topology) {}

Status LanesOrder::commit_start(std::int32_t families) {
  const OrderStage stage = core_.order().stage(sub_topology_);
  if (mode_ != LaneStamps::Mode::kAssign || core_.options().auto_offset_reset != "latest" ||
      stage.partitions.empty() || core_.is_repartition(stage.partitions.front().topic)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::vector<ReadRange> ranges, read_ranges(core_.backend().admin(), stage));
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, core_.backend().make_group(stage.group));
  WEIR_TRY_ASSIGN(const auto committed, group->committed(stage.partitions));
  std::vector<PartitionOffset> starts;
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    // A partition that was added to a family that has begun is read from its start.
    const bool has_begun =
        committed[i].has_value() || committed[i % static_cast<std::size_t>(families)].has_value();
    if (!has_begun && ranges[i].end > ranges[i].start) {
      starts.emplace_back(stage.partitions[i], CommittedOffset{ranges[i].end, kNoLeaderEpoch, {}});
    }
  }
  if (!starts.empty()) {
    group->commit(starts).ignore("it is refused if the group has a member, which did the same");
  }
  return {};
}

void LanesOrder::committed() {
  if (mode_ != LaneStamps::Mode::kRemove) {
    has_committed_ = true;
    core_.order().notify();
  }
}

// The writers of an ordered input are paused instead of the lanes that read it.
Status LanesOrder::step() {
  if (mode_ != LaneStamps::Mode::kAssign) {
    return {};
  }
  for (const auto& [highest, bytes] : stamps_.take_output()) {
    backlog_.add(highest, bytes);
  }
  if (backlog_.needs_readers() && core_.now() >= next_update_) {
    if (std::exchange(has_committed_, false) || core_.now() >= next_commit_) {
      // Output may have been counted after the commit that took it, and no other need follow.
      backlog_.committed();
      next_commit_ =
          core_.now() + (2 * std::chrono::milliseconds(core_.options().commit_interval_ms));
    }
    const MonotonicTime began = core_.now();
    const Result<bool> updated = readers_.update(core_.backend().admin(), backlog_);
    if (!updated.ok() && !is_retriable(updated.error().code())) {
      return updated.error();
    }
    next_update_ = core_.now() + std::max<Duration>(kLanesReaderInterval, core_.now() - began);
    if (backlog_.limit() != kStampMax) {
      core_.order().request_commits();
    }
  }
  stamps_.set_limit(backlog_.limit());
  return {};
}

}  // namespace weir::internal

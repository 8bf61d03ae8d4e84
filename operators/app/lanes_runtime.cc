#include "operators/app/lanes_runtime.h"

#include "operators/app/app_core.h"
#include "operators/app/lanes_calls.h"
#include "operators/app/lanes_runner.h"
#include "operators/app/lanes_setup.h"
#include "operators/app/lanes_status.h"
#include "operators/session/session_partition.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// The status file is written from the last report, whoever asked for it, and lists this many records.
constexpr std::size_t kSnapshotStuckMax = 20;
constexpr Duration kLanesSnapshotWait = std::chrono::milliseconds(100);

class SessionLanesRuntime final : public LanesRuntime {
 public:
  SessionLanesRuntime(AppCore& core, StoreRegistry& registry)
      : core_(core), registry_(registry), status_(core.plan(), core.options().application_id) {
    declare_lanes_state(core.plan(), registry);
  }

  std::unique_ptr<Runner> make_runner(std::size_t slot) override {
    return std::make_unique<LanesRunner>(core_, registry_, status_, calls_, slot);
  }
  std::vector<SessionStatus> status(const SessionQuery& query) const override {
    return status_.status(query);
  }
  void add_to_snapshot(AppSnapshot& snapshot) override;
  Result<std::shared_ptr<SessionCall>> begin_call(const CallRequest& request) override {
    return calls_.begin(request);
  }

 private:
  AppCore& core_;
  StoreRegistry& registry_;
  LanesStatus status_;
  LanesCalls calls_{core_};
};

void set_lanes_counts(const Plan& plan, NodeId id, const SessionStatus& status,
                      std::uint64_t null_records, std::vector<OperatorSnapshot>& operators) {
  const PlanNode& node = plan.nodes[id];
  OperatorSnapshot& source = operators[node.parents.front()];
  OperatorSnapshot& lanes = operators[id];
  source.records_in = source.records_out = lanes.records_in =
      static_cast<std::int64_t>(status.report.signals.accepted);
  lanes.records_out = static_cast<std::int64_t>(status.counts.outputs);
  if (node.children.size() == 1) {  // outputs are not counted by topic
    OperatorSnapshot& sink = operators[node.children.front()];
    sink.records_in = sink.records_out = lanes.records_out;
  }
  if (status.counts.dead_letters > 0) {
    lanes.dropped.emplace("dead_letter", status.counts.dead_letters);
  }
  if (null_records > 0) {
    lanes.dropped.emplace("null_record", null_records);
  }
}

void SessionLanesRuntime::add_to_snapshot(AppSnapshot& snapshot) {
  const Plan& plan = core_.plan();
  const std::vector<SessionStatus> statuses =
      status_.status({.stuck_max = kSnapshotStuckMax, .wait = kLanesSnapshotWait});
  for (const std::size_t index : core_.lanes()) {
    const SubTopology& part = plan.sub_topologies[index];
    const SessionProcessorOptions options = lanes_options(plan, part, core_.options());
    const SessionStatus& status =
        *std::ranges::find(statuses, options.group, &SessionStatus::group);
    set_lanes_counts(plan, *part.lanes, status, status_.dropped(options.group), snapshot.operators);
    LanesSnapshot lanes{.name = plan.nodes[*part.lanes].name,
                        .group = options.group,
                        .sub_topology = static_cast<std::int32_t>(index),
                        .dead_letter_topic = dead_letter_topic_of(options, options.topics.front()),
                        .workers = static_cast<std::int32_t>(status.report.workers),
                        .workers_busy = static_cast<std::int32_t>(status.report.workers_busy)};
    for (const PartitionSignals& one : status.report.partitions) {
      lanes.inputs.push_back(
          {.partition = one.partition,
           .position = one.position,
           .end = one.end,
           .lag_records = one.end == kNoOffset ? -1 : one.lag,
           .lag_ms = std::chrono::duration_cast<std::chrono::milliseconds>(one.time_lag).count()});
    }
    snapshot.lanes.push_back(std::move(lanes));
  }
}

}  // namespace

std::unique_ptr<LanesRuntime> make_lanes_runtime(AppCore& core, StoreRegistry& registry) {
  return std::make_unique<SessionLanesRuntime>(core, registry);
}

}  // namespace weir::internal

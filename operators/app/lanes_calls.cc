#include "operators/app/lanes_calls.h"

#include "operators/app/app_call.h"
#include "operators/app/lanes_runtime.h"

#include <weir/operators/internal/session_families.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {
namespace {

// A call that waits for its partition asks the log this often whether another instance has it.
constexpr Duration kOwnerCheckInterval = std::chrono::milliseconds(100);

}  // namespace

LanesCalls::LanesCalls(AppCore& core) : core_(core) {
  const Plan& plan = core.plan();
  for (const SubTopology& part : plan.sub_topologies) {
    if (!part.lanes.has_value() || plan.nodes[*part.lanes].children.empty()) {
      continue;
    }
    const PlanNode& lanes = plan.nodes[*part.lanes];
    const std::string& topic = part.source_topics.front();
    const std::string& reply_topic = plan.nodes[lanes.children.front()].topics.front();
    if (!plan.is_repartition_topic(topic) && !plan.is_repartition_topic(reply_topic)) {
      callees_.emplace(lanes_group(core.options().application_id, lanes),
                       Callee{topic, reply_topic,
                              std::make_unique<SessionCalls>(topic, core.environment().clock)});
    }
  }
}

SessionCalls* LanesCalls::of_group(const std::string& group) {
  const auto found = callees_.find(group);
  return found == callees_.end() ? nullptr : found->second.calls.get();
}

Result<PartitionId> LanesCalls::place(Callee& callee, ByteView key, Lookup lookup) {
  if (lookup == Lookup::kCached && !callee.calls->take_misplacement()) {
    const MutexLock lock(mutex_);
    if (callee.layout.has_value()) {
      return callee.layout->place(key);
    }
  }
  WEIR_TRY_ASSIGN(const TopicDescription topic,
                  core_.backend().admin().describe_topic(callee.topic));
  const MutexLock lock(mutex_);
  return callee.layout.emplace(KeyLayout::of(topic)).place(key);
}

Status LanesCalls::check_wait(const std::string& group, const TopicPartition& partition) {
  WEIR_TRY(core_.error());
  if (const AppState state = core_.state();
      state != AppState::kRunning && state != AppState::kRebalancing) {
    return Error(Errc::kClosed, fmt::format("application {} is {}, so the call was not written",
                                            core_.options().application_id, app_state_name(state)));
  }
  const std::int32_t families = core_.families_of(partition.topic);
  if (families == 0 || !core_.peers().has_groups()) {
    return {};
  }
  const Result<GroupView> view = core_.describe_tasks(group);
  if (!view.ok() || !view->is_stable) {
    return {};  // the call's timeout applies
  }
  const PartitionId lead(partition.partition.value() % families);
  const GroupView::Member* owner = view->owner({families_topic_of(group, partition.topic), lead});
  owner = owner != nullptr ? owner : view->owner({partition.topic, lead});
  if (owner == nullptr || owner->instance.is_local) {
    return {};
  }
  const InstanceInfo& instance = owner->instance;
  return Error(
      Errc::kFenced,
      fmt::format("the key belongs to {}, which instance {} owns, so the call was not "
                  "written; make it on that instance",
                  partition.to_string(), instance.server.empty() ? instance.id : instance.server));
}

Result<std::shared_ptr<SessionCall>> LanesCalls::begin(const CallRequest& request) {
  const auto answers = [&request](const auto& entry) {
    return entry.second.topic == request.topic && entry.second.reply_topic == request.reply_topic;
  };
  if (std::ranges::count_if(callees_, answers) != 1) {
    return no_callable_lanes(request);
  }
  if (AppCall::is_within(core_) || SessionCalls::HandlerScope::is_active()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("a handler or an operator cannot call topic {}, because it could wait "
                             "for itself; forward a record instead",
                             request.topic));
  }
  auto& [group, callee] = *std::ranges::find_if(callees_, answers);
  const MonotonicTime deadline =
      core_.now() + std::clamp<Duration>(request.timeout, Duration::zero(), kLongestAppWait);
  Duration wait = Duration::zero();
  for (Lookup lookup = Lookup::kCached;; lookup = Lookup::kFresh) {
    WEIR_TRY_ASSIGN(const PartitionId partition, place(callee, request.key, lookup));
    WEIR_TRY_ASSIGN(std::shared_ptr<SessionCall> call,
                    callee.calls->add(partition, wait, deadline));
    if (call != nullptr) {
      return call;
    }
    if (lookup == Lookup::kCached) {
      continue;
    }
    const TopicPartition awaited{callee.topic, partition};
    WEIR_TRY(check_wait(group, awaited));
    wait = std::min<Duration>(kOwnerCheckInterval, deadline - core_.now());
    if (wait <= Duration::zero()) {
      return Error(Errc::kUnavailable,
                   fmt::format("{} is being assigned or restored, so the call was not written; "
                               "retry it",
                               awaited.to_string()));
    }
  }
}

}  // namespace weir::internal

#include "operators/plan/plan.h"
#include "operators/session/lanes_attempt.h"

#include <weir/operators/internal/lanes_settings.h>
#include <weir/operators/lanes.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/session_settings.h>

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace weir::internal {
namespace {

Status check_settings_apply(const Plan& plan, const std::map<std::string, std::string>& settings) {
  if (std::ranges::count(plan.nodes, NodeKind::kLanes, &PlanNode::kind) == 0) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} is a setting of lanes, but this program does "
                             "not call in_lanes(); remove the setting",
                             settings.begin()->first));
  }
  const bool takes_batches = std::ranges::any_of(plan.nodes, [](const PlanNode& node) {
    return node.lanes != nullptr && node.lanes->takes_batches;
  });
  for (const auto& [name, value] : settings) {
    if (name.starts_with("session.batch.") && !takes_batches) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} is a setting of batches, but no handler of this program takes a "
                               "std::span of records; remove the setting",
                               name));
    }
  }
  return {};
}

Topology with_lanes_stages(const Topology& topology,
                           const std::function<Status(LanesStage&)>& change) {
  auto plan = std::make_shared<Plan>(topology.plan());
  for (PlanNode& node : plan->nodes) {
    if (node.lanes == nullptr || !plan->status.ok()) {
      continue;
    }
    auto stage = std::make_shared<LanesStage>(*node.lanes);
    if (Status changed = change(*stage); !changed.ok()) {
      plan->status = std::move(changed).error().with_context("lanes " + node.name);
    }
    node.lanes = std::move(stage);
  }
  return Topology(std::move(plan));
}

template <class Handler>
Handler with_history(Handler handler, bool has_event_times) {
  if (!handler) {
    return handler;
  }
  return
      [handler = std::move(handler), has_event_times](const SessionRecord& record, auto& session) {
        if (auto* const attempt = dynamic_cast<LanesAttempt*>(&session)) {
          attempt->treat_as_history(has_event_times);
        }
        return handler(record, session);
      };
}

}  // namespace

Topology with_lanes_options(const Topology& topology,
                            const std::function<Status(SessionOptions&)>& change) {
  return with_lanes_stages(topology,
                           [&](LanesStage& stage) { return change(stage.options.lanes); });
}

Topology with_replayed_lanes(const Topology& topology) {
  return with_lanes_stages(topology, [](LanesStage& stage) {
    stage.is_replay = true;
    return Status();
  });
}

Topology with_lanes_on_files(const Topology& topology, bool has_event_times) {
  return with_lanes_stages(topology, [&](LanesStage& stage) {
    stage.handler = with_history(std::move(stage.handler), has_event_times);
    stage.async_handler = with_history(std::move(stage.async_handler), has_event_times);
    if (stage.options.lanes.rate_max > 0 || stage.options.lanes.tenant_rate_max > 0) {
      WEIR_WARN(
          "the rate limits of lanes also apply on files, because their calls are real; to run "
          "without them, set session.rate.max and session.tenant.rate.max to 0");
    }
    return Status();
  });
}

Topology with_session_settings(Topology topology,
                               const std::map<std::string, std::string>& settings) {
  if (settings.empty() || !topology.status().ok()) {
    return topology;
  }
  if (Status checked = check_settings_apply(topology.plan(), settings); !checked.ok()) {
    auto plan = std::make_shared<Plan>(topology.plan());
    plan->status = std::move(checked);
    return Topology(std::move(plan));
  }
  return with_lanes_options(topology, [&](SessionOptions& options) -> Status {
    WEIR_TRY(apply_session_settings(settings, options));
    return check_session_options(options);
  });
}

}  // namespace weir::internal

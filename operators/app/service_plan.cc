#include "operators/commit/log_scan.h"
#include "operators/plan/plan.h"
#include "operators/plan/record_path.h"
#include "operators/upgrade/accepted_changes.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/operators/internal/service_plan.h>
#include <weir/operators/internal/user_topics.h>

#include <algorithm>

namespace weir::internal {
namespace {

// The one topic that `direct` lacks, if a service can do without it. A redrive would repeat another
// branch of the input, a queued count has no headers, and a generated name cannot be added later.
std::optional<std::string> spared_topic(const Plan& given, const Plan& direct) {
  const PlanNode* node = &given.nodes[given.sub_topologies.front().nodes.front()];
  while (node->children.size() == 1) {
    node = &given.nodes[node->children.front()];
  }
  if (node->kind != NodeKind::kSink || !node->is_internal || direct.stores.empty()) {
    return std::nullopt;
  }
  const std::string& topic = node->topics.front();
  const auto is_counted = [&](const PlanNode& reader) {
    return reader.topics == node->topics && feeds_plain_count(given, reader);
  };
  return topic.find("-0000") != std::string::npos || std::ranges::any_of(given.nodes, is_counted)
             ? std::nullopt
             : std::optional(topic);
}

// One task goes on reading an input that has grown.
bool reads_directly(const RecordedPlan& recorded, const TopicDescription& input) {
  const RecordedPlan::SourceTopic* const before = recorded.find_source(input.name);
  return before != nullptr && before->partitions == 1 &&
         (input.partitions == 1 || before->id == input.id) &&
         std::ranges::any_of(recorded.sub_topologies, [&](const RecordedPlan::SubTopology& part) {
           return part.source_topics == std::vector{input.name} && !part.stores.empty();
         });
}

Result<bool> takes_handover(const std::string& input_name, const std::string& spared,
                            const AppOptions& options, Backend& log, bool is_taken_if_new) {
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted, AcceptedChanges::parse(options.accepted_changes));
  WEIR_TRY_ASSIGN(
      const auto stored,
      describe_if_exists(log.admin(), internal_topic_name(options.application_id, spared)));
  if (stored.has_value() || !accepted.split.empty() || !accepted.repartitioned.empty()) {
    return false;
  }
  WEIR_TRY_ASSIGN(const auto input, describe_if_exists(log.admin(), input_name));
  if (!input.has_value()) {
    return false;
  }
  PlanRegistry registry(log, options.application_id);
  WEIR_TRY(registry.load());
  WEIR_TRY_ASSIGN(const std::optional<RecordedPlan> recorded,
                  registry.plan(options.application_id));
  if (recorded.has_value()) {
    return reads_directly(*recorded, *input);
  }
  return is_taken_if_new && input->partitions == 1;
}

struct Handover {
  std::string input;
  std::string spared_topic;
  Topology topology;
};

std::optional<Handover> find_handover(const Topology& topology) {
  const UserTopics topics = user_topics(topology);
  if (topics.inputs.size() != 1) {
    return std::nullopt;
  }
  const std::string& input = topics.inputs.begin()->first;
  const std::optional<Topology> direct = with_handovers(topology, input, false);
  if (!direct.has_value()) {
    return std::nullopt;
  }
  const std::optional<std::string> spared = spared_topic(topology.plan(), direct->plan());
  return spared.has_value() ? std::optional(Handover{input, *spared, *direct}) : std::nullopt;
}

}  // namespace

bool may_skip_records(const AppOptions& options) {
  return options.deserialization_exception_handler != "fail" ||
         options.processing_exception_handler != "fail" ||
         options.production_exception_handler != "fail";
}

PassChoice direct_calls_in_service(const Topology& topology, const AppOptions& options,
                                   NewApplications new_ones) {
  const auto refuse = [](const char* reason) {
    return PassChoice{Pass::kDirectCalls, "", false, reason};
  };
  const std::optional<Handover> handover = find_handover(topology);
  if (!options.passes.has(Pass::kDirectCalls)) {
    return refuse("it is turned off");
  }
  if (!handover.has_value() || user_topics(topology).has_rejoining_branches) {
    return refuse("they need a group_by() directly after the only source, and no plain count");
  }
  if (new_ones == NewApplications::kKeepTopics) {
    return refuse("on a cluster, adding the topic later would stop all instances");
  }
  if (may_skip_records(options)) {
    return refuse("an error policy skips records");
  }
  return {Pass::kDirectCalls, handover->spared_topic, true,
          "the topic is left out if the input has one partition at the first start"};
}

Result<Topology> plan_for_service(const Topology& topology, const AppOptions& options, Backend& log,
                                  NewApplications new_ones) {
  const std::optional<Handover> handover = find_handover(topology);
  if (!handover.has_value()) {
    return topology;
  }
  const Result<bool> takes =
      takes_handover(handover->input, handover->spared_topic, options, log,
                     direct_calls_in_service(topology, options, new_ones).is_taken);
  if (!takes.ok() && is_retriable(takes.error().code())) {
    return takes.error();
  }
  // The start explains any other error, such as a missing permission.
  return takes.ok() && *takes ? handover->topology : topology;
}

}  // namespace weir::internal

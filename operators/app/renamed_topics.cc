#include "operators/plan/plan.h"

#include <weir/operators/internal/user_topics.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <set>

namespace weir::internal {
namespace {

using TopicNames = std::map<std::string, std::string>;

Status check_new_names(const Topology& topology, const TopicNames& names) {
  UserTopics topics = user_topics(topology);
  topics.inputs.merge(topics.outputs);
  std::set<std::string> taken;
  for (const std::string& name : std::views::keys(topics.inputs)) {
    if (!names.contains(name)) {
      taken.insert(name);
    }
  }
  for (const auto& [name, other] : names) {
    std::string problem;
    if (!topics.inputs.contains(name)) {
      problem = fmt::format("the program has no such topic, but only {}",
                            fmt::join(std::views::keys(topics.inputs), ", "));
    } else if (!is_legal_name(other)) {
      problem = "use 1 to 249 of [A-Za-z0-9._-]";
    } else if (!taken.insert(other).second || topology.plan().is_repartition_topic(other)) {
      problem = "the program already uses that name; choose another";
    }
    if (!problem.empty()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("topic '{}' cannot be renamed to '{}': {}", name, other, problem));
    }
  }
  return {};
}

}  // namespace

Result<Topology> with_renamed_topics(const Topology& topology, const TopicNames& names) {
  WEIR_TRY(check_new_names(topology, names));
  auto plan = std::make_shared<Plan>(topology.plan());
  plan->renamed_topics.insert(names.begin(), names.end());
  const auto rename = [&names](std::string& topic) {
    if (const auto other = names.find(topic); other != names.end()) {
      topic = other->second;
    }
  };
  for (PlanNode& node : plan->nodes) {
    std::ranges::for_each(node.topics, rename);
  }
  for (PlanGlobalTable& table : plan->global_tables) {
    rename(table.topic);
  }
  plan->sub_topologies = cut_into_sub_topologies(*plan);
  return Topology(std::move(plan));
}

}  // namespace weir::internal

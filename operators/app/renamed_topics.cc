#include "operators/plan/plan.h"

#include <weir/operators/internal/user_topics.h>
#include <weir/operators/lanes.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <ranges>
#include <set>

namespace weir::internal {
namespace {

using TopicNames = std::map<std::string, std::string>;

// Empty if the lanes use the application's dead-letter topic, or one that is internal.
std::string own_dead_letter_topic(const Plan& plan, const PlanNode& lanes, bool has_shared_one) {
  const std::string& given = lanes.lanes->options.dead_letter_topic;
  const PlanNode& source = plan.nodes[lanes.parents.front()];
  return !given.empty() || has_shared_one || source.is_internal ? given
                                                                : source.topics.front() + ".dlq";
}

Status check_new_names(const Topology& topology, const TopicNames& names,
                       std::set<std::string> known) {
  const UserTopics topics = user_topics(topology);
  for (const auto* declared : {&topics.inputs, &topics.outputs}) {
    std::ranges::copy(std::views::keys(*declared), std::inserter(known, known.end()));
  }
  known.erase("");
  std::set<std::string> taken = known;
  std::erase_if(taken, [&names](const std::string& name) { return names.contains(name); });
  for (const auto& [name, other] : names) {
    std::string problem;
    if (!known.contains(name) &&
        (!topics.chosen_outputs.has_value() || topology.plan().is_repartition_topic(name))) {
      problem = fmt::format("the program has no such topic, but only {}", fmt::join(known, ", "));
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

// `originals` has the program's names by the new ones.
RecordProbe with_program_names(RecordProbe probe, TopicNames originals) {
  return [probe = std::move(probe), originals = std::move(originals)](
             const RecordView& record, ProbedPartition partition, const SerdeEnvironment* serdes) {
    if (const auto original = originals.find(partition.topic); original != originals.end()) {
      partition.name_in_program = original->second;
    }
    return probe(record, partition, serdes);
  };
}

}  // namespace

Result<Topology> with_renamed_topics(const Topology& topology, const TopicNames& names,
                                     const std::string& dead_letter_topic,
                                     std::set<std::string> others) {
  auto plan = std::make_shared<Plan>(topology.plan());
  others.insert(dead_letter_topic);
  for (PlanNode& node : plan->nodes) {
    if (node.lanes == nullptr) {
      continue;
    }
    const std::string letters = own_dead_letter_topic(*plan, node, !dead_letter_topic.empty());
    others.insert(letters);
    if (const auto other = names.find(letters); other != names.end()) {
      auto stage = std::make_shared<LanesStage>(*node.lanes);
      stage->options.dead_letter_topic = other->second;
      node.lanes = std::move(stage);
    }
  }
  WEIR_TRY(check_new_names(topology, names, std::move(others)));
  plan->renamed_topics.insert(names.begin(), names.end());
  const auto rename = [&names](std::string& topic) {
    if (const auto other = names.find(topic); other != names.end()) {
      topic = other->second;
    }
  };
  for (PlanNode& node : plan->nodes) {
    TopicNames originals;
    for (std::string& topic : node.topics) {
      const std::string original = topic;
      rename(topic);
      originals.emplace(topic, original);
    }
    if (node.input.probe) {
      node.input.probe = with_program_names(std::move(node.input.probe), std::move(originals));
    }
  }
  for (PlanGlobalTable& table : plan->global_tables) {
    rename(table.topic);
  }
  plan->sub_topologies = cut_into_sub_topologies(*plan);
  return Topology(std::move(plan));
}

}  // namespace weir::internal

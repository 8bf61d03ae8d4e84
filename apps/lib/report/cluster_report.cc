#include "apps/lib/report/cluster_report.h"

#include "apps/lib/report/json_values.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace weir::report {

bool makes_unhealthy(const Finding& finding) {
  constexpr std::array<std::string_view, 5> kTransitions = {
      "reassigning", "nodeDown", "nodeProblem", "atMinIsr", "underReplicated"};
  return finding.severity == Severity::kNotice ? std::ranges::count(kTransitions, finding.kind) > 0
                                               : finding.kind != "diskLow";
}

std::vector<std::string> ClusterReport::problems() const {
  std::vector<std::string> texts;
  for (const Finding& finding : findings) {
    if (makes_unhealthy(finding)) {
      texts.push_back(finding.text);
    }
  }
  return texts;
}

ClusterReport summarize_cluster(log::ClusterState cluster,
                                const Result<std::vector<log::PartitionState>>& states,
                                UsageByNode usage, const Visibility& visibility,
                                std::span<const std::int32_t> excluded_nodes) {
  ClusterReport found;
  found.cluster = cluster;
  for (const log::NodeState& node : found.cluster.nodes) {
    found.hosted.try_emplace(node.id);
  }
  for (const std::int32_t id : excluded_nodes) {
    std::erase_if(cluster.nodes, [id](const log::NodeState& node) { return node.id == id; });
    usage.erase(id);
  }
  find_cluster_problems(std::move(cluster), states, usage, visibility, found.findings);
  found.findings = rank_findings(std::move(found.findings));
  if (!states.ok()) {
    return found;
  }
  found.health = log::assess_health(found.cluster, *states);
  found.partitions = states->size();
  for (const log::PartitionState& state : *states) {
    ++found.hosted[state.leader].leaders;
    for (const std::int32_t node : state.replicas) {
      ++found.hosted[node].replicas;
    }
  }
  return found;
}

Result<ClusterReport> read_cluster_report(log::ClusterAdmin& admin, log::LogSurvey& survey,
                                          std::span<const std::int32_t> excluded_nodes) {
  WEIR_TRY_ASSIGN(log::ClusterState cluster, admin.cluster());
  const auto states = admin.partitions("");
  return summarize_cluster(std::move(cluster), states, survey.usage(), {}, excluded_nodes);
}

const char* quorum_role_name(const log::NodeState& node) {
  if (node.role == log::NodeState::Role::kUnknown) {
    return "unknown";
  }
  return node.role == log::NodeState::Role::kVoter ? "voter" : "observer";
}

const char* node_state_name(const log::NodeState& node) {
  if (node.is_reachable) {
    return *node.is_reachable ? "reachable" : "unreachable";
  }
  if (!node.is_broker()) {
    return "unregistered";
  }
  if (node.is_fenced) {
    return "fenced";
  }
  return node.problem.empty() ? "active" : "unconfirmed";
}

Json cluster_json(const ClusterReport& found) {
  const auto count = [&](std::size_t value) { return or_null(found.if_counted(value)); };
  const auto node_entry = [&](const log::NodeState& node) -> Json {
    const ClusterReport::Hosted& hosted = found.hosted.at(node.id);
    return {{"id", node.id},
            {"address", null_if_empty(node.address)},
            {"rack", null_if_empty(node.rack)},
            {"role", quorum_role_name(node)},
            {"state", node_state_name(node)},
            {"metadataLag", wide(node.metadata_lag)},
            {"replicas", count(hosted.replicas)},
            {"leaders", count(hosted.leaders)}};
  };
  const auto of_controller = [&](std::int32_t value) {
    return found.cluster.controller < 0 || value < 0 ? Json() : Json(value);
  };
  const log::ClusterHealth& health = found.health;
  return {{"clusterId", found.cluster.cluster_id},
          {"controller", of_controller(found.cluster.controller)},
          {"controllerEpoch", of_controller(found.cluster.controller_epoch)},
          {"healthy", found.problems().empty()},
          {"problems", found.problems()},
          {"findings", array_of(found.findings, finding_json)},
          {"nodes", array_of(found.cluster.nodes, node_entry)},
          {"partitions", or_null(found.partitions)},
          {"underReplicated", count(health.under_replicated)},
          {"underMinIsr", count(health.under_min_isr)},
          {"offline", count(health.offline)},
          {"unreplicated", count(health.unreplicated)},
          {"reassigning", count(health.reassigning)}};
}

PartitionHealth partition_health(const log::PartitionState& state) {
  if (state.replicas.empty()) {
    return PartitionHealth::kUnknown;
  }
  if (state.is_under_min_isr()) {
    return state.is_offline() ? PartitionHealth::kOffline : PartitionHealth::kUnderMinIsr;
  }
  if (state.is_under_replicated()) {
    return state.is_at_min_isr() ? PartitionHealth::kAtMinIsr : PartitionHealth::kUnderReplicated;
  }
  return state.is_being_reassigned() ? PartitionHealth::kReassigning : PartitionHealth::kOnline;
}

const char* partition_health_name(PartitionHealth health) {
  constexpr std::array<const char*, 7> kNames = {
      "offline", "underMinIsr", "atMinIsr", "underReplicated", "reassigning", "online", "unknown"};
  return kNames.at(static_cast<std::size_t>(health));
}

Json replication_json(const log::PartitionState& state) {
  return {{"leader", state.is_offline() ? Json() : Json(state.leader)},
          {"replicas", state.replicas},
          {"isr", state.isr},
          {"elr", state.elr},
          {"addingReplicas", state.adding},
          {"removingReplicas", state.removing},
          {"minIsr", state.min_isr == 0 ? Json() : Json(state.min_isr)}};
}

}  // namespace weir::report

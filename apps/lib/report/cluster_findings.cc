#include "apps/lib/report/cluster_findings.h"

#include "apps/lib/report/background_calls.h"
#include "apps/lib/report/cluster_report.h"

#include <weir/log/internal/outage_start.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <sstream>

namespace weir::report {
namespace {

FindingTarget cluster_view() {
  return {"cluster"};
}

Finding about_node(std::int32_t node, Finding finding, std::optional<Timestamp> since = {}) {
  finding.target = cluster_view();
  finding.object = node < 0 ? "" : fmt::format("node {}", node);
  finding.since = since;
  return finding;
}

std::string nodes_text(const std::vector<std::int32_t>& nodes) {
  return fmt::format("node{} {}", nodes.size() == 1 ? "" : "s", fmt::join(nodes, ", "));
}

// "Partition orders-2 is", or "3 partitions of topic orders are".
std::string partitions_are(const log::PartitionState& first, std::ptrdiff_t count) {
  return count == 1 ? fmt::format("Partition {} is", first.name.to_string())
                    : fmt::format("{} partitions of topic {} are", count, first.name.topic);
}

// The replicas of an offline partition that have all its committed records, if that is known.
std::vector<std::int32_t> electable_nodes(const log::PartitionState& state) {
  std::vector<std::int32_t> nodes = state.isr;
  nodes.insert(nodes.end(), state.elr.begin(), state.elr.end());
  return nodes.empty() ? state.replicas : nodes;
}

std::string quorum_advice(const Outage& outage) {
  return "A majority of the voters must run and reach each other." +
         (outage.nodes.empty() ? ""
                               : fmt::format(" Start or resume {}.", nodes_text(outage.nodes)));
}

// Only a node that is known to be down is to be started.
std::string offline_advice(const log::PartitionState& state, const Outage& outage) {
  if (outage.lacks_controller) {
    return quorum_advice(outage);
  }
  const std::vector<std::int32_t> electable = electable_nodes(state);
  std::vector<std::int32_t> down = electable;
  std::erase_if(down, [&](std::int32_t node) { return !outage.has(node); });
  return down.empty() ? fmt::format("Check {}.", nodes_text(electable))
                      : fmt::format("Start {}.", nodes_text(down));
}

std::optional<Finding> silent_leader_finding(TopicPartitions topic, const Outage& outage) {
  const auto is_affected = [&](const log::PartitionState& one) {
    return outage.has_leader_of(one);
  };
  const auto first = std::ranges::find_if(topic, is_affected);
  if (first == topic.end()) {
    return std::nullopt;
  }
  return Finding{Severity::kCritical,
                 "unreadablePartitions",
                 partitions_are(*first, std::ranges::count_if(topic, is_affected)) +
                     " led by a node that does not answer, and cannot be read or written.",
                 outage.lacks_controller ? quorum_advice(outage)
                                         : fmt::format("Check {}.", nodes_text({first->leader})),
                 {"topic", first->name.topic, first->name.partition.value()}};
}

std::vector<std::int32_t> lagging_nodes(const log::PartitionState& state) {
  std::vector<std::int32_t> lagging = state.replicas;
  std::erase_if(lagging, [&](std::int32_t node) {
    return std::ranges::count(state.isr, node) + std::ranges::count(state.adding, node) > 0;
  });
  return lagging;
}

bool lacks_only_restarting_nodes(TopicPartitions topic, const Outage& outage) {
  return std::ranges::all_of(topic, [&](const log::PartitionState& state) {
    return std::ranges::all_of(lagging_nodes(state), [&](std::int32_t node) {
      return std::ranges::count(outage.restarting, node) > 0;
    });
  });
}

void expect_restart(Finding& finding, const std::vector<std::int32_t>& nodes) {
  finding.severity = Severity::kNotice;
  finding.advice = fmt::format(
      "This follows a controlled shutdown of {}. Start it if it is not running, and wait with: "
      "weir cluster status --wait",
      nodes_text(nodes));
}

std::optional<Finding> replication_finding(TopicPartitions topic, const Outage& outage) {
  const log::PartitionState& worst = *std::ranges::min_element(topic, {}, partition_health);
  const PartitionHealth health = partition_health(worst);
  const std::string subject =
      partitions_are(worst, std::ranges::count(topic, health, partition_health));
  const std::string check = fmt::format("Check {}.", nodes_text(lagging_nodes(worst)));
  const FindingTarget target{"topic", worst.name.topic, worst.name.partition.value()};
  switch (health) {
    case PartitionHealth::kOffline:
      return Finding{Severity::kCritical, "offlinePartitions",
                     subject + " offline, and cannot be read or written.",
                     offline_advice(worst, outage), target};
    case PartitionHealth::kUnderMinIsr:
      return Finding{Severity::kCritical, "underMinIsr",
                     subject + " below min.insync.replicas, so writes with acks=all are refused.",
                     check, target};
    case PartitionHealth::kAtMinIsr:
      return Finding{Severity::kWarning, "atMinIsr",
                     subject + " at min.insync.replicas, so one more failure stops writes.", check,
                     target};
    case PartitionHealth::kUnderReplicated:
      return Finding{Severity::kWarning, "underReplicated", subject + " under-replicated.", check,
                     target};
    case PartitionHealth::kReassigning:
      return Finding{Severity::kNotice, "reassigning", subject + " being reassigned.",
                     "Wait for it with: weir cluster status --wait", target};
    default:
      return std::nullopt;
  }
}

void find_disk_problems(std::int32_t node, const log::LogDirUsage& disk,
                        std::vector<Finding>& findings) {
  constexpr double kAvailablePercentMin = 10;
  const char* const advice = "Free space there, or shorten the retention of large topics.";
  if (disk.has_storage_error) {
    findings.push_back(about_node(
        node,
        {Severity::kCritical, "diskFull",
         fmt::format("The disk of {} on node {} is full or has failed, so writes are refused.",
                     disk.path, node),
         advice}));
    findings.back().holds_up = {fmt::format("node {}", node), "cluster"};
  } else if (disk.capacity_bytes > 0 && disk.available_bytes) {
    const auto available = static_cast<double>(*disk.available_bytes);
    const double percent = 100 * available / static_cast<double>(*disk.capacity_bytes);
    if (percent <= kAvailablePercentMin) {
      findings.push_back(about_node(
          node, {Severity::kWarning, "diskLow",
                 fmt::format("The disk of {} on node {} has only {:.1f} GB ({:.1f}%) available.",
                             disk.path, node, available / 1e9, percent),
                 advice}));
    }
  }
}

// With one replica, acks=1 waits for as much as acks=all.
bool can_lose_records(const log::LowAcksProducer& producer,
                      std::span<const log::PartitionState> states) {
  const TopicPartition first{producer.topic, PartitionId(0)};
  const auto found = std::ranges::lower_bound(states, first, {}, &log::PartitionState::name);
  return found != states.end() && found->name == first &&
         (producer.acks == 0 || found->replication_factor() > 1);
}

Finding weak_acks_finding(const log::LowAcksProducer& producer) {
  return {Severity::kNotice,
          "weakAcks",
          fmt::format("Producer {} on {} writes to topic {} with acks={}, so a failure can lose "
                      "records that it considers written.",
                      producer.client_id.empty() ? "without a client.id" : producer.client_id,
                      producer.host, producer.topic, producer.acks),
          "Set acks=all in that producer.",
          {"topic", producer.topic}};
}

std::optional<Finding> node_finding(const log::NodeState& node) {
  // A dedicated Kafka controller is not a broker either, but it follows the metadata.
  const char* const down = !node.is_reachable.value_or(true) ? "does not answer"
                           : node.is_fenced ? "is fenced: it has stopped or lost contact"
                           : !node.is_broker() && !node.metadata_lag ? "has not joined the cluster"
                                                                     : nullptr;
  const std::string name = node.is_broker() ? fmt::format("Node {} at {}", node.id, node.address)
                                            : fmt::format("Node {}", node.id);
  std::string problem = node.problem;
  const std::optional<Timestamp> since = log::take_outage_start(problem);
  if (down != nullptr) {
    return about_node(
        node.id,
        {Severity::kCritical, "nodeDown", fmt::format("{} {}.", name, down),
         "Start it if its process has ended. Otherwise it hangs or is cut off: see its log, and "
         "restart it."},
        since);
  }
  if (problem.empty()) {
    return std::nullopt;
  }
  return about_node(
      node.id,
      {Severity::kWarning, "nodeProblem", fmt::format("{} {}.", name, problem), "See its log."},
      since);
}

// It depends on the nodes on which its partitions lack a replica or a leader.
void add_partition_finding(Finding finding, TopicPartitions topic, const Outage& outage,
                           std::vector<Finding>& findings) {
  if (finding.severity == Severity::kCritical) {
    finding.holds_up = {"topic " + topic_name(topic)};
  }
  std::set<std::int32_t> nodes;
  for (const log::PartitionState& state : topic) {
    const std::vector<std::int32_t> missing = partition_health(state) == PartitionHealth::kOffline
                                                  ? state.replicas
                                                  : lagging_nodes(state);
    nodes.insert(missing.begin(), missing.end());
    if (outage.has_leader_of(state)) {
      nodes.insert(state.leader);
    }
  }
  for (const std::int32_t node : nodes) {
    finding.depends_on.push_back(fmt::format("node {}", node));
  }
  findings.push_back(std::move(finding));
}

void find_node_problems(const log::ClusterState& cluster, std::vector<Finding>& findings) {
  const Outage outage = Outage::of(cluster);
  if (outage.lacks_controller) {
    const bool has_cause =
        !cluster.quorum_problem.empty() && !cluster.quorum_problem.ends_with("has no controller");
    findings.push_back(
        {Severity::kCritical, "noController",
         "The cluster has no controller, so no leader can be elected and the states shown may be "
         "outdated." +
             (has_cause ? " Cause: " + cluster.quorum_problem + "." : ""),
         quorum_advice(outage), cluster_view()});
    findings.back().holds_up = {"cluster"};
  }
  for (const log::NodeState& node : cluster.nodes) {
    if (std::optional<Finding> finding = node_finding(node)) {
      if (std::ranges::count(outage.restarting, node.id) > 0) {
        expect_restart(*finding, {node.id});
      }
      finding->holds_up = {finding->object};
      findings.push_back(*std::move(finding));
    }
  }
}

void find_replication_problems(TopicPartitions topic, const Outage& outage,
                               std::vector<Finding>& findings) {
  const std::string& name = topic_name(topic);
  const std::optional<Finding> silent = silent_leader_finding(topic, outage);
  if (silent) {
    add_partition_finding(*silent, topic, outage, findings);
  }
  // The ISR of a leader that does not answer is outdated, so a mere warning would mislead.
  if (std::optional<Finding> finding = replication_finding(topic, outage);
      finding && (!silent || finding->severity == Severity::kCritical)) {
    if (finding->severity == Severity::kWarning && lacks_only_restarting_nodes(topic, outage)) {
      expect_restart(*finding, outage.restarting);
    }
    add_partition_finding(*std::move(finding), topic, outage, findings);
  }
  const std::size_t replicas = topic.front().replication_factor();
  if (replicas > 1 && topic.front().min_isr == 1 && !log::is_log_topic(name)) {
    findings.push_back(
        {Severity::kNotice,
         "minIsrOne",
         fmt::format(
             "Topic {} has {} replicas but min.insync.replicas=1, so an acknowledged record "
             "may be on one node only.",
             name, replicas),
         replicas > 2 ? fmt::format("Run: weir topic alter {} --config min.insync.replicas=2", name)
                      : "Use 3 replicas and min.insync.replicas=2.",
         {"topic", name}});
  }
}

Finding unreplicated_finding(std::ptrdiff_t partitions, std::ptrdiff_t brokers) {
  return {Severity::kNotice, "unreplicated",
          fmt::format("{} {} only one replica and would be lost with a node's disk.", partitions,
                      partitions == 1 ? "partition has" : "partitions have"),
          fmt::format("To replicate, run: weir cluster rebalance --replication-factor {} --execute",
                      std::min<std::ptrdiff_t>(brokers, 3)),
          cluster_view()};
}

}  // namespace

Outage Outage::of(const log::ClusterState& cluster) {
  Outage outage{.lacks_controller = cluster.controller < 0};
  for (const log::NodeState& node : cluster.nodes) {
    if (!node.is_reachable.value_or(!node.is_fenced)) {
      outage.nodes.push_back(node.id);
    }
    if (node.is_restarting && !outage.lacks_controller) {
      outage.restarting.push_back(node.id);
    }
  }
  return outage;
}

Finding not_checked(const std::string& what, const Error& why) {
  const std::string text = fmt::format("{} were not checked: {}.", what, why.message());
  if (why.code() == Errc::kUnauthorized || why.code() == Errc::kUnsupported) {
    return {Severity::kNotice, "notChecked", text,
            why.code() == Errc::kUnauthorized ? "Ask for the permission, or use another user."
                                              : "Watch them with the servers' own metrics.",
            cluster_view()};
  }
  return {Severity::kWarning, "notChecked", text, kUnknownAdvice, cluster_view()};
}

Finding unreachable_finding(const Error& why) {
  return {.severity = Severity::kCritical,
          .kind = "clusterUnreachable",
          .text = fmt::format("The topics cannot be listed: {}.", row_error(why)),
          .advice = "Check that the servers are running, and that this machine can reach them.",
          .target = cluster_view(),
          .holds_up = {"cluster"}};
}

std::vector<std::string> tiering_problems(const log::ServerUsage& usage,
                                          const Visibility& visibility) {
  std::vector<std::string> lines;
  std::istringstream in(usage.tiering_problems);
  for (std::string line; std::getline(in, line);) {
    lines.push_back(line);
  }
  if (!lines.empty() && !visibility.is_unrestricted) {
    return {"tiered storage is interrupted"};
  }
  return lines;
}

void find_usage_problems(const UsageByNode& usage, std::span<const log::PartitionState> states,
                         const Visibility& visibility, std::vector<Finding>& findings) {
  if (std::ranges::any_of(
          usage, [](const auto& node) { return node.second.ok() && !node.second->has_activity; })) {
    findings.push_back(
        not_checked("The acks of producers and tiered storage",
                    Error(Errc::kUnsupported, "only Weir 0.3 and later report them")));
  }
  std::set<std::pair<std::string, std::string>> producers;  // one writes to several nodes
  for (const auto& [node, of_node] : usage) {
    if (!of_node.ok()) {
      findings.push_back(about_node(node, not_checked("Disks and producers", of_node.error())));
      continue;
    }
    for (const log::LogDirUsage& disk : of_node->log_dirs) {
      find_disk_problems(node, disk, findings);
    }
    if (auto problems = tiering_problems(*of_node, visibility); !problems.empty()) {
      const std::optional<Timestamp> since = log::take_outage_start(problems.front());
      findings.push_back(
          about_node(node,
                     {Severity::kWarning, "tieringOutage",
                      fmt::format("On node {}, {}.", node, problems.front()),
                      "Check the bucket. Until it is back, segments stay on the local disk."},
                     since));
    }
    for (const log::LowAcksProducer& producer : of_node->low_acks_producers) {
      if (visibility.topic(producer.topic) && can_lose_records(producer, states) &&
          producers.emplace(producer.topic, producer.client_id).second) {
        findings.push_back(weak_acks_finding(producer));
      }
    }
  }
}

void find_cluster_problems(const Result<log::ClusterState>& cluster,
                           const Result<std::vector<log::PartitionState>>& states,
                           const UsageByNode& usage, const Visibility& visibility,
                           std::vector<Finding>& findings) {
  const TopicPartitions all = states.ok() ? TopicPartitions(*states) : TopicPartitions();
  const Outage outage = cluster.ok() ? Outage::of(*cluster) : Outage();
  if (!states.ok()) {
    findings.push_back(unreachable_finding(states.error()));
  }
  if (cluster.ok()) {
    find_node_problems(*cluster, findings);
    if (usage.empty()) {
      findings.push_back(not_checked("Disks and producers", no_answer_in_time()));
    }
    find_usage_problems(usage, all, visibility, findings);
    // That a node is down also says that its disks are unknown.
    for (const std::int32_t node : outage.nodes) {
      std::erase_if(findings, [object = about_node(node, {}).object](const Finding& one) {
        return one.kind == "notChecked" && one.object == object;
      });
    }
  } else {
    findings.push_back(not_checked("Nodes, disks and producers", cluster.error()));
  }
  std::ptrdiff_t unreplicated = 0;
  for (const TopicPartitions topic : split_by_topic(all)) {
    if (visibility.topic(topic_name(topic))) {
      find_replication_problems(topic, outage, findings);
      unreplicated +=
          std::ranges::count(topic, std::size_t{1}, &log::PartitionState::replication_factor);
    }
  }
  const std::ptrdiff_t brokers =
      cluster.ok() ? std::ranges::count_if(cluster->nodes, &log::NodeState::is_broker) : 0;
  if (unreplicated > 0 && brokers > 1) {
    findings.push_back(unreplicated_finding(unreplicated, brokers));
  }
}

void find_unreadable_partitions(TopicPartitions topic, std::span<const Result<Offset>> ends,
                                const Outage& outage, std::vector<Finding>& findings) {
  std::vector<std::size_t> unreadable;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    if (!ends[i].ok() && ends[i].error().code() != Errc::kUnknownTopic &&
        !outage.has_leader_of(topic[i]) &&
        partition_health(topic[i]) != PartitionHealth::kOffline) {
      unreadable.push_back(i);
    }
  }
  if (!unreadable.empty()) {
    const log::PartitionState& first = topic[unreadable.front()];
    const bool may_pass = is_retriable(ends[unreadable.front()].error().code());
    findings.push_back(
        {may_pass ? Severity::kWarning : Severity::kCritical,
         "unreadablePartitions",
         fmt::format("{} not readable: {}.", partitions_are(first, std::ssize(unreadable)),
                     ends[unreadable.front()].error().message()),
         "See the log of its leader.",
         {"topic", first.name.topic, first.name.partition.value()}});
  }
}

}  // namespace weir::report

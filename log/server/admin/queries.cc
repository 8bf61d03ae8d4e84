#include "log/server/admin/queries.h"

#include "log/format/metadata/endpoint.h"
#include "log/format/protocol/error_codes.h"

#include <weir/log/internal/outage_start.h>

#include <algorithm>
#include <charconv>
#include <map>

namespace weir::log::admin {
namespace {

using PartitionStates = std::map<TopicPartition, PartitionState>;

// The controller keeps the last position of a node that is down, which says nothing about its lag.
constexpr std::int64_t kSilenceMaxMs = 2000;

// `now_ms` is the controller's time, or -1 if it reports none.
template <class Members>
void add_members(const Members& members, NodeState::Role role,
                 std::optional<std::int64_t> committed, std::int64_t now_ms,
                 std::map<std::int32_t, NodeState>& nodes) {
  for (const auto& member : members) {
    // An observer that is not a broker has been removed, or is about to register.
    if (role == NodeState::Role::kObserver && !nodes.contains(member.replica_id)) {
      continue;
    }
    NodeState& node = nodes[member.replica_id];
    node.id = member.replica_id;
    node.role = role;
    const bool is_silent = node.is_broker() && member.last_fetch_timestamp < now_ms - kSilenceMaxMs;
    if (committed && member.log_end_offset >= 0 && !is_silent) {
      node.metadata_lag = std::max(*committed, member.log_end_offset) - member.log_end_offset;
    }
  }
}

using QuorumView = protocol::DescribeQuorumResponse::Partition;
constexpr std::string_view kDescribeQuorum = "describe the quorum";

Result<QuorumView> query_quorum(ServerSession& server) {
  WEIR_TRY_ASSIGN(const auto response,
                  server.call(protocol::DescribeQuorumRequest{{{"__cluster_metadata", {{0}}}}}));
  WEIR_TRY(check_code(response.error_code, response.error_message, kDescribeQuorum));
  if (response.topics.empty() || response.topics[0].partitions.empty()) {
    return check_code(protocol::error::kNotLeaderOrFollower, {}, kDescribeQuorum).error();
  }
  return response.topics[0].partitions[0];
}

// A node with a new disk follows the log as an observer until it has replaced the voter of its id.
// Afterwards the old disk is listed as an observer for a while.
void add_voter_problems(const QuorumView& quorum, std::map<std::int32_t, NodeState>& nodes) {
  for (const auto& voter : quorum.current_voters) {
    NodeState& node = nodes[voter.replica_id];
    if (std::ranges::any_of(quorum.observers, [&voter](const auto& observer) {
          return observer.replica_id == voter.replica_id &&
                 observer.last_fetch_timestamp > voter.last_fetch_timestamp;
        })) {
      node.problem = "has a new directory, which is not a voter yet";
    } else if (!node.metadata_lag) {
      node.problem = "is a voter, but does not follow the controller";
      if (voter.last_fetch_timestamp > 0) {
        node.problem = with_outage_start(node.problem, voter.last_fetch_timestamp);
      }
    }
  }
}

Status add_quorum(const QuorumView& quorum, ClusterState& cluster,
                  std::map<std::int32_t, NodeState>& nodes) {
  std::optional<std::int64_t> committed;
  if (quorum.error_code == protocol::error::kNone) {
    cluster.controller = quorum.leader_id;
    cluster.controller_epoch = quorum.leader_epoch;
    committed = quorum.high_watermark;
  }
  std::int64_t now_ms = -1;  // the leader reports the current time as its own last fetch
  for (const auto& voter : quorum.current_voters) {
    now_ms = std::max(now_ms, voter.last_fetch_timestamp);
  }
  add_members(quorum.observers, NodeState::Role::kObserver, committed, now_ms, nodes);
  add_members(quorum.current_voters, NodeState::Role::kVoter, committed, now_ms, nodes);
  if (committed) {
    add_voter_problems(quorum, nodes);
  }
  return check_code(quorum.error_code, quorum.error_message, kDescribeQuorum);
}

// For the topics of Metadata and of DescribeTopicPartitions.
template <class Topics>
Status add_topics(const Topics& topics, bool asks_all, PartitionStates& states) {
  for (const auto& topic : topics) {
    const std::string name = std::optional<std::string>(topic.name).value_or("");
    if (asks_all && topic.error_code == protocol::error::kUnknownTopicOrPartition) {
      continue;  // it was deleted meanwhile
    }
    WEIR_TRY(check_code(topic.error_code, {},
                        name.empty() ? "list the topics" : fmt::format("describe topic {}", name)));
    for (const auto& partition : topic.partitions) {
      const TopicPartition key{name, PartitionId(partition.partition_index)};
      PartitionState& state = states[key];
      state = {key, partition.leader_id, LeaderEpoch(partition.leader_epoch),
               partition.replica_nodes, partition.isr_nodes};
      if constexpr (requires { partition.eligible_leader_replicas; }) {
        state.elr = partition.eligible_leader_replicas.value_or(std::vector<std::int32_t>());
      }
      state.topic_id = topic.topic_id;
    }
  }
  return {};
}

Status add_partitions(ServerSession& server, const std::string& topic, PartitionStates& states) {
  using Request = protocol::DescribeTopicPartitionsRequest;
  if (server.version_of(Request::kInfo) < 0) {
    protocol::MetadataRequest request{.allow_auto_topic_creation = false};
    if (!topic.empty()) {
      request.topics.emplace().push_back({.name = topic});
    }
    WEIR_TRY_ASSIGN(const auto response, server.call(request));
    return add_topics(response.topics, topic.empty(), states);
  }
  Request request;
  if (!topic.empty()) {
    request.topics.push_back({topic});
  }
  for (;;) {  // the session's deadline bounds it
    WEIR_TRY_ASSIGN(const auto response, server.call(request));
    WEIR_TRY(add_topics(response.topics, topic.empty(), states));
    if (!response.next_cursor) {
      return {};
    }
    request.cursor =
        Request::Cursor{response.next_cursor->topic_name, response.next_cursor->partition_index};
  }
}

// A client that may describe only topics gets none.
Status add_reassignments(ServerSession& server, PartitionStates& states) {
  const protocol::ListPartitionReassignmentsRequest request{server.server_timeout_ms() / 2};
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      const auto found = states.find({topic.name, PartitionId(partition.partition_index)});
      if (found != states.end() && partition.adding_replicas.size() <= partition.replicas.size()) {
        found->second.replicas = partition.replicas;
        found->second.adding = partition.adding_replicas;
        found->second.removing = partition.removing_replicas;
      }
    }
  }
  return {};
}

Status add_min_isr(ServerSession& server, PartitionStates& states) {
  constexpr std::int8_t kTopicResource = 2;
  protocol::DescribeConfigsRequest request;
  for (const auto& [name, state] : states) {
    if (request.resources.empty() || request.resources.back().resource_name != name.topic) {
      request.resources.push_back(
          {kTopicResource, name.topic, std::vector<std::string>{"min.insync.replicas"}});
    }
  }
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  std::map<std::string, std::size_t> settings;
  for (const auto& result : response.results) {
    for (const auto& config : result.configs) {
      const std::string text = config.value.value_or("");
      std::from_chars(text.data(), text.data() + text.size(), settings[result.resource_name]);
    }
  }
  for (auto& [name, state] : states) {
    state.min_isr = std::min(settings[name.topic], state.replication_factor());
  }
  return {};
}

}  // namespace

Status check_controller_contact(ServerSession& server) {
  WEIR_TRY_ASSIGN(const QuorumView quorum, query_quorum(server));
  return check_code(quorum.error_code, quorum.error_message, kDescribeQuorum);
}

// The quorum comes first, so that the brokers are at least as recent.
Result<ClusterState> query_cluster(ServerSession& server) {
  const Result<QuorumView> quorum = query_quorum(server);
  if (!server.is_usable()) {
    return quorum.error();
  }
  WEIR_TRY_ASSIGN(const auto response,
                  server.call(protocol::DescribeClusterRequest{.include_fenced_brokers = true}));
  WEIR_TRY(check_code(response.error_code, response.error_message, "describe the cluster"));
  ClusterState cluster{.cluster_id = response.cluster_id};
  std::map<std::int32_t, NodeState> nodes;
  for (const auto& broker : response.brokers) {
    const Endpoint endpoint{"", broker.host, static_cast<std::uint16_t>(broker.port)};
    nodes[broker.broker_id] = {broker.broker_id, broker.port < 0 ? "" : endpoint.address(),
                               broker.rack.value_or(""), broker.is_fenced};
    nodes[broker.broker_id].is_restarting = broker.is_restarting;
  }
  if (const Status described = quorum.ok() ? add_quorum(*quorum, cluster, nodes) : quorum.status();
      !described.ok()) {
    if (described.error().code() == Errc::kUnauthorized) {
      return described.error();
    }
    cluster.quorum_problem = described.error().message();
  }
  for (auto& [id, node] : nodes) {
    cluster.nodes.push_back(std::move(node));
  }
  return cluster;
}

Result<std::vector<PartitionState>> query_partitions(ServerSession& server,
                                                     const std::string& topic) {
  PartitionStates states;
  WEIR_TRY(add_partitions(server, topic, states));
  WEIR_TRY(add_reassignments(server, states));
  WEIR_TRY(add_min_isr(server, states));
  std::vector<PartitionState> sorted;
  sorted.reserve(states.size());
  for (auto& [name, state] : states) {
    sorted.push_back(std::move(state));
  }
  return sorted;
}

}  // namespace weir::log::admin

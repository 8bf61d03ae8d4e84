#include "tests/cluster/sim/sim_cluster.h"

#include <algorithm>

namespace weir::log::sim {
namespace {

Endpoint endpoint_of(NodeId id, std::string_view listener, std::uint16_t port) {
  return {std::string(listener), fmt::format("node{}.invalid", id), port};
}

NodeConfig config_of(NodeId id, const ClusterShape& shape) {
  NodeConfig config = shape.timing;
  for (NodeId voter = 1; voter <= shape.voters; ++voter) {
    config.voters[voter] = endpoint_of(voter, kNodeListenerName, 9093);
  }
  config.node_endpoint = endpoint_of(id, kNodeListenerName, 9093);
  config.client_endpoints = {endpoint_of(id, "PLAINTEXT", 9092)};
  config.rack = shape.zones > 0 ? zone_name((id - 1) % shape.zones) : "";
  config.replication_factor = std::min(shape.nodes, 3);
  return config;
}

// Small limits and short intervals, so that a few virtual seconds reach all of them.
LogDirectoryOptions directory_of(NodeId id, const ClusterShape& shape) {
  LogDirectoryOptions options;
  options.membership = Membership{"simulated", id};
  options.tail_cache_bytes = shape.tail_cache_bytes;
  options.open_files_max = 1000;
  options.disk_reserve_bytes = 16U << 10U;
  options.offsets_partitions = options.transaction_partitions = shape.internal_partitions;
  options.groups.groups.initial_delay_ms = 100;
  options.groups.groups.session_timeout_min_ms = 1000;
  options.groups.groups.modern.consumer_session_timeout_ms = 2000;
  options.groups.groups.modern.share_session_timeout_ms = 2000;
  options.wal = {
      .file_bytes_min = 64U << 10U, .file_bytes_max = 128U << 10U, .total_bytes_max = 512U << 10U};
  options.scrub.interval_ms = 6000;
  options.cleaner = {.retention_check_interval_ms = 2000,
                     .backoff_ms = shape.cleaner_backoff_ms,
                     .dedupe_buffer_bytes = 16U << 10U};
  options.metadata_snapshot_bytes = shape.snapshot_bytes;
  options.tiering = shape.tiering;
  return options;
}

}  // namespace

std::string zone_name(std::int32_t zone) {
  return fmt::format("zone-{}", zone);
}

SimCluster::SimCluster(Simulation& simulation, const ClusterShape& shape)
    : simulation_(simulation),
      shape_(shape),
      network_(simulation),
      quorum_checker_(simulation, history_) {
  network_.add_tap([this](const Envelope& envelope) { quorum_checker_.observe(envelope); });
  for (NodeId id = 1; id <= shape.nodes; ++id) {
    ReplicaChecker& replicas =
        replica_checkers_.try_emplace(id, simulation, history_).first->second;
    nodes_.emplace_back(simulation, network_,
                        SimNode::Options{config_of(id, shape), directory_of(id, shape),
                                         [this, &replicas](SimNode& stepped) {
                                           quorum_checker_.observe(stepped);
                                           replicas.observe(stepped);
                                         }});
  }
}

NodeId SimCluster::controller() {
  NodeId found = kNoNode;
  LeaderEpoch highest = kNoLeaderEpoch;
  for (SimNode& one : nodes_) {
    if (one.is_up() && one.cluster().quorum().is_active() &&
        one.cluster().quorum().epoch() > highest) {
      highest = one.cluster().quorum().epoch();
      found = one.id();
    }
  }
  return found;
}

void SimCluster::heal() {
  network_.reconnect();
  network_.set_faults({});
  for (SimNode& one : nodes_) {
    one.disk().heal();
    one.clock().set_wall_error(ms(0));
    one.set_paused(false);
    one.start();
  }
}

void SimCluster::await(const std::string& invariant, const std::function<std::string()>& obstacle) {
  std::string last;
  const bool is_reached = simulation_.run_until(
      [&] {
        last = obstacle();
        return last.empty();
      },
      ms(60'000));
  WEIR_SIM_CHECK(simulation_, is_reached, invariant, "{}", last);
}

std::string SimCluster::unhealthy_part() {
  for (SimNode& one : nodes_) {
    one.start();  // a controlled shutdown may have ended since
  }
  for (SimNode& one : nodes_) {
    const BrokerImage* broker = history_.image.broker(one.id());
    if (!one.is_up() || one.is_shutting_down() || !one.cluster().is_ready() ||
        !broker->is_active()) {
      return fmt::format("node {} is not ready", one.id());
    }
    if (one.cluster().quorum().applied_offset() < history_.metadata_end) {
      return fmt::format("the metadata of node {} is behind", one.id());
    }
  }
  const NodeId leader = controller();
  if (leader == kNoNode) {
    return "there is no controller";
  }
  const QuorumStatus status = node(leader).cluster().quorum().status();
  for (NodeId id = 1; id <= shape_.voters; ++id) {
    if (std::ranges::none_of(status.members, [&](const QuorumStatus::Member& member) {
          return member.is_voter && member.directory == node(id).directory().directory_id();
        })) {
      return fmt::format("node {} does not vote", id);
    }
  }
  for (const auto& [name, partition] : history_.current) {
    const PartitionImage& state = partition->state;
    if (partition->needs_operator(state)) {
      node(leader).cluster().controller().elect_leaders(
          ControllerClient::Election::kUnclean, {name}, {}, [](const auto&... /*results*/) {});
    }
    if (state.leader == kNoNode || state.isr.size() != state.replicas.size() ||
        !state.adding.empty() || !state.removing.empty()) {
      return describe(*partition);
    }
  }
  return {};
}

void SimCluster::settle() {
  simulation_.note("heal");
  heal();
  await("the cluster recovers when the faults end", [this] { return unhealthy_part(); });
}

void SimCluster::await_handover(NodeId full) {
  await("a node with a full disk hands its partitions over", [&]() -> std::string {
    for (const auto& [name, partition] : history_.current) {
      const PartitionImage& state = partition->state;
      if ((state.leader == full && state.isr.size() > 1) ||
          (has_node(state.isr, full) && state.isr.size() > partition->min_isr)) {
        return describe(*partition);
      }
    }
    return {};
  });
  simulation_.count("handovers of a full disk");
}

std::string SimCluster::unequal_replica() {
  std::string obstacle = unhealthy_part();
  for (const auto& [name, partition] : history_.current) {
    for (const NodeId id : partition->state.replicas) {
      if (!obstacle.empty()) {
        return obstacle;
      }
      if (const std::string lag = ReplicaChecker::lag_of(node(id), *partition); !lag.empty()) {
        obstacle = fmt::format("{} on node {}: {}", describe(*partition), id, lag);
      }
    }
  }
  return obstacle;
}

void SimCluster::audit() {
  settle();
  await("replicas become equal and transactions end", [this] {
    std::string obstacle = unequal_replica();
    if (!obstacle.empty()) {
      return obstacle;
    }
    for (const auto& [name, partition] : history_.current) {
      std::map<Offset, LoggedRecord> all;
      for (const NodeId id : partition->state.replicas) {
        const auto records = replica_checkers_.at(id).audit(node(id), *partition);
        if (!records) {
          obstacle = fmt::format("{} is damaged on node {}", name.to_string(), id);
          simulation_.run_for(ms(500));  // reading everything is expensive
          return obstacle;
        }
        for (const LoggedRecord& record : *records) {
          const LoggedRecord& other = all.try_emplace(record.offset, record).first->second;
          if (other != record) {
            return fmt::format("{}: node {} has {}, another has {}", name.to_string(), id,
                               record.to_string(), other.to_string());
          }
        }
      }
    }
    return obstacle;
  });
}

ControllerResult SimCluster::ask(const Request& request) {
  const auto result = std::make_shared<std::optional<ControllerResult>>();
  const auto sender = std::ranges::find_if(nodes_, &SimNode::is_up);
  if (sender != nodes_.end()) {
    request(sender->cluster().controller(),
            [result](ControllerResult reply) { *result = std::move(reply); });
    simulation_.run_until([&] { return result->has_value(); }, ms(30'000));
  }
  return result->value_or(ControllerResult{protocol::error::kRequestTimedOut, "no result"});
}

void SimCluster::create_topic(const TopicSpec& spec, const std::vector<NodeIds>& assignment) {
  const ControllerResult created = ask([&](ControllerClient& client, ControllerClient::Done done) {
    client.create_topic(spec, assignment, {}, std::move(done));
  });
  WEIR_SIM_CHECK(simulation_, created.ok(), "a healthy cluster creates a topic", "{}: {}",
                 spec.name, created.message);
}

}  // namespace weir::log::sim

#include "log/format/protocol/error_codes.h"
#include "log/server/admin/queries.h"
#include "log/server/admin/roll_call.h"

#include <weir/log/cluster_admin.h>

#include <set>
#include <sstream>
#include <utility>

namespace weir::log::admin {
namespace {

using PartitionResults = Result<std::vector<PartitionResult>>;

PartitionResults request_election(ServerSession& server, ClusterAdmin::Election kind,
                                  std::span<const TopicPartition> names) {
  protocol::ElectLeadersRequest request{
      .election_type = kind == ClusterAdmin::Election::kUnclean ? std::int8_t{1} : std::int8_t{0},
      .timeout_ms = server.server_timeout_ms()};
  auto& topics = request.topic_partitions.emplace();
  for (const TopicPartition& name : std::set(names.begin(), names.end())) {
    if (topics.empty() || topics.back().topic != name.topic) {
      topics.push_back({.topic = name.topic});
    }
    topics.back().partitions.push_back(name.partition.value());
  }
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  WEIR_TRY(check_code(response.error_code, {}, "elect leaders"));
  std::vector<PartitionResult> results;
  for (const auto& topic : response.replica_election_results) {
    for (const auto& result : topic.partition_result) {
      const TopicPartition name{topic.topic, PartitionId(result.partition_id)};
      if (result.error_code != protocol::error::kElectionNotNeeded) {
        results.push_back(
            {name, check_code(result.error_code, result.error_message,
                              fmt::format("elect a leader of {}", name.to_string()))});
      }
    }
  }
  return results;
}

PartitionResults request_moves(ServerSession& server, std::span<const ReplicaMove> moves) {
  protocol::AlterPartitionReassignmentsRequest request{.timeout_ms = server.server_timeout_ms()};
  for (const ReplicaMove& move : moves) {
    if (request.topics.empty() || request.topics.back().name != move.partition.topic) {
      request.topics.push_back({.name = move.partition.topic});
    }
    request.topics.back().partitions.push_back({move.partition.partition.value(), move.replicas});
  }
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  WEIR_TRY(check_code(response.error_code, response.error_message, "reassign partitions"));
  std::vector<PartitionResult> results;
  for (const auto& topic : response.responses) {
    for (const auto& result : topic.partitions) {
      const TopicPartition name{topic.name, PartitionId(result.partition_index)};
      results.push_back({name, check_code(result.error_code, result.error_message,
                                          fmt::format("reassign {}", name.to_string()))});
    }
  }
  return results;
}

class RemoteClusterAdmin final : public ClusterAdmin {
 public:
  RemoteClusterAdmin(const kafka::ClientConfig& config, ClientSecurity security)
      : timeout_(config.api_timeout), security_(std::move(security)) {
    std::string list = config.bootstrap_servers;
    std::ranges::replace(list, ',', ' ');
    std::istringstream in(list);
    for (std::string address; in >> address;) {
      addresses_.push_back(address);
    }
  }

  Result<ClusterState> cluster() override {
    const Deadline deadline(timeout_);
    WEIR_TRY_ASSIGN(ClusterState first, describe(deadline));
    if (first.controller < 0) {
      for (NodeState& node : first.nodes) {
        if (node.is_broker() && !deadline.expired()) {
          const Deadline brief(std::min<Duration>(deadline.left(), std::chrono::seconds(1)));
          node.is_reachable = Channel::connect(node.address, nullptr, brief).ok();
        }
      }
      return first;
    }
    const RollCall roll_call(first, security_, std::min(share(), deadline.left() / 2));
    // A process may have registered since the first answer, and left the ISRs with that.
    WEIR_TRY_ASSIGN(ClusterState second, describe(deadline));
    roll_call.add_to(second);
    return second;
  }

  Result<std::string> find_current_server() override {
    WEIR_TRY(select_server(Deadline(timeout_)));
    return addresses_[current_];
  }

  Result<std::vector<PartitionState>> partitions(const std::string& topic) override {
    return with_server([&](ServerSession& server) { return query_partitions(server, topic); });
  }

  PartitionResults elect(Election kind, std::span<const TopicPartition> names) override {
    return with_server(
        [&](ServerSession& server) { return request_election(server, kind, names); });
  }

  PartitionResults reassign(std::span<const ReplicaMove> moves) override {
    return with_server([&](ServerSession& server) { return request_moves(server, moves); });
  }

  Status remove_node(std::int32_t id) override {
    return with_server([id](ServerSession& server) -> Status {
      WEIR_TRY_ASSIGN(const auto response, server.call(protocol::UnregisterBrokerRequest{id}));
      return check_code(response.error_code, response.error_message,
                        fmt::format("remove node {}", id));
    });
  }

 private:
  // A server that hangs must leave time for the others.
  Duration share() const { return timeout_ / std::min<std::int64_t>(std::ssize(addresses_), 5); }

  Status connect(const Deadline& deadline) {
    if (session_ == nullptr) {
      WEIR_TRY_ASSIGN(session_, ServerSession::open(addresses_[current_], security_,
                                                    std::min(share(), deadline.left())));
    }
    session_->set_timeout(deadline.left());
    return {};
  }

  // Another server may be on the side of a network partition that has the quorum.
  Result<ClusterState> describe(const Deadline& deadline) {
    std::optional<ClusterState> best;
    const Status asked = with_any_server(deadline, [&](ServerSession& server) -> Status {
      server.set_timeout(std::min(share(), deadline.left()));
      WEIR_TRY_ASSIGN(ClusterState state, query_cluster(server));
      if (!best || state.controller >= 0 || state.nodes.size() > best->nodes.size()) {
        best = std::move(state);
      }
      return best->controller >= 0 ? Status() : Error(Errc::kUnavailable, best->quorum_problem);
    });
    if (!best) {
      return asked.error();
    }
    is_described_ = true;
    return *std::move(best);
  }

  // Moves on to a server that is in contact with the controller. Errors: as find_current_server().
  Status select_server(const Deadline& deadline) {
    Status failure = Error(Errc::kTimedOut, "no bootstrap server responded in time");
    for (std::size_t tried = 0; tried < addresses_.size() && !deadline.expired(); ++tried) {
      const Deadline turn(std::min(share(), deadline.left()));
      Status contact = connect(turn);
      contact = contact.ok() ? check_controller_contact(*session_) : contact;
      if (contact.ok() || !is_transient(contact.error())) {
        return contact;
      }
      if (session_ != nullptr && session_->is_usable()) {
        failure = Error(Errc::kUnavailable, contact.error().message());
      }
      give_up_server({}).ignore("it has no error to report");
    }
    return failure;
  }

  // A server that is cut off from the controller would give stale answers, or use up the timeout.
  template <class Action>
  std::invoke_result_t<Action, ServerSession&> with_server(const Action& action) {
    const Deadline deadline(timeout_);
    if (!std::exchange(is_described_, false) && addresses_.size() > 1) {
      select_server(Deadline(timeout_ / 2)).ignore("any server is better than none");
    }
    return with_any_server(deadline, action);
  }

  // Tries each server until one can answer. Repeats that until the timeout while none is reachable.
  template <class Action>
  std::invoke_result_t<Action, ServerSession&> with_any_server(const Deadline& deadline,
                                                               const Action& action) {
    using Answer = std::invoke_result_t<Action, ServerSession&>;
    std::optional<Answer> answer;
    const Status reached = kafka::with_retries(deadline.left(), [&](Duration /*attempt*/) {
      Status failure = Error(Errc::kTimedOut, "no bootstrap server responded in time");
      for (std::size_t tried = 0; tried < addresses_.size() && !deadline.expired(); ++tried) {
        failure = connect(deadline);
        if (failure.ok()) {
          Answer result = action(*session_);
          const bool is_final = result.ok() || !is_transient(result.error());
          if (is_final || session_->is_usable()) {
            answer = std::move(result);
          } else {
            failure = result.error();
          }
          if (is_final) {
            return Status();
          }
        }
        failure = give_up_server(failure);
      }
      return answer ? Status() : failure;
    });
    return answer ? *std::move(answer) : Answer(reached.error());
  }

  static bool is_transient(const Error& failure) {
    return failure.code() == Errc::kUnavailable || failure.code() == Errc::kTimedOut;
  }

  // Moves on to the next one, and adds the address of this one to `failure`.
  Status give_up_server(const Status& failure) {
    const std::string& address = addresses_[current_];
    session_.reset();
    current_ = (current_ + 1) % addresses_.size();
    return failure.ok()
               ? Status()
               : Error(failure.error().code(), fmt::format("cannot use the server at {}: {}",
                                                           address, failure.error().message()));
  }

  const Duration timeout_;
  const ClientSecurity security_;
  std::vector<std::string> addresses_;
  std::size_t current_ = 0;
  std::unique_ptr<ServerSession> session_;  // to addresses_[current_]
  bool is_described_ = false;               // the previous call has selected the best server
};

}  // namespace
}  // namespace weir::log::admin

namespace weir::log {

Result<std::unique_ptr<ClusterAdmin>> ClusterAdmin::open(const std::string& bootstrap_servers,
                                                         const KafkaOptions& options) {
  if (!options.unix_socket.empty()) {
    return Error(Errc::kInvalidConfig,
                 "cluster administration does not support a Unix socket; use a listener's address");
  }
  WEIR_TRY_ASSIGN(const auto config, kafka::ClientConfig::parse(bootstrap_servers, options));
  WEIR_TRY_ASSIGN(auto security, admin::ClientSecurity::of(config));
  return std::unique_ptr<ClusterAdmin>(
      std::make_unique<admin::RemoteClusterAdmin>(config, std::move(security)));
}

}  // namespace weir::log

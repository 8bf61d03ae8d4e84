#include "log/server/admin/roll_call.h"

#include "log/format/protocol/error_codes.h"
#include "log/server/admin/queries.h"

#include <algorithm>
#include <atomic>
#include <thread>

namespace weir::log::admin {
namespace {

bool is_listed_as_active(const NodeState& node) {
  return node.is_broker() && !node.is_fenced;
}

// A node that does not say, or a client that may not ask, counts as no.
bool reports_storage_error(ServerSession& server) {
  protocol::DescribeLogDirsRequest request;
  request.topics.emplace();
  const auto response = server.call(request);
  return response.ok() && std::ranges::any_of(response->results, [](const auto& directory) {
           return directory.error_code == protocol::error::kKafkaStorageError;
         });
}

}  // namespace

RollCall::RollCall(const ClusterState& cluster, const ClientSecurity& security, Duration timeout) {
  const Deadline deadline(timeout);
  const std::vector<NodeState>& nodes = cluster.nodes;
  std::vector<Answer> answers(nodes.size(), Answer::kNotAsked);
  std::atomic<std::size_t> next = 0;
  const auto ask_remaining = [&] {
    for (std::size_t i = next++; i < nodes.size(); i = next++) {
      if (is_listed_as_active(nodes[i])) {
        answers[i] = ask(nodes[i], security, deadline);
      }
    }
  };
  // In parallel, so that a node that hangs does not use up the time of the others.
  std::vector<std::thread> threads(std::min(nodes.size(), kThreadsMax));
  for (std::thread& thread : threads) {
    thread = std::thread(ask_remaining);
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    answers_[nodes[i].id] = answers[i];
  }
}

RollCall::Answer RollCall::ask(const NodeState& node, const ClientSecurity& security,
                               const Deadline& deadline) {
  const auto session = ServerSession::open(node.address, security, deadline.left());
  if (!session.ok()) {
    return Answer::kNone;
  }
  if (check_controller_contact(**session).ok()) {
    return reports_storage_error(**session) ? Answer::kStorageError : Answer::kConfirmed;
  }
  return (*session)->is_usable() ? Answer::kNoController : Answer::kNone;
}

void RollCall::add_to(ClusterState& cluster) const {
  for (NodeState& node : cluster.nodes) {
    if (!is_listed_as_active(node)) {
      continue;
    }
    const auto found = answers_.find(node.id);
    const Answer answer = found == answers_.end() ? Answer::kNotAsked : found->second;
    const auto shares_address = [&node](const NodeState& other) {
      return other.id != node.id && other.address == node.address && is_listed_as_active(other);
    };
    if (answer == Answer::kNone) {
      node.is_reachable = false;
    } else if (answer == Answer::kNoController) {
      node.problem = "answers, but has not registered or is cut off from the controller";
    } else if (answer == Answer::kStorageError) {
      node.problem = "has a full or failed disk";
    } else if (answer == Answer::kNotAsked) {
      node.problem = "has only just become active";
    } else if (std::ranges::any_of(cluster.nodes, shares_address)) {
      node.problem = "has the same address as another node";
    }
  }
}

}  // namespace weir::log::admin

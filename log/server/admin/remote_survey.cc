#include "log/server/admin/group_queries.h"
#include "log/server/admin/node_connections.h"
#include "log/server/admin/partition_queries.h"
#include "log/server/admin/queries.h"
#include "log/server/admin/usage_query.h"

#include <weir/log/internal/log_survey.h>

#include <fmt/format.h>

#include <atomic>

namespace weir::log::admin {
namespace {

// The live brokers.
struct BrokerDirectory {
  std::map<std::int32_t, std::string> addresses;
  std::int32_t controller = -1;  // meaningful only for a cluster without a metadata quorum
};

Result<BrokerDirectory> query_brokers(ServerSession& server) {
  protocol::MetadataRequest request;
  request.topics.emplace();
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  BrokerDirectory brokers{{}, response.controller_id};
  for (const auto& broker : response.brokers) {
    brokers.addresses[broker.node_id] = host_and_port(broker.host, broker.port);
  }
  if (brokers.addresses.empty()) {
    return Error(Errc::kUnavailable, "it knows no live node yet");
  }
  return brokers;
}

// Calls `work(i)` for each i below `count`, so that a node that hangs does not delay the others.
void for_each_in_parallel(std::size_t count, const std::function<void(std::size_t)>& work) {
  constexpr std::size_t kThreadsMax = 32;
  std::atomic<std::size_t> next = 0;
  const auto run = [&] {
    for (std::size_t i = next++; i < count; i = next++) {
      work(i);
    }
  };
  std::vector<std::future<void>> helpers;
  for (std::size_t i = 1; i < std::min(count, kThreadsMax); ++i) {
    helpers.push_back(std::async(std::launch::async, run));
  }
  run();
}

// What a node says about the cluster. It has answered, even if the result is an error.
Result<ClusterState> query_node_view(ServerSession& server, std::int32_t fallback_controller) {
  server.set_timeout(NodeConnections::kAnswerTimeout);
  Result<ClusterState> view = query_cluster(server);
  if (!view.ok() && view.error().code() == Errc::kTimedOut) {
    return Error(Errc::kUnavailable, "the controller did not respond in time");
  }
  if (view.ok() && server.version_of(protocol::DescribeQuorumRequest::kInfo) < 0) {
    view->controller = fallback_controller;
  }
  return view;
}

// The nodes that a server knows of, without asking the controller.
Result<ClusterState> query_registered_nodes(ServerSession& server, const std::string& problem) {
  WEIR_TRY_ASSIGN(const auto response,
                  server.call(protocol::DescribeClusterRequest{.include_fenced_brokers = true}));
  WEIR_TRY(check_code(response.error_code, response.error_message, "describe the cluster"));
  ClusterState cluster{.cluster_id = response.cluster_id, .quorum_problem = problem};
  for (const auto& broker : response.brokers) {
    cluster.nodes.push_back({broker.broker_id,
                             broker.port < 0 ? "" : host_and_port(broker.host, broker.port),
                             broker.rack.value_or(""), broker.is_fenced});
  }
  std::ranges::sort(cluster.nodes, {}, &NodeState::id);
  return cluster;
}

using NodeViews = LogSurvey::ByNode<Result<ClusterState>>;

// A node that has just started does not know of its own shutdown.
bool is_restarting(const NodeViews& views, std::int32_t id) {
  return std::ranges::any_of(views, [id](const auto& view) {
    return view.second.ok() && view.second->ok() &&
           std::ranges::any_of((**view.second).nodes, [id](const NodeState& node) {
             return node.id == id && node.is_restarting;
           });
  });
}

void add_contact(const NodeViews& views, ClusterState& cluster) {
  for (NodeState& node : cluster.nodes) {
    node.is_restarting = is_restarting(views, node.id);
    const auto found = views.find(node.id);
    if (found == views.end() || node.is_fenced) {
      continue;
    }
    if (!found->second.ok() || cluster.controller < 0) {
      node.is_reachable = found->second.ok();
    } else if (!found->second->ok() || (**found->second).controller < 0) {
      node.problem = "answers, but has not registered or is cut off from the controller";
    }
  }
}

class RemoteSurvey final : public LogSurvey {
 public:
  RemoteSurvey(const kafka::ClientConfig& config, ClientSecurity security)
      : bootstrap_(bootstrap_addresses(config.bootstrap_servers)),
        unix_socket_(config.unix_socket),
        connections_(std::move(security), config.unix_socket) {}

  Result<ClusterState> cluster() override {
    WEIR_TRY_ASSIGN(const BrokerDirectory known, brokers());
    const NodeViews views = ask_nodes<Result<ClusterState>>(
        known, ids_of(known), [&](std::int32_t, ServerSession& server) {
          return Result<Result<ClusterState>>(query_node_view(server, known.controller));
        });
    Result<ClusterState> best = Error(Errc::kUnavailable, "no node responded in time");
    const auto rank = [](const ClusterState& view) {
      return std::tuple(view.controller >= 0, view.controller_epoch, view.nodes.size());
    };
    for (const auto& [id, view] : views) {
      if (view.ok() && (!best.ok() || (view->ok() && rank(**view) > rank(*best)))) {
        best = *view;
        prefer(known.addresses.at(id));
      }
    }
    if (!best.ok() && best.error().code() == Errc::kUnavailable) {
      const std::string problem = best.error().message();
      best = ask_any<ClusterState>(
          [&](ServerSession& server) { return query_registered_nodes(server, problem); });
    }
    WEIR_TRY(best.status());
    add_contact(views, *best);
    if (!unix_socket_.empty() && best->nodes.size() == 1) {
      best->nodes.front().address = unix_socket_;
    }
    return best;
  }

  Result<std::vector<PartitionState>> partitions(const std::string& topic) override {
    return ask_any<std::vector<PartitionState>>([&](ServerSession& server) {
      auto states = query_partitions(server, topic);
      if (states.ok()) {
        refresh_brokers(server).status().ignore("they are asked for again when needed");
      }
      return states;
    });
  }

  Result<std::vector<TopicSetting>> topic_settings(const std::string& topic) override {
    return ask_any<std::vector<TopicSetting>>(
        [&](ServerSession& server) { return query_topic_settings(server, topic); });
  }

  std::vector<Result<Offset>> offsets(Partitions states, SurveyedOffset which) override {
    std::vector<Result<Offset>> results(states.size(),
                                        Error(Errc::kUnavailable, "it has no leader"));
    const Shares shares = share_out(states, [](const auto* state) { return state->leader; });
    auto answers = ask_shares<std::vector<Result<Offset>>>(
        shares, [&](std::int32_t node, ServerSession& server) {
          return query_offsets(server, select(states, shares.at(node)), which);
        });
    for (auto& [node, answer] : answers) {
      const std::vector<std::size_t>& share = shares.at(node);
      for (std::size_t i = 0; i < share.size(); ++i) {
        results[share[i]] = answer.ok() ? std::move((*answer)[i]) : Result<Offset>(answer.error());
      }
    }
    return results;
  }

  ByNode<ServerUsage> usage() override {
    return ask_all<ServerUsage>(
        [](std::int32_t, ServerSession& server) { return query_usage(server); });
  }

  Result<GroupListing> list_groups() override {
    WEIR_TRY(brokers().status());
    auto answers = ask_all<std::vector<SurveyedGroup>>(
        [](std::int32_t, ServerSession& server) { return query_group_list(server); });
    GroupListing listing;
    for (auto& [node, answer] : answers) {
      if (!answer.ok()) {
        listing.problems.push_back(answer.error().message());
        continue;
      }
      for (SurveyedGroup& group : *answer) {
        group.coordinator = node;
        listing.groups.push_back(std::move(group));
      }
    }
    const auto id_of = [](const SurveyedGroup& group) -> const std::string& {
      return group.description.group_id;
    };
    std::ranges::sort(listing.groups, {}, id_of);
    // Two nodes list a group while it moves between them.
    const auto repeated = std::ranges::unique(listing.groups, {}, id_of);
    listing.groups.erase(repeated.begin(), repeated.end());
    return listing;
  }

  void describe_groups(std::span<SurveyedGroup> groups) override {
    const Shares shares = share_out(groups, [](const auto& group) { return group.coordinator; });
    const auto answers =
        ask_shares<bool>(shares, [&](std::int32_t node, ServerSession& server) -> Result<bool> {
          std::vector<SurveyedGroup*> own;
          for (const std::size_t i : shares.at(node)) {
            own.push_back(&groups[i]);
          }
          WEIR_TRY(query_group_details(server, own));
          return true;
        });
    for (SurveyedGroup& group : groups) {
      if (const auto found = answers.find(group.coordinator);
          found != answers.end() && !found->second.ok()) {
        group.failure = found->second.status();
      }
    }
  }

  std::vector<std::optional<NextRecord>> next_records(std::span<const ReadPosition> positions,
                                                      IsolationLevel isolation,
                                                      MonotonicTime deadline) override {
    using Records = std::vector<std::optional<NextRecord>>;
    const Shares shares = share_out(positions, [](const auto& at) { return at.partition->leader; });
    const auto answers = ask_shares<Records>(shares, [&](std::int32_t node, ServerSession& server) {
      return Result<Records>(
          query_next_records(server, select(positions, shares.at(node)), isolation, deadline));
    });
    Records results(positions.size());
    for (const auto& [node, answer] : answers) {
      for (std::size_t i = 0; answer.ok() && i < answer->size(); ++i) {
        results[shares.at(node)[i]] = (*answer)[i];
      }
    }
    return results;
  }

 private:
  // For each node, the positions of the items that it is asked about.
  using Shares = std::map<std::int32_t, std::vector<std::size_t>>;
  template <class T>
  using NodeQuery = std::function<Result<T>(std::int32_t, ServerSession&)>;

  template <class Items, class NodeOf>
  static Shares share_out(const Items& items, const NodeOf& node_of) {
    Shares shares;
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (const std::int32_t node = node_of(items[i]); node >= 0) {
        shares[node].push_back(i);
      }
    }
    return shares;
  }

  template <class T>
  static std::vector<T> select(std::span<const T> items, const std::vector<std::size_t>& share) {
    std::vector<T> selected;
    selected.reserve(share.size());
    for (const std::size_t i : share) {
      selected.push_back(items[i]);
    }
    return selected;
  }

  static Shares ids_of(const BrokerDirectory& known) {
    Shares all;
    for (const auto& [id, address] : known.addresses) {
      all.try_emplace(id);
    }
    return all;
  }

  template <class T>
  Result<T> ask(const std::string& address, const std::function<Result<T>(ServerSession&)>& query) {
    std::optional<Result<T>> answer;
    WEIR_TRY(connections_.with_server(
        address, [&](ServerSession& server) { return answer.emplace(query(server)).status(); }));
    return *std::move(answer);
  }

  template <class T>
  ByNode<T> ask_nodes(const BrokerDirectory& known, const Shares& nodes,
                      const NodeQuery<T>& query) {
    ByNode<T> answers;
    std::vector<std::pair<std::int32_t, Result<T>*>> slots;
    for (const auto& [id, share] : nodes) {
      const Error absent(Errc::kUnavailable, fmt::format("node {} is not live", id));
      Result<T>& slot = answers.emplace(id, absent).first->second;
      if (known.addresses.contains(id)) {
        slots.emplace_back(id, &slot);
      }
    }
    for_each_in_parallel(slots.size(), [&](std::size_t i) {
      const std::int32_t id = slots[i].first;
      Result<T> answer =
          ask<T>(known.addresses.at(id), [&](ServerSession& server) { return query(id, server); });
      *slots[i].second =
          answer.ok()
              ? std::move(answer)
              : Result<T>(std::move(answer).error().with_context(fmt::format("node {}", id)));
    });
    return answers;
  }

  template <class T>
  ByNode<T> ask_shares(const Shares& shares, const NodeQuery<T>& query) {
    const Result<BrokerDirectory> known = shares.empty() ? BrokerDirectory() : brokers();
    return ask_nodes<T>(known.ok() ? *known : BrokerDirectory(), shares, query);
  }

  template <class T>
  ByNode<T> ask_all(const NodeQuery<T>& query) {
    const Result<BrokerDirectory> known = brokers();
    return known.ok() ? ask_nodes<T>(*known, ids_of(*known), query) : ByNode<T>();
  }

  // Tries the servers until one is able to answer.
  template <class T>
  Result<T> ask_any(const std::function<Result<T>(ServerSession&)>& query) {
    Result<T> answer = Error(Errc::kTimedOut, "no server responded in time");
    const Deadline deadline(4 * NodeConnections::kAnswerTimeout);
    for (const std::string& address : candidates()) {
      if (deadline.expired()) {
        break;
      }
      answer = ask<T>(address, query);
      const Errc code = answer.ok() ? Errc::kInternal : answer.error().code();
      if (code != Errc::kUnavailable && code != Errc::kTimedOut) {
        prefer(address);
        break;
      }
      answer = std::move(answer).error().with_context(
          "cannot use the server at " + (unix_socket_.empty() ? address : unix_socket_));
    }
    return answer;
  }

  std::vector<std::string> candidates() {
    const MutexLock lock(mutex_);
    std::vector<std::string> all = bootstrap_;
    for (const auto& [id, address] : brokers_.addresses) {
      if (unix_socket_.empty() && std::ranges::count(bootstrap_, address) == 0) {
        all.push_back(address);
      }
    }
    if (const auto found = std::ranges::find(all, preferred_); found != all.end()) {
      std::rotate(all.begin(), found, all.end());
    }
    return all;
  }

  void prefer(const std::string& address) {
    const MutexLock lock(mutex_);
    preferred_ = address;
  }

  Result<BrokerDirectory> refresh_brokers(ServerSession& server) {
    WEIR_TRY_ASSIGN(BrokerDirectory found, query_brokers(server));
    const MutexLock lock(mutex_);
    brokers_ = found;
    are_brokers_fresh_ = Deadline(std::chrono::milliseconds(500));
    return found;
  }

  Result<BrokerDirectory> brokers() {
    {
      const MutexLock lock(mutex_);
      if (!are_brokers_fresh_.expired()) {
        return brokers_;
      }
    }
    return ask_any<BrokerDirectory>(
        [this](ServerSession& server) { return refresh_brokers(server); });
  }

  const std::vector<std::string> bootstrap_;
  const std::string unix_socket_;
  NodeConnections connections_;
  Mutex mutex_;
  std::string preferred_ WEIR_GUARDED_BY(mutex_);
  BrokerDirectory brokers_ WEIR_GUARDED_BY(mutex_);
  Deadline are_brokers_fresh_ WEIR_GUARDED_BY(mutex_){Duration::zero()};
};

}  // namespace
}  // namespace weir::log::admin

namespace weir::log {

Result<std::unique_ptr<LogSurvey>> LogSurvey::of_servers(const std::string& bootstrap_servers,
                                                         const KafkaOptions& options) {
  WEIR_TRY_ASSIGN(const auto config, kafka::ClientConfig::parse(bootstrap_servers, options));
  WEIR_TRY_ASSIGN(auto security, admin::ClientSecurity::of(config));
  return std::unique_ptr<LogSurvey>(
      std::make_unique<admin::RemoteSurvey>(config, std::move(security)));
}

}  // namespace weir::log

#include "log/server/shared/running_node.h"

#include "log/server/shared/bootstrap_file.h"
#include "log/server/socket/served_log_settings.h"
#include "log/storage/partition/notifier.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr int kSessionsForHandOver = 5;
constexpr Duration kClientDrainTimeout = std::chrono::seconds(1);
constexpr Duration kDefaultsRetryDelay = std::chrono::milliseconds(500);

void warn_about_listeners(const ServerConfig& config) {
  const ListenerConfig& first = config.listeners.front();
  if (first.address.is_loopback() && !config.node->transport.address.is_loopback()) {
    WEIR_WARN(
        "the first listener is on loopback, so clients on other machines, including those of other "
        "nodes, cannot reach this node; listen on {} instead",
        config.node->config.node_endpoint.host);
  }
  const NodeSecurityOptions& security = config.node->transport.security;
  if (config.broker.authorizes && !security.tls && !security.sasl) {
    WEIR_WARN(
        "nodes do not authenticate, so anyone who reaches the node address can bypass the ACLs; "
        "set security.inter.broker.protocol");
  }
}

}  // namespace

Result<std::unique_ptr<RunningNode>> RunningNode::start(
    const std::string& path, const SharedLogOptions& options,
    std::function<void(const Error&)> on_failure) {
  WEIR_TRY_ASSIGN(ServerConfig config, ServerConfig::parse(options.server, options.cluster));
  EmbeddedLogOptions log = options.log;
  log.seed = 0;  // the incarnation id comes from it, and must differ at every start
  const Membership membership{options.cluster.cluster_id, options.cluster.node_id};
  std::unique_ptr<RunningNode> node(new RunningNode());
  WEIR_TRY_ASSIGN(node->directory_, MaintainedDirectory::open(path, log, membership));
  if (Status started = node->start_parts(membership, std::move(config), std::move(on_failure));
      !started.ok()) {
    node->stop().ignore("the first error is the cause");
    return std::move(started).error();
  }
  return node;
}

Status RunningNode::start_parts(const Membership& membership, ServerConfig config,
                                std::function<void(const Error&)> on_failure) {
  warn_about_listeners(config);
  LogDirectory& directory = directory_->directory();
  adopt_log_settings(directory, directory_->options(), config);
  NodeSetup setup = *config.node;
  WEIR_TRY_ASSIGN(transport_, TcpTransport::open(setup.transport, directory.clock()));
  if (!transport_->principal().empty()) {
    config.broker.super_users.push_back(transport_->principal());  // for this process's clients
  }
  WEIR_TRY_ASSIGN(server_, SocketServer::bind(directory, std::move(config)));
  setup.config.client_endpoints = server_->endpoints(setup.config.node_endpoint.host);
  access_ = {.cluster_id = membership.cluster_id,
             .bootstrap_servers = setup.config.client_endpoints.front().address(),
             .kafka_options = {.properties = std::move(setup.client_properties)}};
  // With a full disk the node still starts, so that topics can be deleted.
  if (const Status written = write_bootstrap_file(directory.layout().root, access_);
      !written.ok()) {
    WEIR_WARN("other processes need --bootstrap-server to use this node: {}",
              written.error().message());
  }
  node_ = std::make_unique<ClusterNode>(directory,
                                        ClusterNode::Ports{.transport = *transport_,
                                                           .control = *control_,
                                                           .replication = *replication_,
                                                           .coordination = *coordination_,
                                                           .maintenance = *maintenance_,
                                                           .on_failure = std::move(on_failure)},
                                        std::move(setup.config));
  store_topic_defaults(*node_, /*has_warned=*/false);
  return server_->serve(node_.get(), [this] { return health_problems(); });
}

// Like the node's registration, it is repeated for as long as the node runs.
void RunningNode::store_topic_defaults(ClusterNode& node, bool has_warned) {
  const TopicDefaultsChange& change = directory_->given_defaults();
  if (change.set.empty() && change.remove.empty()) {
    return;
  }
  const auto on_result = [this, &node, has_warned](const ControllerResult& result) {
    if (result.ok()) {
      directory_->note_defaults_stored();
      return;
    }
    const bool warns = !has_warned && result.code != protocol::error::kRequestTimedOut;
    if (warns) {
      WEIR_WARN(
          "the controller refuses this node's topic defaults, so they do not apply and the node "
          "does not clean its logs: {}; upgrade all nodes to this release",
          result.message);
    }
    node.context().control.post_after(
        kDefaultsRetryDelay,
        [this, &node, warned = has_warned || warns] { store_topic_defaults(node, warned); });
  };
  node.controller().alter_topic(std::string(kAllTopics), change.set, change.remove, {}, on_result);
}

std::string RunningNode::health_problems() const {
  if (const std::string awaited = waits_for(); !awaited.empty()) {
    return fmt::format("the node is waiting for {}\n", awaited);
  }
  const NodeContext& context = node_->context();
  if (!context.lease->has_lapsed(context.clock.monotonic())) {
    return {};
  }
  const std::string problems = transport_->problems();
  return fmt::format(
      "the node has lost contact with the controller, which needs a majority of the voters{}{}\n",
      problems.empty() ? "" : "; ", problems);
}

std::string RunningNode::waits_for() const {
  if (node_->is_ready()) {
    return {};
  }
  const std::size_t recorded = node_->voter_ids().size();
  const std::size_t voters = recorded > 0 ? recorded : node_->context().config.voters.size();
  const std::string problems = transport_->problems();
  return fmt::format("a controller to admit it, which needs {} of the {} voters{}{}",
                     (voters / 2) + 1, voters, problems.empty() ? "" : "; ", problems);
}

std::string RunningNode::clients_wait_for() const {
  if (std::string awaited = waits_for(); !awaited.empty()) {
    return awaited;
  }
  if (directory_->awaits_defaults()) {
    return "the controller to store its topic defaults";
  }
  const auto needed =
      static_cast<std::size_t>(node_->context().config.default_replication_factor());
  const std::size_t registered = directory_->directory().metadata().read(
      [](const MetadataImage& image) { return image.brokers().size(); });
  return registered >= needed
             ? std::string()
             : fmt::format("the {} nodes of default.replication.factor, of which {} have joined",
                           needed, registered);
}

void RunningNode::hand_over() {
  const auto done = std::make_shared<Notifier>();
  node_->shut_down([done] { done->notify(); });
  done->wait(0, kSessionsForHandOver * node_->context().config.session_timeout);
  if (done->generation() == 0) {
    WEIR_WARN("the controlled shutdown timed out; the other nodes will elect new leaders");
  }
  server_->drain(kClientDrainTimeout);
}

Status RunningNode::stop() {
  server_.reset();
  node_.reset();
  transport_.reset();
  remove_bootstrap_file(directory_->directory().layout().root);
  return directory_->close();
}

}  // namespace weir::log

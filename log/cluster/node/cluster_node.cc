#include "log/cluster/node/cluster_node.h"

#include <weir/runtime/rng.h>

#include <utility>

namespace weir::log {
namespace {

Peer identity_of(const LogDirectory& directory, const NodeConfig& config) {
  constexpr std::uint64_t kSalt = 0x6e6f6465;  // the directory draws its own ids from this seed
  return {directory.node_id(), directory.directory_id(),
          Rng(directory.options().seed ^ kSalt).uuid(), config.node_endpoint.address()};
}

}  // namespace

ClusterNode::ClusterNode(LogDirectory& directory, Ports ports, NodeConfig config)
    : ports_(std::move(ports)),
      messenger_(ports_.transport, identity_of(directory, config)),
      context_{.config = std::move(config),
               .directory = directory,
               .clock = directory.clock(),
               .messenger = messenger_,
               .control = TaskQueue(ports_.control),
               .replication = TaskQueue(ports_.replication),
               .coordination = TaskQueue(ports_.coordination),
               .maintenance = TaskQueue(ports_.maintenance),
               .seed = directory.options().seed + 1,
               .fail = [this](const Error& cause) { fail(cause); }},
      quorum_(context_,
              {.on_applied = [this](MetadataDelta delta) { on_applied(std::move(delta)); },
               .on_leadership = [this] { on_leadership(); }}),
      controller_service_(context_, quorum_),
      controller_client_(context_, quorum_),
      lifecycle_(context_, quorum_),
      replicas_(context_, controller_client_,
                [this](const std::vector<TopicPartition>& unfit) {
                  context_.control.post([this, unfit] { lifecycle_.set_unfit(unfit); });
                }),
      coordinators_(context_, controller_client_, replicas_) {
  context_.replication.post([this] { replicas_.start(); });
  context_.coordination.post([this] { coordinators_.start(); });
  context_.control.post([this] { start_parts(); });
  context_.maintenance.post([this] { delete_leftovers(); });
}

ClusterNode::~ClusterNode() {
  context_.control.stop();
  context_.replication.stop();
  context_.coordination.stop();
  context_.maintenance.stop();
  ports_.transport.stop();
  replicas_.close();
}

void ClusterNode::start_parts() {
  ports_.transport.start(
      messenger_.self(),
      {.on_message = [this](const Peer& from, std::int16_t type,
                            SharedSlice body) { messenger_.dispatch(from, type, std::move(body)); },
       .on_refused = [this](const Error& cause) { fail(cause); }});
  // First, because the quorum finds out which recorded addresses are outdated.
  if (const Status started = quorum_.start(); !started.ok()) {
    fail(started.error());
    return;
  }
  distribute(context_.directory.metadata_store().everything());
  for (const auto& [id, endpoint] : context_.config.voters) {
    messenger_.set_address(id, endpoint.address());
  }
  controller_service_.start();
  lifecycle_.start();
  // A node that cannot write must not stay in the ISRs, so it stops, as a Kafka broker does.
  context_.control.every(context_.config.heartbeat_interval, [this] {
    const Status writable = context_.directory.write_status();
    if (!writable.ok() && writable.error().code() == Errc::kIo) {
      fail(writable.error());
    }
  });
}

// One per task, so that other maintenance has its turn.
void ClusterNode::delete_leftovers() {
  if (context_.directory.metadata_store().delete_next_leftover()) {
    context_.maintenance.post([this] { delete_leftovers(); });
  } else {
    context_.maintenance.post_after(context_.config.heartbeat_interval,
                                    [this] { delete_leftovers(); });
  }
}

void ClusterNode::on_applied(MetadataDelta delta) {
  distribute(std::move(delta));
  controller_service_.on_applied();
  controller_client_.on_applied();
  lifecycle_.on_applied();
}

void ClusterNode::on_leadership() {
  controller_service_.on_leadership();
  controller_client_.on_leadership();
  lifecycle_.on_leadership();
}

void ClusterNode::distribute(MetadataDelta delta) {
  if (delta.brokers) {
    note_brokers(*delta.brokers);
  }
  context_.replication.post([this, shared = std::make_shared<MetadataDelta>(std::move(delta))] {
    replicas_.apply(*shared);
    context_.coordination.post([this, shared] { coordinators_.apply(*shared); });
  });
}

void ClusterNode::note_brokers(const std::map<NodeId, BrokerImage>& brokers) {
  for (const auto& [id, broker] : brokers) {
    if (!broker.endpoints.empty() && broker.endpoints.back().name == kNodeListenerName) {
      messenger_.set_address(id, broker.endpoints.back().address());
    }
  }
  const auto own = brokers.find(context_.id());
  const bool is_registered =
      own != brokers.end() && own->second.incarnation_id == messenger_.self().incarnation;
  if (is_registered) {
    ports_.transport.set_established();
  }
  is_ready_ = is_registered && !own->second.fenced;
  if (is_ready_) {  // otherwise the changes may be old ones
    for (const auto& [id, broker] : brokers) {
      restarts_.observe(broker, context_.clock.monotonic());
    }
  }
}

void ClusterNode::shut_down(std::function<void()> done) {
  context_.control.post([this, then = std::move(done)] { lifecycle_.shut_down(then); });
}

void ClusterNode::collect(std::vector<MetricSample>& samples) const {
  controller_service_.collect(samples);
  replicas_.collect(samples);
}

void ClusterNode::fail(const Error& cause) {
  if (!has_failed_.exchange(true)) {
    ports_.on_failure(cause);
  }
}

}  // namespace weir::log

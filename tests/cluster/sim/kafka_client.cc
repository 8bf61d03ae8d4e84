#include "tests/cluster/sim/kafka_client.h"

#include <weir/runtime/crc32c.h>

namespace weir::log::sim {

void KafkaClient::send(NodeId node, const protocol::MessageInfo& api, const std::string& body,
                       Duration timeout, RawDone done) {
  if (node == kNoNode) {
    simulation().after(us(1), [then = std::move(done)] { then(nullptr); });
    return;
  }
  Link& current = links_[node];
  if (current == nullptr || current->is_closed) {
    current = std::make_shared<Connection>(Connection{.node = node});
  }
  const Link link = current;
  const std::int32_t id = ++last_id_;
  link->waiting.emplace(id, std::move(done));
  simulation().after(timeout, [link, id] {
    if (link->waiting.contains(id)) {
      close(link);
    }
  });
  link->is_stalled = link->is_stalled || simulation().percent(clients_.loss_percent);
  if (link->is_stalled) {
    return;
  }
  protocol::WireWriter header(0, false);
  header.write(api.key);
  header.write(api.version_max);
  header.write(id);
  header.write(std::string("sim"));
  const std::string tags(api.is_flexible(api.version_max) ? 1 : 0, '\0');
  const SharedBytes bytes = SharedBytes::copy_of(header.to_string() + tags + body);
  if (link->accepted && delays_.keys.contains(api.key) && simulation().percent(delays_.percent)) {
    link->is_stalled = true;
    arrive_late(link, bytes, timeout + simulation().between(us(1), 10 * clients_.pause));
    return;
  }
  link->last_arrival =
      std::max(link->last_arrival, simulation().now() + simulation().between(us(50), us(500)));
  simulation().after(link->last_arrival - simulation().now(), [this, link, bytes] {
    arrive(link, protocol::parse_request({bytes, bytes.view()}).value());
  });
}

void KafkaClient::arrive_late(const Link& link, const SharedBytes& frame, Duration delay) {
  simulation().after(delay, [this, original = *link, frame] {
    const Connection& used = delays_.shares_connections ? *links_.at(original.node) : original;
    SimNode& node = clients_.cluster.node(used.node);
    if (used.accepted && node.is_up() && used.life == node.life()) {
      simulation().count("delayed requests");
      used.accepted->submit(protocol::parse_request({frame, frame.view()}).value(),
                            [](const Reply& /*nobody waits*/) {});
    }
  });
}

void KafkaClient::arrive(const Link& link, protocol::RequestFrame frame) {
  SimNode& node = clients_.cluster.node(link->node);
  if (link->is_closed || !node.is_up() || (link->accepted && link->life != node.life())) {
    close(link);
    return;
  }
  if (!link->accepted) {
    link->life = node.life();
    link->accepted = node.broker().connect({.host = "client.invalid", .listener = "PLAINTEXT"});
  }
  const std::int32_t id = frame.correlation_id;
  const bool has_tags = frame.api->is_flexible(frame.version);
  link->accepted->submit(
      std::move(frame), [this, &node, weak = std::weak_ptr(link), id, has_tags](Reply reply) {
        if (node.is_alive() && !simulation().percent(clients_.loss_percent)) {
          simulation().after(us(200), [this, weak, id, has_tags, sent = std::move(reply)] {
            if (const Link open = weak.lock()) {
              receive(open, id, has_tags, sent);
            }
          });
        }
      });
}

void KafkaClient::receive(const Link& link, std::int32_t id, bool has_tags, const Reply& reply) {
  if (!reply.close_reason.empty()) {
    close(link);
    return;
  }
  const auto waiting = link->waiting.extract(id);
  if (waiting && reply.frame.empty()) {
    waiting.mapped()(nullptr);
  } else if (waiting) {
    SharedSlice body = join_slices(reply.frame);
    simulation().mix(crc32c(body.bytes));
    body.bytes.remove_prefix(has_tags ? 9 : 8);
    waiting.mapped()(&body);
  }
}

void KafkaClient::close(const Link& link) {
  link->is_closed = true;
  link->accepted.reset();
  for (const auto& [id, done] : std::exchange(link->waiting, {})) {
    done(nullptr);
  }
}

void KafkaClient::refresh(const std::string& topic, Simulation::Action then) {
  simulation().after(backoff(), [this, topic, next = std::move(then)] {
    protocol::MetadataRequest request{.allow_auto_topic_creation = false};
    request.topics.emplace().push_back({.name = topic});
    call(any_node(), request, [this, topic, next](const protocol::MetadataResponse* response) {
      if (response != nullptr && !response->topics.empty()) {
        for (const auto& partition : response->topics[0].partitions) {
          routes_[{topic, PartitionId(partition.partition_index)}] = {
              partition.leader_id, partition.leader_epoch, partition.replica_nodes,
              response->topics[0].topic_id};
        }
      }
      next();
    });
  });
}

void KafkaClient::find_coordinator(std::int8_t type, const std::string& key,
                                   std::function<void(NodeId)> then) {
  simulation().after(backoff(), [this, type, key, next = std::move(then)] {
    call(any_node(), protocol::FindCoordinatorRequest{.key_type = type, .coordinator_keys = {key}},
         [next](const protocol::FindCoordinatorResponse* response) {
           const bool is_found =
               response != nullptr && response->coordinators.at(0).error_code == 0;
           next(is_found ? response->coordinators[0].node_id : kNoNode);
         });
  });
}

}  // namespace weir::log::sim

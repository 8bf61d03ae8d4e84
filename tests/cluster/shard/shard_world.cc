#include "tests/cluster/shard/shard_world.h"

#include "tests/support/succeeds.h"

#include <weir/runtime/rng.h>

namespace weir::log::shard_test {

ShardWorld::Node::Node(ShardWorld& owner, NodeId id)
    : world(owner),
      messenger(*this, {id, {}, Rng(static_cast<std::uint64_t>(id) + 100).uuid(), ""}),
      shards({owner.queue, owner.clock, messenger, metadata, owner.options,
              static_cast<std::uint64_t>(id),
              [this](const TopicPartition& name) { return view(name); },
              [](std::string_view /*topic*/) {},
              [](const TopicPartition& /*name*/, Offset /*before*/) {}},
             [&owner](const std::function<void(ProducerId, std::int32_t)>& done) {
               owner.producer_ids_given += 2;
               done(ProducerId(owner.producer_ids_given - 2), 2);
             }) {
  shards.start();
}

void ShardWorld::Node::send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) {
  world.sent.push_back({messenger.self().id, to, type, join_slices(body)});
}

Result<std::shared_ptr<ReplicaView>> ShardWorld::Node::view(const TopicPartition& name) {
  const auto found = views.find(name.topic);
  if (found == views.end()) {
    return Error(Errc::kClosed, "not the leader");
  }
  return std::shared_ptr<ReplicaView>(found->second);
}

ShardWorld::ShardWorld() {
  options.groups.groups.initial_delay_ms = 0;
  for (const NodeId id : {0, 1}) {
    nodes[id] = std::make_unique<Node>(*this, id);
  }
  create(state_topic, 0);
  create(offsets_topic, 1);
  create("orders", 1);
}

void ShardWorld::create(const std::string& topic, NodeId leader) {
  Partition::OpenOptions open;
  open.name = {topic, PartitionId(0)};
  open.topic_id = Rng(++topics_created).uuid();
  open.path = "log" + std::to_string(topics_created);
  open.replicated = true;
  logs[topic] = std::static_pointer_cast<ReplicaLog>(
      Partition::open({.files = files, .clock = clock, .durability = &durability}, open).value());
  epochs[topic] = LeaderEpoch(0);
  for (const auto& [id, node] : nodes) {
    ASSERT_TRUE(weir::testing::succeeds(node->metadata.apply(
        {TopicMetadataRecord{topic, open.topic_id},
         PartitionMetadataRecord{
             PartitionId(0), open.topic_id, {.replicas = {0, 1}, .isr = {0, 1}}}})));
  }
  elect(topic, leader);
}

void ShardWorld::remove(const std::string& topic) {
  const Uuid topic_id = logs.at(topic)->options().topic_id;
  for (const auto& [id, node] : nodes) {
    ASSERT_TRUE(
        weir::testing::succeeds(node->metadata.apply({RemoveTopicMetadataRecord{topic_id}})));
    node->views.erase(topic);
    node->shards.apply({.end = {}, .removed = {{topic, topic_id}}, .changed = {}, .brokers = {}});
  }
  settle();
}

void ShardWorld::elect(const std::string& topic, NodeId leader, NodeId unaware) {
  const std::shared_ptr<ReplicaLog>& replica = logs.at(topic);
  const Uuid topic_id = replica->options().topic_id;
  const LeaderEpoch epoch = epochs[topic] = epochs[topic].next();
  for (const auto& [id, node] : nodes) {
    if (id != unaware && node->views.contains(topic)) {
      node->views.extract(topic).mapped()->end();
    }
  }
  ASSERT_TRUE(weir::testing::succeeds(replica->set_leader_epoch(epoch)));
  const auto changes = std::make_shared<ChangeQueue>(queue, [](const std::vector<ReplicaKey>&) {});
  nodes.at(leader)->views[topic] = std::make_shared<EpochView>(
      EpochView::Node{leader, clock, {}, std::make_shared<PeerTable>(), changes, lease},
      ReplicaKey{}, replica, epoch, EpochView::Role::kLeader,
      std::make_shared<RefusedBatches>(clock));
  MetadataDelta delta;
  delta.changed.push_back(
      {replica->options().name, topic_id, {.leader = leader, .leader_epoch = epoch}});
  for (const auto& [id, node] : nodes) {
    if (id != unaware) {
      ASSERT_TRUE(weir::testing::succeeds(
          node->metadata.apply({PartitionChangeMetadataRecord{PartitionId(0), topic_id, leader}})));
      node->shards.apply(delta);
    }
  }
  settle();
}

void ShardWorld::set_min_isr(const std::string& topic, NodeId leader, std::size_t min_isr) {
  nodes.at(leader)->views.at(topic)->set_in_sync(
      LeaderState({.self = leader}, {.replicas = {0, 1}, .isr = {leader}}, min_isr, Offset(0),
                  clock.monotonic()));
}

void ShardWorld::deliver(const Message& message) {
  nodes.at(message.to)
      ->messenger.dispatch(nodes.at(message.from)->messenger.self(), message.type, message.body);
}

void ShardWorld::settle() {
  executor.run_ready();
  do {
    for (; delivered < sent.size(); ++delivered) {
      if (!lost_types.contains(sent[delivered].type)) {
        deliver(sent[delivered]);
      }
    }
    for (const auto& [topic, replica] : logs) {
      if (!stalled.contains(topic)) {
        replica->advance_high_watermark(replica->offsets().log_end);
      }
    }
  } while (executor.run_ready() > 0);
}

void ShardWorld::pass(Duration time) {
  constexpr Duration kStep = std::chrono::milliseconds(100);
  for (Duration passed{}; passed < time; passed += kStep) {
    clock.advance(kStep);
    settle();
  }
}

Later<> ShardWorld::commit(NodeId node, std::int64_t offset, const GroupIdentity& who) {
  return ask([&](const auto& done) {
    at(node).groups().commit(who, {{orders, {Offset(offset), kNoLeaderEpoch, ""}}}, done);
  });
}

Later<FetchedOffsets> ShardWorld::fetch(NodeId node, bool require_stable) {
  return ask<FetchedOffsets>([&](const auto& done) {
    at(node).groups().fetch({"g", std::vector{orders}, require_stable}, done);
  });
}

std::int64_t ShardWorld::committed(NodeId node) {
  const Later<FetchedOffsets> reply = fetch(node);
  EXPECT_EQ(reply->code, protocol::error::kNone);
  const std::optional<CommittedOffset>& found = reply->value[orders].committed;
  return found ? found->offset.value() : -1;
}

}  // namespace weir::log::shard_test

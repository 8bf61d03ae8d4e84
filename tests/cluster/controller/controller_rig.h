#pragma once

#include "log/cluster/controller/cluster_controller.h"
#include "log/cluster/controller/partition_control.h"
#include "log/cluster/controller/reassignment.h"
#include "log/cluster/controller/topic_control.h"
#include "log/format/metadata/min_isr.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>

namespace weir::log::control {

inline void expect_valid_partition(const MetadataImage& image, const TopicImage& topic,
                                   const PartitionImage& partition) {
  EXPECT_EQ(among(partition.replicas, partition.isr).size(), partition.isr.size());
  EXPECT_EQ(among(partition.replicas, partition.elr).size(), partition.elr.size());
  EXPECT_EQ(partition.directories.size(), partition.replicas.size());
  EXPECT_TRUE(among(partition.isr, partition.elr).empty());
  EXPECT_TRUE(partition.leader == kNoNode ? partition.isr.empty()
                                          : has_node(partition.isr, partition.leader));
  EXPECT_TRUE(partition.isr.size() < min_isr_of(topic.config, partition) || partition.elr.empty());
  for (const NodeId node : partition.isr) {
    EXPECT_TRUE(image.broker(node)->is_active()) << "node " << node << " of " << topic.name;
  }
}

// A controller, its committed log and the nodes that talk to it.
struct ControllerRig {
  struct Node {
    Uuid directory;
    Uuid incarnation;
    std::int64_t sequence = 0;
  };

  explicit ControllerRig(ControllerSettings given = {}) : settings(std::move(given)) {
    fail_over(0);
  }

  ControllerState& state() const { return active->state(); }
  BrokerControl& brokers() const { return active->brokers(); }
  std::int64_t epoch_of(NodeId id) const { return state().image().broker_epoch(id); }
  PartitionImage partition(std::int32_t index = 0, const std::string& topic = "t") const {
    return *state().image().partition({topic, PartitionId(index)});
  }

  // Commits up to `limit` of the queued records, in their encoded form.
  void commit(std::size_t limit = SIZE_MAX) {
    while (state().queued() > 0 && limit > 0) {
      for (const MetadataRecord& record : state().next_batch()) {
        if (limit == 0) {
          return;
        }
        --limit;
        const MetadataRecord decoded = *decode_metadata_record(encode_metadata_record(record));
        before_record(decoded);
        ASSERT_TRUE(committed.apply(decoded).ok());
        log_end = log_end.next();
        after_record(decoded);
      }
      state().pop_batch(log_end);
    }
  }

  // A new controller takes over after `kept` more records are committed.
  void fail_over(std::size_t kept = SIZE_MAX) {
    if (active) {
      commit(kept);
    }
    log_end = log_end.next();  // the leader change
    settings.seed = rng.next();
    active = std::make_unique<ClusterController>(settings, committed, log_end, now);
  }

  // Of a new incarnation.
  Registration registration(NodeId id, bool was_clean = false) {
    Node& node = nodes[id];
    node = {node.directory.is_zero() ? rng.uuid() : node.directory, rng.uuid()};
    return {.node = {.broker_id = id,
                     .incarnation_id = node.incarnation,
                     .directory = node.directory,
                     .endpoints = {{std::string(kNodeListenerName), "node",
                                    static_cast<std::uint16_t>(id)}}},
            .replaced_broker_epoch = epoch_of(id),
            .clean_shutdown_epoch = was_clean ? epoch_of(id) : -1};
  }

  Heartbeat heartbeat_of(NodeId id, bool wants_shutdown = false) {
    return {id, epoch_of(id), nodes[id].sequence++, state().next_offset(), wants_shutdown};
  }
  Verdict beat(NodeId id, bool wants_shutdown = false) {
    return brokers().heartbeat(heartbeat_of(id, wants_shutdown), now);
  }

  void start(const NodeIds& ids, bool was_clean = false) {
    for (const NodeId id : ids) {
      EXPECT_EQ(brokers().register_node(registration(id, was_clean), now).message, "");
      beat(id);
    }
  }

  // Lets time pass while only `running` send heartbeats.
  void run(const NodeIds& running, Duration time = std::chrono::seconds(2)) {
    for (const MonotonicTime end = now + time; now < end;) {
      now += std::chrono::milliseconds(250);
      for (const NodeId id : running) {
        beat(id);
      }
      active->tick(now);
    }
  }

  void create(std::vector<NodeIds> assignment, TopicConfig config = {}, std::string name = "t") {
    EXPECT_EQ(create_topic(state(), {std::move(name), 1, std::move(config)}, rng.uuid(),
                           std::move(assignment))
                  .message,
              "");
  }

  IsrChange isr_change(const NodeIds& isr, std::int32_t index = 0,
                       const std::string& topic = "t") const {
    const PartitionImage current = partition(index, topic);
    IsrChange change{state().image().find(topic)->id,
                     PartitionId(index),
                     current.leader_epoch,
                     current.partition_epoch,
                     {}};
    for (const NodeId id : isr) {
      change.isr.push_back({id, epoch_of(id)});
    }
    return change;
  }
  std::int16_t set_isr(const NodeIds& isr) const {
    return alter_partition(state(), partition().leader, isr_change(isr)).code;
  }

  ControllerSettings settings;
  Rng rng{1};
  MonotonicTime now = {};
  MetadataImage committed;
  Offset log_end;
  std::unique_ptr<ClusterController> active;
  std::map<NodeId, Node> nodes;
  std::function<void(const MetadataRecord&)> before_record = [](const MetadataRecord&) {};
  std::function<void(const MetadataRecord&)> after_record = [](const MetadataRecord&) {};
};

// Three active nodes. At the end, every prefix of the log is checked.
struct ThreeNodes : ::testing::Test, ControllerRig {
  void SetUp() override { start({1, 2, 3}); }
  void TearDown() override {
    after_record = [this](const MetadataRecord& /*record*/) {
      for (const auto& [name, topic] : committed.topics()) {
        for (const PartitionImage& each : committed.partitions(topic.id)) {
          expect_valid_partition(committed, topic, each);
        }
      }
    };
    commit();
  }

  std::size_t unclean_elections() const {
    return static_cast<std::size_t>(
        std::ranges::count(state().take_notices(), Notice::Kind::kUncleanElection, &Notice::kind));
  }

  const TopicPartition first{"t", PartitionId(0)};
};

}  // namespace weir::log::control

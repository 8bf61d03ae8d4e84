#pragma once

#include "log/cluster/replica/replica_manager.h"
#include "log/format/metadata/config_records.h"
#include "log/format/record/batch_builder.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/rng.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::log::replica_fixture {

struct Message {
  NodeId from = kNoNode;
  NodeId to = kNoNode;
  std::int16_t type = 0;
  SharedSlice body;
};

// The replicas of one node. Its quorum never starts: the test is the controller.
struct Node final : Transport {
  Node(NodeId id, const Clock& clock, Executor& executor, Executor& maintenance,
       std::vector<Message>& network)
      : outbox(network),
        directory(*LogDirectory::open("/data", {.files = &files,
                                                .clock = &clock,
                                                .seed = static_cast<std::uint64_t>(id),
                                                .disk_reserve_bytes = 0,
                                                .membership = Membership{"test", id}})),
        messenger(*this,
                  {id, directory->directory_id(), Rng(static_cast<std::uint64_t>(id)).uuid(), ""}),
        context{.config = {},
                .directory = *directory,
                .clock = clock,
                .messenger = messenger,
                .control = TaskQueue(executor),
                .replication = TaskQueue(executor),
                .coordination = TaskQueue(executor),
                .maintenance = TaskQueue(maintenance),
                .seed = 1,
                .fail = [](const Error& cause) { ADD_FAILURE() << cause.to_string(); }},
        quorum(context, {}),
        controller(context, quorum),
        replicas(context, controller,
                 [this](std::vector<TopicPartition> names) { unfit = std::move(names); }) {
    replicas.start();
  }
  ~Node() override {
    context.control.stop();
    context.replication.stop();
    context.maintenance.stop();
    replicas.close();
    files.hold_submits(false);
    files.run_submitted();
  }

  void start(Peer /*self*/, Receiver /*receiver*/) override {}
  void stop() override {}
  void set_address(NodeId /*node*/, const std::string& /*address*/) override {}
  void set_established() override {}
  void set_formation(const Uuid& /*formation*/) override {}
  void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) override {
    outbox.push_back({messenger.self().id, to, type, join_slices(body)});
  }

  std::vector<Message>& outbox;
  testing::MemoryFileSystem files;
  std::unique_ptr<LogDirectory> directory;
  Messenger messenger;
  NodeContext context;
  Quorum quorum;
  ControllerClient controller;
  ReplicaManager replicas;
  std::vector<TopicPartition> unfit;
};

// Nodes 1, 2 and 3, each with a replica of every partition of `orders`. Min ISR is 2.
struct ThreeReplicas : ::testing::Test {
  ThreeReplicas() {
    for (const NodeId id : {1, 2, 3}) {
      nodes[id] = std::make_unique<Node>(id, clock, executor, maintenance, network);
      brokers[id] = {.broker_id = id,
                     .incarnation_id = nodes[id]->messenger.self().incarnation,
                     .broker_epoch = id,
                     .fenced = false,
                     .rack = "rack" + std::to_string(id)};
      image.directories.push_back(nodes[id]->directory->directory_id());
    }
  }

  // Node 1 leads.
  void create_topic(std::int32_t count = 1, const TopicConfig& config = {}) {
    partitions = count;
    std::vector<MetadataRecord> records = {TopicMetadataRecord{"orders", topic_id}};
    for (std::int32_t index = 0; index < count; ++index) {
      records.emplace_back(PartitionMetadataRecord{PartitionId(index), topic_id, image});
    }
    for (const auto& [name, value] : config) {
      std::ranges::move(config_records("orders", {}, name, value), std::back_inserter(records));
    }
    SharedBytes bytes = *encode_metadata_batch(records, clock.now());
    stamp_offset(bytes.data(), Offset(0), LeaderEpoch(1));
    for (const auto& [id, node] : nodes) {
      MetadataStore& store = node->directory->metadata_store();
      ASSERT_TRUE(testing::succeeds(store.append({bytes, bytes.view()})));
      ASSERT_TRUE(testing::succeeds(store.apply(store.log().offsets().log_end).status()));
    }
    publish({1, 2, 3});
  }
  void publish(const NodeIds& informed) {
    MetadataDelta delta{.brokers = brokers};
    for (std::int32_t index = 0; index < partitions; ++index) {
      delta.changed.push_back({{"orders", PartitionId(index)}, topic_id, image, 2});
    }
    for (const NodeId id : informed) {
      nodes[id]->replicas.apply(delta);
    }
    settle();
  }
  void elect(NodeId leader, NodeIds isr, const NodeIds& informed = {1, 2, 3}) {
    image.leader = leader;
    image.leader_epoch = image.leader_epoch.next();
    image.isr = std::move(isr);
    ++image.partition_epoch;
    publish(informed);
  }

  // Runs tasks and delivers messages until there are none. No time passes.
  void settle() {
    while (executor.run_ready() > 0 || (runs_maintenance && maintenance.run_ready() > 0) ||
           !network.empty()) {
      for (const Message& message : std::exchange(network, {})) {
        if (!isolated.contains(message.from) && !isolated.contains(message.to) &&
            message.type != lost_type) {
          delivered.push_back(message);
          deliver(message);
        }
      }
    }
  }
  void deliver(const Message& message) {
    nodes[message.to]->messenger.dispatch(nodes[message.from]->messenger.self(), message.type,
                                          message.body);
  }
  void pass(std::int64_t milliseconds) {
    constexpr std::int64_t kStep = 10;
    settle();
    for (std::int64_t passed = 0; passed < milliseconds; passed += kStep) {
      clock.advance(std::chrono::milliseconds(kStep));
      settle();
    }
  }

  std::shared_ptr<ReplicaView> view(NodeId id, std::int32_t partition = 0) {
    return *nodes[id]->replicas.view({"orders", PartitionId(partition)});
  }
  SharedBytes batch(const std::string& value, int records = 1) const {
    BatchBuilder builder(1U << 20U);
    for (int i = 0; i < records; ++i) {
      builder.append({.value = ByteView(value), .timestamp = clock.now()});
    }
    return builder.seal();
  }
  void append(NodeId id, const std::string& value, int records = 1) {
    ASSERT_TRUE(testing::succeeds(view(id)->append(batch(value, records)).status()));
  }
  // The bytes that a consumer can read.
  std::string committed(NodeId id) {
    std::string bytes;
    const PartitionOffsets offsets = view(id)->offsets();
    for (Offset next = offsets.log_start; next < offsets.high_watermark;) {
      const FetchResult read = *view(id)->read(next, 1U << 20U);
      for (const FetchedBatch& one : read.batches) {
        bytes += one.bytes.bytes;
      }
      next = read.next_offset;
    }
    return bytes;
  }
  std::int64_t high_watermark(NodeId id) { return view(id)->offsets().high_watermark.value(); }

  // Of weir_replica_<name>; -1 if there is no such sample.
  double metric(NodeId id, const std::string& name) {
    std::vector<MetricSample> samples;
    nodes[id]->replicas.collect(samples);
    const auto found = std::ranges::find(samples, "weir_replica_" + name, &MetricSample::name);
    return found == samples.end() ? -1 : found->value;
  }

  testing::ManualClock clock;
  testing::ManualExecutor executor{clock};
  testing::ManualExecutor maintenance{clock};
  bool runs_maintenance = true;
  std::vector<Message> network;
  std::vector<Message> delivered;
  std::set<NodeId> isolated;
  std::int16_t lost_type = -1;
  std::map<NodeId, std::unique_ptr<Node>> nodes;
  std::map<NodeId, BrokerImage> brokers;
  const Uuid topic_id = Rng(99).uuid();
  std::int32_t partitions = 0;
  PartitionImage image{.replicas = {1, 2, 3}, .isr = {1, 2, 3}, .leader = 1};
};

}  // namespace weir::log::replica_fixture

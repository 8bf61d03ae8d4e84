#pragma once

#include "log/cluster/node/shards.h"
#include "log/cluster/replica/epoch_view.h"
#include "log/coordinator/transaction/transactions.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::log::shard_test {

// What a callback received. The code is kWaiting until it runs.
inline constexpr ErrorCode kWaiting = -100;
template <class Value = std::monostate>
struct Reply {
  ErrorCode code = kWaiting;
  Value value = {};
};
template <class Value = std::monostate>
using Later = std::shared_ptr<Reply<Value>>;

// The coordinators of nodes 0 and 1. Each topic has one partition, with one log that both nodes
// share. The test decides when records are committed and when messages arrive.
struct ShardWorld : ::testing::Test {
  struct Message {
    NodeId from = kNoNode;
    NodeId to = kNoNode;
    std::int16_t type = 0;
    SharedSlice body;
  };
  struct Node final : Transport {
    Node(ShardWorld& owner, NodeId id);
    void start(Peer /*self*/, Receiver /*receiver*/) override {}
    void stop() override {}
    void set_address(NodeId /*node*/, const std::string& /*address*/) override {}
    void set_established() override {}
    void set_formation(const Uuid& /*formation*/) override {}
    void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) override;
    Result<std::shared_ptr<ReplicaView>> view(const TopicPartition& name);

    ShardWorld& world;
    Messenger messenger;
    MetadataCache metadata;
    std::map<std::string, std::shared_ptr<EpochView>> views;
    Shards shards;
  };
  struct NoDurability final : Durability {
    Status admit() const override { return {}; }
    void add_each(std::span<Entry> /*entries*/) override {}
    void add_group(std::vector<Entry> /*group*/) override {}
    void start() override {}
    void start_deferred() override {}
    void note_unflushed(std::shared_ptr<DurableLog> /*log*/) override {}
    void drain() override {}
  };

  // Node 0 leads `__transaction_state`; node 1 leads `__consumer_offsets` and `orders`.
  ShardWorld();
  ~ShardWorld() override { queue.stop(); }

  void create(const std::string& topic, NodeId leader);
  void remove(const std::string& topic);
  // `unaware` learns nothing of it.
  void elect(const std::string& topic, NodeId leader, NodeId unaware = kNoNode);
  // Tells the leader's view, whose follower never fetches. With 2, it is below min ISR.
  void set_min_isr(const std::string& topic, NodeId leader, std::size_t min_isr);
  // Runs tasks, delivers messages and commits records until nothing moves.
  void settle();
  void pass(Duration time);
  void deliver(const Message& message);
  Shards& at(NodeId node) { return nodes.at(node)->shards; }

  // Calls `request(callback)`, then settles.
  template <class Value = std::monostate, class Request>
  Later<Value> ask(const Request& request) {
    auto reply = std::make_shared<Reply<Value>>();
    request([reply](ErrorCode code, auto... value) { *reply = {code, std::move(value)...}; });
    settle();
    return reply;
  }
  Later<> commit(NodeId node, std::int64_t offset, const GroupIdentity& who = {"g", -1, "", {}});
  Later<FetchedOffsets> fetch(NodeId node, bool require_stable = false);
  // Of group "g" for `orders`; -1 if there is none.
  std::int64_t committed(NodeId node);

  const std::string offsets_topic{kOffsetsTopic};
  const std::string state_topic{kTransactionTopic};
  const TopicPartition orders{"orders", PartitionId(0)};

  weir::testing::ManualClock clock;
  weir::testing::ManualExecutor executor{clock};
  TaskQueue queue{executor};
  weir::testing::MemoryFileSystem files{weir::testing::MemoryFileSystem::Options{.seed = 1}};
  NoDurability durability;
  LogDirectoryOptions options;
  const std::shared_ptr<QuorumLease> lease = std::make_shared<QuorumLease>();  // of both nodes
  std::map<std::string, std::shared_ptr<ReplicaLog>> logs;
  std::map<std::string, LeaderEpoch> epochs;
  std::set<std::string> stalled;      // topics whose high watermark stands still
  std::set<std::int16_t> lost_types;  // of messages
  std::vector<Message> sent;          // all so far, also the lost ones
  std::size_t delivered = 0;
  std::uint64_t topics_created = 0;
  std::int64_t producer_ids_given = 0;
  std::map<NodeId, std::unique_ptr<Node>> nodes;
};

}  // namespace weir::log::shard_test

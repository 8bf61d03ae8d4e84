#include "log/cluster/node/coordinators.h"

#include "log/cluster/node/shards.h"

#include <weir/runtime/logger.h>

#include <utility>

namespace weir::log {
namespace {

std::string_view internal_topic_of(Coordinators::Kind kind) {
  return kind == Coordinators::Kind::kGroup ? kOffsetsTopic : kTransactionTopic;
}

ShardContext shard_context_of(NodeContext& node, ReplicaManager& replicas) {
  return {.queue = node.coordination,
          .clock = node.clock,
          .messenger = node.messenger,
          .metadata = node.directory.metadata(),
          .options = node.directory.options(),
          .seed = node.seed,
          .view = [&replicas](const TopicPartition& name) { return replicas.view(name); }};
}

ProducerIdPool::Allocate block_allocator(ControllerClient& controller) {
  return [&controller](const std::function<void(ProducerId, std::int32_t)>& done) {
    controller.allocate_producer_ids(
        {.timeout = kShardWriteTimeout},
        [done](const ControllerResult& result, ProducerId first, std::int32_t count) {
          done(first, result.ok() ? count : 0);
        });
  };
}

}  // namespace

Coordinators::Coordinators(NodeContext& context, ControllerClient& controller,
                           ReplicaManager& replicas)
    : controller_(controller),
      shards_(std::make_shared<Shards>(shard_context_of(context, replicas),
                                       block_allocator(controller),
                                       [this] { request_topic(Kind::kGroup); })) {}

void Coordinators::start() {
  shards_->start();
}

void Coordinators::apply(const MetadataDelta& delta) {
  shards_->apply(delta);
}

NodeId Coordinators::find(Kind kind, const std::string& key) {
  const ShardContext& context = shards_->context();
  if (const auto partition = context.partition_for(internal_topic_of(kind), key)) {
    return context.leader_of(*partition).node;
  }
  request_topic(kind);
  return kNoNode;
}

void Coordinators::request_topic(Kind kind) {
  std::atomic<bool>& is_requested = is_requested_.at(static_cast<std::size_t>(kind));
  if (is_requested.exchange(true)) {
    return;
  }
  const std::string topic(internal_topic_of(kind));
  controller_.create_internal_topic(
      topic, {}, [this, topic, &is_requested](const ControllerResult& result) {
        if (!result.ok()) {
          WEIR_WARN("cannot create an internal topic yet topic={} error=\"{}\"", topic,
                    result.message);
        }
        shards_->context().queue.post_after(std::chrono::seconds(1),
                                            [&is_requested] { is_requested = false; });
      });
}

void Coordinators::verify(const std::string& transactional_id, ProducerIdAndEpoch producer,
                          std::vector<TopicPartition> partitions,
                          std::function<void(std::int16_t)> done) {
  shards_->verify(
      transactional_id, producer, std::move(partitions), [reply = std::move(done)](ErrorCode code) {
        const bool is_retriable = code == protocol::error::kConcurrentTransactions ||
                                  code == protocol::error::kCoordinatorNotAvailable;
        reply(is_retriable ? protocol::error::kNotEnoughReplicas : client_code(code, false));
      });
}

std::shared_ptr<GroupApi> Coordinators::groups() const {
  return {shards_, &shards_->groups()};
}

std::shared_ptr<TransactionApi> Coordinators::transactions() const {
  return shards_;
}

}  // namespace weir::log

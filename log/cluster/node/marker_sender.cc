#include "log/cluster/node/marker_sender.h"

#include <chrono>
#include <utility>

namespace weir::log {

MarkerSender::MarkerSender(const ShardContext& context) : context_(context) {
  context.messenger.on<protocol::MarkersWritten>(
      context.queue,
      [this](const Peer& /*from*/, const protocol::MarkersWritten& reply) { on_reply(reply); });
}

void MarkerSender::send(PartitionId coordinator, LeaderEpoch epoch,
                        const WriteTransactionMarkers& markers, Done<> done) {
  const auto transaction =
      std::make_shared<Transaction>(Transaction{markers.partitions.size(), std::move(done)});
  for (const TopicPartition& name : markers.partitions) {
    enqueue({.marker = {.coordinator_partition = coordinator.value(),
                        .coordinator_epoch = epoch.value(),
                        .topic = name.topic,
                        .partition = name.partition.value(),
                        .producer_id = markers.producer.id.value(),
                        .producer_epoch = markers.producer.epoch.value(),
                        .commit = markers.commit,
                        .transaction_version = markers.client_version},
             .transaction = transaction});
  }
}

void MarkerSender::enqueue(Delivery delivery) {
  const std::int64_t sequence = next_sequence_++;
  auto& marker = delivery.marker;
  delivery.leader = context_.leader_of({marker.topic, PartitionId(marker.partition)});
  delivery.numbered_at = context_.clock.monotonic();
  delivery.sent_at = delivery.numbered_at;
  marker.sequence = sequence;
  marker.topic_id = delivery.leader.topic_id;
  marker.leader_epoch = delivery.leader.epoch.value();
  deliveries_.emplace(sequence, std::move(delivery));
  schedule(sequence);
}

void MarkerSender::schedule(std::int64_t sequence) {
  if (unsent_.empty()) {
    context_.queue.post([this] { flush(); });
  }
  unsent_.push_back(sequence);
}

void MarkerSender::flush() {
  constexpr std::size_t kMarkersPerMessage = 4096;
  std::map<NodeId, std::vector<protocol::WriteMarkers>> messages;
  for (const std::int64_t sequence : std::exchange(unsent_, {})) {
    const auto found = deliveries_.find(sequence);
    if (found == deliveries_.end()) {
      continue;
    }
    const ShardContext::Leader leader = found->second.leader;
    if (leader.topic_id.is_zero()) {
      finish(sequence, protocol::error::kNone);
    } else if (leader.node != kNoNode) {
      std::vector<protocol::WriteMarkers>& batches = messages[leader.node];
      if (batches.empty() || batches.back().markers.size() == kMarkersPerMessage) {
        batches.emplace_back().lowest_sequence = deliveries_.begin()->first;
      }
      batches.back().markers.push_back(found->second.marker);
    }
  }
  for (const auto& [node, batches] : messages) {
    for (const protocol::WriteMarkers& message : batches) {
      context_.messenger.send(node, message);
    }
  }
}

// An old marker gets a new number, so that the leaders can forget the numbers in between. Since
// all older ones get one too, `lowest_sequence` then rules out its delayed copies.
void MarkerSender::retry() {
  constexpr auto kRenumberAfter = std::chrono::seconds(5);
  constexpr auto kResendAfter = std::chrono::milliseconds(100);
  const MonotonicTime now = context_.clock.monotonic();
  std::vector<std::int64_t> outdated;
  for (auto& [sequence, delivery] : deliveries_) {
    const TopicPartition name{delivery.marker.topic, PartitionId(delivery.marker.partition)};
    if (now - delivery.numbered_at >= kRenumberAfter ||
        context_.leader_of(name) != delivery.leader) {
      outdated.push_back(sequence);
    } else if (now - delivery.sent_at >= kResendAfter) {
      delivery.sent_at = now;
      schedule(sequence);
    }
  }
  for (const std::int64_t sequence : outdated) {
    enqueue(std::move(deliveries_.extract(sequence).mapped()));
  }
}

void MarkerSender::cancel(PartitionId coordinator) {
  std::erase_if(deliveries_, [coordinator](const auto& entry) {
    return entry.second.marker.coordinator_partition == coordinator.value();
  });
}

void MarkerSender::on_reply(const protocol::MarkersWritten& reply) {
  if (reply.incarnation != context_.messenger.self().incarnation) {
    return;
  }
  for (const std::int64_t sequence : reply.fenced) {
    finish(sequence, protocol::error::kTransactionCoordinatorFenced);
  }
  for (const std::int64_t sequence : reply.committed) {
    finish(sequence, protocol::error::kNone);
  }
}

void MarkerSender::finish(std::int64_t sequence, ErrorCode code) {
  const auto entry = deliveries_.extract(sequence);
  if (entry.empty()) {
    return;
  }
  Transaction& transaction = *entry.mapped().transaction;
  if ((--transaction.missing == 0 || code != protocol::error::kNone) && transaction.done) {
    std::exchange(transaction.done, nullptr)(code);
  }
}

}  // namespace weir::log

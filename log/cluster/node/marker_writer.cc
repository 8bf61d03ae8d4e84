#include "log/cluster/node/marker_writer.h"

#include "log/coordinator/transaction/transactions.h"
#include "log/format/record/control_record.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {

MarkerWriter::MarkerWriter(const ShardContext& context) : context_(context) {
  context.messenger.on<protocol::WriteMarkers>(
      context.queue, [this](const Peer& from, const protocol::WriteMarkers& message) {
        for (const Marker& marker : message.markers) {
          on_marker(from, marker, message.lowest_sequence);
        }
      });
}

void MarkerWriter::apply(const MetadataDelta& delta) {
  for (const MetadataDelta::Changed& changed : delta.changed) {
    if (changed.name.topic != kTransactionTopic) {
      continue;
    }
    Coordinator& coordinator = coordinators_[changed.name.partition];
    if (coordinator.epoch != changed.state.leader_epoch) {
      coordinator = {changed.state.leader_epoch, 0, {}};
    }
  }
}

void MarkerWriter::on_marker(const Peer& from, const Marker& marker, std::int64_t lowest_sequence) {
  const TopicPartition state{std::string(kTransactionTopic),
                             PartitionId(marker.coordinator_partition)};
  if (marker.coordinator_epoch < context_.leader_of(state).epoch.value()) {
    reply_to(from).fenced.push_back(marker.sequence);
    return;
  }
  const auto found = coordinators_.find(state.partition);
  if (found == coordinators_.end() || found->second.epoch.value() != marker.coordinator_epoch) {
    return;
  }
  Coordinator& coordinator = found->second;
  auto& written = coordinator.written;
  coordinator.lowest_sequence = std::max(coordinator.lowest_sequence, lowest_sequence);
  written.erase(written.begin(), written.lower_bound(coordinator.lowest_sequence));
  if (marker.sequence < coordinator.lowest_sequence) {
    return;
  }
  if (const auto earlier = written.find(marker.sequence); earlier == written.end()) {
    append(from, marker, coordinator);
  } else if (earlier->second.watch == nullptr) {
    reply_to(from).committed.push_back(marker.sequence);
  }
}

void MarkerWriter::append(const Peer& from, const Marker& marker, Coordinator& coordinator) {
  const TopicPartition name{marker.topic, PartitionId(marker.partition)};
  const std::shared_ptr<ReplicaView> view = context_.led_view(name);
  if (view == nullptr || view->options().topic_id != marker.topic_id ||
      view->offsets().leader_epoch.value() != marker.leader_epoch || marker.producer_id < 0 ||
      marker.producer_epoch < 0) {
    return;
  }
  AppendOptions options(AppendOrigin::kCoordinator);
  options.transaction_version = marker.transaction_version;
  const Result<Partition::Appended> appended =
      view->append(build_end_transaction_marker(
                       marker.commit ? ControlType::kCommit : ControlType::kAbort,
                       ProducerId(marker.producer_id), ProducerEpoch(marker.producer_epoch),
                       marker.coordinator_epoch, context_.clock.now()),
                   options);
  if (!appended.ok() && appended.error().code() == Errc::kFenced) {
    reply_to(from).fenced.push_back(marker.sequence);
    return;
  }
  if (!appended.ok() && appended.error().code() != Errc::kInvalidProducerEpoch) {
    WEIR_DEBUG("transaction marker not written; its coordinator retries partition={} error=\"{}\"",
               name.to_string(), appended.error().to_string());
    return;
  }
  // If an earlier record has ended the transaction, that one must be committed.
  const bool is_new = appended.ok() && !appended->duplicate;
  coordinator.written[marker.sequence] = {
      is_new ? appended->next_offset : view->offsets().log_end,
      std::make_unique<ViewWatch>(context_.queue, view,
                                  [this, from, &coordinator, sequence = marker.sequence] {
                                    check(from, coordinator, sequence);
                                  })};
}

void MarkerWriter::check(const Peer& from, Coordinator& coordinator, std::int64_t sequence) {
  Written& written = coordinator.written.at(sequence);
  const PartitionView& view = written.watch->view();
  if (view.offsets().high_watermark >= written.end) {
    written.watch.reset();
    reply_to(from).committed.push_back(sequence);
  } else if (has_ended(view)) {
    coordinator.written.erase(sequence);  // its copies name a leader epoch that is over
  }
}

protocol::MarkersWritten& MarkerWriter::reply_to(const Peer& peer) {
  if (replies_.empty()) {
    context_.queue.post([this] {
      for (const auto& [to, reply] : std::exchange(replies_, {})) {
        context_.messenger.send(to.first, reply);
      }
    });
  }
  protocol::MarkersWritten& pending = replies_[{peer.id, peer.incarnation}];
  pending.incarnation = peer.incarnation;
  return pending;
}

}  // namespace weir::log

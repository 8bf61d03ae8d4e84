#include "log/server/broker/producer_state_handler.h"

#include "log/format/record/control_record.h"
#include "log/server/broker/request_limits.h"

#include <weir/runtime/logger.h>

#include <chrono>
#include <set>

namespace weir::log::broker {
namespace {

using protocol::WriteTxnMarkersRequest;
using protocol::WriteTxnMarkersResponse;

Outcome describe_producers(const std::string& topic, Call& call,
                           std::set<std::shared_ptr<PartitionView>>& seen,
                           protocol::DescribeProducersResponse::Partition& result) {
  const Result<Replica> opened =
      call.session.partitions.open(topic, result.partition_index, PartitionUse::kAnyReplica);
  if (!opened.ok()) {
    return outcome_of(opened.status());
  }
  if (!seen.insert(opened->log).second) {
    return repeated_item();
  }
  for (const ProducerEntry& producer : opened->log->producers().entries()) {
    result.active_producers.push_back(
        {producer.id.value(), producer.epoch.value(), producer.last_sequence, producer.timestamp,
         producer.coordinator_epoch, producer.transaction_first_offset.value()});
  }
  return {};
}

// Replies when the markers are committed.
class MarkerWait final : public Wait {
 public:
  explicit MarkerWait(Responder responder) : responder_(std::move(responder)) {}

  std::int16_t abort_transaction(const WriteTxnMarkersRequest::Marker& marker,
                                 const std::string& topic, Timestamp now, Call& call,
                                 WriteTxnMarkersResponse::Partition& result) {
    const Result<Replica> opened = call.session.partitions.open(topic, result.partition_index);
    if (!opened.ok()) {
      return storage_code(opened.error());
    }
    const ProducerId id(marker.producer_id);
    const ProducerEpoch epoch(marker.producer_epoch);
    PartitionView& log = *opened->log;
    if (!log.has_open_transaction(id, epoch)) {
      return error::kInvalidTxnState;
    }
    const Result<PartitionView::Appended> appended = log.append(
        build_end_transaction_marker(ControlType::kAbort, id, epoch, marker.coordinator_epoch, now),
        AppendOrigin::kCoordinator);
    if (!appended.ok()) {
      return appended.error().code() == Errc::kFenced ? error::kTransactionCoordinatorFenced
                                                      : storage_code(appended.error());
    }
    WEIR_WARN(
        "a client aborts a transaction without its coordinator partition={} producer={} "
        "epoch={} principal={}",
        log.options().name.to_string(), id.value(), epoch.value(), call.session.client.principal);
    written_.push_back({opened->log, appended->next_offset, &result});
    return error::kNone;
  }

  std::vector<std::shared_ptr<PartitionView>> partitions() const {
    std::vector<std::shared_ptr<PartitionView>> all;
    all.reserve(written_.size());
    for (const Written& marker : written_) {
      all.push_back(marker.log);
    }
    return all;
  }

  bool try_complete(bool is_expired) override {
    std::erase_if(written_, [is_expired](const Written& marker) {
      if (marker.log->offsets().high_watermark >= marker.end) {
        marker.result->error_code = error::kNone;
        return true;
      }
      const Status health = marker.log->health();
      marker.result->error_code =
          health.ok() ? error::kRequestTimedOut : storage_code(health.error());
      return is_expired || !health.ok();
    });
    if (written_.empty()) {
      responder_.send(response);
    }
    return written_.empty();
  }

  WriteTxnMarkersResponse response;

 private:
  struct Written {
    std::shared_ptr<PartitionView> log;
    Offset end;
    WriteTxnMarkersResponse::Partition* result = nullptr;  // in `response`
  };

  const Responder responder_;
  std::vector<Written> written_;
};

}  // namespace

protocol::DescribeProducersResponse ProducerStateHandler::describe(
    const protocol::DescribeProducersRequest& request, Call& call) const {
  protocol::DescribeProducersResponse response;
  std::set<std::shared_ptr<PartitionView>> seen;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    const bool is_allowed = call.access.allows_topic(Operation::kRead, topic.name);
    for (const std::int32_t index : topic.partition_indexes) {
      auto& result = entry.partitions.emplace_back();
      result.partition_index = index;
      (is_allowed ? describe_producers(topic.name, call, seen, result)
                  : Outcome{error::kTopicAuthorizationFailed})
          .store_in(result);
    }
  }
  return response;
}

void ProducerStateHandler::write_markers(const WriteTxnMarkersRequest& request, Call& call) const {
  const bool is_allowed =
      call.access.permits(Operation::kClusterAction, ResourceType::kCluster, kClusterName) ||
      call.access.allows_cluster(Operation::kAlter);
  auto wait = std::make_unique<MarkerWait>(call.responder);
  wait->response.markers.reserve(request.markers.size());
  for (const WriteTxnMarkersRequest::Marker& marker : request.markers) {
    auto& answer = wait->response.markers.emplace_back();
    answer.producer_id = marker.producer_id;
    answer.topics.reserve(marker.topics.size());
    for (const auto& topic : marker.topics) {
      auto& entry = answer.topics.emplace_back();
      entry.name = topic.name;
      entry.partitions.reserve(topic.partition_indexes.size());  // the wait points into it
      for (const std::int32_t index : topic.partition_indexes) {
        auto& result = entry.partitions.emplace_back();
        result.partition_index = index;
        if (!is_allowed) {
          result.error_code = error::kClusterAuthorizationFailed;
        } else if (marker.transaction_result || marker.coordinator_epoch < 0) {
          result.error_code = error::kInvalidRequest;
        } else {
          result.error_code =
              wait->abort_transaction(marker, topic.name, clock_.now(), call, result);
        }
      }
    }
  }
  std::vector<std::shared_ptr<PartitionView>> partitions = wait->partitions();
  call.session.waits.add(std::move(wait), std::move(partitions), std::chrono::seconds(30));
}

}  // namespace weir::log::broker

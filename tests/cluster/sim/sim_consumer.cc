#include "tests/cluster/sim/sim_consumer.h"

#include <algorithm>

namespace weir::log::sim {

SimConsumer::SimConsumer(Clients& clients, TopicPartition partition, bool reads_committed)
    : clients_(clients),
      simulation_(clients.cluster.simulation()),
      name_(std::move(partition)),
      reads_committed_(reads_committed),
      client_(clients) {
  client_.refresh(name_.topic, [this] { fetch(); });
}

bool SimConsumer::is_at_end() const {
  const PartitionHistory& partition = *clients_.cluster.history().find(name_);
  return partition.may_have_lost || position_ >= partition.high_watermark;
}

void SimConsumer::fetch() {
  const KafkaClient::Route& route = client_.route(name_);
  const bool tries_follower = !route.replicas.empty() && simulation_.percent(50);
  const NodeId node = tries_follower ? simulation_.pick(route.replicas) : route.leader;
  protocol::FetchRequest request{.max_wait_ms = 500,
                                 .min_bytes = 1,
                                 .max_bytes = 1 << 20,
                                 .isolation_level = static_cast<std::int8_t>(reads_committed_)};
  request.rack_id = tries_follower ? "reader" : "";  // only such clients are served by followers
  request.topics.push_back({name_.topic,
                            route.topic_id,
                            {{.partition = name_.partition.value(),
                              .fetch_offset = position_.value(),
                              .partition_max_bytes = 2000}}});
  client_.call(node, request,
               [this, node](const protocol::FetchResponse* got) { on_response(node, got); });
}

void SimConsumer::on_response(NodeId node, const protocol::FetchResponse* response) {
  PartitionHistory& partition = *clients_.cluster.history().find(name_);
  if (partition.may_have_lost) {
    return;
  }
  const Fetched* fetched = response == nullptr || response->responses.empty()
                               ? nullptr
                               : &response->responses[0].partitions.at(0);
  if (fetched != nullptr && fetched->error_code == 0) {
    take(node, *fetched, partition);
    simulation_.after(simulation_.between(us(1), 2 * clients_.pause), [this] { fetch(); });
    return;
  }
  if (fetched != nullptr && fetched->error_code == protocol::error::kOffsetOutOfRange) {
    position_ = std::max(position_, partition.deleted_below);
  }
  client_.refresh(name_.topic, [this] { fetch(); });
}

void SimConsumer::take(NodeId node, const Fetched& fetched, PartitionHistory& partition) {
  const SharedSlice batches = join_slices(fetched.records.slices);
  if (!is_intact(batches.bytes)) {
    WEIR_SIM_CHECK(simulation_, partition.has_flipped_bit,
                   "only a damaged disk serves damaged batches", "{}: node {}", name_.to_string(),
                   node);
    return;
  }
  Offset end = position_;
  const std::vector<LoggedRecord> records = records_of(batches.bytes, end);
  WEIR_SIM_CHECK(simulation_, end == position_ || end <= partition.high_watermark,
                 "consumers receive only committed records", "{}: node {} serves up to {}",
                 name_.to_string(), node, end.value());
  const std::string who = fmt::format("a fetch from node {}", node);
  for (const LoggedRecord& record : records) {
    if (record.offset < position_) {
      continue;
    }
    for (; position_ < std::min(record.offset, partition.end()); position_ = position_.next()) {
      WEIR_SIM_CHECK(simulation_, partition.is_obsolete(*partition.at(position_)),
                     "consumers miss no record", "{}: {} skips offset {}", name_.to_string(), who,
                     position_.value());
    }
    position_ = record.offset.next();
    partition.witness(record, who);
    if (reads_committed_ && record.is_transactional && !record.marker &&
        !simulation_.has_failed()) {
      check_outcome(record, fetched, partition);
    }
  }
  position_ = std::max(position_, end);
  if (!records.empty()) {
    simulation_.count(node == partition.state.leader ? "leader fetches" : "follower fetches");
  }
}

// A client drops a producer's records from the first offset of an aborted transaction up to its
// next marker.
void SimConsumer::check_outcome(const LoggedRecord& record, const Fetched& fetched,
                                const PartitionHistory& partition) {
  const auto covers = [&](const protocol::FetchResponse::AbortedTransaction& aborted) {
    const auto& all = partition.records();
    return aborted.producer_id == record.producer.value() &&
           aborted.first_offset <= record.offset.value() &&
           std::none_of(all.begin() + aborted.first_offset, all.begin() + record.offset.value(),
                        [&](const LoggedRecord& between) {
                          return between.marker && between.producer == record.producer;
                        });
  };
  const bool is_dropped =
      fetched.aborted_transactions && std::ranges::any_of(*fetched.aborted_transactions, covers);
  WEIR_SIM_CHECK(
      simulation_,
      partition.outcome_at(record.offset) == (is_dropped ? Outcome::kAborted : Outcome::kCommitted),
      "read_committed delivers exactly the committed transactions", "{}: {} is {}",
      name_.to_string(), record.to_string(), is_dropped ? "dropped" : "delivered");
}

}  // namespace weir::log::sim

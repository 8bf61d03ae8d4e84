#include "tests/cluster/sim/sim_producer.h"

#include <weir/runtime/crc32c.h>

namespace weir::log::sim {

protocol::ProduceRequest Write::request(const BatchBuilder::Producer& producer,
                                        Timestamp now) const {
  BatchBuilder builder(1024);
  for (std::size_t i = 0; i < values.size(); ++i) {
    const std::string key = keys.empty() ? std::to_string(crc32c(values[i]) % 8) : keys[i];
    const NullableBytes value = values[i].empty() ? NullableBytes() : ByteView(values[i]);
    builder.append({ByteView(key), value, now, {}});
  }
  const SharedBytes batch =
      builder.seal({producer.id, producer.epoch, sequence, producer.transactional});
  protocol::ProduceRequest made{.acks = -1, .timeout_ms = 1000};
  made.topic_data.push_back({partition.topic, {}});
  made.topic_data[0].partition_data.push_back({.index = partition.partition.value()});
  made.topic_data[0].partition_data[0].records.slices.push_back({batch, batch.view()});
  return made;
}

std::int16_t code_of(const protocol::ProduceResponse* response) {
  return response == nullptr ? protocol::error::kRequestTimedOut
                             : response->responses.at(0).partition_responses.at(0).error_code;
}

void acknowledge(SimCluster& cluster, Write& write, const protocol::ProduceResponse& response) {
  write.offset = Offset(response.responses[0].partition_responses[0].base_offset);
  cluster.simulation().count("acknowledged batches");
  const PartitionHistory& partition = *cluster.history().find(write.partition);
  const Offset end = write.offset.plus(std::ssize(write.values));
  WEIR_SIM_CHECK(cluster.simulation(), partition.may_have_lost || end <= partition.high_watermark,
                 "acks=all acknowledges only committed records", "{}: {} at offset {}",
                 write.partition.to_string(), write.values[0], write.offset.value());
  if (end <= partition.end()) {
    check_present(cluster, write);
  }
}

void check_present(SimCluster& cluster, const Write& write) {
  const PartitionHistory& partition = *cluster.history().find(write.partition);
  Offset offset = write.offset;
  for (const std::string& value : write.values) {
    const LoggedRecord* record = partition.at(std::exchange(offset, offset.next()));
    WEIR_SIM_CHECK(cluster.simulation(),
                   partition.may_have_lost || (record != nullptr && record->value == value),
                   "an acknowledged record is at its offset", "{}: {} of the batch at {} is {}",
                   write.partition.to_string(), value, write.offset.value(),
                   record == nullptr ? "missing" : record->to_string());
  }
}

SimProducer::SimProducer(Clients& clients, std::string name, Options options)
    : clients_(clients),
      simulation_(clients.cluster.simulation()),
      name_(std::move(name)),
      options_(std::move(options)),
      client_(clients) {
  client_.refresh(options_.partition.topic, [this] { step(); });
}

void SimProducer::step() {
  if (clients_.are_stopping && window_.empty()) {
    is_idle_ = true;
  } else if (options_.is_idempotent && producer_.id == kNoProducerId) {
    initialize();
  } else {
    send();
  }
}

void SimProducer::initialize() {
  client_.call(client_.any_node(), protocol::InitProducerIdRequest{},
               [this](const protocol::InitProducerIdResponse* response) {
                 if (response != nullptr && response->error_code == 0) {
                   producer_ = {ProducerId(response->producer_id),
                                ProducerEpoch(response->producer_epoch)};
                   next_sequence_ = 0;
                 }
                 client_.refresh(options_.partition.topic, [this] { step(); });
               });
}

void SimProducer::add_record(Write& write) {
  constexpr std::int64_t kLiveKeys = 10;
  const std::int64_t number = next_value_++;
  write.values.push_back(fmt::format("{}:{}", name_, number));
  if (!options_.deletes) {
    return;
  }
  const std::int64_t old_key = number / 2 - kLiveKeys;
  if (number % 2 == 0) {
    write.keys.push_back(fmt::format("key{}", number / 2));
  } else if (old_key < 0 || old_key % 16 == 0) {
    write.keys.emplace_back("hot");
  } else {
    write.keys.push_back(fmt::format("key{}", old_key));
    write.values.back().clear();
  }
}

void SimProducer::send() {
  // A partition accepts any first sequence number from a producer that it does not know.
  const std::size_t wanted =
      acknowledged_.empty() ? 1 : 1 + simulation_.rng().below(options_.in_flight_max);
  while (window_.size() < wanted && !clients_.are_stopping) {
    Write& write = window_.emplace_back(Write{options_.partition});
    for (std::int64_t left = simulation_.rng().between(1, 3); left > 0; --left) {
      add_record(write);
    }
    if (options_.is_idempotent) {
      write.sequence = next_sequence_;
      next_sequence_ += static_cast<std::int32_t>(write.values.size());
    }
  }
  has_error_ = false;
  in_flight_ = window_.size();
  for (std::size_t index = 0; index < window_.size(); ++index) {
    auto request = window_[index].request(producer_, kStartTime + simulation_.now() / ms(1));
    request.acks = options_.acks;
    client_.call(client_.route(options_.partition).leader, request,
                 [this, index](const protocol::ProduceResponse* got) { on_response(index, got); });
  }
}

void SimProducer::on_response(std::size_t index, const protocol::ProduceResponse* response) {
  Write& write = window_[index];
  const std::int16_t code = code_of(response);
  if (code != 0) {
    has_error_ = true;
    ++errors_[code];
  } else if (options_.acks == -1 && options_.is_checked) {
    acknowledge(clients_.cluster, write, *response);
  } else {
    write.offset = Offset(response->responses[0].partition_responses[0].base_offset);
  }
  if (!options_.is_idempotent && (code == protocol::error::kNotEnoughReplicas ||
                                  code == protocol::error::kUnknownTopicOrPartition)) {
    refused_.insert(write.values.begin(), write.values.end());
  }
  if (--in_flight_ == 0) {
    finish_round();
  }
}

void SimProducer::finish_round() {
  while (!window_.empty() && window_.front().offset != kNoOffset) {
    acknowledged_.push_back(std::move(window_.front()));
    window_.pop_front();
  }
  const PartitionHistory* partition = clients_.cluster.history().find(options_.partition);
  if (!options_.is_idempotent) {
    window_.clear();
  } else if (has_error_ && partition->may_have_lost) {
    window_.clear();  // the partition may expect an earlier sequence number
    producer_ = {};
  }
  if (has_error_) {
    client_.refresh(options_.partition.topic, [this] { step(); });
  } else {
    simulation_.after(simulation_.between(us(1), clients_.pause), [this] { step(); });
  }
}

void SimProducer::audit() {
  const PartitionHistory* partition = clients_.cluster.history().find(options_.partition);
  if (!options_.is_checked || partition->may_have_lost) {
    return;
  }
  if (options_.acks == -1) {
    for (const Write& write : acknowledged_) {
      check_present(clients_.cluster, write);
    }
  }
  std::set<std::string> seen;
  for (const LoggedRecord& record : partition->records()) {
    WEIR_SIM_CHECK(simulation_, !refused_.contains(record.value),
                   "a refused record is never committed", "{}", record.to_string());
    WEIR_SIM_CHECK(simulation_,
                   record.marker || record.value.empty() || seen.insert(record.value).second,
                   "no record is committed twice", "{}", record.to_string());
  }
}

}  // namespace weir::log::sim

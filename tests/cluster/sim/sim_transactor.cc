#include "tests/cluster/sim/sim_transactor.h"

#include <algorithm>

namespace weir::log::sim {
namespace {

constexpr std::int16_t kNoResponse = protocol::error::kRequestTimedOut;

bool needs_new_epoch(std::int16_t code) {
  return code == protocol::error::kInvalidProducerEpoch ||
         code == protocol::error::kProducerFenced || code == protocol::error::kInvalidTxnState ||
         code == protocol::error::kInvalidProducerIdMapping ||
         code == protocol::error::kTransactionAbortable;
}

}  // namespace

protocol::OffsetFetchRequest offset_fetch(const std::string& group, const TopicPartition& name) {
  protocol::OffsetFetchRequest request{.require_stable = true};
  request.groups.push_back({.group_id = group});
  request.groups[0].topics.emplace().push_back({name.topic, {name.partition.value()}});
  return request;
}

std::optional<std::int64_t> offset_in(const protocol::OffsetFetchResponse* response) {
  if (response == nullptr || response->groups.at(0).error_code != 0) {
    return std::nullopt;
  }
  const auto& partition = response->groups[0].topics.at(0).partitions.at(0);
  return partition.error_code == 0 ? std::optional(partition.committed_offset) : std::nullopt;
}

std::int64_t fetch_committed(Clients& clients, KafkaClient& client, const std::string& group,
                             const TopicPartition& partition) {
  struct State {
    bool is_asking = false;
    std::optional<std::int64_t> offset;
  };
  const auto state = std::make_shared<State>();
  const auto ask = [&client, state, request = offset_fetch(group, partition)](NodeId node) {
    client.call(node, request, [state](const protocol::OffsetFetchResponse* response) {
      *state = {false, offset_in(response)};
    });
  };
  clients.cluster.await("a coordinator returns committed offsets", [&] {
    if (!state->offset && !std::exchange(state->is_asking, true)) {
      client.find_coordinator(0, group, ask);
    }
    return state->offset ? std::string() : group;
  });
  return state->offset.value_or(-1);
}

SimTransactor::SimTransactor(Clients& clients, std::string name,
                             std::vector<TopicPartition> partitions, std::int16_t version)
    : clients_(clients),
      simulation_(clients.cluster.simulation()),
      name_(std::move(name)),
      partitions_(std::move(partitions)),
      version_(version),
      client_(clients) {
  if (version < 2) {
    client_.set_version(protocol::ProduceRequest::kInfo.key, 9);
    client_.set_version(protocol::TxnOffsetCommitRequest::kInfo.key, 3);
    client_.set_version(protocol::EndTxnRequest::kInfo.key, 3);
  }
  locate();
}

void SimTransactor::set_delay_percent(std::uint32_t percent, bool shares_connections) {
  std::set<std::int16_t> keys{protocol::EndTxnRequest::kInfo.key};
  if (version_ >= 2) {
    keys.insert({protocol::ProduceRequest::kInfo.key, protocol::TxnOffsetCommitRequest::kInfo.key});
  }
  client_.set_delays({percent, std::move(keys), shares_connections});
}

void SimTransactor::locate() {
  const auto keep = [this](NodeId& kept) {
    return [this, &kept](NodeId node) {
      kept = node;
      step();
    };
  };
  if (step_ == Step::kProduce) {
    client_.refresh(partitions_[written_].topic, [this] { step(); });
  } else if (step_ == Step::kCommitOffsets) {
    client_.find_coordinator(0, name_, keep(group_coordinator_));
  } else {
    client_.find_coordinator(1, name_, keep(coordinator_));
  }
}

void SimTransactor::proceed(std::int16_t code, Step next) {
  if (code == 0) {
    step_ = next;
    if (version_ >= 2 && (next == Step::kAddPartitions || next == Step::kAddOffsets)) {
      step_ = next == Step::kAddPartitions ? Step::kProduce : Step::kCommitOffsets;
    }
    simulation_.after(simulation_.between(us(1), clients_.pause / 2), [this] { step(); });
    return;
  }
  if (needs_new_epoch(code)) {
    step_ = Step::kInitialize;
  }
  locate();
}

void SimTransactor::step() {
  // What is open now must be ended by the coordinator.
  if (clients_.are_stopping && step_ != Step::kEnd) {
    is_idle_ = true;
    return;
  }
  if (simulation_.percent(2)) {
    step_ = Step::kInitialize;  // the application restarts
  }
  switch (step_) {
    case Step::kInitialize:
      initialize();
      break;
    case Step::kAddPartitions:
      add_partitions();
      break;
    case Step::kProduce:
      produce();
      break;
    case Step::kAddOffsets:
      client_.call(coordinator_,
                   protocol::AddOffsetsToTxnRequest{name_, producer_.id.value(),
                                                    producer_.epoch.value(), name_},
                   [this](const protocol::AddOffsetsToTxnResponse* got) {
                     proceed(got == nullptr ? kNoResponse : got->error_code, Step::kCommitOffsets);
                   });
      break;
    case Step::kCommitOffsets:
      commit_offsets();
      break;
    case Step::kEnd:
      end();
      break;
  }
}

void SimTransactor::initialize() {
  client_.call(coordinator_, protocol::InitProducerIdRequest{name_, 4000},
               [this](const protocol::InitProducerIdResponse* got) {
                 if (got != nullptr && got->error_code == 0) {
                   WEIR_SIM_CHECK(simulation_,
                                  got->producer_id != producer_.id.value() ||
                                      got->producer_epoch > producer_.epoch.value(),
                                  "producer epochs rise", "{} gets epoch {} after {}", name_,
                                  got->producer_epoch, producer_.epoch.value());
                   producer_ = {ProducerId(got->producer_id), ProducerEpoch(got->producer_epoch),
                                -1, true};
                   next_sequence_ = 0;
                   begin();
                 }
                 proceed(got == nullptr ? kNoResponse : got->error_code, Step::kAddPartitions);
               });
}

void SimTransactor::begin() {
  Transaction transaction;
  for (const TopicPartition& partition : partitions_) {
    transaction.writes.push_back(
        {partition, {fmt::format("{}:{}", name_, transactions_.size())}, next_sequence_});
  }
  ++next_sequence_;
  written_ = 0;
  transactions_.push_back(std::move(transaction));
}

void SimTransactor::add_partitions() {
  protocol::AddPartitionsToTxnRequest request{name_, producer_.id.value(), producer_.epoch.value()};
  for (const TopicPartition& partition : partitions_) {
    request.v3_and_below_topics.push_back({partition.topic, {partition.partition.value()}});
  }
  client_.call(coordinator_, request, [this](const protocol::AddPartitionsToTxnResponse* got) {
    std::int16_t code = got == nullptr ? kNoResponse : std::int16_t{0};
    for (std::size_t i = 0; code == 0 && i < got->results_by_topic_v3_and_below.size(); ++i) {
      code = got->results_by_topic_v3_and_below[i].results_by_partition.at(0).partition_error_code;
    }
    proceed(code, Step::kProduce);
  });
}

void SimTransactor::produce() {
  const Write& write = transactions_.back().writes[written_];
  auto request = write.request(producer_, kStartTime + simulation_.now() / ms(1));
  request.transactional_id = name_;
  client_.call(
      client_.route(write.partition).leader, request, [this](const protocol::ProduceResponse* got) {
        if (code_of(got) == 0) {
          acknowledge(clients_.cluster, transactions_.back().writes[written_++], *got);
        }
        proceed(code_of(got), written_ < partitions_.size() ? Step::kProduce : Step::kAddOffsets);
      });
}

void SimTransactor::commit_offsets() {
  protocol::TxnOffsetCommitRequest request{name_, name_, producer_.id.value(),
                                           producer_.epoch.value()};
  request.topics.push_back(
      {partitions_[0].topic, {{partitions_[0].partition.value(), std::ssize(transactions_) - 1}}});
  client_.call(group_coordinator_, request, [this](const protocol::TxnOffsetCommitResponse* got) {
    const auto code = got == nullptr ? kNoResponse : got->topics.at(0).partitions.at(0).error_code;
    transactions_.back().asks_commit = code == 0 && simulation_.percent(100 - abort_percent_);
    proceed(code, Step::kEnd);
  });
}

void SimTransactor::end() {
  client_.call(coordinator_,
               protocol::EndTxnRequest{name_, producer_.id.value(), producer_.epoch.value(),
                                       transactions_.back().asks_commit},
               [this](const protocol::EndTxnResponse* got) {
                 if (got != nullptr && got->error_code == 0) {
                   transactions_.back().is_confirmed = true;
                   if (version_ >= 2) {
                     WEIR_SIM_CHECK(simulation_, got->producer_epoch == producer_.epoch.value() + 1,
                                    "each transaction of version 2 has its own epoch",
                                    "{} gets epoch {} after {}", name_, got->producer_epoch,
                                    producer_.epoch.value());
                     producer_.epoch = ProducerEpoch(got->producer_epoch);
                     next_sequence_ = 0;
                   }
                   begin();
                 }
                 proceed(got == nullptr ? kNoResponse : got->error_code, Step::kAddPartitions);
               });
}

// Returns the number of the last committed transaction, or -1.
std::int64_t SimTransactor::audit_records() {
  std::map<std::string, std::size_t> visible;  // in how many partitions
  for (const TopicPartition& name : partitions_) {
    const PartitionHistory& partition = *clients_.cluster.history().find(name);
    for (const LoggedRecord& record : partition.records()) {
      visible[record.value] += partition.outcome_at(record.offset) == Outcome::kCommitted ? 1U : 0U;
    }
  }
  std::int64_t last = -1;
  for (std::size_t number = 0; number < transactions_.size(); ++number) {
    const Transaction& transaction = transactions_[number];
    const std::string& value = transaction.writes[0].values[0];
    const std::size_t count = visible[value];
    WEIR_SIM_CHECK(simulation_, count == 0 || count == partitions_.size(),
                   "a transaction commits in all of its partitions or in none",
                   "{} is committed {} times", value, count);
    WEIR_SIM_CHECK(simulation_,
                   count > 0 ? transaction.asks_commit
                             : !(transaction.asks_commit && transaction.is_confirmed),
                   "a transaction ends as its producer was told", "{} is {}", value,
                   count > 0 ? "committed" : "aborted");
    simulation_.count(count > 0 ? "committed transactions" : "aborted transactions");
    last = count > 0 ? static_cast<std::int64_t>(number) : last;
  }
  return last;
}

void SimTransactor::audit() {
  const std::int64_t last = audit_records();
  const std::int64_t committed = fetch_committed(clients_, client_, name_, partitions_[0]);
  WEIR_SIM_CHECK(simulation_, committed == last, "offsets commit with their transaction",
                 "{} has offset {} after transaction {}", name_, committed, last);
}

}  // namespace weir::log::sim

#include "log/cluster/node/transaction_shard.h"

#include "log/coordinator/transaction/transactions.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

const std::string& transactional_id_of(const TransactionShard::Request& request) {
  return std::visit([](const auto& one) -> const std::string& { return one.transactional_id; },
                    request);
}

bool is_verification(const TransactionShard::Request& request) {
  const auto* add = std::get_if<AddPartitions>(&request);
  return add != nullptr && add->verify_only;
}

// Waiting for the markers is faster than the client's back-off. An EndTxn or a verification must
// not wait, because it would then apply to the next transaction (KAFKA-17754).
bool may_park(const TransactionShard::Request& request) {
  return !std::holds_alternative<EndTransaction>(request) && !is_verification(request);
}

}  // namespace

TransactionShard::TransactionShard(const ShardContext& context, std::shared_ptr<PartitionView> view,
                                   MarkerSender& markers, ProducerIdPool& producer_ids)
    : context_(context),
      markers_(markers),
      producer_ids_(producer_ids),
      log_(context, std::move(view),
           {.replay = [this](const BatchHeader& batch,
                             const RecordView& record) { return replay(batch, record); },
            .on_loaded = [this] { on_loaded(); },
            .replays_after_load = false,
            .unused_key = encode_transaction_key("")}),
      core_(context.options.transactions, next_connection_number()),
      checked_at_(log_.now()) {}

Status TransactionShard::replay(const BatchHeader& batch, const RecordView& record) {
  if (batch.is_control()) {
    return {};
  }
  // The clock of the last coordinator may have been ahead, which must not delay the timeout.
  return replay_transaction_record(record, log_.now(), core_);
}

void TransactionShard::on_loaded() {
  TransactionEffects effects;
  core_.finish_loading(log_.now(), effects);
  carry_out(effects, false);
}

// --- Requests

void TransactionShard::submit(Request request, Done<ProducerIdAndEpoch> done) {
  const TransactionRequestId id = next_request_++;
  std::visit([id](auto& one) { one.request = id; }, request);
  waiting_.emplace(id, Waiting{std::move(request), context_.clock.monotonic(), std::move(done)});
  ask(id);
}

void TransactionShard::ask(TransactionRequestId id) {
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) {
    return;
  }
  const Request& request = found->second.request;
  TransactionEffects effects;
  if (const auto* init = std::get_if<InitProducerId>(&request)) {
    core_.init_producer_id(*init, log_.now(), effects);
  } else if (const auto* add = std::get_if<AddPartitions>(&request)) {
    core_.add_partitions(*add, log_.now(), effects);
  } else {
    core_.end_transaction(std::get<EndTransaction>(request), log_.now(), effects);
  }
  carry_out(effects, false);
}

void TransactionShard::on_answer(const TransactionAnswer& answer, bool is_confirmed) {
  const TransactionRequestId id = answer.request;
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) {
    return;
  }
  Waiting& waiting = found->second;
  const ErrorCode code = code_of(answer.code);
  const bool is_busy = code == protocol::error::kConcurrentTransactions;
  // The partition leader checks the coordinator epoch of a successful verification.
  const bool is_verified = code == protocol::error::kNone && is_verification(waiting.request);
  if (answer.needs_producer_id) {
    fetch_producer_id(id);
  } else if (is_busy && may_park(waiting.request)) {
    waiting.is_parked = true;
    parked_.emplace(transactional_id_of(waiting.request), id);
  } else if (is_confirmed || is_busy || is_verified ||
             answer.code == TransactionCode::kStaleConnection) {
    finish(id, code, answer.producer);
  } else {
    log_.confirm_leadership([this, id, code, producer = answer.producer](ErrorCode confirmed) {
      finish(id, confirmed == protocol::error::kNone ? code : confirmed, producer);
    });
  }
}

void TransactionShard::fetch_producer_id(TransactionRequestId id) {
  producer_ids_.take([weak = weak_from_this(), id](ErrorCode code, ProducerId producer) {
    const std::shared_ptr<TransactionShard> self = weak.lock();
    if (self == nullptr || !self->waiting_.contains(id)) {
      return;
    }
    Request& request = self->waiting_.at(id).request;
    if (code != protocol::error::kNone) {
      self->finish(id, code);
      return;
    }
    if (auto* init = std::get_if<InitProducerId>(&request)) {
      init->new_producer_id = producer;
    } else {
      std::get<EndTransaction>(request).new_producer_id = producer;
    }
    self->ask(id);
  });
}

void TransactionShard::resume(const std::string& transactional_id) {
  std::vector<TransactionRequestId> resumed;
  auto entry = parked_.lower_bound({transactional_id, 0});
  while (entry != parked_.end() && entry->first == transactional_id) {
    resumed.push_back(entry->second);
    waiting_.at(entry->second).is_parked = false;
    entry = parked_.erase(entry);
  }
  for (const TransactionRequestId id : resumed) {
    ask(id);
  }
}

void TransactionShard::finish(TransactionRequestId id, ErrorCode code,
                              ProducerIdAndEpoch producer) {
  const auto entry = waiting_.extract(id);
  if (entry.empty()) {
    return;
  }
  const Waiting& waiting = entry.mapped();
  if (waiting.is_parked) {
    parked_.erase({transactional_id_of(waiting.request), id});
  }
  waiting.done(code, code == protocol::error::kNone ? producer : ProducerIdAndEpoch());
}

// --- Effects

void TransactionShard::carry_out(const TransactionEffects& effects, bool is_confirmed) {
  for (const TransactionEffect& effect : effects) {
    if (const auto* record = std::get_if<AppendTransactionState>(&effect)) {
      write(*record);
    } else if (const auto* markers = std::get_if<WriteTransactionMarkers>(&effect)) {
      write(*markers);
    } else {
      on_answer(std::get<TransactionAnswer>(effect), is_confirmed);
    }
  }
}

void TransactionShard::write(const AppendTransactionState& record) {
  const auto value =
      record.value ? std::optional(encode_transaction_value(*record.value, record.value_version))
                   : std::nullopt;
  const auto on_written = [this, token = record.token,
                           id = record.transactional_id](ErrorCode code) {
    if (code == protocol::error::kNotCoordinator) {
      close();  // the outcome is unknown
      return;
    }
    const Status status = code == protocol::error::kNone
                              ? Status()
                              : Status(Error(Errc::kUnavailable, "the append was refused"));
    TransactionEffects effects;
    core_.on_appended(token, status, log_.now(), effects);
    carry_out(effects, true);
    resume(id);
  };
  log_.append(log_.batch_of(encode_transaction_key(record.transactional_id), value), std::nullopt,
              on_written);
}

void TransactionShard::write(const WriteTransactionMarkers& markers) {
  if (log_.status() == protocol::error::kNotCoordinator) {
    return;
  }
  markers_.send(log_.name().partition, log_.epoch(), markers, [this, markers](ErrorCode code) {
    if (code != protocol::error::kNone) {
      WEIR_INFO("transaction coordinator stops because another took over partition={} epoch={}",
                log_.name().to_string(), log_.epoch().value());
      close();
      return;
    }
    TransactionEffects effects;
    core_.on_markers_written(markers.token, markers.partitions, log_.now(), effects);
    carry_out(effects, false);
  });
}

// --- Time

void TransactionShard::tick() {
  constexpr auto kParkedMax = std::chrono::seconds(1);
  constexpr std::int64_t kCheckIntervalMs = 1000;
  log_.tick();
  std::vector<std::pair<TransactionRequestId, ErrorCode>> expired;
  for (const auto& [id, waiting] : waiting_) {
    const Duration age = context_.clock.monotonic() - waiting.received_at;
    if (waiting.is_parked && age >= kParkedMax) {
      expired.emplace_back(id, protocol::error::kConcurrentTransactions);
    } else if (age >= kShardWriteTimeout) {
      expired.emplace_back(id, protocol::error::kCoordinatorNotAvailable);
    }
  }
  for (const auto& [id, code] : expired) {
    finish(id, code);
  }
  if (log_.now() - checked_at_ >= kCheckIntervalMs && log_.status() == protocol::error::kNone) {
    checked_at_ = log_.now();
    TransactionEffects effects;
    core_.tick(checked_at_, effects);
    carry_out(effects, false);
  }
}

void TransactionShard::close() {
  log_.close();
  markers_.cancel(log_.name().partition);
  while (!waiting_.empty()) {
    finish(waiting_.begin()->first, protocol::error::kNotCoordinator);
  }
}

}  // namespace weir::log

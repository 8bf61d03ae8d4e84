#include "log/coordinator/transaction/transactions.h"

#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/runtime/key_partition.h"
#include "log/format/record/batch_builder.h"
#include "log/format/record/control_record.h"
#include "log/storage/partition/await.h"
#include "log/storage/partition/replay.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace weir::log {

namespace {

constexpr auto kWriteTimeout = std::chrono::seconds(30);
constexpr std::size_t kBatchBytesMax = 64U << 20U;
constexpr int kInitAttempts = 3;

bool is_decision(const AppendTransactionState& record) {
  return record.value && (record.value->status == TransactionStatus::kPrepareCommit ||
                          record.value->status == TransactionStatus::kPrepareAbort);
}

// The partition has seen a later epoch of the producer: what the marker was to end is over.
bool is_marked_already(const Error& error) {
  return error.code() == Errc::kInvalidProducerEpoch || error.code() == Errc::kUnknownTopic;
}

}  // namespace

Status replay_transaction_record(const RecordView& record, Timestamp latest_start,
                                 TransactionCoordinator& core) {
  if (record.key.is_null()) {
    return Error(Errc::kCorrupt, "transaction record without a key");
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> id, decode_transaction_key(record.key.view()));
  if (!id) {
    return Status();
  }
  if (record.value.is_null()) {
    return core.load(*id, std::nullopt);
  }
  WEIR_TRY_ASSIGN(TransactionValue value, decode_transaction_value(record.value.view()));
  value.start = std::min(value.start, latest_start);
  return core.load(*id, std::move(value));
}

// --- What is on its way

void Transactions::Run::go_on_with(TransactionEffects more) {
  effects.insert(effects.begin(), std::make_move_iterator(more.begin()),
                 std::make_move_iterator(more.end()));
}

void Transactions::Run::note(const std::shared_ptr<Partition>& partition, Offset end) {
  Written& entry = written[partition->options().name];
  entry.partition = partition;
  entry.end = std::max(entry.end, end);
}

SharedBytes Transactions::encode(const AppendTransactionState& record) const {
  BatchBuilder builder(kBatchBytesMax);
  const std::string key = encode_transaction_key(record.transactional_id);
  const std::string value =
      record.value ? encode_transaction_value(*record.value, record.value_version) : std::string();
  NullableBytes content;
  if (record.value) {
    content = ByteView(value);
  }
  const bool taken = builder.append(RecordRef{ByteView(key), content, clock_.now(), {}});
  WEIR_ASSERT(taken);
  return builder.seal();
}

SharedBytes Transactions::encode_marker(const WriteTransactionMarkers& markers,
                                        LeaderEpoch coordinator) const {
  return build_end_transaction_marker(markers.commit ? ControlType::kCommit : ControlType::kAbort,
                                      markers.producer.id, markers.producer.epoch,
                                      std::max(coordinator.value(), 0), clock_.now());
}

Result<std::shared_ptr<Partition>> Transactions::state_partition(
    const std::string& transactional_id) {
  WEIR_TRY(topics_.ensure_state_topic());
  const PartitionId index = partition_for_group(transactional_id, topics_.state_partitions());
  std::shared_ptr<Partition>& slot = state_[index];
  if (slot == nullptr) {
    WEIR_TRY_ASSIGN(slot, topics_.open_to_append({std::string(kTransactionTopic), index}));
  }
  return slot;
}

// --- Start

Status Transactions::start() {
  Run run;
  {
    const MutexLock lock(mutex_);
    if (started_) {
      return Status();
    }
    WEIR_TRY(load());
    started_ = true;
    TransactionEffects effects;
    core_.finish_loading(clock_.now(), effects);
    run.go_on_with(std::move(effects));
  }
  carry_out(run);
  return finish(run.written);
}

Status Transactions::load() {
  const std::int32_t count = topics_.state_partitions();
  for (std::int32_t i = 0; i < count; ++i) {
    const TopicPartition name{std::string(kTransactionTopic), PartitionId(i)};
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition, topics_.open_to_append(name));
    state_[PartitionId(i)] = partition;
    const auto read = [this](const RecordView& record) WEIR_NO_THREAD_SAFETY_ANALYSIS -> Status {
      return replay_transaction_record(record, INT64_MAX, core_);
    };
    Result<Offset> end = replay_records(*partition, partition->offsets().log_start, read);
    if (!end.ok()) {
      return std::move(end).error().with_context(
          fmt::format("read transactions from {}", name.to_string()));
    }
  }
  return Status();
}

// --- Carrying out

void Transactions::carry_out(Run& run) {
  while (true) {
    std::optional<Step> step;
    {
      const MutexLock lock(mutex_);
      step = next_step(run);
    }
    if (!step) {
      return;
    }
    finish_step(*step, run);
  }
}

// Goes on until something must be durable before the next.
std::optional<Transactions::Step> Transactions::next_step(Run& run) {
  while (!run.effects.empty()) {
    const TransactionEffect effect = std::move(run.effects.front());
    run.effects.pop_front();
    if (const auto* record = std::get_if<AppendTransactionState>(&effect)) {
      if (std::optional<Step> step = append_state(*record, run)) {
        return step;
      }
    } else if (const auto* markers = std::get_if<WriteTransactionMarkers>(&effect)) {
      return append_markers(*markers, run);
    } else {
      run.answer = std::get<TransactionAnswer>(effect);
    }
  }
  return std::nullopt;
}

std::optional<Transactions::Step> Transactions::append_state(const AppendTransactionState& record,
                                                             Run& run) {
  if (is_decision(record)) {
    if (std::optional<OpenPartitions> partitions = open_for_group(*record.value)) {
      end_in_one_group(record, *std::move(partitions), run);
      return std::nullopt;
    }
  }
  TransactionEffects more;
  const auto append = [&]() WEIR_NO_THREAD_SAFETY_ANALYSIS -> Result<Written> {
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition,
                    state_partition(record.transactional_id));
    WEIR_TRY_ASSIGN(const Partition::Appended appended,
                    partition->append(encode(record), AppendOrigin::kCoordinator));
    return Written{partition, appended.next_offset};
  };
  Result<Written> written = append();
  if (!written.ok()) {
    core_.on_appended(record.token, written.status(), clock_.now(), more);
    run.go_on_with(std::move(more));
    return std::nullopt;
  }
  run.note(written->partition, written->end);
  // What follows in the write-ahead log is not durable before it; what a `memory` partition holds
  // is not ordered by that.
  if (is_decision(record) || (record.value && has_memory_partition(*record.value))) {
    Step step;
    step.token = record.token;
    step.written.emplace_back(written->partition->options().name, *written);
    return step;
  }
  core_.on_appended(record.token, Status(), clock_.now(), more);
  run.go_on_with(std::move(more));
  return std::nullopt;
}

// High watermarks move in the order of the write-ahead log. With the offsets last, whoever sees them
// committed also sees the records of their transaction.
std::vector<TopicPartition> Transactions::marker_order(const WriteTransactionMarkers& markers) {
  const auto has_offsets = [](const TopicPartition& name) { return name.topic == kOffsetsTopic; };
  std::vector<TopicPartition> names;
  names.reserve(markers.partitions.size());
  std::ranges::remove_copy_if(markers.partitions, std::back_inserter(names), has_offsets);
  std::ranges::copy_if(markers.partitions, std::back_inserter(names), has_offsets);
  return names;
}

// One by one: what fails does not hold up the others.
Transactions::Step Transactions::append_markers(const WriteTransactionMarkers& markers, Run& run) {
  Step step;
  step.token = markers.token;
  step.is_markers = true;
  const Result<std::shared_ptr<Partition>> state = state_partition(markers.transactional_id);
  const LeaderEpoch coordinator = state.ok() ? (*state)->offsets().leader_epoch : kNoLeaderEpoch;
  for (const TopicPartition& name : marker_order(markers)) {
    const auto append = [&]() WEIR_NO_THREAD_SAFETY_ANALYSIS -> Result<Written> {
      WEIR_TRY(state.status());
      WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition, topics_.open_to_append(name));
      AppendOptions options(AppendOrigin::kCoordinator);
      options.transaction_version = markers.client_version;
      WEIR_TRY_ASSIGN(const Partition::Appended appended,
                      partition->append(encode_marker(markers, coordinator), options));
      return Written{partition, appended.next_offset};
    };
    Result<Written> written = append();
    if (written.ok()) {
      run.note(written->partition, written->end);
      step.written.emplace_back(name, *std::move(written));
    } else if (is_marked_already(written.error())) {
      step.written.emplace_back(name, Written());
    } else {
      step.has_failed = true;
      WEIR_WARN("transaction marker not written; retrying id={} partition={} error=\"{}\"",
                markers.transactional_id, name.to_string(), written.error().message());
    }
  }
  return step;
}

void Transactions::finish_step(const Step& step, Run& run) {
  Status failure;
  std::vector<TopicPartition> done;
  for (const auto& [name, written] : step.written) {
    const Status durable =
        written.partition == nullptr
            ? Status()
            : await_high_watermark(written.partition, written.end, kWriteTimeout);
    if (!durable.ok()) {
      failure = durable;
      continue;
    }
    done.push_back(name);
  }
  const MutexLock lock(mutex_);
  TransactionEffects more;
  if (step.is_markers) {
    core_.on_markers_written(step.token, done, clock_.now(), more);
    if (step.has_failed || !failure.ok()) {
      core_.on_markers_failed(step.token);
    }
  } else {
    core_.on_appended(step.token, failure, clock_.now(), more);
  }
  run.go_on_with(std::move(more));
}

Status Transactions::finish(const Writes& writes) {
  for (const auto& [name, written] : writes) {
    WEIR_TRY(await_high_watermark(written.partition, written.end, kWriteTimeout));
  }
  return Status();
}

// --- Requests

// `ask_core` may be called again, with a new producer id.
template <class AskCore>
Result<TransactionAnswer> Transactions::ask(AskCore&& ask_core, Run& run, TransactionCode* code) {
  WEIR_TRY(start());
  std::optional<ProducerId> new_id;
  do {
    if (run.answer && run.answer->needs_producer_id) {
      WEIR_TRY_ASSIGN(new_id, topics_.next_producer_id());
      run.answer.reset();
    }
    {
      const MutexLock lock(mutex_);
      TransactionEffects effects;
      ask_core(core_, new_id, clock_.now(), effects);
      run.go_on_with(std::move(effects));
    }
    carry_out(run);
  } while (run.answer && run.answer->needs_producer_id);
  if (!run.answer) {
    return Error(Errc::kInternal, "the transaction coordinator did not respond");
  }
  if (code != nullptr) {
    *code = run.answer->code;
  }
  return *run.answer;
}

Result<ProducerIdAndEpoch> Transactions::init(const std::string& transactional_id,
                                              std::int32_t timeout_ms,
                                              std::optional<ProducerIdAndEpoch> known,
                                              TransactionCode* code) {
  WEIR_TRY_ASSIGN(const Unsynced begun, init_unsynced(transactional_id, timeout_ms, known, code));
  WEIR_TRY(finish(begun.written));
  return begun.producer;
}

Result<Transactions::Unsynced> Transactions::init_unsynced(const std::string& transactional_id,
                                                           std::int32_t timeout_ms,
                                                           std::optional<ProducerIdAndEpoch> known,
                                                           TransactionCode* code) {
  Status refused;
  // What was open is aborted by the first attempt; the next one gives the epoch.
  for (int attempt = 0; attempt < kInitAttempts; ++attempt) {
    Run run;
    const auto init = [&](TransactionCoordinator& core, std::optional<ProducerId> new_id,
                          Timestamp now, TransactionEffects& effects) {
      core.init_producer_id({0, transactional_id, timeout_ms, known, new_id}, now, effects);
    };
    WEIR_TRY_ASSIGN(const TransactionAnswer answer, ask(init, run, code));
    refused = answer.status();
    if (refused.ok()) {
      return Unsynced{answer.producer, std::move(run.written)};
    }
    WEIR_TRY(finish(run.written));
    if (refused.error().code() != Errc::kConcurrentTransactions) {
      break;
    }
  }
  return std::move(refused).error();
}

Status Transactions::add_partitions(const std::string& transactional_id,
                                    ProducerIdAndEpoch producer,
                                    std::vector<TopicPartition> partitions,
                                    std::int16_t client_version) {
  return add_partitions({0, transactional_id, producer, std::move(partitions), client_version},
                        nullptr);
}

Status Transactions::add_partitions(const AddPartitions& request, TransactionCode* code) {
  for (const TopicPartition& name : request.partitions) {
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition, topics_.open_to_append(name));
    if (partition->settings().durability == DurabilityMode::kMemory) {
      warn_of_memory(*partition);
    }
  }
  Run run;
  const auto add = [&](TransactionCoordinator& core, std::optional<ProducerId> /*new_id*/,
                       Timestamp now,
                       TransactionEffects& effects) { core.add_partitions(request, now, effects); };
  WEIR_TRY_ASSIGN(const TransactionAnswer answer, ask(add, run, code));
  return answer.status();  // not awaited: what is written next stands behind it
}

Status Transactions::verify(const std::string& transactional_id, ProducerIdAndEpoch producer,
                            std::vector<TopicPartition> partitions, std::int16_t client_version,
                            TransactionCode* code) {
  Run run;
  const auto verify = [&](TransactionCoordinator& core, std::optional<ProducerId> /*new_id*/,
                          Timestamp now, TransactionEffects& effects) {
    core.add_partitions({0, transactional_id, producer, partitions, client_version, true}, now,
                        effects);
  };
  WEIR_TRY_ASSIGN(const TransactionAnswer answer, ask(verify, run, code));
  return answer.status();
}

Result<ProducerIdAndEpoch> Transactions::end(const std::string& transactional_id,
                                             ProducerIdAndEpoch producer, bool commit,
                                             std::int16_t client_version) {
  WEIR_TRY_ASSIGN(
      const Unsynced ended,
      end_unsynced({0, transactional_id, producer, commit, client_version, std::nullopt}, nullptr));
  WEIR_TRY(finish(ended.written));
  return ended.producer;
}

Result<Transactions::Unsynced> Transactions::end_unsynced(EndTransaction request,
                                                          TransactionCode* code) {
  Run run;
  const auto end = [&](TransactionCoordinator& core, std::optional<ProducerId> new_id,
                       Timestamp now, TransactionEffects& effects) {
    request.new_producer_id = new_id;
    core.end_transaction(request, now, effects);
  };
  WEIR_TRY_ASSIGN(const TransactionAnswer answer, ask(end, run, code));
  WEIR_TRY(answer.status());
  if (run.written.empty()) {
    // It was ended by an earlier call, which may have gone before all of it was durable.
    const MutexLock lock(mutex_);
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> state,
                    state_partition(request.transactional_id));
    run.note(state, state->offsets().log_end);
  }
  return Unsynced{answer.producer, std::move(run.written)};
}

std::shared_ptr<const void> Transactions::hold(const std::string& transactional_id) {
  const MutexLock lock(mutex_);
  std::weak_ptr<const void>& known = held_[transactional_id];
  std::shared_ptr<const void> held = known.lock();
  if (held == nullptr) {
    held = std::make_shared<char>();
    known = held;
  }
  return held;
}

Status Transactions::tick() {
  WEIR_TRY(start());
  Run run;
  {
    const MutexLock lock(mutex_);
    std::erase_if(held_, [](const auto& id) { return id.second.expired(); });
    std::set<std::string> used;
    for (const auto& [id, holder] : held_) {
      used.insert(id);
    }
    TransactionEffects effects;
    core_.tick(clock_.now(), effects, used);
    run.go_on_with(std::move(effects));
  }
  carry_out(run);
  return finish(run.written);
}

std::optional<TransactionCoordinator::Description> Transactions::describe(
    const std::string& transactional_id) {
  const MutexLock lock(mutex_);
  return core_.describe(transactional_id);
}

std::vector<TransactionCoordinator::Description> Transactions::list() {
  const MutexLock lock(mutex_);
  return core_.list();
}

// --- `memory` topics

bool Transactions::has_memory_partition(const TransactionValue& value) {
  for (const auto& [topic, partitions] :
       value.partitions.value_or(std::vector<TransactionValue::TopicPartitions>())) {
    for (const PartitionId index : partitions) {
      const Result<std::shared_ptr<Partition>> partition = topics_.open_to_append({topic, index});
      if (partition.ok() && (*partition)->settings().durability == DurabilityMode::kMemory) {
        return true;
      }
    }
  }
  return false;
}

void Transactions::warn_of_memory(const Partition& partition) {
  const std::string& topic = partition.options().name.topic;
  {
    const MutexLock lock(mutex_);
    if (!warned_.insert(topic).second) {
      return;
    }
  }
  WEIR_WARN(
      "transactions over a memory topic are atomic across a process crash, but not across a power "
      "failure topic={} setting=weir.durability",
      topic);
}

}  // namespace weir::log

#include "operators/commit/committer.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// A rebalance has two rounds, and another member may join right after it.
constexpr int kRepeatsMax = 6;
// The new generation is already on its way when the old one is refused.
constexpr Duration kRemoteGenerationWait = std::chrono::seconds(5);
constexpr Duration kLocalGenerationWait = std::chrono::milliseconds(250);
constexpr Duration kGenerationPoll = std::chrono::milliseconds(2);

}  // namespace

Result<std::unique_ptr<Committer>> Committer::open(Backend& backend, Group& group,
                                                   Options options) {
  auto committer = std::make_unique<Committer>(nullptr);
  committer->schemas_ =
      std::make_unique<SchemaArchive>(backend, options.plans_owner, options.replication_factor);
  committer->group_ = &group;
  committer->is_member_ = options.is_member;
  committer->check_member_ = std::move(options.check_member);
  committer->is_remote_ = backend.is_shared();
  if (options.is_member && backend.is_shared() && options.repeat_bytes_max > 0) {
    committer->sent_.emplace(options.repeat_bytes_max);
  }
  if (!options.producer.transactional_id.empty()) {
    WEIR_TRY(committer->open_transactional(backend, options));
  }
  committer->transactional_id_ = std::exchange(options.producer.transactional_id, {});
  committer->joins_ = std::move(options.joins);
  if (committer->transactional_ == nullptr || committer->joins_) {
    WEIR_TRY_ASSIGN(committer->plain_, backend.make_sink(options.producer));
  }
  return committer;
}

Status Committer::open_transactional(Backend& backend, const Options& options) {
  const auto create = [&]() -> Status {
    WEIR_TRY_ASSIGN(transactional_, backend.make_sink(options.producer));
    if (!options.requires_transactions) {
      WEIR_TRY(transactional_->begin());  // an empty transaction writes nothing
      WEIR_TRY(transactional_->end(false));
    }
    return {};
  };
  Status created = create();
  if (created.ok() || options.requires_transactions ||
      created.error().code() != Errc::kUnsupported) {
    return created;
  }
  if (options.has_state) {
    WEIR_WARN(
        "this log has no transactions, so state can count a record twice after a crash client={}",
        options.producer.client_id);
  }
  transactional_.reset();
  return {};
}

Committer::~Committer() {
  if (state_ == State::kOpen) {
    end_transaction(false).status().ignore("the next producer or the timeout aborts it");
  }
}

RecordSink& Committer::producer_of(const std::string& topic) const {
  RecordSink* const producer =
      transactional_ != nullptr && (!joins_ || joins_(topic)) ? transactional_.get() : plain_.get();
  WEIR_ASSERT(producer != nullptr);
  return *producer;
}

// Tasks share a handle, and thus batches, until the topic is recreated or grows.
SinkTopicInfo Committer::add_route(const std::string& name, const Route& route) {
  const SinkTopicInfo& topic = route.topic;
  const auto [handle, is_new] = handles_.try_emplace({name, route.keyed.has_value()});
  if (is_new || routes_[handle->second].topic.id != topic.id ||
      routes_[handle->second].topic.partitions != topic.partitions) {
    handle->second = static_cast<SinkTopic>(routes_.size());
    routes_.push_back(route);
  }
  return {handle->second, topic.partitions, topic.id};
}

Result<SinkTopicInfo> Committer::open_topic(const std::string& name) {
  RecordSink& producer = producer_of(name);
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, producer.open_topic(name));
  return add_route(name, {&producer, topic});
}

Result<SinkTopicInfo> Committer::open_keyed(const std::string& name) {
  RecordSink& producer = producer_of(name);
  WEIR_TRY_ASSIGN(const KeyedTopic topic, KeyedTopic::open(producer, name));
  return add_route(name, {&producer, topic.info(), topic});
}

Result<KeyLayout> Committer::layout(SinkTopic topic) {
  const Route& route = routes_[topic];
  return route.keyed.has_value() ? route.keyed->layout() : KeyLayout{route.topic.partitions};
}

Status Committer::check(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  return routes_[topic].producer->check(routes_[topic].topic.handle, partition, record);
}

Status Committer::send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) {
  if (schemas_ != nullptr) {
    WEIR_TRY(schemas_->record());
  }
  const Route& route = routes_[topic];
  if (route.producer == plain_.get()) {
    // No transaction fences these records.
    if (is_member_ && group_->assured_time() <= Duration::zero()) {
      return Error(Errc::kUnavailable,
                   "the group membership is not confirmed, so the task may have another owner; see "
                   "session.timeout.ms and max.poll.interval.ms");
    }
    has_plain_records_ = true;
    return plain_->send(route.topic.handle, partition, records);
  }
  WEIR_TRY(begin());
  if (sent_.has_value()) {
    sent_->add(topic, partition, records);
  }
  Status sent = transactional_->send(route.topic.handle, partition, records);
  return sent.ok() ? Status() : repeat_after(std::move(sent).error(), {});
}

Status Committer::flush_producer(RecordSink& producer, std::vector<FlushedPartition>& flushed) {
  WEIR_TRY_ASSIGN(const std::vector<FlushedPartition> ends, producer.flush());
  for (SinkTopic handle = 0; handle < routes_.size(); ++handle) {
    for (const FlushedPartition& end : ends) {
      if (routes_[handle].producer == &producer && routes_[handle].topic.handle == end.topic) {
        flushed.push_back({handle, end.partition, end.end_offset, end.leader_epoch});
      }
    }
  }
  return {};
}

Status Committer::flush_plain(std::vector<FlushedPartition>& flushed) {
  return std::exchange(has_plain_records_, false) ? flush_producer(*plain_, flushed) : Status();
}

Status Committer::flush_plain() {
  std::vector<FlushedPartition> flushed;
  return flush_plain(flushed);
}

Result<std::vector<FlushedPartition>> Committer::flush() {
  std::vector<FlushedPartition> flushed;
  WEIR_TRY(flush_plain(flushed));
  if (state_ == State::kOpen) {
    WEIR_ASSERT(transactional_ != nullptr);
    WEIR_TRY(flush_producer(*transactional_, flushed));
  }
  return flushed;
}

Status Committer::begin() {
  WEIR_ASSERT(!is_undecided());
  if (is_fenced()) {
    return fenced_error();
  }
  if (transactional_ != nullptr && state_ == State::kIdle) {
    WEIR_TRY(transactional_->begin());
    state_ = State::kOpen;
  }
  return {};
}

Status Committer::send_offsets(std::span<const PartitionOffset> offsets,
                               const GroupMetadata& member) {
  WEIR_TRY(flush_plain());
  if (offsets.empty()) {
    return {};
  }
  if (is_member_ && member.generation < 0) {
    return Error(Errc::kFenced, fmt::format("no longer a member of group {}", member.group_id));
  }
  WEIR_TRY(check_member_ ? check_member_(member) : Status());
  if (transactional_ == nullptr) {
    WEIR_ASSERT(group_ != nullptr);
    return group_->commit(offsets);
  }
  WEIR_TRY(begin());
  WEIR_ASSERT(is_open());
  return transactional_->send_offsets(offsets, member);
}

Error Committer::fenced_error() const {
  return {Errc::kFenced,
          fmt::format("a newer producer has taken over transactional id {}", transactional_id_)};
}

// Returns kCommitted or kAborted.
Result<TransactionOutcome> Committer::end_transaction(bool commit) {
  if (is_fenced()) {
    return fenced_error();
  }
  if (state_ == State::kIdle) {
    return commit ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted;
  }
  WEIR_ASSERT(transactional_ != nullptr);
  WEIR_TRY_ASSIGN(const TransactionOutcome outcome, transactional_->end(commit));
  if (outcome == TransactionOutcome::kFenced) {
    state_ = State::kFenced;
    return fenced_error();
  }
  if (outcome == TransactionOutcome::kUnknown) {
    state_ = commit ? State::kUndecided : State::kOpen;
    return Error(
        Errc::kTimedOut,
        fmt::format("the outcome of the transaction of {} is still unknown", transactional_id_));
  }
  state_ = State::kIdle;
  return outcome;
}

Result<TransactionOutcome> Committer::end(bool commit) {
  WEIR_TRY_ASSIGN(const TransactionOutcome outcome, end_transaction(commit));
  if (commit && outcome == TransactionOutcome::kAborted) {
    return Error(
        Errc::kTimedOut,
        fmt::format("the transaction of {} took longer than transaction.timeout.ms and was aborted",
                    transactional_id_));
  }
  return outcome;
}

Status Committer::commit(std::span<StoreLifecycle* const> stores,
                         std::span<const PartitionOffset> offsets) {
  bool has_changes = false;
  for (StoreLifecycle* store : stores) {
    has_changes = has_changes || !store->store().scope_empty();
    WEIR_TRY(store->write_changelog());
  }
  std::vector<FlushedPartition> flushed;
  WEIR_TRY(flush_plain(flushed));  // first, because a repeat does not send these again
  for (const std::size_t plain_count = flushed.size();; flushed.resize(plain_count)) {
    // Stores need the end offsets of their changelogs, and a member needs its newest generation.
    Status done = is_open() && (has_changes || is_remote_)
                      ? flush_producer(*transactional_, flushed)
                      : Status();
    GroupMetadata member;
    if (done.ok()) {
      member = group_ != nullptr ? group_->metadata() : GroupMetadata();
      done = try_commit(offsets, member);
    }
    if (done.ok()) {
      break;
    }
    WEIR_TRY(repeat_after(std::move(done).error(), member));
  }
  WEIR_ASSERT(state_ == State::kIdle && !has_plain_records_);
  forget_sent();
  for (StoreLifecycle* store : stores) {
    WEIR_TRY(store->promote(flushed));
  }
  return {};
}

Status Committer::try_commit(std::span<const PartitionOffset> offsets,
                             const GroupMetadata& member) {
  Status sent = send_offsets(offsets, member);
  // Unlike librdkafka, the embedded log accepts the offsets again without an abort.
  if (!sent.ok() && sent.error().code() == Errc::kFenced && is_member_ && !is_remote_ &&
      await_next_generation(member)) {
    sent = send_offsets(offsets, group_->metadata());
  }
  WEIR_TRY(std::move(sent));
  return end(true).status();
}

// Aborts the transaction and sends its records in a new one, or else returns `error`. `member` is
// the identity that the offsets were sent with; it is empty if the error came before them.
Status Committer::repeat_after(Error error, const GroupMetadata& member) {
  const bool is_refused = error.code() == Errc::kFenced && member.generation >= 0;
  // The abort gives a producer whose id has expired a new one.
  const bool may_be_expired = error.code() == Errc::kInvalidTxnState && repeats_ == 0;
  if (!(is_refused || may_be_expired) || !is_open() || !sent_.has_value() ||
      !sent_->is_complete() || ++repeats_ > kRepeatsMax ||
      group_->assured_time() <= Duration::zero()) {
    return error;
  }
  if (!end_transaction(false).ok() || (is_refused && !await_next_generation(member))) {
    return error;
  }
  WEIR_INFO("a transaction was aborted and is sent again transactional_id={} cause=\"{}\"",
            transactional_id_, error.to_string());
  WEIR_TRY(begin());
  for (const SentRecords::Batch& batch : sent_->batches()) {
    WEIR_TRY(
        transactional_->send(routes_[batch.topic].topic.handle, batch.partition, batch.records));
  }
  return {};
}

// A member keeps its partitions through a new generation, because it gives them up only in a poll.
bool Committer::await_next_generation(const GroupMetadata& refused) {
  const MonotonicTime deadline =
      system_clock().monotonic() + (is_remote_ ? kRemoteGenerationWait : kLocalGenerationWait);
  for (;; pause_for(kGenerationPoll)) {
    const GroupMetadata member = group_->metadata();
    if (member.member_id != refused.member_id || member.generation < 0 ||
        group_->assured_time() <= Duration::zero()) {
      return false;
    }
    if (member.generation != refused.generation || system_clock().monotonic() >= deadline) {
      return member.generation != refused.generation;
    }
  }
}

void Committer::forget_sent() {
  repeats_ = 0;
  if (sent_.has_value()) {
    sent_->clear();
  }
}

Result<bool> Committer::settle() {
  forget_sent();
  // Delivers the dead-letter record of a failed task, and clears the producer's error.
  flush_plain().ignore("the input records are not committed and are reprocessed");
  WEIR_TRY_ASSIGN(const TransactionOutcome outcome, end_transaction(is_undecided()));
  WEIR_ASSERT(state_ == State::kIdle);
  return outcome == TransactionOutcome::kCommitted;
}

bool may_have_transactions(Backend& backend) {
  const Result<std::unique_ptr<RecordSink>> sink = backend.make_sink({});
  const Status begun = sink.ok() ? (*sink)->begin() : Status();  // it has no transactional id
  return begun.ok() || begun.error().code() != Errc::kUnsupported;
}

Status fence_producer(Backend& backend, const std::string& transactional_id) {
  // The shortest timeout that the client allows is within any transaction.max.timeout.ms.
  const std::chrono::milliseconds timeout(backend.is_shared() ? 1000 : 1);
  return backend
      .make_sink(
          {.client_id = {}, .transactional_id = transactional_id, .transaction_timeout = timeout})
      .status();
}

Status fence_producers(Backend& backend,
                       const std::function<Result<bool>(const TransactionListing&)>& is_stale) {
  WEIR_TRY_ASSIGN(const std::vector<TransactionListing> producers,
                  backend.admin().list_transactions());
  for (const TransactionListing& producer : producers) {
    WEIR_TRY_ASSIGN(const bool fences, is_stale(producer));
    if (fences) {
      WEIR_TRY(fence_producer(backend, producer.transactional_id));
    }
  }
  return {};
}

}  // namespace weir::internal

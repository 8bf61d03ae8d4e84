#include "operators/session/session_effects.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/session_hash.h>
#include <weir/runtime/varint.h>

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

namespace {

// Kinds of a session's keys in its partition's store (docs/formats/session_state.md):
// uvarint session length + 1 (0: null) | session | kind | name.
constexpr char kValueKind = 'v';
constexpr char kAppliedKind = 'a';  // value: source topic id, big-endian int64 offset
constexpr std::size_t kAppliedSize = 24;
// Of a name with its value: a changelog takes records of a MiB (max.message.bytes).
constexpr std::size_t kStateBytesMax = 1'000'000;

std::string applied_value(const Uuid& topic, Offset offset) {
  std::string value(reinterpret_cast<const char*>(topic.bytes.data()), topic.bytes.size());
  char number[sizeof(std::int64_t)];
  store_be(number, offset.value());
  return value.append(number, sizeof(number));
}

}  // namespace

SessionEffects::Scope::Scope(const SessionEffects* effects,
                             std::shared_ptr<SessionPartition> partition, const Attempt& attempt)
    : effects_(effects),
      partition_(std::move(partition)),
      record_(attempt.record),
      session_(attempt.session) {
  if (partition_->state != nullptr) {
    state_.emplace(partition_->state->store().open_attempt());
  }
}

ByteView SessionEffects::Scope::key_of(char kind, ByteView name) {
  if (prefix_ == 0) {
    std::uint64_t size = session_.is_null() ? 0 : session_.size() + 1;
    for (; size >= 0x80U; size >>= 7U) {
      key_.push_back(static_cast<char>(size | 0x80U));
    }
    key_.push_back(static_cast<char>(size));
    key_.append(session_.view_or_empty());
    prefix_ = key_.size();
  }
  key_.resize(prefix_);
  key_.push_back(kind);
  return key_.append(name);
}

Result<NullableBytes> SessionEffects::Scope::get(ByteView name) {
  if (!state_.has_value()) {
    return Error(Errc::kUnsupported, "this session processor has no state: set has_state");
  }
  WEIR_TRY_ASSIGN(const state::NullableValue found, state_->get(key_of(kValueKind, name)));
  return found.has_value() ? NullableBytes(found->value) : NullableBytes();
}

Status SessionEffects::Scope::put(ByteView name, NullableBytes value) {
  if (!state_.has_value()) {
    return Error(Errc::kUnsupported, "this session processor has no state: set has_state");
  }
  const ByteView key = key_of(kValueKind, name);
  if (key.size() + value.size() > kStateBytesMax) {
    return Error(Errc::kRecordTooLarge,
                 fmt::format("a value of {} bytes under a key of {}: state of a session is kept in "
                             "records of at most {} bytes; split it",
                             value.size(), key.size(), kStateBytesMax));
  }
  return write(key, value);
}

Status SessionEffects::Scope::write(ByteView key, NullableBytes value) {
  WEIR_TRY(state_->put(key, value, record_->timestamp));
  std::erase_if(refused_, [&](const RefusedWrite& earlier) { return earlier.key == key; });
  Status taken = effects_->topics_->check(
      partition_->changelog,
      {.key = key, .value = value, .timestamp = record_->timestamp, .headers = {}});
  if (!taken.ok()) {
    refused_.push_back({std::string(key), std::move(taken)});
  }
  std::erase_if(writes_, [&](const StateWrite& earlier) { return earlier.key == key; });
  writes_.push_back({std::string(key), value.to_owned(), record_->timestamp});
  return {};
}

Status SessionEffects::Scope::emit(std::uint32_t output, const RecordRef& record) {
  if (output >= effects_->outputs_.size()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("there is no output {}: this session processor has {}", output,
                             effects_->outputs_.size()));
  }
  const std::int32_t partitions = effects_->outputs_[output].partitions;
  const PartitionId partition =
      record.key.is_null()
          ? PartitionId(static_cast<std::int32_t>(session_hash(session_.view_or_empty()) %
                                                  static_cast<std::uint64_t>(partitions)))
          : partition_for_key(record.key.view(), partitions);
  outputs_.push_back(
      {.topic = output,
       .partition = partition,
       .key = record.key.to_owned(),
       .value = record.value.to_owned(),
       .timestamp = record.timestamp == kNoTimestamp ? record_->timestamp : record.timestamp,
       .headers = Headers(record.headers)});
  return {};
}

Result<bool> SessionEffects::Scope::is_applied() {
  if (!effects_->skips_applied_ || !state_.has_value()) {
    return false;
  }
  WEIR_TRY_ASSIGN(const state::NullableValue found, state_->get(key_of(kAppliedKind, {})));
  if (!found.has_value()) {
    return false;
  }
  if (found->value.size() != kAppliedSize) {
    return Error(Errc::kCorrupt,
                 fmt::format("the state of a session in {} has a position mark of {} bytes, which "
                             "is not a known format",
                             partition_->state->changelog().to_string(), found->value.size()));
  }
  const Uuid& id = partition_->source_id;
  const ByteView topic(reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size());
  is_applied_ =
      found->value.starts_with(topic) &&
      record_->offset.value() <= load_be<std::int64_t>(found->value.data() + topic.size());
  return is_applied_;
}

Status SessionEffects::Scope::mark_applied() {
  return write(key_of(kAppliedKind, {}),
               ByteView(applied_value(partition_->source_id, record_->offset)));
}

SessionEffects::SessionEffects(std::unique_ptr<RecordSink> sink, SessionTopics& topics,
                               std::vector<SinkTopicInfo> outputs,
                               const SessionPartitions& partitions, const Clock& clock,
                               const SessionProcessorOptions& options)
    : sink_(std::move(sink)),
      topics_(&topics),
      may_skip_gaps_(is_exactly_once(options) && options.lanes.gap_timeout > Duration::zero()),
      outputs_(std::move(outputs)),
      partitions_(partitions),
      clock_(clock),
      skips_applied_(options.skips_applied) {}

const std::shared_ptr<SessionPartition>& SessionEffects::partition(std::uint32_t number) {
  if (number >= cached_.size()) {
    cached_.resize(number + 1);
  }
  std::shared_ptr<SessionPartition>& cached = cached_[number];
  if (cached == nullptr || cached->is_retired.load(std::memory_order_acquire)) {
    cached = partitions_.get(number);
  }
  WEIR_ASSERT(cached != nullptr);  // on_assigned() comes before the first attempt
  return cached;
}

SessionEffects::Scope SessionEffects::begin_attempt(const Attempt& attempt) {
  const std::shared_ptr<SessionPartition>& of = partition(attempt.partition);
  if (may_skip_gaps_) {
    of->pending.begin(attempt.record->offset);
  }
  return {this, of, attempt};
}

void SessionEffects::discard(Scope scope) const {
  if (may_skip_gaps_) {
    scope.partition_->pending.end(scope.record_->offset);
  }
  if (scope.state_.has_value()) {
    scope.state_->discard();
  }
}

Status SessionEffects::send_outputs(const Scope& scope) {
  for (const OutputRecord& output : scope.outputs_) {
    const RecordRef record = output.ref();
    Status sent = sink_->send(outputs_[output.topic].handle, output.partition, {&record, 1});
    if (!sent.ok()) {
      const Errc code = sent.error().code();
      // Anything else may tell of an append before it, whose records are lost.
      if (code != Errc::kRecordTooLarge && code != Errc::kInvalidRecord &&
          code != Errc::kInvalidTimestamp && code != Errc::kTimedOut && failed_.ok()) {
        failed_ = sent;
      }
      return sent;
    }
    has_outputs_ = true;
    ++outputs_promoted_;
  }
  return {};
}

Status SessionEffects::promote(Scope scope) {
  if (may_skip_gaps_ && !scope.partition_->pending.end(scope.record_->offset)) {
    return Error(Errc::kFenced,
                 fmt::format("offset {} of {} was skipped (gap.timeout.ms) while its handler ran: "
                             "it was dead-lettered and its effects are discarded",
                             scope.record_->offset.value(), scope.partition_->source.to_string()));
  }
  if (scope.partition_->is_retired.load(std::memory_order_acquire)) {
    return Error(Errc::kFenced, scope.partition_->source.to_string() +
                                    " was handed over while a handler ran: its effects are "
                                    "dropped, the next owner repeats the record");
  }
  if (!failed_.ok()) {
    return Error(Errc::kIo,
                 fmt::format("an earlier output may be lost: {}", failed_.error().to_string()));
  }
  if (skips_applied_ && scope.state_.has_value() && !scope.is_applied_) {
    WEIR_TRY(scope.mark_applied());
  }
  // All that may be refused comes before the first output, or a dead letter would leave some
  // behind.
  if (!scope.refused_.empty()) {
    return std::move(scope.refused_.front().why);
  }
  WEIR_TRY(check_outputs(scope));
  if (scope.state_.has_value()) {
    WEIR_TRY(scope.state_->reserve());
  }
  // Outputs first: state that is promoted and then handled again would count twice.
  if (sink_ != nullptr) {
    WEIR_TRY(send_outputs(scope));
    scope.outputs_.clear();
  }
  keep(scope);
  return scope.state_.has_value() ? scope.state_->promote() : Status();
}

Status SessionEffects::check_outputs(const Scope& scope) const {
  for (const OutputRecord& output : scope.outputs_) {
    const SinkTopic topic = outputs_[output.topic].handle;
    WEIR_TRY(sink_ != nullptr ? sink_->check(topic, output.partition, output.ref())
                              : topics_->check(topic, output.ref()));
  }
  return {};
}

void SessionEffects::keep(Scope& scope) {
  if (scope.outputs_.empty() && scope.writes_.empty()) {
    return;
  }
  for (OutputRecord& output : scope.outputs_) {
    output.topic = outputs_[output.topic].handle;
  }
  outputs_promoted_ += scope.outputs_.size();
  scope.partition_->pending.add(scope.record_->offset, {.lane_hash = lane_hash(scope.session_),
                                                        .outputs = std::move(scope.outputs_),
                                                        .state = std::move(scope.writes_)});
}

bool SessionEffects::add_letter(const DeadLetter& letter, std::vector<OutputRecord> records) {
  const auto is_retired = [](const std::shared_ptr<SessionPartition>& partition) {
    return partition != nullptr && partition->is_retired.load(std::memory_order_acquire);
  };
  if (letter.partition < cached_.size() && is_retired(cached_[letter.partition])) {
    cached_[letter.partition].reset();  // when it is asked again the lanes know, too
    return false;
  }
  const std::shared_ptr<SessionPartition>& of = partition(letter.partition);
  if (is_retired(of)) {
    return false;
  }
  if (letter.reason == DeadLetterReason::kGapTimeout && !of->pending.skip(letter.record->offset)) {
    return true;
  }
  of->pending.add(
      letter.record->offset,
      {.lane_hash = lane_hash(letter.session), .outputs = std::move(records), .state = {}});
  return true;
}

// What sessions read of their own is in memory alone: the changelog follows with the transactions.
Status SessionEffects::promote_ahead() {
  for (const std::shared_ptr<SessionPartition>& entry : cached_) {
    if (entry != nullptr && entry->state != nullptr && !entry->state->store().scope_empty()) {
      WEIR_TRY(entry->state->store().promote({{}, Offset(0), kNoLeaderEpoch, clock_.now()}));
    }
  }
  return {};
}

// Of partitions that moved away.
void SessionEffects::forget_retired() {
  for (std::shared_ptr<SessionPartition>& entry : cached_) {
    if (entry != nullptr && entry->is_retired.load(std::memory_order_acquire)) {
      entry.reset();
    }
  }
}

Status SessionEffects::flush() {
  forget_retired();
  if (failed_.ok()) {
    failed_ = promote_ahead();
  }
  if (failed_.ok() && std::exchange(has_outputs_, false)) {
    failed_ = sink_->flush().status();
  }
  return failed_;
}

}  // namespace weir::internal

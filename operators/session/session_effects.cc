#include "operators/session/session_effects.h"

#include "operators/commit/session_keys.h"
#include "operators/session/applied_mark.h"
#include "operators/session/dead_letter_headers.h"
#include "operators/session/lane_stamps.h"
#include "operators/session/lane_trace.h"
#include "operators/session/output_queue.h"
#include "operators/session/session_calls.h"
#include "operators/session/session_guards.h"

#include <weir/operators/internal/lane_timers.h>
#include <weir/runtime/internal/record_copy.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

namespace weir::internal {

namespace {

// Of a name with its value: a changelog takes records of a MiB (max.message.bytes).
constexpr std::size_t kStateBytesMax = 1'000'000;

// Neither the wake-up of a timer nor a redriven record, which each need an attempt of their own.
bool is_new_input(const RecordView& record) {
  const auto has = [&](std::string_view name) { return record.headers.last(name).has_value(); };
  return record.headers.empty() ||
         !(has(kLaneWakeHeader) || has(kRedriveCount) || has(kQuarantineTicket));
}

void warn_of_replay(const SessionShared& shared) {
  if (!shared.has_warned_of_replay.exchange(true)) {
    WEIR_WARN(
        "results can differ from the live run's, where they depended on the duration of calls: in "
        "a replay or on files, has_newer_record() is false and a batch spans at most "
        "session.batch.wait.ms of event time group={}",
        shared.options.group);
  }
}

}  // namespace

// A serde's failure belongs to the attempt of that record, not to this one.
bool SessionEffects::Scope::reaches_handler(const RecordView& record, SessionContext& context) {
  std::optional<Outcome> admission = admission_;
  bool is_input = false;
  try {
    is_input = input_check_({partition_->source, record, attempt_.session, 1, {}, {}}, context);
  } catch (...) {
    is_input = false;
  }
  admission_ = std::move(admission);
  return is_input;
}

void SessionEffects::Scope::treat_as_history(bool has_event_times) {
  is_history_ = true;
  if (offered_ == 0) {
    return;
  }
  warn_of_replay(*shared_);
  const std::int64_t wait_ms = shared_->options.lanes.batch_wait / std::chrono::milliseconds(1);
  const auto end = std::ranges::find_if(attempt_.waiting, [&](const RecordView* record) {
    return has_event_times && std::abs(record->timestamp - attempt_.record->timestamp) > wait_ms;
  });
  limit_waiting(static_cast<std::size_t>(end - attempt_.waiting.begin()));
}

// A handler may give up its record for a newer one, so only those count that it is going to get.
bool SessionEffects::Scope::has_newer_record(SessionContext& context) {
  if (runs_ == nullptr) {
    return false;
  }
  if (is_history_) {
    warn_of_replay(*shared_);
    return false;
  }
  while (newer_ <= last_offset()) {
    // A copy, because a serde must not run under the engine's lock.
    RecordBlock next;
    const auto copy_if_next = [&](const RecordView& record) {
      if (record.offset <= checked_ || !is_new_input(record)) {
        return false;
      }
      next = copy_record(record);
      return true;
    };
    if (std::ranges::none_of(attempt_.waiting.subspan(taken_),
                             [&](const RecordView* record) { return copy_if_next(*record); }) &&
        !runs_->find_queued(attempt_.run, copy_if_next)) {
      return false;
    }
    checked_ = next.records.front().offset;
    if (input_check_ == nullptr || reaches_handler(next.records.front(), context)) {
      newer_ = checked_;
    }
  }
  return true;
}

std::span<const RecordView* const> SessionEffects::Scope::waiting() const {
  return attempt_.waiting.first(step_ == nullptr ? offered_ : 0U);
}

void SessionEffects::Scope::take_waiting(std::size_t count) {
  taken_ = static_cast<std::uint16_t>(std::min(count, waiting().size()));
}

std::optional<Outcome> SessionEffects::Scope::judge_quarantine() {
  if (partition_->awaits_turn(*attempt_.record, attempt_.session)) {
    return wait_for_turn();
  }
  if (partition_->redrive.has_value()) {
    redriven_ = std::make_shared<RecordView>(partition_->as_in_source(*attempt_.record));
  }
  Result<QuarantineVerdict> verdict =
      Quarantine(*shared_, *partition_, attempt_.session).judge(*attempt_.record);
  if (!verdict.ok()) {
    return Outcome::stop(std::move(verdict).error().with_context("read the quarantine of " +
                                                                 partition_->source.to_string()));
  }
  step_ = std::move(verdict->step);
  if (verdict->kind == QuarantineVerdict::Kind::kRun ||
      (step_ != nullptr && step_->held != nullptr)) {
    return std::nullopt;
  }
  const bool is_held = verdict->kind == QuarantineVerdict::Kind::kHold;
  Outcome outcome;
  outcome.kind = is_held ? Outcome::Kind::kDead : Outcome::Kind::kOk;
  outcome.quarantine = is_held ? Outcome::Quarantine::kHeld : Outcome::Quarantine::kDropped;
  return outcome;
}

Result<NullableBytes> SessionEffects::Scope::read(std::string key) {
  if (const auto own = std::ranges::find(writes_, key, &StateWrite::key); own != writes_.end()) {
    return own->ref().value;
  }
  if (const auto seen = std::ranges::find(reads_, key, &StateWrite::key); seen != reads_.end()) {
    return seen->ref().value;
  }
  StateWrite entry{std::move(key), std::nullopt};
  WEIR_TRY(partition_->read(entry));
  if (has_ttl() && entry.value.has_value()) {
    // Held records see the state that their session had when it was quarantined.
    if (step_ == nullptr &&
        entry.timestamp < expiry_cutoff(shared_->options.lanes, shared_->clock)) {
      entry.value.reset();
    } else {
      write(entry.key, entry.ref().value);  // reading renews the TTL
    }
  }
  return reads_.emplace_front(std::move(entry)).ref().value;
}

// A handler that never uses state does not depend on the partition of its session.
Status SessionEffects::Scope::check_state_use() {
  if (partition_->state == nullptr || !shared_->options.has_state) {
    return Error(Errc::kUnsupported, "this session processor has no state: set has_state");
  }
  if (!admission_.has_value()) {
    SessionGuard* guard = is_revoked() ? nullptr : partition_->guard;
    admission_ = guard == nullptr ? Outcome::ok() : guard->admit(partition_->source, attempt_);
  }
  return admission_->cause;
}

// An unordered record is a session of its own, named by an offset that its whole family has.
std::string SessionEffects::Scope::value_key(ByteView name) const {
  std::string key = session_key(attempt_.session, SessionKeyKind::kValue, name);
  if (!partition_->is_lead() &&
      is_own_session(shared_->options, attempt_.session, *attempt_.record)) {
    key += fmt::format("@{}", partition_->member().value());
  }
  return key;
}

Result<NullableBytes> SessionEffects::Scope::get(ByteView name) {
  WEIR_TRY(check_state_use());
  return read(value_key(name));
}

Status SessionEffects::Scope::put(ByteView name, NullableBytes value) {
  WEIR_TRY(check_state_use());
  std::string key = value_key(name);
  if (key.size() + value.size() > kStateBytesMax) {
    return Error(Errc::kRecordTooLarge,
                 fmt::format("a value of {} bytes under a key of {}: state of a session is kept in "
                             "records of at most {} bytes; split it",
                             value.size(), key.size(), kStateBytesMax));
  }
  write(std::move(key), value);
  return {};
}

void SessionEffects::Scope::write(std::string key, NullableBytes value) {
  // Copied first: `value` may be a view of the write that it replaces.
  StateWrite entry{std::move(key), value.to_owned(),
                   has_ttl() ? shared_->clock.now() : record().timestamp};
  std::erase_if(writes_, [&](const StateWrite& earlier) { return earlier.key == entry.key; });
  writes_.push_back(std::move(entry));
}

Status SessionEffects::Scope::emit(std::uint32_t output, const RecordRef& record) {
  if (shared_->outputs.empty() && !shared_->host.application_id.empty()) {
    return {};  // no operator follows the lanes
  }
  if (output >= shared_->outputs.size()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("there is no output {}: this session processor has {}", output,
                             shared_->outputs.size()));
  }
  outputs_.push_back(
      {.topic = shared_->outputs[output].handle,
       .partition = PartitionId(0),
       .key = record.key.to_owned(),
       .value = record.value.to_owned(),
       .timestamp = record.timestamp == kNoTimestamp ? this->record().timestamp : record.timestamp,
       .headers = Headers(record.headers),
       .session_hash = record.key.is_null() ? session_hash(attempt_.session.view_or_empty()) : 0});
  if (shared_->host.trace != nullptr) {
    set_cause_header(LaneTrace::cause_of(partition_->source, last_record()),
                     outputs_.back().headers);
  }
  // An internal topic keeps its partition count, which is the number of the tasks that read it.
  if (const SessionProcessorOptions& options = shared_->options;
      std::ranges::count(options.internal_topics, options.outputs[output]) > 0) {
    OutputRecord& added = outputs_.back();
    added.partition = place_output(added, {shared_->outputs[output].partitions});
    added.session_hash.reset();
  }
  if (LaneStamps* stamps = shared_->host.stamps; stamps != nullptr) {
    stamps->stamp(
        {partition_->read_from(), attempt_.record->offset, attempt_.session.view_or_empty()},
        outputs_.back().timestamp, record.key.size() + record.value.size(),
        outputs_.back().headers);
  }
  return {};
}

// A typed handler reads its state before it runs.
void SessionEffects::Scope::trace_state(const LaneTrace& trace) const {
  const std::string key = value_key(kTypedStateName);
  const auto before = std::ranges::find(reads_, key, &StateWrite::key);
  const auto after = std::ranges::find(writes_, key, &StateWrite::key);
  if (before != reads_.end() && after != writes_.end() && !attempt_.session.is_null()) {
    trace.changed(LaneTrace::cause_of(partition_->source, last_record()), attempt_.session.view(),
                  before->ref().value, after->ref().value);
  }
}

SerdeContext* SessionEffects::Scope::serde_context(std::optional<std::uint32_t> output,
                                                   RecordSide side, const void* type) {
  const SessionProcessorOptions& options = shared_->options;
  if (output.has_value() && *output >= options.outputs.size()) {
    return nullptr;  // emit() writes nothing
  }
  const std::string& topic =
      output.has_value() ? options.outputs[*output] : partition_->source.topic;
  if (std::ranges::count(options.internal_topics, topic) > 0) {
    return nullptr;
  }
  if (!output.has_value() && side == RecordSide::kKey && !options.extractor &&
      !shared_->has_warned_of_context_keys && !shared_->has_warned_of_context_keys.exchange(true)) {
    WEIR_WARN(
        "sessions are the bytes of their keys, so a key that is written with another schema id is "
        "another session; use in_lanes(), which repartitions such keys group={} topic={}",
        options.group, topic);
  }
  return &contexts_->find(topic, side, type);
}

void SessionEffects::Scope::note_serde_failure(const Error& error) {
  if (!is_serde_outage(error.code())) {
    admission_ = Outcome::stop(error);
    return;
  }
  Outcome retry = Outcome::retry(error, kSessionSerdeBackoff);
  retry.is_counted = false;
  admission_ = std::move(retry);
  shared_->serde_outages.report(partition_->source.to_string(), error, shared_->clock.monotonic());
}

Result<bool> SessionEffects::Scope::is_applied() {
  if (!shared_->options.skips_applied) {
    return false;
  }
  WEIR_TRY_ASSIGN(const NullableBytes found,
                  read(session_key(attempt_.session, SessionKeyKind::kApplied, {})));
  WEIR_TRY_ASSIGN(const Offset applied, applied_offset(*partition_, found));
  is_applied_ = attempt_.record->offset <= applied;
  return is_applied_;
}

SessionEffects::Scope SessionEffects::begin_attempt(const Attempt& attempt) {
  if (attempt.partition >= cached_.size()) {
    cached_.resize(attempt.partition + 1);
  }
  std::shared_ptr<SessionPartition>& cached = cached_[attempt.partition];
  if (cached == nullptr || cached->is_retired) {
    cached = shared_.partitions.get(attempt.partition);
  }
  WEIR_ASSERT(cached != nullptr);  // on_assigned() comes before the first attempt
  Scope scope(shared_, contexts_, cached, attempt, runs_);
  scope.outputs_.swap(spare_outputs_);
  if (!attempt.waiting.empty() && is_new_input(*attempt.record)) {
    const auto end = std::ranges::find_if(attempt.waiting, [&](const RecordView* record) {
      return !is_new_input(*record) || cached->awaits_turn(*record, attempt.session);
    });
    scope.offered_ = static_cast<std::uint16_t>(end - attempt.waiting.begin());
  }
  if (shared_.host.is_replay) {
    scope.treat_as_history(true);
  }
  return scope;
}

Status SessionEffects::check_writes(const Scope& scope) const {
  const SessionPartition& partition = *scope.partition_;
  std::size_t bytes = 0;
  for (const StateWrite& write : scope.writes_) {
    WEIR_TRY(shared_.topics.check(partition.changelog, write.ref()));
    bytes += write.value.has_value() ? write.bytes() : 0;
  }
  return bytes > 0 ? partition.state->check_room(bytes + partition.pending.state_bytes())
                   : Status();
}

// Transactional outputs are only validated and stay in the scope.
Status SessionEffects::route_outputs(Scope& scope) {
  if (shared_.output_queue != nullptr && !scope.outputs_.empty()) {
    Status pushed = shared_.output_queue->push(scope.outputs_, scope.partition_);
    spare_outputs_ = std::exchange(scope.outputs_, {});
    spare_outputs_.clear();
    return pushed;
  }
  for (const OutputRecord& output : scope.outputs_) {
    WEIR_TRY(shared_.topics.check(output.topic, output.ref()));
  }
  return {};
}

bool SessionEffects::add_pending(Scope& scope) {
  SessionPartition& partition = *scope.partition_;
  const Attempt& attempt = scope.attempt_;
  scope.outputs_.shrink_to_fit();  // it may be the unused spare one
  RecordEffects effects{.lane_hash = lane_hash(attempt.session),
                        .outputs = std::move(scope.outputs_),
                        .state = std::move(scope.writes_),
                        .batch_last = scope.taken_ == 0 ? kNoOffset : scope.last_offset()};
  if (scope.step_ == nullptr) {
    return partition.pending.add(attempt.record->offset, std::move(effects));
  }
  std::ranges::move(scope.step_->writes, std::back_inserter(effects.state));
  const MutexLock lock(partition.quarantined.mutex);
  if (!scope.step_->is_last) {
    shared_.has_replayed = true;
    return partition.pending.add_step(attempt.record->offset, std::move(effects));
  }
  const bool is_added = partition.pending.add(attempt.record->offset, std::move(effects));
  if (is_added) {
    partition.quarantined.remove(attempt.session);
  }
  return is_added;
}

void SessionEffects::note_end(const Scope& scope) {
  step_ = scope.step_;
  taken_ = scope.taken_;
  calls_ = static_cast<std::uint16_t>(scope.calls_);
  redriven_ = scope.redriven_;
}

void SessionEffects::discard(const Scope& scope) {
  note_end(scope);
  if (scope.admission_.has_value() && !scope.admission_->cause.ok()) {
    refusal_ = scope.admission_;
  }
}

Status SessionEffects::promote(Scope scope) {
  SessionCalls* const calls = shared_.calls_of(*scope.partition_);
  const Attempt& attempt = scope.attempt_;
  const auto batch = attempt.waiting.first(scope.taken_);
  const auto is_call = [calls](const RecordView* record) { return calls->may_await(*record); };
  if (calls == nullptr || scope.step_ != nullptr ||
      (!is_call(attempt.record) && std::ranges::none_of(batch, is_call))) [[likely]] {
    return keep_effects(scope);
  }
  const Result<std::vector<CallReply>> replies =
      replies_of(scope.outputs_, shared_.outputs.front().handle);
  WEIR_TRY(keep_effects(scope));
  const PartitionId partition = scope.partition_->source.partition;
  calls->finish(partition, *attempt.record, attempt.session, replies);
  for (const RecordView* record : batch) {
    calls->finish(partition, *record, attempt.session, replies);
  }
  return {};
}

Status SessionEffects::keep_effects(Scope& scope) {
  note_end(scope);
  if (scope.admission_.has_value() && !scope.admission_->cause.ok()) {
    discard(scope);
    return scope.admission_->cause;
  }
  SessionPartition& partition = *scope.partition_;
  const Attempt& attempt = scope.attempt_;
  const Offset offset = attempt.record->offset;
  if (scope.is_revoked()) {
    return Error(Errc::kFenced, partition.source.to_string() +
                                    " was revoked while a handler ran: its effects are "
                                    "discarded, and the next owner repeats the record");
  }
  const bool is_finished = step_ == nullptr || step_->is_last;
  if (shared_.options.skips_applied && !scope.is_applied_ && is_finished) {
    std::string key = session_key(attempt.session, SessionKeyKind::kApplied, {});
    WEIR_TRY_ASSIGN(const NullableBytes mark, scope.read(key));
    scope.write(std::move(key),
                ByteView(with_applied_offset(partition, mark, scope.last_offset())));
  }
  const std::size_t outputs = scope.outputs_.size();
  // Without pending effects, a gap timeout could quarantine a record that has just succeeded.
  const bool needs_entry =
      step_ != nullptr ||
      (shared_.options.lanes.gap_timeout > Duration::zero() && has_quarantine(shared_.options));
  if (outputs == 0 && scope.writes_.empty() && !needs_entry) {
    return {};
  }
  // In this order, a rejected attempt leaves neither outputs nor state.
  WEIR_TRY(check_writes(scope));
  WEIR_TRY(route_outputs(scope));
  if (shared_.host.trace != nullptr) {
    scope.trace_state(*shared_.host.trace);
  }
  const bool has_pending = !scope.outputs_.empty() || !scope.writes_.empty() || needs_entry;
  if (has_pending && !add_pending(scope)) {
    return Error(Errc::kFenced,
                 fmt::format("offset {} of {} was skipped (gap.timeout.ms) while its handler ran: "
                             "it was dead-lettered and its effects are discarded",
                             offset.value(), partition.source.to_string()));
  }
  if (has_pending && partition.pending.is_full(shared_.options.pending_bytes_max)) {
    overflow_ = attempt;
  }
  shared_.counters.outputs.fetch_add(outputs, std::memory_order_relaxed);
  return {};
}

}  // namespace weir::internal

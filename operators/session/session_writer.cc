#include "operators/session/session_writer.h"

#include "operators/session/applied_mark.h"
#include "operators/session/quarantine.h"
#include "operators/session/session_calls.h"

#include <weir/runtime/lease_keeper.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace weir::internal {

Result<std::unique_ptr<SessionWriter>> SessionWriter::open(Backend& backend,
                                                           SessionShared& shared) {
  std::unique_ptr<SessionWriter> writer(
      new SessionWriter(shared, std::make_unique<LetterSink>(shared.topics)));
  if (!is_exactly_once(shared.options) && !has_store(shared.options)) {
    SinkOptions options{.client_id = shared.options.group, .transactional_id = {}};
    if (backend.is_shared()) {
      // A process that resumes after a pause must not send what it had queued.
      options.delivery_timeout =
          delivery_timeout_within(member_options_of(shared.options).session_timeout);
    }
    WEIR_TRY_ASSIGN(auto sink, backend.make_sink(options));
    writer->direct_.emplace(std::move(sink), shared.options, shared.partitions, shared.clock);
  }
  return writer;
}

void SessionWriter::set_waker(std::function<void()> waker) {
  if (shared_.output_queue != nullptr) {
    shared_.output_queue->set_waker(std::move(waker));
  }
}

// The steps of a release commit without their record, but not before their outputs are durable.
Status SessionWriter::flush() {
  std::vector<std::pair<std::shared_ptr<SessionPartition>, std::uint64_t>> sequences;
  if (shared_.has_replayed) {
    for (const std::shared_ptr<SessionPartition>& partition : shared_.partitions.assigned()) {
      sequences.emplace_back(partition, partition->pending.sequence());
    }
  }
  if (shared_.output_queue != nullptr) {
    WEIR_TRY(shared_.output_queue->flush());
    if (shared_.output_queue->is_withholding()) {
      return {};
    }
  }
  for (const auto& [partition, sequence] : sequences) {
    partition->pending.seal(sequence);
  }
  return {};
}

bool SessionWriter::add_to_transaction(const DeadLetter& letter, SessionPartition& partition) {
  if (partition.state == nullptr) {
    return add_hold(letter, {.letter = letter}, partition);
  }
  const auto warn = [&](std::string_view text) {
    if (shared_.clock.monotonic() >= next_warning_) {
      next_warning_ = shared_.clock.monotonic() + DeadLetterLog::kInterval;
      WEIR_WARN("{} partition={} offset={}", text, partition.source.to_string(),
                letter.record->offset.value());
    }
  };
  const Status loaded = Quarantine::load(partition);
  const MutexLock lock(partition.quarantined.mutex);
  Result<QuarantineHold> hold = loaded.ok()
                                    ? Quarantine(shared_, partition, letter.session).hold(letter)
                                    : Result<QuarantineHold>(loaded.error());
  if (!hold.ok()) {
    warn("cannot read the quarantine, so a session waits: " + hold.error().to_string());
    return false;
  }
  if (!hold->warning.empty()) {
    warn(hold->warning);
  }
  return add_hold(letter, std::move(hold).value(), partition);
}

bool SessionWriter::add_hold(const DeadLetter& letter, QuarantineHold hold,
                             SessionPartition& partition) {
  if (!hold.letter.has_value()) {
    return true;
  }
  const bool is_encoded = collected_.write({&*hold.letter, 1}, [](RunId /*id*/, bool /*ok*/) {},
                                           {hold.head, hold.ticket}) == 1;
  RecordEffects effects{.lane_hash = lane_hash(letter.session),
                        .outputs = collector_.take(),
                        .state = std::move(hold.writes)};
  if (!is_encoded) {
    return false;
  }
  const Offset offset = letter.record->offset;
  if (shared_.options.skips_applied) {
    // After a rewind, the record would otherwise run beside its redrive, or be held twice.
    Result<StateWrite> mark = applied_mark(partition, letter.session, offset, shared_.clock.now());
    if (!mark.ok()) {
      return false;  // the engine repeats the write
    }
    effects.state.push_back(std::move(mark).value());
  }
  const bool is_added = letter.reason == DeadLetterReason::kGapTimeout
                            ? partition.pending.add_skipped(offset, std::move(effects))
                            : partition.pending.add(offset, std::move(effects));
  if (is_added) {
    if (hold.is_new) {
      partition.quarantined.add(letter.session);
    }
    note_written(*hold.letter);
  }
  return true;
}

void SessionWriter::note_written(const DeadLetter& letter) {
  shared_.counters.dead_letters.fetch_add(1, std::memory_order_relaxed);
  const std::shared_ptr<SessionPartition> partition = shared_.partitions.get(letter.partition);
  const std::string topic = dead_letter_topic_of(shared_.options, partition->source.topic);
  if (SessionCalls* const calls = shared_.calls_of(*partition);
      calls != nullptr && calls->may_await(*letter.record)) {
    calls->finish(
        partition->source.partition, *letter.record, letter.session,
        Error(Errc::kInvalidRecord, fmt::format("the record went to dead-letter topic {} ({}){}{}",
                                                topic, dead_letter_reason_name(letter.reason),
                                                letter.cause.empty() ? "" : ": ", letter.cause)));
  }
  if (!shared_.host.logs_dead_letters) {
    return;
  }
  const RecordView record = partition->as_in_source(*letter.record);
  DeadLetter logged = letter;
  logged.record = &record;
  log_.add(logged, partition->source, topic);
}

void SessionWriter::answer(RunId letter, bool ok, LaneRuns& runs) {
  if (!ok) {
    shared_.counters.letter_failures.fetch_add(1, std::memory_order_relaxed);
  }
  runs.answer_letter(letter, ok);
}

void SessionWriter::write(std::span<const DeadLetter> letters, LaneRuns& runs) {
  std::vector<DeadLetter> direct;
  for (const DeadLetter& letter : letters) {
    const std::shared_ptr<SessionPartition> partition = shared_.partitions.get(letter.partition);
    // A gap timeout can strike before its turn.
    const bool is_owned = partition->is_owned_in(letter.epoch) &&
                          !partition->awaits_turn(*letter.record, letter.session);
    if (is_owned && !direct_.has_value()) {
      answer(letter.id, add_to_transaction(letter, *partition), runs);
    } else if (is_owned && shared_.lease.is_held()) {
      direct.push_back(letter);
    } else {
      answer(letter.id, false, runs);
    }
  }
  if (direct.empty() || !direct_.has_value()) {
    return;
  }
  std::size_t next = 0;  // they are answered in order
  direct_->write(direct, [&](RunId letter, bool ok) {
    if (ok) {
      note_written(direct[next]);
    }
    ++next;
    answer(letter, ok, runs);
  });
}

}  // namespace weir::internal

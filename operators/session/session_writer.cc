#include "operators/session/session_writer.h"

#include <weir/runtime/session_hash.h>

#include <utility>

namespace weir::internal {

Result<std::unique_ptr<SessionWriter>> SessionWriter::open(Backend& backend,
                                                           SessionShared& shared) {
  std::unique_ptr<RecordSink> sink;
  LetterSink* collector = nullptr;
  if (is_exactly_once(shared.options)) {
    auto created = std::make_unique<LetterSink>(shared.topics);
    collector = created.get();
    sink = std::move(created);
  } else {
    WEIR_TRY_ASSIGN(sink,
                    backend.make_sink({.client_id = shared.options.group, .transactional_id = {}}));
  }
  return std::unique_ptr<SessionWriter>(new SessionWriter(shared, std::move(sink), collector));
}

void SessionWriter::set_waker(std::function<void()> waker) {
  if (shared_.output_queue != nullptr) {
    shared_.output_queue->set_waker(std::move(waker));
  }
}

Status SessionWriter::flush() {
  return shared_.output_queue != nullptr ? shared_.output_queue->flush() : Status();
}

bool SessionWriter::add_to_transaction(const DeadLetter& letter) {
  const bool is_encoded = letters_.write({&letter, 1}, [](RunId /*id*/, bool /*ok*/) {}) == 1;
  RecordEffects effects{
      .lane_hash = lane_hash(letter.session), .outputs = collector_->take(), .state = {}};
  const std::shared_ptr<SessionPartition> partition = shared_.partitions.get(letter.partition);
  if (!is_encoded || !partition->is_owned_in(letter.epoch)) {
    return false;
  }
  if (letter.reason == DeadLetterReason::kGapTimeout) {
    partition->pending.add_skipped(letter.record->offset, std::move(effects));
  } else {
    partition->pending.add(letter.record->offset, std::move(effects));
  }
  return true;
}

void SessionWriter::write(std::span<const DeadLetter> letters, LaneRuns& runs) {
  const auto report = [&](RunId letter, bool ok) {
    (ok ? shared_.counters.dead_letters : shared_.counters.letter_failures)
        .fetch_add(1, std::memory_order_relaxed);
    runs.answer_letter(letter, ok);
  };
  if (collector_ == nullptr) {
    letters_.write(letters, report);
    return;
  }
  for (const DeadLetter& letter : letters) {
    report(letter.id, add_to_transaction(letter));
  }
}

}  // namespace weir::internal

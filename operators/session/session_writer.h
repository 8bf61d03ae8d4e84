#pragma once

#include "operators/session/dead_letter_log.h"
#include "operators/session/dead_letter_writer.h"
#include "operators/session/quarantine.h"
#include "operators/session/session_shared.h"

#include <memory>
#include <optional>

namespace weir::internal {

// Writes outputs and dead-letter records, so that neither they nor commits wait for a handler.
// A dead-letter record joins the transaction of its input under exactly-once, and whenever there is
// a store: a record that succeeds after a crash and is also redriven would change the state twice.
//
// Threading: confined to the engine's writer thread.
class SessionWriter final : public LaneWorker {
 public:
  // `shared` outlives it.
  static Result<std::unique_ptr<SessionWriter>> open(Backend& backend, SessionShared& shared);

  void run(LaneRuns& /*runs*/) override {
    flush().ignore("the next commit's flush returns it again");
    log_.write_if_due();
  }
  void write(std::span<const DeadLetter> letters, LaneRuns& runs) override;
  Status flush() override;
  void set_waker(std::function<void()> waker) override;
  std::optional<MonotonicTime> next_due() const override { return log_.next_due(); }

 private:
  SessionWriter(SessionShared& shared, std::unique_ptr<LetterSink> collector)
      : shared_(shared),
        collector_(*collector),
        collected_(std::move(collector), shared.options, shared.partitions, shared.clock),
        log_(shared.clock) {}
  // These return false if the record must be written again.
  bool add_to_transaction(const DeadLetter& letter, SessionPartition& partition);
  bool add_hold(const DeadLetter& letter, QuarantineHold hold, SessionPartition& partition);
  void note_written(const DeadLetter& letter);
  void answer(RunId letter, bool ok, LaneRuns& runs);

  SessionShared& shared_;
  LetterSink& collector_;  // the sink of collected_
  DeadLetterWriter collected_;
  std::optional<DeadLetterWriter> direct_;  // none if all records are transactional
  DeadLetterLog log_;
  MonotonicTime next_warning_ = MonotonicTime::min();  // about the quarantine's limits
};

}  // namespace weir::internal

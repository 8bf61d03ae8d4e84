#pragma once

#include "operators/session/dead_letter_writer.h"
#include "operators/session/session_shared.h"

#include <memory>

namespace weir::internal {

// Writes outputs and dead-letter records, so that neither they nor commits wait for a handler.
//
// Threading: confined to the engine's writer thread.
class SessionWriter final : public LaneWorker {
 public:
  // `shared` outlives it.
  static Result<std::unique_ptr<SessionWriter>> open(Backend& backend, SessionShared& shared);

  void run(LaneRuns& /*runs*/) override {
    flush().ignore("the next commit's flush returns it again");
  }
  void write(std::span<const DeadLetter> letters, LaneRuns& runs) override;
  Status flush() override;
  void set_waker(std::function<void()> waker) override;

 private:
  SessionWriter(SessionShared& shared, std::unique_ptr<RecordSink> sink, LetterSink* collector)
      : shared_(shared),
        letters_(std::move(sink), shared.options, shared.partitions, shared.clock),
        collector_(collector) {}
  // Adds the record to the transaction of its input. Returns false if the partition was revoked.
  bool add_to_transaction(const DeadLetter& letter);

  SessionShared& shared_;
  DeadLetterWriter letters_;
  LetterSink* collector_;  // the sink of letters_ under exactly-once; otherwise null
};

}  // namespace weir::internal

#pragma once

#include "runtime/lane/lane_scheduler.h"

#include <memory>
#include <optional>
#include <thread>

namespace weir::internal {

// Calls one LaneWorker in rounds, on its own thread or on the caller's.
//
// Threading: one thread at a time controls it; rounds and next_due() belong to its thread, if any.
class LaneRunner final : LaneRuns {
 public:
  // `scheduler` and `outbox` outlive the runner.
  LaneRunner(LaneScheduler& scheduler, LaneOutbox& outbox, std::unique_ptr<LaneWorker> worker,
             WorkerRole role);

  // Throws std::system_error, as std::thread does.
  void start_thread();
  // Requires: the scheduler has told the thread to exit.
  void join();

  // False: there was nothing to do.
  bool run_round();
  std::optional<MonotonicTime> next_due() const { return worker_->next_due(); }

 private:
  bool next(Attempt& attempt) override;
  void finish(RunId run, Outcome outcome) override;
  void answer_letter(RunId letter, bool ok) override { scheduler_.answer_letter(letter, ok); }
  void throttle_partition_of(const Attempt& attempt) override { scheduler_.throttle(attempt); }
  bool has_queued(RunId run, RecordFilter filter) override {
    return scheduler_.has_queued(run, filter);
  }
  bool find_queued(RunId run, const std::function<bool(const RecordView&)>& filter) override {
    return scheduler_.has_queued(run, filter);
  }
  MonotonicTime now() const override { return now_; }

  void report_success();
  template <class Call>
  void call_worker(Call call);

  LaneScheduler& scheduler_;
  LaneOutbox& outbox_;
  std::unique_ptr<LaneWorker> worker_;
  WorkerState& state_;
  MonotonicTime now_{};
  RunId started_;    // by the last next() of the current call
  RunId succeeded_;  // not reported yet; the following next() does it
  std::thread thread_;
};

}  // namespace weir::internal

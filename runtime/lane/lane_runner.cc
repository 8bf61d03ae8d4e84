#include "runtime/lane/lane_runner.h"

#include "runtime/io/timer_slack.h"

#include <weir/runtime/internal/host_owned.h>

#include <exception>
#include <utility>

namespace weir::internal {

namespace {

// Exceptions of the user's code end here.
template <class Call>
Status without_exceptions(Call call) {
  try {
    return call();
  } catch (const std::exception& exception) {
    return Error(Errc::kHandlerThrew, exception.what());
  } catch (...) {
    return Error(Errc::kHandlerThrew, "a worker threw an exception that is not a std::exception");
  }
}

}  // namespace

LaneRunner::LaneRunner(LaneScheduler& scheduler, LaneOutbox& outbox,
                       std::unique_ptr<LaneWorker> worker, WorkerRole role)
    : scheduler_(scheduler),
      outbox_(outbox),
      worker_(std::move(worker)),
      state_(scheduler.add_worker(*worker_, role)) {
  worker_->set_waker([&scheduler, &state = state_] { scheduler.wake(state); });
}

void LaneRunner::start_thread() {
  join();  // a previous thread that exited when it was idle
  thread_ = std::thread([this] {
    const UserCodeScope scope;
    end_waits_on_time();
    while (run_round() || scheduler_.wait(state_, next_due())) {
    }
  });
}

void LaneRunner::join() {
  if (thread_.joinable()) {
    thread_.join();
  }
}

bool LaneRunner::next(Attempt& attempt) {
  const bool has_next = scheduler_.next(state_, std::exchange(succeeded_, {}), attempt);
  started_ = has_next ? attempt.run : RunId();
  return has_next;
}

void LaneRunner::finish(RunId run, Outcome outcome) {
  if (run == started_ && run.number != 0 && outcome.kind == Outcome::Kind::kOk &&
      outcome.quarantine == Outcome::Quarantine::kNone && outcome.taken == 0 &&
      outcome.calls == 1) {
    succeeded_ = std::exchange(started_, {});
    return;
  }
  report_success();
  now_ = scheduler_.finish(state_, run, std::move(outcome));
}

void LaneRunner::report_success() {
  started_ = {};
  if (succeeded_.number != 0) {
    scheduler_.finish(state_, std::exchange(succeeded_, {}), Outcome::ok());
  }
}

template <class Call>
void LaneRunner::call_worker(Call call) {
  Status called = without_exceptions([&]() -> Status {
    call();
    return {};
  });
  report_success();
  if (!called.ok()) {
    scheduler_.fail(std::move(called).error());
  }
}

bool LaneRunner::run_round() {
  now_ = scheduler_.begin_round(state_);
  call_worker([&] { worker_->run(*this); });
  LaneScheduler::Duties duties;
  scheduler_.take_duties(state_, duties);
  if (!duties.dead_letters.letters().empty()) {
    call_worker([&] { worker_->write(duties.dead_letters.letters(), *this); });
  }
  for (const RunId run : duties.cancels) {
    call_worker([&] { worker_->cancel(run); });
  }
  if (duties.flushes > 0) {
    outbox_.add_flushes(duties.flushes, without_exceptions([&] { return worker_->flush(); }));
  }
  return scheduler_.end_round(state_);
}

}  // namespace weir::internal

#include "operators/session/session_worker.h"

#include "operators/session/dead_letter_headers.h"
#include "operators/session/session_calls.h"

#include <bit>
#include <utility>

namespace weir::internal {

namespace {

class Context final : public ScopedContext<SessionContext> {
 public:
  Context(SessionEffects::Scope& scope, const SessionShared& shared, const TraceContext* trace,
          RunId run, const std::atomic<std::uint64_t>& stopped_run)
      : ScopedContext(scope, shared.clock, shared.options.lanes.handler_timeout),
        shared_(shared),
        run_(run),
        stopped_run_(stopped_run) {
    set_trace(trace);
  }

  bool is_stop_requested() const override {
    return shared_.is_closing.load(std::memory_order_relaxed) ||
           stopped_run_ == std::bit_cast<std::uint64_t>(run_) || is_overdue();
  }

 private:
  const SessionShared& shared_;
  const RunId run_;
  const std::atomic<std::uint64_t>& stopped_run_;
};

void count(std::atomic<std::uint64_t>& counter) {
  counter.fetch_add(1, std::memory_order_relaxed);
}

// Tells the lanes that the outcome is a held record's, not that of the attempt's record.
void mark_step(const ReplayStep& step, Outcome& outcome) {
  if (outcome.kind == Outcome::Kind::kOk && !step.is_last) {
    outcome.quarantine = Outcome::Quarantine::kProgress;
  } else if (outcome.kind == Outcome::Kind::kRetry) {
    outcome.quarantine = Outcome::Quarantine::kHeld;
  }
}

void count_end(SessionCounters& counters, const Outcome& outcome) {
  if (outcome.quarantine != Outcome::Quarantine::kNone) {
    return;  // no handler ran
  }
  if (outcome.kind == Outcome::Kind::kOk) {
    count(counters.handled);
    return;
  }
  count(counters.failures);
  const Errc code = outcome.cause.ok() ? Errc::kInternal : outcome.cause.error().code();
  count(counters.failures_by_code[static_cast<std::size_t>(code)]);
}

}  // namespace

SessionWorker::SessionWorker(SessionShared& shared)
    : shared_(shared), effects_(shared), spans_(shared.options.on_span, shared.clock) {
  if (shared.handlers.coroutine) {
    async_.emplace(shared.clock, shared.options.lanes.handler_timeout, shared.handlers.coroutine,
                   shared.options.classify);
  }
}

void SessionWorker::signal_attempt_stop(RunId run) noexcept {
  stopped_run_ = std::bit_cast<std::uint64_t>(run);
}

void SessionWorker::cancel(RunId run) {
  if (async_.has_value()) {
    async_->cancel(run);
  }
}

void SessionWorker::set_waker(std::function<void()> waker) {
  if (async_.has_value()) {
    async_->set_waker(std::move(waker));
  }
}

std::optional<MonotonicTime> SessionWorker::next_due() const {
  return async_.has_value() ? async_->next_due() : std::nullopt;
}

std::optional<Outcome> SessionWorker::begin(const Attempt& attempt, SessionEffects::Scope& scope) {
  if (scope.is_revoked()) {
    // Its lanes have yet to hear of it, and its state is gone.
    return refused(Error(Errc::kFenced, scope.partition()->source.to_string() +
                                            " was revoked: the next owner handles the record"));
  }
  const Result<bool> is_applied = scope.is_applied();
  if (!is_applied.ok()) {
    return Outcome::retry(is_applied.error());
  }
  if (*is_applied) {
    count(shared_.counters.skipped_applied);
    return Outcome::ok();
  }
  if (std::optional<Outcome> known = scope.apply_quarantine()) [[unlikely]] {
    return known;
  }
  count(shared_.counters.attempts);
  if (attempt.number > 1) {
    count(shared_.counters.retries);
  }
  return std::nullopt;
}

std::optional<TraceContext> SessionWorker::begin_span(const Attempt& attempt,
                                                      const SessionEffects::Scope& scope) {
  return attempt.record->headers.empty() ? std::nullopt : spans_.begin(attempt, scope.partition());
}

Outcome SessionWorker::handle(Attempt attempt, SessionEffects::Scope& scope) {
  if (std::optional<Outcome> known = begin(attempt, scope)) {
    scope.add_calls(-1);
    return *std::move(known);
  }
  attempt.record = &scope.record();
  const TopicPartition& source = scope.partition()->source;
  const std::string event_id = event_id_of(source, *attempt.record);
  const std::optional<TraceContext> trace = begin_span(attempt, scope);
  const TraceContext* const traced = trace.has_value() ? &*trace : nullptr;
  Context context(scope, shared_, traced, attempt.run, stopped_run_);
  return shared_.handlers.blocking({.partition = source,
                                    .record = *attempt.record,
                                    .session = attempt.session,
                                    .attempt = attempt.number,
                                    .event_id = event_id,
                                    .fence = scope.partition()->family_fence(attempt.fence),
                                    .trace = traced},
                                   context);
}

void SessionWorker::run(LaneRuns& runs) {
  // Counts what becomes of attempts on its way to the lanes.
  class Counting final : public LaneRuns {
   public:
    Counting(LaneRuns& runs, SessionWorker& worker) : runs_(runs), worker_(worker) {}
    bool next(Attempt& attempt) override { return runs_.next(attempt); }
    void finish(RunId run, Outcome outcome) override {
      if (std::optional<Outcome> refusal = worker_.effects_.take_refusal()) {
        outcome = *std::move(refusal);
      }
      outcome.taken = worker_.effects_.taken();
      outcome.calls = worker_.effects_.calls();
      count_end(worker_.shared_.counters, outcome);
      worker_.spans_.end(run, outcome);
      if (const auto step = worker_.effects_.take_step()) {
        mark_step(*step, outcome);
      }
      if (const std::optional<Attempt> overflow = worker_.effects_.take_overflow()) {
        runs_.throttle_partition_of(*overflow);
      }
      runs_.finish(run, std::move(outcome));
    }
    void answer_letter(RunId letter, bool ok) override { runs_.answer_letter(letter, ok); }
    MonotonicTime now() const override { return runs_.now(); }

   private:
    LaneRuns& runs_;
    SessionWorker& worker_;
  };
  const SessionCalls::HandlerScope in_handler;
  Counting counting(runs, *this);
  effects_.set_runs(runs);
  auto handler = [this](const Attempt& attempt, SessionEffects::Scope& scope) {
    return handle(attempt, scope);
  };
  if (async_.has_value()) {
    run_async(counting);
  } else {
    run_attempts(counting, effects_, handler, shared_.options.classify);
  }
  effects_.release_partitions();
}

void SessionWorker::run_async(LaneRuns& runs) {
  const auto on_ended = [&](AsyncAttempts::Ended ended) {
    end_attempt(runs, effects_, std::move(ended.scope), ended.run, std::move(ended.outcome));
  };
  if (shared_.is_closing.load(std::memory_order_relaxed)) {
    async_->cancel_all();
  }
  async_->resume(on_ended);
  Attempt attempt;
  while (runs.next(attempt)) {
    SessionEffects::Scope scope = effects_.begin_attempt(attempt);
    if (std::optional<Outcome> known = begin(attempt, scope)) {
      scope.add_calls(-1);
      end_attempt(runs, effects_, std::move(scope), attempt.run, *std::move(known));
    } else {
      attempt.record = &scope.record();
      attempt.fence = scope.partition()->family_fence(attempt.fence);
      std::optional<TraceContext> trace = begin_span(attempt, scope);
      async_->start(attempt, std::move(scope), std::move(trace), on_ended);
    }
  }
}

}  // namespace weir::internal

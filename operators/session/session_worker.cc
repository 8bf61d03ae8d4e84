#include "operators/session/session_worker.h"

#include <utility>

namespace weir::internal {

namespace {

class Context final : public ScopedContext<SessionContext> {
 public:
  Context(SessionEffects::Scope& scope, const SessionShared& shared, const TraceContext* trace)
      : ScopedContext(scope, *shared.clock, shared.options.lanes.handler_timeout), shared_(shared) {
    set_trace(trace);
  }

  bool is_stop_requested() const override {
    return shared_.is_closing.load(std::memory_order_relaxed) || is_overdue();
  }

 private:
  const SessionShared& shared_;
};

void count(std::atomic<std::uint64_t>& counter, std::uint64_t by = 1) {
  counter.fetch_add(by, std::memory_order_relaxed);
}

void count_end(SessionCounters& counters, const Outcome& outcome) {
  if (outcome.kind == Outcome::Kind::kOk) {
    count(counters.handled);
    return;
  }
  count(counters.failures);
  const Errc code = outcome.cause.ok() ? Errc::kInternal : outcome.cause.error().code();
  count(counters.failures_by_code[static_cast<std::size_t>(code)]);
}

}  // namespace

SessionWorker::SessionWorker(SessionShared& shared, SessionEffects effects,
                             DeadLetterWriter letters, LetterSink* letter_sink)
    : shared_(shared),
      effects_(std::move(effects)),
      letters_(std::move(letters)),
      letter_sink_(letter_sink),
      spans_(shared.options.on_span, *shared.clock) {
  if (shared_.async_handler) {
    async_.emplace(*shared_.clock, shared_.options.lanes.handler_timeout, shared_.async_handler,
                   shared_.options.classify);
  }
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
  if (scope.partition()->is_retired.load(std::memory_order_acquire)) {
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

Outcome SessionWorker::handle(const Attempt& attempt, SessionEffects::Scope& scope) {
  if (std::optional<Outcome> known = begin(attempt, scope)) {
    return *std::move(known);
  }
  const TopicPartition& source = scope.partition()->source;
  const std::string event_id = event_id_of(source, *attempt.record);
  const std::optional<TraceContext> trace = begin_span(attempt, scope);
  const TraceContext* const traced = trace.has_value() ? &*trace : nullptr;
  Context context(scope, shared_, traced);
  return shared_.handler({.partition = source,
                          .record = *attempt.record,
                          .session = attempt.session,
                          .attempt = attempt.number,
                          .event_id = event_id,
                          .fence = attempt.fence,
                          .trace = traced},
                         context);
}

void SessionWorker::run(LaneRuns& runs) {
  // Counts what becomes of attempts on its way to the lanes.
  class Counting final : public LaneRuns {
   public:
    Counting(LaneRuns& runs, SessionCounters& counters, SessionSpans& spans)
        : runs_(runs), counters_(counters), spans_(spans) {}
    bool next(Attempt& attempt) override { return runs_.next(attempt); }
    void finish(RunId run, Outcome outcome) override {
      count_end(counters_, outcome);
      spans_.end(run, outcome);
      runs_.finish(run, std::move(outcome));
    }
    void answer_letter(RunId letter, bool ok) override { runs_.answer_letter(letter, ok); }
    MonotonicTime now() const override { return runs_.now(); }

   private:
    LaneRuns& runs_;
    SessionCounters& counters_;
    SessionSpans& spans_;
  };
  Counting counting(runs, shared_.counters, spans_);
  auto handler = [this](const Attempt& attempt, SessionEffects::Scope& scope) {
    return handle(attempt, scope);
  };
  const std::uint64_t outputs_before = effects_.outputs_promoted();
  if (async_.has_value()) {
    run_async(counting);
  } else {
    run_attempts(counting, effects_, handler, shared_.options.classify);
  }
  count(shared_.counters.outputs, effects_.outputs_promoted() - outputs_before);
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
      end_attempt(runs, effects_, std::move(scope), attempt.run, *std::move(known));
    } else {
      std::optional<TraceContext> trace = begin_span(attempt, scope);
      async_->start(attempt, std::move(scope), std::move(trace), on_ended);
    }
  }
}

std::size_t SessionWorker::keep_letters(std::span<const DeadLetter> letters, LaneRuns& runs) {
  std::size_t kept = 0;
  for (const DeadLetter& letter : letters) {
    kept += letters_.write({&letter, 1}, [&](RunId id, bool ok) {
      std::vector<OutputRecord> records = letter_sink_->take();
      runs.answer_letter(id, ok && effects_.add_letter(letter, std::move(records)));
    });
  }
  return kept;
}

void SessionWorker::write(std::span<const DeadLetter> letters, LaneRuns& runs) {
  const std::size_t written =
      letter_sink_ != nullptr
          ? keep_letters(letters, runs)
          : letters_.write(letters, [&](RunId letter, bool ok) { runs.answer_letter(letter, ok); });
  count(shared_.counters.dead_letters, written);
  count(shared_.counters.letter_failures, letters.size() - written);
}

}  // namespace weir::internal

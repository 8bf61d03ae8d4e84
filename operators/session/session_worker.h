#pragma once

#include "operators/session/async_attempts.h"
#include "operators/session/session_effects.h"
#include "operators/session/session_spans.h"

#include <weir/operators/session.h>
#include <weir/runtime/session_report.h>

#include <atomic>
#include <memory>
#include <string>

namespace weir::internal {

// Runs handlers on one thread of the pool.
// Threading: confined to that thread, except for signal_attempt_stop().
class SessionWorker final : public LaneWorker {
 public:
  // `shared` outlives it.
  explicit SessionWorker(SessionShared& shared);

  void run(LaneRuns& runs) override;
  // The engine passes dead-letter records only to the SessionWriter.
  void write(std::span<const DeadLetter> letters, LaneRuns& /*runs*/) override {
    WEIR_ASSERT(letters.empty());
  }
  void signal_attempt_stop(RunId run) noexcept override;
  void cancel(RunId run) override;
  void set_waker(std::function<void()> waker) override;
  std::optional<MonotonicTime> next_due() const override;

 private:
  // What is to be done before a handler sees the attempt; an outcome: it need not.
  std::optional<Outcome> begin(const Attempt& attempt, SessionEffects::Scope& scope);
  Outcome handle(Attempt attempt, SessionEffects::Scope& scope);
  void run_async(LaneRuns& runs);
  // Begins the attempt's span when its record has a trace context.
  std::optional<TraceContext> begin_span(const Attempt& attempt,
                                         const SessionEffects::Scope& scope);

  SessionShared& shared_;
  SessionEffects effects_;
  std::atomic<std::uint64_t> stopped_run_{UINT64_MAX};  // a packed RunId
  SessionSpans spans_;
  std::optional<AsyncAttempts> async_;  // behind the effects that its attempts use
};

}  // namespace weir::internal

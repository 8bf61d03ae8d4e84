#pragma once

#include "operators/session/async_attempts.h"
#include "operators/session/dead_letter_writer.h"
#include "operators/session/session_effects.h"
#include "operators/session/session_spans.h"

#include <weir/operators/session.h>
#include <weir/runtime/session_report.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>

namespace weir::internal {

// Counters of all workers. Threading: thread-safe.
struct SessionCounters {
  std::atomic<std::uint64_t> attempts{0};
  std::atomic<std::uint64_t> handled{0};
  std::atomic<std::uint64_t> failures{0};
  std::array<std::atomic<std::uint64_t>, kErrorsMax> failures_by_code{};  // by Errc
  std::atomic<std::uint64_t> retries{0};
  std::atomic<std::uint64_t> dead_letters{0};
  std::atomic<std::uint64_t> letter_failures{0};
  std::atomic<std::uint64_t> outputs{0};
  std::atomic<std::uint64_t> skipped_applied{0};
};

// What all workers of a processor share; outlives them.
struct SessionShared {
  SessionProcessorOptions options;
  SessionHandler handler;  // or:
  AsyncSessionHandler async_handler;
  const Clock* clock = nullptr;
  SessionPartitions partitions;
  SessionCounters counters;
  std::atomic<bool> is_closing{false};
};

// A worker of a session processor: user's handler, effects, dead letters.
// Threading: confined to its worker's thread.
class SessionWorker final : public LaneWorker {
 public:
  // `letter_sink`: where `letters` go exactly once, its own; null at least once.
  SessionWorker(SessionShared& shared, SessionEffects effects, DeadLetterWriter letters,
                LetterSink* letter_sink = nullptr);

  void run(LaneRuns& runs) override;
  void write(std::span<const DeadLetter> letters, LaneRuns& runs) override;
  Status flush() override { return effects_.flush(); }
  void cancel(RunId run) override;
  void set_waker(std::function<void()> waker) override;
  std::optional<MonotonicTime> next_due() const override;

 private:
  // What is to be done before a handler sees the attempt; an outcome: it need not.
  std::optional<Outcome> begin(const Attempt& attempt, SessionEffects::Scope& scope);
  Outcome handle(const Attempt& attempt, SessionEffects::Scope& scope);
  void run_async(LaneRuns& runs);
  // Each stays with its record until a transaction passes it.
  std::size_t keep_letters(std::span<const DeadLetter> letters, LaneRuns& runs);
  // Begins the attempt's span when its record has a trace context.
  std::optional<TraceContext> begin_span(const Attempt& attempt,
                                         const SessionEffects::Scope& scope);

  SessionShared& shared_;
  SessionEffects effects_;
  DeadLetterWriter letters_;
  LetterSink* letter_sink_;
  SessionSpans spans_;
  std::optional<AsyncAttempts> async_;  // behind the effects that its attempts use
};

}  // namespace weir::internal

#pragma once

#include "operators/session/quarantine.h"
#include "operators/session/session_shared.h"

#include <weir/runtime/lanes.h>

#include <algorithm>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// Effects of a worker's attempts (the port EffectScope). An attempt reads its own writes, then the
// partition's pending ones, then the store. Its writes become pending when it succeeds; so do its
// outputs if they are transactional, and otherwise they go to the OutputQueue.
//
// Threading: confined to the worker's thread.
class SessionEffects {
 public:
  class Scope {
   public:
    Result<NullableBytes> get(ByteView name);
    Status put(ByteView name, NullableBytes value);
    Status emit(std::uint32_t output, const RecordRef& record);
    // As in SessionContext.
    SerdeContext* serde_context(std::optional<std::uint32_t> output, RecordSide side,
                                const void* type);
    void note_serde_failure(const Error& error);
    void use_value_type(ByteView name, LayoutFunction layout) {
      if (const Status used = partition_->use_value_type(name, layout); !used.ok()) {
        note_serde_failure(used.error());
      }
    }
    // `context` is the one of this scope.
    bool has_newer_record(SessionContext& context);
    void set_input_check(InputCheck check) { input_check_ = check; }
    void limit_waiting(std::size_t count) {
      offered_ = static_cast<std::uint16_t>(std::min<std::size_t>(offered_, count));
    }
    // As in LanesAttempt.
    void treat_as_history(bool has_event_times);
    void add_calls(int count) { calls_ += count; }
    std::span<const RecordView* const> waiting() const;
    void take_waiting(std::size_t count);
    const std::shared_ptr<SessionPartition>& partition() const { return partition_; }
    bool has_ttl() const { return shared_->options.lanes.state_ttl > Duration::zero(); }
    // For an attempt that is never resumed. Views that get() has returned stay valid.
    void release_partition() {
      partition_.reset();
      runs_ = nullptr;
    }
    // The assignment in which the attempt started has ended.
    bool is_revoked() const { return !partition_->is_owned_in(attempt_.fence.epoch); }
    // The effects of this record, or of a later one of its session, are in the state already.
    Result<bool> is_applied();
    // Applies the session's quarantine and redrives. An outcome: no handler runs.
    std::optional<Outcome> apply_quarantine() {
      return Quarantine::may_concern(*partition_, *attempt_.record, attempt_.session)
                 ? judge_quarantine()
                 : std::nullopt;
    }
    // The record for the handler: the attempt's, or a held one that it releases.
    const RecordView& record() const {
      if (step_ != nullptr && step_->held != nullptr) {
        return step_->held->record;
      }
      return redriven_ != nullptr ? *redriven_ : *attempt_.record;
    }

   private:
    friend class SessionEffects;
    Scope(const SessionShared& shared, SerdeContexts& contexts,
          std::shared_ptr<SessionPartition> partition, const Attempt& attempt, LaneRuns* runs)
        : shared_(&shared),
          runs_(runs),
          contexts_(&contexts),
          partition_(std::move(partition)),
          attempt_(attempt) {}
    std::optional<Outcome> judge_quarantine();
    bool reaches_handler(const RecordView& record, SessionContext& context);
    const RecordView& last_record() const {
      return *(taken_ == 0 ? attempt_.record : attempt_.waiting[taken_ - 1U]);
    }
    Offset last_offset() const { return last_record().offset; }
    void trace_state(const LaneTrace& trace) const;
    Status check_state_use();
    std::string value_key(ByteView name) const;
    Result<NullableBytes> read(std::string key);
    void write(std::string key, NullableBytes value);

    const SessionShared* shared_;
    LaneRuns* runs_;
    SerdeContexts* contexts_;
    std::shared_ptr<SessionPartition> partition_;  // an attempt may outlive the assignment
    Attempt attempt_;
    std::vector<OutputRecord> outputs_;
    std::vector<StateWrite> writes_;       // one per key
    std::forward_list<StateWrite> reads_;  // one per key; get() returns views of them
    std::optional<Outcome> admission_;     // of the first use of state, or of a serde outage
    std::shared_ptr<ReplayStep> step_;
    bool is_applied_ = false;                     // the mark is not set back
    std::uint16_t offered_ = 0;                   // of Attempt::waiting
    std::uint16_t taken_ = 0;                     // of waiting()
    std::shared_ptr<const RecordView> redriven_;  // with its original offset
    int calls_ = 1;
    bool is_history_ = false;
    InputCheck input_check_ = nullptr;  // null: the handler takes every record
    Offset newer_ = kNoOffset;          // of a record that has passed that check
    Offset checked_ = kNoOffset;        // of the last one that was checked
  };

  // `shared` outlives it.
  explicit SessionEffects(SessionShared& shared) : shared_(shared) {}

  // `runs` outlives the attempts that begin from now on.
  void set_runs(LaneRuns& runs) { runs_ = &runs; }
  Scope begin_attempt(const Attempt& attempt);
  // Errors: a topic rejects a record or the state is full, and nothing was written; kFenced (the
  // partition was revoked or the record was skipped); those of the sink.
  Status promote(Scope scope);
  void discard(const Scope& scope);
  // Returns, once, the outcome that replaces the handler's for the scope that has just ended: its
  // session has state in another partition, or it met a serde outage.
  std::optional<Outcome> take_refusal() { return std::exchange(refusal_, std::nullopt); }
  // Returns, once, the attempt whose effects have reached pending_bytes_max.
  std::optional<Attempt> take_overflow() { return std::exchange(overflow_, std::nullopt); }
  // Returns, once, the step of the scope that has just ended, which keeps its record() alive.
  std::shared_ptr<const ReplayStep> take_step() { return std::move(step_); }
  // Outcome::taken of the scope that has just ended.
  std::uint16_t taken() const { return taken_; }
  // And its Outcome::calls.
  std::uint16_t calls() const { return calls_; }
  // Call before the worker becomes idle, so that it keeps no revoked store in memory.
  void release_partitions() {
    cached_.clear();
    spare_outputs_.shrink_to_fit();
  }

 private:
  void note_end(const Scope& scope);
  Status keep_effects(Scope& scope);
  Status check_writes(const Scope& scope) const;
  Status route_outputs(Scope& scope);
  // False: the record was skipped.
  bool add_pending(Scope& scope);

  SessionShared& shared_;
  SerdeContexts contexts_{&shared_.serdes};
  std::vector<std::shared_ptr<SessionPartition>> cached_;  // by number
  std::vector<OutputRecord> spare_outputs_;  // empty; its memory serves the next attempt
  std::optional<Attempt> overflow_;
  std::optional<Outcome> refusal_;
  std::shared_ptr<const ReplayStep> step_;
  LaneRuns* runs_ = nullptr;
  std::uint16_t taken_ = 0;
  std::uint16_t calls_ = 1;
  std::shared_ptr<const RecordView> redriven_;  // of the last scope, whose span ends after it
};

static_assert(EffectScope<SessionEffects>);

}  // namespace weir::internal

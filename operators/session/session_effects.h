#pragma once

#include "operators/session/session_partition.h"
#include "operators/session/session_topics.h"

#include <weir/operators/session.h>
#include <weir/runtime/lanes.h>
#include <weir/state/key_value_store.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// Effects of a worker's attempts (the port EffectScope). State goes into the partition's store at
// once and stays pending until SessionTransactions has committed it, so the store is ahead of its
// changelog. Outputs are pending too if they are transactional; otherwise they go to a sink.
//
// Threading: confined to the worker's.
// Bounds:    outputs wait in the sink's buffer; a full one blocks, then the attempt is tried again.
class SessionEffects {
 public:
  class Scope {
   public:
    Result<NullableBytes> get(ByteView name);
    Status put(ByteView name, NullableBytes value);
    Status emit(std::uint32_t output, const RecordRef& record);
    const std::shared_ptr<SessionPartition>& partition() const { return partition_; }
    // The effects of this record, or of a later one of its session, are in the store already.
    Result<bool> is_applied();

   private:
    friend class SessionEffects;
    // One that the changelog would not take.
    struct RefusedWrite {
      std::string key;
      Status why;
    };
    Scope(const SessionEffects* effects, std::shared_ptr<SessionPartition> partition,
          const Attempt& attempt);
    ByteView key_of(char kind, ByteView name);
    Status write(ByteView key, NullableBytes value);
    Status mark_applied();

    const SessionEffects* effects_;
    std::shared_ptr<SessionPartition> partition_;  // an attempt may outlive the hand-over
    const RecordView* record_;
    NullableBytes session_;
    std::optional<state::AttemptScope> state_;
    std::vector<OutputRecord> outputs_;
    std::vector<StateWrite> writes_;
    std::vector<RefusedWrite> refused_;  // by key, save those that a later write replaced
    std::string key_;                    // session's part first; reused
    std::size_t prefix_ = 0;
    bool is_applied_ = false;  // the mark is not set back
  };

  // `outputs` are topics of `sink`, or of `topics` if `sink` is null and outputs are transactional.
  // `topics` and `partitions` outlive it.
  SessionEffects(std::unique_ptr<RecordSink> sink, SessionTopics& topics,
                 std::vector<SinkTopicInfo> outputs, const SessionPartitions& partitions,
                 const Clock& clock, const SessionProcessorOptions& options);

  Scope begin_attempt(const Attempt& attempt);
  // Errors: those of the store, then nothing was written; kRecordTooLarge, kTimedOut, others of the
  // sink: outputs may be written again by the next attempt. kFenced: the partition was given up.
  Status promote(Scope scope);
  void discard(Scope scope) const;
  // Exactly once: the letter counts with its record. False: the partition was given up meanwhile,
  // and its next owner repeats the record.
  bool add_letter(const DeadLetter& letter, std::vector<OutputRecord> records);

  // Durable when ok. An error stays: what the sink lost cannot be told, so no later flush may say
  // that all is durable.
  Status flush();
  std::uint64_t outputs_promoted() const { return outputs_promoted_; }

 private:
  const std::shared_ptr<SessionPartition>& partition(std::uint32_t number);
  void forget_retired();
  Status check_outputs(const Scope& scope) const;
  void keep(Scope& scope);
  Status promote_ahead();
  Status send_outputs(const Scope& scope);

  std::unique_ptr<RecordSink> sink_;
  SessionTopics* topics_;
  bool may_skip_gaps_;  // exactly once
  std::vector<SinkTopicInfo> outputs_;
  const SessionPartitions& partitions_;
  const Clock& clock_;
  bool skips_applied_;
  std::vector<std::shared_ptr<SessionPartition>> cached_;  // by number
  bool has_outputs_ = false;                               // since the last flush
  std::uint64_t outputs_promoted_ = 0;
  Status failed_;
};
static_assert(EffectScope<SessionEffects>);

}  // namespace weir::internal

#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>

#include <cstdint>

namespace weir::log {

struct DecompressionBudget;  // log/format/record/compression.h

// Who appends (org.apache.kafka.storage.internals.log.AppendOrigin): only the log itself writes
// control batches. What BatchBuilder of this process encoded (kBuilder, kCoordinator) is not read
// again: no CRC, no walk over its records. kSink is a builder whose records' timestamps were judged
// one by one when they were taken: they are not again, however long the batch has waited.
enum class AppendOrigin { kClient, kBuilder, kSink, kCoordinator };

// What a writer does with a batch that the growth of its topic refuses. Unless the topic is strict
// (KeyPlacement), a batch is refused only if that loses no record.
enum class AfterRefusal : std::uint8_t {
  kNothing,     // acks=0
  kRetry,       // in the same partition, as Kafka's producers do
  kPlaceAgain,  // by the new partition count
};

struct AppendOptions {
  AppendOrigin origin = AppendOrigin::kClient;
  AfterRefusal after_refusal = AfterRefusal::kRetry;
  // What start_verification() gave; 0: none. Only a client's first batch of a transaction needs it.
  std::uint64_t verification = 0;
  // Of the batch's transaction. From 2 on, a marker has a later epoch than its records, and a client's
  // sequences start at 0 in each epoch.
  std::int16_t transaction_version = 0;
  // In a replicated log, the append fails with kClosed unless this node leads in this epoch.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // False for acks=0 and acks=1, which a leader accepts with fewer than min.insync.replicas.
  bool requires_min_isr = true;
  // Optional. A batch that exceeds it is refused with kRecordTooLarge.
  DecompressionBudget* decompression = nullptr;
  // The sync may wait for further batches (Durability::Entry::is_deferred). The caller must follow
  // up with an ordinary append or await_high_watermark().
  bool defers_sync = false;
  // Optional. Receives the batch if append() refuses it.
  SharedBytes* refused = nullptr;

  AppendOptions() = default;
  AppendOptions(AppendOrigin who) : origin(who) {}  // NOLINT(google-explicit-constructor)
};

}  // namespace weir::log
